//! The grants of sessions, links and codes, including rows that release 0.2.0 stored without one.

use hubbub::auth::{Delegation, Origin, SERVER_API_LABEL};
use schema::record::{Ceiling, Invite, Issuer, Login, Record};
use schema::rest::{MakeInvite, Reauthentication, ServerSettings};
use schema::{ErrorCode, UserId};
use store::{Expect, RecordsExt};

use crate::support::auth::{PASSWORD, TestAuth, code, origin};

const NEW_PASSWORD: &str = "another long password";

/// Rewrites a row as its released type, which drops the grant.
async fn downgrade<R: Record>(fixture: &TestAuth, key: schema::record::Key) {
    let (row, _) = fixture.records.fetch::<R>(key).await.unwrap().unwrap();
    fixture.records.store(&row, Expect::Any).await.unwrap();
}

#[tokio::test]
async fn an_invitation_ends_when_its_creators_epoch_rises() {
    for (is_released_row, by_disabling) in [(false, false), (false, true), (true, false), (true, true)] {
        let fixture = TestAuth::new().await;
        let admin = fixture.sign_up("ada").await.unwrap().identity;
        let created = fixture.auth.create_invite(Some(admin.user), MakeInvite { uses: 1, days: 1, note: String::new() }).await.unwrap();
        if is_released_row {
            downgrade::<Invite>(&fixture, Invite::key_of(created.invite.id)).await;
        }
        assert!(fixture.auth.is_open_invite(&created.code).await.unwrap());
        fixture.advance_ms(10);
        if by_disabling {
            fixture.auth.set_disabled("ada", true).await.unwrap();
            fixture.auth.set_disabled("ada", false).await.unwrap();
        } else {
            fixture.auth.change_password(admin, PASSWORD, NEW_PASSWORD).await.unwrap();
        }
        assert!(!fixture.auth.is_open_invite(&created.code).await.unwrap());
    }
}

#[tokio::test]
async fn a_reset_code_ends_with_the_password_of_its_issuer_and_with_a_disabling() {
    let fixture = TestAuth::new().await;
    let (admin, user) = (fixture.sign_up("ada").await.unwrap().identity, fixture.sign_up("bob").await.unwrap().identity.user);
    assert_eq!(code(fixture.auth.create_password_reset(admin.user, admin.user).await), Some(ErrorCode::Forbidden));

    let reset = fixture.auth.create_password_reset(admin.user, user).await.unwrap();
    fixture.auth.set_password("ada", NEW_PASSWORD).await.unwrap();
    assert_eq!(code(fixture.auth.reset_password(&reset.code, NEW_PASSWORD).await), Some(ErrorCode::NotFound));

    let reset = fixture.auth.create_password_reset(admin.user, user).await.unwrap();
    fixture.auth.set_disabled("bob", true).await.unwrap();
    fixture.auth.set_disabled("bob", false).await.unwrap();
    assert_eq!(code(fixture.auth.reset_password(&reset.code, NEW_PASSWORD).await), Some(ErrorCode::NotFound));

    let reset = fixture.auth.create_password_reset(admin.user, user).await.unwrap();
    fixture.auth.reset_password(&reset.code, NEW_PASSWORD).await.unwrap();
}

#[tokio::test]
async fn the_session_that_changes_the_password_stays_valid() {
    for is_released_row in [false, true] {
        let fixture = TestAuth::new().await;
        let admin = fixture.sign_up("ada").await.unwrap();
        if is_released_row {
            downgrade::<Login>(&fixture, Login::key_of(admin.identity.user, admin.identity.login)).await;
        }
        fixture.auth.change_password(admin.identity, PASSWORD, NEW_PASSWORD).await.unwrap();
        fixture.refresh(&admin.refresh).await.unwrap();
        assert!(fixture.auth.is_admin_session(admin.identity).await.unwrap());
    }
}

#[tokio::test]
async fn a_delegated_session_never_acts_as_an_administrator() {
    for is_released_row in [false, true] {
        let fixture = TestAuth::new().await;
        let admin = fixture.sign_up("ada").await.unwrap().identity.user;
        let delegation = Delegation { issuer: Issuer::Server, ceiling: Ceiling::Chat };
        let session = fixture.auth.start_login_by(delegation, admin, Origin { label: SERVER_API_LABEL.into(), ..origin() }).await.unwrap();
        if is_released_row {
            downgrade::<Login>(&fixture, Login::key_of(admin, session.identity.login)).await;
        }
        let session = fixture.refresh(&session.refresh).await.unwrap().identity;
        assert!(!fixture.auth.is_admin_session(session).await.unwrap());
        assert_eq!(code(fixture.auth.require_ceiling(session, Ceiling::Erase).await), Some(ErrorCode::Forbidden));
    }
}

#[tokio::test]
async fn no_token_is_issued_for_the_assistant() {
    let fixture = TestAuth::new().await;
    fixture.auth.add_placeholder(UserId::ASSISTANT, "assistant", "Assistant").await.unwrap();
    assert_eq!(code(fixture.auth.issue_access(UserId::ASSISTANT, origin()).await), Some(ErrorCode::Forbidden));
}

#[tokio::test]
async fn sensitive_actions_need_a_recent_proof_only_if_the_setting_is_on() {
    let fixture = TestAuth::new().await;
    let session = fixture.sign_up("ada").await.unwrap();
    fixture.advance_ms(16 * 60_000);
    fixture.auth.check_sensitive(session.identity).await.unwrap();

    fixture.records.store(&ServerSettings { require_recent_sign_in: true, message_requests: false }, Expect::Any).await.unwrap();
    fixture.refresh(&session.refresh).await.unwrap();
    assert_eq!(code(fixture.auth.check_sensitive(session.identity).await), Some(ErrorCode::ReauthenticationRequired));
    let proof = |password: &str| Reauthentication { password: Some(password.into()), code: None };
    assert_eq!(code(fixture.auth.renew_proof(session.identity, &proof("a wrong password")).await), Some(ErrorCode::WrongPassword));
    fixture.auth.renew_proof(session.identity, &proof(PASSWORD)).await.unwrap();
    fixture.auth.check_sensitive(session.identity).await.unwrap();
}

#[tokio::test]
async fn lifting_a_ban_does_not_enable_a_disabled_account() {
    let fixture = TestAuth::new().await;
    let user = fixture.sign_up("ada").await.unwrap().identity.user;
    for is_disabled in [false, true] {
        fixture.auth.set_disabled_by_id(user, is_disabled).await.unwrap();
        fixture.auth.set_banned(user, true).await.unwrap();
        assert!(fixture.auth.is_disabled(user).await.unwrap());
        fixture.auth.set_banned(user, false).await.unwrap();
        assert_eq!(fixture.auth.is_disabled(user).await.unwrap(), is_disabled);
    }
}
