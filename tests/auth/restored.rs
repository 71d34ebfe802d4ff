//! The signing keys of restored data.

use schema::record::{Installation, Restored};
use schema::{ErrorCode, InstallationId, IntegrationId, RoomId};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use crate::support::auth::TestAuth;

const ROOM: RoomId = RoomId(Uuid::from_u128(1));
const KEY: IntegrationId = IntegrationId(Uuid::from_u128(2));
const HOUR_MS: u64 = 3_600_000;

/// Writes the rows that a restore does. `node.auth` keeps the keys that it has loaded, and so stands for the original.
async fn restore(node: &TestAuth) {
    let installation = Installation { id: InstallationId(Uuid::now_v7()), created_at: 0, slots: 1 };
    node.records.store(&installation, Expect::Any).await.unwrap();
    node.records.store(&Restored { seqs_reused_after: 0 }, Expect::Any).await.unwrap();
}

#[tokio::test]
async fn the_original_accepts_no_kind_of_token_from_the_copy() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let user = ada.identity.user;
    restore(&node).await;
    let copy = node.restarted().await;
    copy.tokens.replace_inherited_keys().await.unwrap();
    assert_eq!(copy.tokens.check(&ada.access), Ok(ada.identity));

    let access = copy.tokens.refresh(&ada.refresh, [127, 0, 0, 1].into(), None).await.unwrap().access;
    let resume = copy.tokens.renew_resume_token(user, &access).await.unwrap().token;
    let viewer = copy.tokens.issue_viewer_token_for_key(ROOM, KEY, 600).unwrap().token;
    let attachment = copy.tokens.issue_attachment_token(ROOM, user).unwrap().token;
    for (auth, expected) in [(&copy, None), (&node.auth, Some(ErrorCode::Unauthenticated))] {
        assert_eq!(auth.tokens.check(&access).err(), expected);
        assert_eq!(auth.tokens.check_hello_token(&resume).await.err(), expected);
        assert_eq!(auth.tokens.read_viewer_token(&viewer).err(), expected);
        assert_eq!(auth.tokens.check_attachment_token(&attachment, ROOM).err(), expected);
    }
}

#[tokio::test]
async fn each_restore_changes_the_key_once_and_all_nodes_agree_on_it() {
    let node = TestAuth::new().await;
    let mut previous = node.auth.tokens.kid();
    node.auth.tokens.replace_inherited_keys().await.unwrap();
    assert_eq!(node.auth.tokens.kid(), previous, "the data was not restored");
    for _ in 0..2 {
        restore(&node).await;
        let [first, second, late] = [node.restarted().await, node.restarted().await, node.restarted().await];
        tokio::try_join!(first.tokens.replace_inherited_keys(), second.tokens.replace_inherited_keys()).unwrap();
        late.tokens.replace_inherited_keys().await.unwrap();
        assert_ne!(first.tokens.kid(), previous);
        assert_eq!([second.tokens.kid(), late.tokens.kid()], [first.tokens.kid(), first.tokens.kid()]);

        previous = first.tokens.rotate_keys().await.unwrap();
        node.advance_ms(HOUR_MS);
        first.tokens.maintain().await.unwrap();
        first.tokens.replace_inherited_keys().await.unwrap();
        assert_eq!(first.tokens.kid(), previous, "the restore's key was deleted, and is not created again");
    }
}

#[tokio::test]
async fn an_earlier_viewer_token_lasts_until_it_expires_or_the_keys_are_rotated() {
    let node = TestAuth::new().await;
    let token = node.auth.tokens.issue_viewer_token_for_key(ROOM, KEY, 86_400).unwrap().token;
    restore(&node).await;
    node.auth.tokens.replace_inherited_keys().await.unwrap();
    node.advance_ms(23 * HOUR_MS);
    node.auth.tokens.maintain().await.unwrap();
    assert_eq!(node.auth.tokens.read_viewer_token(&token).map(|(room, lease)| (room, lease.key)), Ok((ROOM, Some(KEY))));

    node.auth.tokens.rotate_keys().await.unwrap();
    node.advance_ms(HOUR_MS / 4);
    node.auth.tokens.maintain().await.unwrap();
    assert_eq!(node.auth.tokens.read_viewer_token(&token), Err(ErrorCode::Unauthenticated));
}
