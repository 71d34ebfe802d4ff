//! Which installations limit sign-up to their own machine while no policy is chosen, and which only warn.

use hubbub::auth::{Auth, ExternalUser, SignInPolicy};
use schema::record::Username;
use schema::rest::{ServerSettings, SignUpMode};
use store::{Expect, RecordsExt};

use crate::support::auth::TestAuth;

#[derive(Debug, PartialEq)]
enum Outcome {
    LocalOnly,
    Warning,
    Neither,
}

/// What another node does whose configuration lacks `auth.signup`.
async fn outcome(node: &TestAuth) -> Outcome {
    outcome_on(node.restarted().await).await
}

async fn outcome_on(auth: Auth) -> Outcome {
    auth.use_default_signup();
    assert_eq!(auth.check_signup_source(true).await, Ok(()));
    let is_refused = auth.check_signup_source(false).await.is_err();
    match (is_refused, auth.is_signup_open_by_default().await.unwrap()) {
        (true, false) => Outcome::LocalOnly,
        (false, true) => Outcome::Warning,
        (false, false) => Outcome::Neither,
        (true, true) => panic!("a restricted installation warns"),
    }
}

/// Starts a node as one with an issuer does.
async fn with_issuer(node: &TestAuth) -> Auth {
    let auth = node.restarted().await;
    auth.restrict_default_signup().await.unwrap();
    auth.set_policy(SignInPolicy { has_jwt_issuer: true, sso: None });
    auth
}

#[tokio::test]
async fn a_key_restricts_a_new_installation_until_a_policy_is_chosen() {
    let node = TestAuth::new().await;
    assert_eq!(outcome(&node).await, Outcome::Neither);
    node.auth.close_setup().await.unwrap();
    assert_eq!(outcome(&node).await, Outcome::LocalOnly);
    node.sign_up("ada").await.unwrap();
    assert_eq!(outcome(&node).await, Outcome::LocalOnly);
    assert_eq!(node.auth.check_signup_source(false).await, Ok(()), "this node's configuration says `open`");

    let settings = ServerSettings { signup: Some(SignUpMode::Open), ..ServerSettings::default() };
    node.records.store(&settings, Expect::Absent).await.unwrap();
    assert_eq!(outcome(&node).await, Outcome::Neither);
}

#[tokio::test]
async fn an_issuer_restricts_a_new_installation_before_it_has_a_user() {
    let node = TestAuth::new().await;
    assert_eq!(outcome_on(with_issuer(&node).await).await, Outcome::LocalOnly);
    node.auth.upsert_external(ExternalUser { issuer: "shop".into(), subject: "ada".into(), ..ExternalUser::default() }).await.unwrap();
    assert_eq!(outcome(&node).await, Outcome::LocalOnly);
}

#[tokio::test]
async fn an_installation_that_an_administrator_set_up_stays_open_and_warns() {
    let node = TestAuth::new().await;
    node.sign_up("ada").await.unwrap();
    assert_eq!(outcome(&node).await, Outcome::Neither);
    assert_eq!(outcome_on(with_issuer(&node).await).await, Outcome::Warning);
    node.auth.close_setup().await.unwrap();
    assert_eq!(outcome(&node).await, Outcome::Warning);
    assert_eq!(node.auth.is_signup_open_by_default().await, Ok(false), "this node's configuration says `open`");

    let settings = ServerSettings { signup: Some(SignUpMode::Open), ..ServerSettings::default() };
    node.records.store(&settings, Expect::Absent).await.unwrap();
    assert_eq!(outcome(&node).await, Outcome::Neither);
}

#[tokio::test]
async fn an_installation_of_an_earlier_release_stays_open_even_without_accounts() {
    let node = TestAuth::new().await;
    node.records.delete(Username::key_of("!new-installation")).await.unwrap();
    assert_eq!(outcome_on(with_issuer(&node).await).await, Outcome::Warning);
    node.auth.close_setup().await.unwrap();
    assert_eq!(outcome(&node).await, Outcome::Warning);
}
