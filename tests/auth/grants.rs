//! What sessions, links and codes rest on, including those that release 0.2.0 stored without a grant.

use hubbub::auth::{Delegation, Origin, SERVER_API_LABEL};
use schema::record::{Ceiling, Invite, Issuer, Login, Record};
use schema::rest::{MakeInvite, Reauthentication, ServerSettings};
use schema::{ErrorCode, UserId};
use store::{Expect, RecordsExt};

use super::{Door, PASSWORD, code, origin};

const NEW_PASSWORD: &str = "another long password";

/// Rewrites a row as its released type, which drops the grant.
async fn downgrade<R: Record>(door: &Door, key: schema::record::Key) {
    let (row, _) = door.records.fetch::<R>(key).await.unwrap().unwrap();
    door.records.store(&row, Expect::Any).await.unwrap();
}

#[tokio::test]
async fn an_invitation_ends_when_its_creators_epoch_rises() {
    for (is_released_row, by_disabling) in [(false, false), (false, true), (true, false), (true, true)] {
        let door = Door::new().await;
        let admin = door.sign_up("ada").await.unwrap().identity;
        let made = door.auth.make_invite(Some(admin.user), MakeInvite { uses: 1, days: 1, note: String::new() }).await.unwrap();
        if is_released_row {
            downgrade::<Invite>(&door, Invite::key_of(made.invite.id)).await;
        }
        assert!(door.auth.is_open_invite(&made.code).await.unwrap());
        door.advance_ms(10);
        if by_disabling {
            door.auth.set_disabled("ada", true).await.unwrap();
            door.auth.set_disabled("ada", false).await.unwrap();
        } else {
            door.auth.change_password(admin, PASSWORD, NEW_PASSWORD).await.unwrap();
        }
        assert!(!door.auth.is_open_invite(&made.code).await.unwrap());
    }
}

#[tokio::test]
async fn a_reset_code_ends_with_the_password_of_its_issuer_and_with_a_disabling() {
    let door = Door::new().await;
    let (admin, user) = (door.sign_up("ada").await.unwrap().identity, door.sign_up("bob").await.unwrap().identity.user);
    assert_eq!(code(door.auth.create_password_reset(admin.user, admin.user).await), Some(ErrorCode::Forbidden));

    let reset = door.auth.create_password_reset(admin.user, user).await.unwrap();
    door.auth.set_password("ada", NEW_PASSWORD).await.unwrap();
    assert_eq!(code(door.auth.reset_password(&reset.code, NEW_PASSWORD).await), Some(ErrorCode::NotFound));

    let reset = door.auth.create_password_reset(admin.user, user).await.unwrap();
    door.auth.set_disabled("bob", true).await.unwrap();
    door.auth.set_disabled("bob", false).await.unwrap();
    assert_eq!(code(door.auth.reset_password(&reset.code, NEW_PASSWORD).await), Some(ErrorCode::NotFound));

    let reset = door.auth.create_password_reset(admin.user, user).await.unwrap();
    door.auth.reset_password(&reset.code, NEW_PASSWORD).await.unwrap();
}

#[tokio::test]
async fn the_session_that_changes_the_password_goes_on() {
    for is_released_row in [false, true] {
        let door = Door::new().await;
        let admin = door.sign_up("ada").await.unwrap();
        if is_released_row {
            downgrade::<Login>(&door, Login::key_of(admin.identity.user, admin.identity.login)).await;
        }
        door.auth.change_password(admin.identity, PASSWORD, NEW_PASSWORD).await.unwrap();
        door.refresh(&admin.refresh).await.unwrap();
        assert!(door.auth.is_admin_session(admin.identity).await.unwrap());
    }
}

#[tokio::test]
async fn a_delegated_session_never_acts_as_an_administrator() {
    for is_released_row in [false, true] {
        let door = Door::new().await;
        let admin = door.sign_up("ada").await.unwrap().identity.user;
        let delegation = Delegation { issuer: Issuer::Server, ceiling: Ceiling::Chat };
        let session = door.auth.start_login_by(delegation, admin, Origin { label: SERVER_API_LABEL.into(), ..origin() }).await.unwrap();
        if is_released_row {
            downgrade::<Login>(&door, Login::key_of(admin, session.identity.login)).await;
        }
        let session = door.refresh(&session.refresh).await.unwrap().identity;
        assert!(!door.auth.is_admin_session(session).await.unwrap());
        assert_eq!(code(door.auth.require_ceiling(session, Ceiling::Erase).await), Some(ErrorCode::Forbidden));
    }
}

#[tokio::test]
async fn nobody_obtains_a_token_for_the_assistant() {
    let door = Door::new().await;
    door.auth.add_placeholder(UserId::ASSISTANT, "assistant", "Assistant").await.unwrap();
    assert_eq!(code(door.auth.issue_access(UserId::ASSISTANT, origin()).await), Some(ErrorCode::Forbidden));
}

#[tokio::test]
async fn sensitive_actions_need_a_recent_proof_only_if_the_setting_is_on() {
    let door = Door::new().await;
    let session = door.sign_up("ada").await.unwrap();
    door.advance_ms(16 * 60_000);
    door.auth.check_sensitive(session.identity).await.unwrap();

    door.records.store(&ServerSettings { require_recent_sign_in: true, message_requests: false }, Expect::Any).await.unwrap();
    door.refresh(&session.refresh).await.unwrap();
    assert_eq!(code(door.auth.check_sensitive(session.identity).await), Some(ErrorCode::ReauthenticationRequired));
    let proof = |password: &str| Reauthentication { password: Some(password.into()), code: None };
    assert_eq!(code(door.auth.renew_proof(session.identity, &proof("a wrong password")).await), Some(ErrorCode::WrongPassword));
    door.auth.renew_proof(session.identity, &proof(PASSWORD)).await.unwrap();
    door.auth.check_sensitive(session.identity).await.unwrap();
}

#[tokio::test]
async fn lifting_a_ban_does_not_enable_a_disabled_account() {
    let door = Door::new().await;
    let user = door.sign_up("ada").await.unwrap().identity.user;
    for is_disabled in [false, true] {
        door.auth.set_disabled_by_id(user, is_disabled).await.unwrap();
        door.auth.set_banned(user, true).await.unwrap();
        assert!(door.auth.is_disabled(user).await.unwrap());
        door.auth.set_banned(user, false).await.unwrap();
        assert_eq!(door.auth.is_disabled(user).await.unwrap(), is_disabled);
    }
}
