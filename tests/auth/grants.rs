//! The grants of sessions, links and codes, including rows that release 0.2.0 stored without one.

use hubbub_auth::{Delegation, Origin, SERVER_API_LABEL};
use schema::record::{Ceiling, Invite, Issuer, Login, Record};
use schema::rest::{MakeInvite, Reauthentication, ServerSettings};
use schema::{ErrorCode, UserId};
use store::{Expect, RecordsExt};

use crate::support::auth::{PASSWORD, TestAuth, code, origin};

const NEW_PASSWORD: &str = "another long password";

/// Rewrites a row as an older release would, which drops the grant.
async fn downgrade<R: Record>(node: &TestAuth, key: schema::record::Key) {
    let (row, _) = node.records.fetch::<R>(key).await.unwrap().unwrap();
    node.records.store(&row, Expect::Any).await.unwrap();
}

#[tokio::test]
async fn an_invitation_ends_when_its_creators_epoch_rises() {
    for (is_released_row, by_disabling) in [(false, false), (false, true), (true, false), (true, true)] {
        let node = TestAuth::new().await;
        let admin = node.sign_up("ada").await.unwrap().identity;
        let created =
            node.auth.invitations.create_invite(Some(admin.user), MakeInvite { uses: 1, days: 1, note: String::new() }).await.unwrap();
        if is_released_row {
            downgrade::<Invite>(&node, Invite::key_of(created.invite.id)).await;
        }
        assert!(node.auth.invitations.is_open_invite(&created.code).await.unwrap());
        node.advance_ms(10);
        if by_disabling {
            node.auth.sign_in.set_disabled("ada", true).await.unwrap();
            node.auth.sign_in.set_disabled("ada", false).await.unwrap();
        } else {
            node.auth.sign_in.change_password(admin, PASSWORD, NEW_PASSWORD).await.unwrap();
        }
        assert!(!node.auth.invitations.is_open_invite(&created.code).await.unwrap());
    }
}

#[tokio::test]
async fn disabling_or_the_issuers_password_change_invalidates_a_reset_code() {
    let node = TestAuth::new().await;
    let (admin, user) = (node.sign_up("ada").await.unwrap().identity, node.sign_up("bob").await.unwrap().identity.user);
    assert_eq!(code(node.auth.sign_in.create_password_reset(admin.user, admin.user).await), Some(ErrorCode::Forbidden));

    let reset = node.auth.sign_in.create_password_reset(admin.user, user).await.unwrap();
    node.auth.sign_in.set_password("ada", NEW_PASSWORD).await.unwrap();
    assert_eq!(code(node.auth.sign_in.reset_password(&reset.code, NEW_PASSWORD).await), Some(ErrorCode::NotFound));

    let reset = node.auth.sign_in.create_password_reset(admin.user, user).await.unwrap();
    node.auth.sign_in.set_disabled("bob", true).await.unwrap();
    node.auth.sign_in.set_disabled("bob", false).await.unwrap();
    assert_eq!(code(node.auth.sign_in.reset_password(&reset.code, NEW_PASSWORD).await), Some(ErrorCode::NotFound));

    let reset = node.auth.sign_in.create_password_reset(admin.user, user).await.unwrap();
    node.auth.sign_in.reset_password(&reset.code, NEW_PASSWORD).await.unwrap();
}

#[tokio::test]
async fn the_session_that_changes_the_password_stays_valid() {
    for is_released_row in [false, true] {
        let node = TestAuth::new().await;
        let admin = node.sign_up("ada").await.unwrap();
        if is_released_row {
            downgrade::<Login>(&node, Login::key_of(admin.identity.user, admin.identity.login)).await;
        }
        node.auth.sign_in.change_password(admin.identity, PASSWORD, NEW_PASSWORD).await.unwrap();
        node.refresh(&admin.refresh).await.unwrap();
        assert!(node.auth.tokens.is_admin_session(admin.identity).await.unwrap());
    }
}

#[tokio::test]
async fn a_delegated_session_never_acts_as_an_administrator() {
    for is_released_row in [false, true] {
        let node = TestAuth::new().await;
        let admin = node.sign_up("ada").await.unwrap().identity.user;
        let delegation = Delegation { issuer: Issuer::Server, ceiling: Ceiling::Chat };
        let session =
            node.auth.tokens.start_login_by(delegation, admin, Origin { label: SERVER_API_LABEL.into(), ..origin() }).await.unwrap();
        if is_released_row {
            downgrade::<Login>(&node, Login::key_of(admin, session.identity.login)).await;
        }
        let session = node.refresh(&session.refresh).await.unwrap().identity;
        assert!(!node.auth.tokens.is_admin_session(session).await.unwrap());
        assert_eq!(code(node.auth.tokens.require_ceiling(session, Ceiling::Erase).await), Some(ErrorCode::Forbidden));
    }
}

#[tokio::test]
async fn no_token_is_issued_for_the_assistant() {
    let node = TestAuth::new().await;
    node.auth.accounts.add_placeholder(UserId::ASSISTANT, "assistant", "Assistant").await.unwrap();
    assert_eq!(code(node.auth.tokens.issue_access(Delegation::NONE, UserId::ASSISTANT, origin()).await), Some(ErrorCode::Forbidden));
}

#[tokio::test]
async fn sensitive_actions_need_a_recent_proof_only_if_the_setting_is_on() {
    let node = TestAuth::new().await;
    let session = node.sign_up("ada").await.unwrap();
    node.advance_ms(16 * 60_000);
    node.auth.sign_in.check_sensitive(session.identity).await.unwrap();

    node.records.store(&ServerSettings { require_recent_sign_in: true, ..ServerSettings::default() }, Expect::Any).await.unwrap();
    node.refresh(&session.refresh).await.unwrap();
    assert_eq!(code(node.auth.sign_in.check_sensitive(session.identity).await), Some(ErrorCode::ReauthenticationRequired));
    let proof = |password: &str| Reauthentication { password: Some(password.into()), code: None };
    assert_eq!(code(node.auth.sign_in.renew_proof(session.identity, &proof("a wrong password")).await), Some(ErrorCode::WrongPassword));
    node.auth.sign_in.renew_proof(session.identity, &proof(PASSWORD)).await.unwrap();
    node.auth.sign_in.check_sensitive(session.identity).await.unwrap();
}

#[tokio::test]
async fn lifting_a_ban_does_not_enable_a_disabled_account() {
    let node = TestAuth::new().await;
    let user = node.sign_up("ada").await.unwrap().identity.user;
    for is_disabled in [false, true] {
        node.auth.sign_in.set_disabled_by_id(user, is_disabled).await.unwrap();
        node.auth.sign_in.set_banned(user, true).await.unwrap();
        assert!(node.auth.accounts.is_disabled(user).await.unwrap());
        node.auth.sign_in.set_banned(user, false).await.unwrap();
        assert_eq!(node.auth.accounts.is_disabled(user).await.unwrap(), is_disabled);
    }
}
