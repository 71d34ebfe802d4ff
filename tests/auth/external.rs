//! External accounts over time: recent sign-in, and creation that a crash interrupted.

use hubbub_auth::{Delegation, ExternalUser};
use schema::ErrorCode;
use schema::record::User;
use schema::rest::Reauthentication;

use crate::support::auth::{TestAuth, code, origin};

fn external() -> ExternalUser {
    ExternalUser { issuer: "shop".into(), subject: "ada".into(), ..ExternalUser::default() }
}

#[tokio::test]
async fn a_new_exchange_counts_as_a_recent_sign_in_and_a_refresh_does_not() {
    let node = TestAuth::new().await;
    let (user, device, proof) = (node.auth.sign_in.upsert_external(external()).await.unwrap().0.id, origin(), Reauthentication::default());
    let browser = node.auth.tokens.start_login(user, origin()).await.unwrap();
    let app = node.auth.tokens.check(&node.auth.tokens.issue_access(Delegation::NONE, user, device.clone()).await.unwrap().access).unwrap();
    node.auth.sign_in.reauthenticate(browser.identity, &proof).await.unwrap();

    node.advance_ms(301_000);
    node.refresh(&browser.refresh).await.unwrap();
    for who in [browser.identity, app] {
        assert_eq!(code(node.auth.sign_in.reauthenticate(who, &proof).await), Some(ErrorCode::ReauthenticationRequired));
    }
    node.auth.tokens.issue_access(Delegation::NONE, user, device).await.unwrap();
    node.auth.sign_in.reauthenticate(app, &proof).await.unwrap();
}

#[tokio::test]
async fn an_unfinished_account_is_completed_even_if_it_lost_its_name() {
    let node = TestAuth::new().await;
    let id = node.auth.sign_in.upsert_external(external()).await.unwrap().0.id;
    node.records.delete(User::key_of(id)).await.unwrap();
    node.advance_ms(61_000);
    let namesake = node.sign_up("ada").await.unwrap().identity.user;
    assert!(!node.auth.accounts.may_administer(namesake).await.unwrap());

    let (user, created) = node.auth.sign_in.upsert_external(external()).await.unwrap();
    assert!(created && user.id == id && user.name.starts_with("ada-"), "{user:?}");
    assert_eq!(node.auth.accounts.user_named("ada").await.unwrap().unwrap().id, namesake);
}
