//! Viewer tokens: their lifetime, and their separation from access tokens.

use actors::worker_queue::Lease;
use schema::{ErrorCode, IntegrationId, RoomId, UserId};
use uuid::Uuid;

use crate::support::auth::TestAuth;

const KEY: IntegrationId = IntegrationId(Uuid::from_u128(7));
const REFUSED: Result<(RoomId, Lease), ErrorCode> = Err(ErrorCode::Unauthenticated);

fn room() -> RoomId {
    RoomId(Uuid::now_v7())
}

#[tokio::test]
async fn a_viewer_token_names_its_room_on_every_node_until_it_expires() {
    let (node, room) = (TestAuth::new().await, room());
    let token = node.auth.tokens.issue_viewer_token_for_key(room, KEY, 7_200).unwrap().token;
    node.advance_ms(3_600_000);
    assert_eq!(node.auth.tokens.read_viewer_token(&token).map(|(room, _)| room), Ok(room));
    assert_eq!(node.restarted().await.tokens.read_viewer_token(&token).map(|(room, _)| room), Ok(room));

    node.advance_ms(3_601_000);
    assert_eq!(node.auth.tokens.read_viewer_token(&token), Err(ErrorCode::TokenExpired), "a cached token");
    assert_eq!(node.restarted().await.tokens.read_viewer_token(&token), Err(ErrorCode::TokenExpired));
}

#[tokio::test]
async fn viewer_and_access_tokens_are_not_interchangeable() {
    let node = TestAuth::new().await;
    let (access, viewer) =
        (node.sign_up("ada").await.unwrap().access, node.auth.tokens.issue_viewer_token_for_key(room(), KEY, 600).unwrap().token);
    // The second round finds both in the cache of verified tokens.
    let auth = node.restarted().await;
    for _ in 0..2 {
        assert_eq!(auth.tokens.read_viewer_token(&access), REFUSED);
        assert_eq!(auth.tokens.check(&viewer), Err(ErrorCode::Unauthenticated));
        assert!(auth.tokens.check(&access).is_ok() && auth.tokens.read_viewer_token(&viewer).is_ok());
    }
}

#[tokio::test]
async fn a_changed_or_foreign_viewer_token_is_refused() {
    let (node, other) = (TestAuth::new().await, TestAuth::new().await);
    let [first, second] = [room(), room()].map(|room| node.auth.tokens.issue_viewer_token_for_key(room, KEY, 600).unwrap().token);
    assert!(node.auth.tokens.read_viewer_token(&first).is_ok());
    let with_other_signature = format!("{}.{}", second.rsplit_once('.').unwrap().0, first.rsplit_once('.').unwrap().1);
    for token in ["", "a.b.c", &with_other_signature, &other.auth.tokens.issue_viewer_token_for_key(room(), KEY, 600).unwrap().token] {
        assert_eq!(node.auth.tokens.read_viewer_token(token), REFUSED, "{token}");
    }
}

#[tokio::test]
async fn a_viewer_token_ends_when_its_rotated_key_is_deleted() {
    let (node, room) = (TestAuth::new().await, room());
    let token = node.auth.tokens.issue_viewer_token_for_key(room, KEY, 86_400).unwrap().token;
    node.auth.tokens.rotate_keys().await.unwrap();
    assert_eq!(node.auth.tokens.read_viewer_token(&token).map(|(room, _)| room), Ok(room));
    node.advance_ms(12 * 60_000);
    node.auth.tokens.maintain().await.unwrap();
    assert_eq!(node.auth.tokens.read_viewer_token(&token), REFUSED);
}

#[tokio::test]
async fn a_viewer_tokens_lease_has_its_key_and_its_expiry() {
    let (node, room, key) = (TestAuth::new().await, room(), IntegrationId(Uuid::now_v7()));
    let issued = node.auth.tokens.issue_viewer_token_for_key(room, key, 600).unwrap();
    assert_eq!(
        node.auth.tokens.read_viewer_token(&issued.token),
        Ok((room, Lease { key: Some(key), expires_at: Some(issued.expires_at) }))
    );
}

#[tokio::test]
async fn an_attachment_token_only_identifies_its_user_in_its_room_until_it_expires() {
    let (node, own, user) = (TestAuth::new().await, room(), UserId(Uuid::now_v7()));
    let token = node.auth.tokens.issue_attachment_token(own, user).unwrap().token;
    assert_eq!(node.auth.tokens.check_attachment_token(&token, own), Ok(user));
    assert_eq!(node.auth.tokens.check_attachment_token(&token, room()), Err(ErrorCode::Unauthenticated));
    assert_eq!(node.auth.tokens.read_viewer_token(&token), REFUSED);
    assert_eq!(node.auth.tokens.check(&token), Err(ErrorCode::Unauthenticated));
    node.advance_ms(902_000);
    assert_eq!(node.auth.tokens.check_attachment_token(&token, own), Err(ErrorCode::TokenExpired));
}
