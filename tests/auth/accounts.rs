//! Account creation, username rules and protection against username enumeration.

use hubbub_auth::{Config, Error, SignUpPolicy};
use schema::record::{Credential, User, Username};
use schema::{ErrorCode, UserId};
use store::{Expect, RecordsExt};
use uuid::{NoContext, Timestamp, Uuid};

use crate::support::auth::{PASSWORD, TestAuth, code, now_ms, origin};

#[tokio::test]
async fn usernames_are_unique_regardless_of_case() {
    let node = TestAuth::new().await;
    node.sign_up("Ada").await.unwrap();
    assert_eq!(code(node.sign_up("aDA").await), Some(ErrorCode::NameTaken));
    assert_eq!(node.auth.accounts.user_named("ADA").await.unwrap().unwrap().name, "Ada");
    assert!(node.log_in("ada", PASSWORD).await.is_ok());
}

#[tokio::test]
async fn exactly_one_concurrent_sign_up_gets_the_name() {
    let node = TestAuth::new().await;
    let tries = (0..8).map(|_| node.sign_up("ada"));
    let won = futures_util::future::join_all(tries).await.into_iter().filter(Result::is_ok).count();
    assert_eq!(won, 1);
    assert!(node.log_in("ada", PASSWORD).await.is_ok());
}

#[tokio::test]
async fn the_claim_of_a_crashed_sign_up_blocks_its_name_for_a_minute_only() {
    let node = TestAuth::new().await;
    let id_created_at = |at_ms: u64| UserId(Uuid::new_v7(Timestamp::from_unix(NoContext, at_ms / 1000, 0)));
    for (name, age_ms) in [("fresh", 10_000), ("stale", 120_000)] {
        let claim = Username { name: name.into(), user: id_created_at(now_ms() - age_ms) };
        node.records.store(&claim, Expect::Absent).await.unwrap();
    }
    assert_eq!(code(node.sign_up("fresh").await), Some(ErrorCode::NameTaken));
    assert!(node.sign_up("stale").await.is_ok());
    assert!(node.log_in("stale", PASSWORD).await.is_ok());
    node.advance_ms(60_000);
    assert!(node.sign_up("fresh").await.is_ok());
}

#[tokio::test]
async fn invalid_names_and_passwords_are_rejected() {
    let node = TestAuth::new().await;
    let long = "x".repeat(257);
    for (name, display, password) in [
        ("a", "", PASSWORD),
        ("!first", "", PASSWORD),
        ("../../x", "", PASSWORD),
        ("a\u{202e}b", "", PASSWORD),
        ("ada", "Ada\u{202e}adA", PASSWORD),
        ("ada", "Ada\0", PASSWORD),
        ("ada", "", "short"),
        ("ada", "", long.as_str()),
        ("adalovelace", "", "AdaLovelace"),
    ] {
        let request = schema::rest::SignUp {
            name: name.into(),
            display: display.into(),
            password: password.into(),
            device: crate::support::auth::device(),
            label: String::new(),
            invite: None,
        };
        let error = node.auth.sign_in.sign_up(request, origin()).await.err();
        assert!(matches!(error, Some(Error::Invalid(_))), "{name:?} {display:?}: {error:?}");
    }
}

#[tokio::test]
async fn closed_sign_up_still_lets_an_operator_add_users() {
    let node = TestAuth::with(Config { signup: SignUpPolicy::Closed, ..Config::default() }).await;
    assert_eq!(code(node.sign_up("ada").await), Some(ErrorCode::Forbidden));
    let new = hubbub_auth::NewUser { name: "ada".into(), display: String::new(), password: PASSWORD.into(), admin: false };
    assert!(node.auth.sign_in.add_user(new).await.unwrap().admin, "the first user is an administrator");
    assert!(node.log_in("ada", PASSWORD).await.is_ok());
}

#[tokio::test]
async fn an_unknown_name_and_a_wrong_password_get_the_same_error() {
    let node = TestAuth::new().await;
    node.sign_up("ada").await.unwrap();
    let (known, unknown) = (node.log_in("ada", "not the one").await.err(), node.log_in("bob", "not the one").await.err());
    assert_eq!(known, Some(Error::WrongPassword));
    assert_eq!(known, unknown);
    for odd in ["", "!first", "a\0b", &"n".repeat(100_000)] {
        assert_eq!(node.log_in(odd, PASSWORD).await.err(), Some(Error::WrongPassword));
    }
    assert_eq!(node.log_in("ada", &"p".repeat(100_000)).await.err(), Some(Error::WrongPassword));
}

