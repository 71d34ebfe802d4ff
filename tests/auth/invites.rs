//! Sign-up by invitation, and disabled accounts.

use hubbub_auth::{Config, Error, SignUpPolicy, SignedIn};
use schema::rest::{MakeInvite, SignUp};
use schema::{ErrorCode, InviteId};

use crate::support::auth::{PASSWORD, TestAuth, code, device, origin};

async fn invite_only() -> TestAuth {
    TestAuth::with(Config { signup: SignUpPolicy::Invite, passwords_waiting_max: 1000, signup_burst: 1000, ..Config::default() }).await
}

async fn sign_up(node: &TestAuth, name: &str, invite: Option<&str>) -> Result<SignedIn, Error> {
    let (name, password, invite) = (name.to_owned(), PASSWORD.to_owned(), invite.map(str::to_owned));
    node.auth
        .sign_in
        .sign_up(SignUp { name, display: String::new(), password, device: device(), label: String::new(), invite }, origin())
        .await
}

fn invite_request(uses: u32, days: u32) -> MakeInvite {
    MakeInvite { uses, days, note: "the team".into() }
}

#[tokio::test]
async fn concurrent_sign_ups_respect_the_use_limit() {
    let node = invite_only().await;
    let created = node.auth.invitations.create_invite(None, invite_request(2, 7)).await.unwrap();
    let names = ["ann", "bob", "cyd", "dan", "eve"];
    let tries = names.map(|name| sign_up(&node, name, Some(&created.code)));
    let results = futures_util::future::join_all(tries).await;
    assert_eq!(results.iter().filter(|result| result.is_ok()).count(), 2);
    assert!(results.into_iter().filter_map(code).all(|code| code == ErrorCode::Forbidden));
    assert!(node.auth.invitations.invites().await.unwrap().invites.is_empty(), "it is used up");
}

#[tokio::test]
async fn all_invalid_codes_get_the_same_error_before_the_name_is_checked() {
    let node = invite_only().await;
    let good = node.auth.invitations.create_invite(None, invite_request(5, 30)).await.unwrap();
    sign_up(&node, "ann", Some(&good.code)).await.unwrap();
    let used = node.auth.invitations.create_invite(None, invite_request(1, 30)).await.unwrap();
    sign_up(&node, "bob", Some(&used.code)).await.unwrap();
    let revoked = node.auth.invitations.create_invite(None, invite_request(1, 30)).await.unwrap();
    node.auth.invitations.revoke_invite(revoked.invite.id).await.unwrap();
    let expired = node.auth.invitations.create_invite(None, invite_request(1, 1)).await.unwrap();
    node.advance_ms(25 * 3600 * 1000);
    let truncated = &good.code[..good.code.len() - 1];
    for invite in [None, Some(""), Some("hi_"), Some(truncated), Some(&used.code), Some(&revoked.code), Some(&expired.code)] {
        for name in ["ann", "zoe"] {
            let refused = sign_up(&node, name, invite).await.err().unwrap();
            assert_eq!(refused, Error::Denied(schema::error::Reason::InvitationRequired));
        }
    }
    assert_eq!(code(sign_up(&node, "ann", Some(&good.code)).await), Some(ErrorCode::NameTaken));
    assert_eq!(node.auth.invitations.invites().await.unwrap().invites[0].uses, 1, "a failed sign-up consumes no use");
    assert_eq!(code(node.auth.invitations.revoke_invite(InviteId::default()).await), Some(ErrorCode::NotFound));
}

#[tokio::test]
async fn codes_are_not_stored_and_invitations_are_limited() {
    let node = invite_only().await;
    let created = node.auth.invitations.create_invite(None, invite_request(1, 7)).await.unwrap();
    let rows = node.records.scan(store::Range::all(schema::record::Invite::partition(), 10)).await.unwrap();
    assert!(rows.iter().all(|row| !row.value.windows(20).any(|bytes| created.code.as_bytes().windows(20).any(|code| code == bytes))));
    for (uses, days) in [(0, 7), (1001, 7), (1, 0), (1, 366)] {
        assert_eq!(code(node.auth.invitations.create_invite(None, invite_request(uses, days)).await), Some(ErrorCode::BadRequest));
    }
    for _ in 1..1000 {
        node.auth.invitations.create_invite(None, invite_request(1, 7)).await.unwrap();
    }
    assert_eq!(code(node.auth.invitations.create_invite(None, invite_request(1, 7)).await), Some(ErrorCode::BadRequest));
    node.advance_ms(8 * 24 * 3600 * 1000);
    assert!(
        node.auth.invitations.create_invite(None, invite_request(1, 7)).await.is_ok(),
        "expired invitations do not count against the limit"
    );
}

#[tokio::test]
async fn a_disabled_account_cannot_sign_in_until_it_is_enabled() {
    let node = TestAuth::new().await;
    let (ada, bob) = (node.sign_up("ada").await.unwrap(), node.sign_up("bob").await.unwrap());
    node.auth.sign_in.set_disabled("Ada", true).await.unwrap();
    assert_eq!(node.auth.tokens.check(&ada.access), Err(ErrorCode::LoginRevoked));
    assert_eq!(node.refresh(&ada.refresh).await.err(), Some(ErrorCode::LoginRevoked));
    assert_eq!(code(node.log_in("ada", PASSWORD).await), Some(ErrorCode::Forbidden));
    assert_eq!(code(node.log_in("ada", "not the one").await), Some(ErrorCode::WrongPassword), "the disabled state is not revealed");
    assert_eq!(code(node.auth.tokens.start_login(ada.identity.user, origin()).await), Some(ErrorCode::Forbidden));
    node.auth.sign_in.set_password("ada", PASSWORD).await.unwrap();
    assert_eq!(code(node.log_in("ada", PASSWORD).await), Some(ErrorCode::Forbidden), "a new password does not enable the account");
    assert_eq!(node.auth.tokens.check(&bob.access), Ok(bob.identity));
    node.auth.sign_in.set_disabled("ada", false).await.unwrap();
    assert!(node.log_in("ada", PASSWORD).await.is_ok());
    assert_eq!(code(node.auth.sign_in.set_disabled("nobody", true).await), Some(ErrorCode::NotFound));
}
