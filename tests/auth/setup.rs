//! The set-up link, and the sign-up policy that applies while none is configured.

use futures_util::future::join_all;
use hubbub_auth::{Auth, NewUser, SETUP_CODE_MS, SignUpPolicy};
use schema::rest::{ServerSettings, SignUp, SignUpMode, UpdateUser};
use schema::{ErrorCode, UserId};
use store::{Expect, RecordsExt};

use crate::support::auth::{PASSWORD, TestAuth, origin, sign_up_request};

const REFUSED: Result<bool, ErrorCode> = Err(ErrorCode::Forbidden);

/// Returns whether the new account is an administrator.
async fn sign_up(auth: &Auth, name: &str, invite: Option<&str>) -> Result<bool, ErrorCode> {
    let request = SignUp { invite: invite.map(str::to_owned), ..sign_up_request(name) };
    let signed_in = auth.sign_in.sign_up(request, origin()).await.map_err(|error| error.code())?;
    Ok(auth.accounts.may_administer(signed_in.identity.user).await.unwrap())
}

async fn new_code(auth: &Auth) -> String {
    auth.sign_in.setup_code().await.unwrap().expect("set-up is required")
}

async fn add_user(auth: &Auth, name: &str) -> bool {
    auth.sign_in
        .add_user(NewUser { name: name.into(), display: String::new(), password: PASSWORD.into(), admin: false })
        .await
        .unwrap()
        .admin
}

#[tokio::test]
async fn only_the_link_creates_an_administrator_under_every_policy() {
    for policy in [SignUpPolicy::Auto, SignUpPolicy::Open, SignUpPolicy::Invite, SignUpPolicy::Closed] {
        let node = TestAuth::new().await;
        let code = new_code(&node.auth).await;
        let other = node.restarted_with(policy).await;
        assert_eq!(sign_up(&other, "stranger", None).await, if policy == SignUpPolicy::Open { Ok(false) } else { REFUSED });
        assert_eq!(sign_up(&other, "!", Some(&code)).await, Err(ErrorCode::BadRequest));
        assert_eq!(sign_up(&other, "ada", Some(&code)).await, Ok(true));
        assert_eq!(sign_up(&other, "bob", Some(&code)).await, REFUSED);
        assert_eq!(other.sign_in.setup_code().await, Ok(None));
        assert!(!add_user(&other, "cy").await);
    }
}

#[tokio::test]
async fn one_of_several_concurrent_uses_succeeds() {
    let node = TestAuth::new().await;
    let code = new_code(&node.auth).await;
    let results = join_all(["ada", "bob", "cy", "dee"].map(|name| sign_up(&node.auth, name, Some(&code)))).await;
    assert_eq!(results.into_iter().filter(|result| *result != REFUSED).collect::<Vec<_>>(), [Ok(true)]);
}

#[tokio::test]
async fn a_wrong_or_expired_code_creates_no_account() {
    let node = TestAuth::new().await;
    let code = new_code(&node.auth).await;
    let foreign = new_code(&TestAuth::new().await.auth).await;
    let prolonged = code.replacen("setup_A", "setup_B", 1);
    for wrong in ["setup_", "setup_é", &code[..code.len() - 4], &prolonged, &foreign] {
        assert_eq!(sign_up(&node.auth, "ada", Some(wrong)).await, REFUSED, "{wrong}");
    }
    node.advance_ms(SETUP_CODE_MS + 1);
    assert_eq!(sign_up(&node.auth, "ada", Some(&code)).await, REFUSED);
    assert_eq!(sign_up(&node.auth, "ada", Some(&new_code(&node.auth).await)).await, Ok(true));
}

#[tokio::test]
async fn an_api_key_or_an_administrator_from_a_command_ends_the_link() {
    for way in ["key", "add", "promote"] {
        let node = TestAuth::new().await;
        let code = new_code(&node.auth).await;
        match way {
            "key" => node.auth.sign_in.close_setup().await.unwrap(),
            "add" => assert!(add_user(&node.auth, "ada").await),
            _ => {
                let (user, _) = node.auth.accounts.ensure_user("ada", "").await.unwrap();
                node.auth.sign_in.update_account(UserId::SYSTEM, user.id, UpdateUser { admin: Some(true), disabled: None }).await.unwrap();
            }
        }
        assert_eq!(sign_up(&node.auth, "bob", Some(&code)).await, REFUSED, "{way}");
        assert_eq!(node.auth.sign_in.setup_code().await, Ok(None), "{way}");
    }
}

#[tokio::test]
async fn erasing_the_first_administrator_reopens_neither_set_up_nor_sign_up() {
    let node = TestAuth::new().await;
    let auth = node.restarted_with(SignUpPolicy::Auto).await;
    let code = new_code(&auth).await;
    let request = SignUp { invite: Some(code.clone()), ..sign_up_request("ada") };
    let ada = auth.sign_in.sign_up(request, origin()).await.unwrap().identity.user;
    auth.sign_in.anonymize(ada).await.unwrap();
    // The code is still valid, but a claim without a user would have lapsed.
    node.advance_ms(SETUP_CODE_MS / 2);
    assert_eq!(auth.sign_in.setup_code().await, Ok(None));
    assert_eq!(sign_up(&auth, "bob", Some(&code)).await, REFUSED);
    assert_eq!(sign_up(&auth, "bob", None).await, REFUSED);
    assert!(!add_user(&auth, "cy").await);
}

#[tokio::test]
async fn a_configured_restriction_outlasts_its_key_but_not_another_value() {
    let node = TestAuth::new().await;
    let mode_with = async |policy| {
        let auth = node.restarted_with(policy).await;
        auth.invitations.store_signup_policy().await.unwrap();
        auth.invitations.signup_mode().await.unwrap()
    };
    assert_eq!(mode_with(SignUpPolicy::Open).await, SignUpMode::Open);
    assert_eq!(mode_with(SignUpPolicy::Auto).await, SignUpMode::Invite);
    node.records.store(&ServerSettings { signup: Some(SignUpMode::Open), ..ServerSettings::default() }, Expect::Absent).await.unwrap();
    assert_eq!(mode_with(SignUpPolicy::Auto).await, SignUpMode::Open);
    assert_eq!(mode_with(SignUpPolicy::Closed).await, SignUpMode::Closed);
    assert_eq!(mode_with(SignUpPolicy::Auto).await, SignUpMode::Closed);
    assert_eq!(mode_with(SignUpPolicy::Open).await, SignUpMode::Open);
}

#[tokio::test]
async fn a_temporary_setting_does_not_lift_an_administrators_restriction() {
    let node = TestAuth::new().await;
    node.records.store(&ServerSettings { signup: Some(SignUpMode::Invite), ..ServerSettings::default() }, Expect::Absent).await.unwrap();
    node.restarted_with(SignUpPolicy::Closed).await.invitations.store_signup_policy().await.unwrap();
    assert_eq!(node.restarted_with(SignUpPolicy::Open).await.invitations.signup_mode().await, Ok(SignUpMode::Closed));
}