#[tokio::test]
async fn an_unknown_name_costs_a_hash_like_a_known_one() {
    let node = TestAuth::with(Config { passwords_parallel: 1, passwords_waiting_max: 0, ..Config::default() }).await;
    node.sign_up("ada").await.unwrap();
    for name in ["ada", "bob"] {
        let both = [node.log_in(name, "not the one"), node.log_in(name, "not the one")];
        let both = futures_util::future::join_all(both).await.into_iter().map(code).collect::<Vec<_>>();
        assert_eq!(both, [Some(ErrorCode::WrongPassword), Some(ErrorCode::Busy)], "{name}: the first hash holds the only permit");
    }
}

#[tokio::test]
async fn guessing_is_rate_limited_for_known_and_unknown_names() {
    let node = TestAuth::with(Config { account_burst: 2, ..Config::default() }).await;
    node.sign_up("ada").await.unwrap();
    for name in ["ada", "bob"] {
        for _ in 0..2 {
            assert_eq!(code(node.log_in(name, "not the one").await), Some(ErrorCode::WrongPassword));
        }
        let error = node.log_in(name, PASSWORD).await.err().unwrap();
        assert_eq!(error.code(), ErrorCode::RateLimited);
        assert!(error.retry_after_ms().unwrap() <= 20_000);
    }
    node.advance_ms(20_000);
    assert!(node.log_in("ada", PASSWORD).await.is_ok());
}

#[tokio::test]
async fn an_address_that_guesses_many_names_is_rate_limited() {
    let node = TestAuth::with(Config { address_burst: 3, ..Config::default() }).await;
    for name in ["ann", "bea", "cleo"] {
        assert_eq!(code(node.log_in(name, PASSWORD).await), Some(ErrorCode::WrongPassword));
    }
    assert_eq!(code(node.log_in("dora", PASSWORD).await), Some(ErrorCode::RateLimited));
    let mut other_address = origin();
    other_address.address = "127.0.0.9".parse().unwrap();
    assert_eq!(code(node.auth.sign_in.log_in("dora", PASSWORD, other_address).await), Some(ErrorCode::WrongPassword));
}

#[tokio::test]
async fn users_are_found_by_prefix_and_listed_in_order() {
    let node = TestAuth::new().await;
    let mut names = ["Ada", "adam", "al", "ad-hoc", "bob", "ad.min"];
    for name in names {
        node.sign_up(name).await.unwrap();
    }
    let found = |prefix: &'static str, limit| {
        let auth = node.auth.clone();
        async move { auth.accounts.find(prefix, limit).await.unwrap().into_iter().map(|p| p.name).collect::<Vec<_>>() }
    };
    assert_eq!(found("AD", 10).await, ["ad-hoc", "ad.min", "Ada", "adam"]);
    assert_eq!(found("ad", 2).await, ["ad-hoc", "ad.min"]);
    assert_eq!(found("a", 10).await, ["ad-hoc", "ad.min", "Ada", "adam", "al"]);
    assert_eq!(found("adam", 10).await, ["adam"]);
    assert!(found("!f", 10).await.is_empty() && found("", 10).await.is_empty() && found("zz", 10).await.is_empty());

    names.sort_by_key(|name| name.to_lowercase());
    let mut listed: Vec<String> = Vec::new();
    while let [page @ .., last] = &node.auth.accounts.users(listed.last().map_or("", |n| n), 2).await.unwrap()[..] {
        listed.extend(page.iter().chain([last]).map(|user| user.name.clone()));
    }
    assert_eq!(listed, names);
}

#[tokio::test]
async fn a_display_name_changes_only_to_a_valid_one() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap().identity.user;
    assert_eq!(node.auth.accounts.change_display(ada, " Ada Lovelace ").await.unwrap().display, "Ada Lovelace");
    assert_eq!(code(node.auth.accounts.change_display(ada, "x\u{2067}y").await), Some(ErrorCode::BadRequest));
    assert_eq!(node.auth.accounts.profiles(&[ada, UserId::default(), ada]).await.unwrap().len(), 1);
    assert_eq!(node.auth.accounts.profile(ada).await.unwrap().display, "Ada Lovelace");
}

#[tokio::test]
async fn no_password_is_stored_or_printed() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    for key in [User::key_of(ada.identity.user), Credential::key_of(ada.identity.user), Username::key_of("ada")] {
        let row = node.records.get(key).await.unwrap().unwrap();
        assert!(!row.value.windows(PASSWORD.len()).any(|window| window == PASSWORD.as_bytes()));
    }
    let login = schema::record::Login::key_of(ada.identity.user, ada.identity.login);
    let row = node.records.get(login).await.unwrap().unwrap();
    let secret = ada.refresh.rsplit('.').next().unwrap();
    assert!(!row.value.windows(secret.len()).any(|window| window == secret.as_bytes()));
}
