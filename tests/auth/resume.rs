//! Resume tokens: what a chain of them costs, and everything that ends one.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use hubbub_auth::{Auth, Config, Delegation};
use schema::record::{Ceiling, Issuer, User};
use schema::rest::ServerSettings;
use schema::{ErrorCode, UserId};
use store::sim::Fault;
use store::{Expect, RecordsExt};

use crate::support::auth::{PASSWORD, TestAuth, access_of, now_ms, open, origin};

const MINUTE_MS: u64 = 60_000;
/// How often a client renews.
const STEP_MINUTES: u64 = 7;

async fn renew(auth: &Auth, user: UserId, token: &str) -> Result<String, ErrorCode> {
    auth.tokens.renew_resume_token(user, token).await.map(|renewed| renewed.token).map_err(|error| error.code())
}

/// Lets the time until a client's next renewal pass.
async fn idle(node: &TestAuth) {
    node.advance_ms(STEP_MINUTES * MINUTE_MS);
    node.auth.tokens.maintain().await.unwrap();
}

/// Renews until the node refuses, and waits for the last token to expire. Returns the first whole minute in which it opens no socket.
async fn minutes_until_the_chain_ends(node: &TestAuth, user: UserId, token: &str) -> u64 {
    let mut token = token.to_owned();
    let mut minutes = 0;
    loop {
        idle(node).await;
        minutes += STEP_MINUTES;
        assert!(minutes < 48 * 60, "the chain does not end");
        let Ok(next) = renew(&node.auth, user, &token).await else { break };
        token = next;
    }
    while node.auth.tokens.check_hello_token(&token).await.is_ok() {
        node.advance_ms(MINUTE_MS);
        minutes += 1;
    }
    minutes
}

#[tokio::test]
async fn hours_of_renewals_and_reconnects_write_nothing() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    node.auth.accounts.build_user_index().await.unwrap();
    let other = node.restarted().await;
    let writes = Arc::new(AtomicUsize::new(0));
    let counted = writes.clone();
    node.store.set_faults(move |_| {
        counted.fetch_add(1, Ordering::SeqCst);
        Fault::None
    });
    let mut token = ada.access.clone();
    for _ in 0..6 * 60 / STEP_MINUTES {
        idle(&node).await;
        // Maintenance may write.
        writes.store(0, Ordering::SeqCst);
        token = renew(&node.auth, ada.identity.user, &token).await.unwrap();
        assert_eq!(node.auth.tokens.check_hello_token(&token).await, Ok(access_of(ada.identity)));
        assert_eq!(other.tokens.check_hello_token(&token).await, Ok(access_of(ada.identity)));
        assert_eq!(writes.load(Ordering::SeqCst), 0);
    }
    assert_eq!(node.auth.tokens.check_hello_token(&ada.access).await, Err(ErrorCode::TokenExpired));
    node.refresh(&ada.refresh).await.unwrap();
    assert!(writes.load(Ordering::SeqCst) > 0, "the refresh that a resume token replaces is counted");
}

#[tokio::test]
async fn only_a_node_that_may_have_missed_a_revocation_reads_the_store() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let user = ada.identity.user;
    let token = renew(&node.auth, user, &ada.access).await.unwrap();
    let (current, overdue, started) = (node.restarted().await, node.restarted().await, node.restarted().await);
    overdue.tokens.maintain().await.unwrap();
    node.advance_ms(MINUTE_MS);
    current.tokens.maintain().await.unwrap();

    node.store.fail_reads(usize::MAX);
    assert_eq!(current.tokens.check_hello_token(&token).await, Ok(access_of(ada.identity)));
    assert!(renew(&current, user, &token).await.is_ok());
    for auth in [&overdue, &started] {
        assert_eq!(auth.tokens.check_hello_token(&token).await, Err(ErrorCode::Unavailable));
        assert_eq!(renew(auth, user, &token).await, Err(ErrorCode::Unavailable));
    }

    node.store.fail_reads(0);
    node.auth.tokens.log_out(ada.identity).await.unwrap();
    for auth in [&overdue, &started] {
        assert_eq!(auth.tokens.check_hello_token(&token).await, Err(ErrorCode::LoginRevoked));
        assert_eq!(renew(auth, user, &token).await, Err(ErrorCode::LoginRevoked));
    }
}

#[tokio::test]
async fn a_token_from_a_node_that_missed_the_sign_out_expires_before_the_revocation() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let first = renew(&node.auth, ada.identity.user, &ada.access).await.unwrap();
    let unaware = node.restarted().await;
    unaware.tokens.maintain().await.unwrap();
    node.auth.tokens.log_out(ada.identity).await.unwrap();
    node.advance_ms(15_000);
    let renewed = unaware.tokens.renew_resume_token(ada.identity.user, &first).await.unwrap();
    assert!(renewed.expires_in_s <= 525, "the lifetime counts from the last reload");
    for _ in 0..50 {
        node.auth.tokens.maintain().await.unwrap();
        assert!(node.auth.tokens.check_hello_token(&renewed.token).await.is_err());
        node.advance_ms(15_000);
    }
}

#[tokio::test]
async fn every_way_of_ending_a_login_ends_its_resume_token() {
    let node = TestAuth::new().await;
    let user = node.auth.accounts.ensure_imported_user("ada").await.unwrap();
    for cause in ["signed out", "refresh token reused", "password set", "disabled", "banned", "erased"] {
        node.auth.sign_in.set_disabled_by_id(user, false).await.unwrap();
        let phone = node.auth.tokens.start_login(user, origin()).await.unwrap();
        let token = renew(&node.auth, user, &phone.access).await.unwrap();
        node.auth.tokens.maintain().await.unwrap();
        match cause {
            "signed out" => node.auth.tokens.log_out(phone.identity).await.unwrap(),
            "password set" => node.auth.sign_in.set_password("ada", PASSWORD).await.unwrap(),
            "disabled" => node.auth.sign_in.set_disabled_by_id(user, true).await.unwrap(),
            "banned" => node.auth.sign_in.set_banned(user, true).await.unwrap(),
            "erased" => node.auth.sign_in.anonymize(user).await.unwrap(),
            _ => {
                node.refresh(&phone.refresh).await.unwrap();
                assert_eq!(node.refresh(&phone.refresh).await.err(), Some(ErrorCode::LoginRevoked));
            }
        }
        assert_eq!(node.auth.tokens.check_hello_token(&token).await, Err(ErrorCode::LoginRevoked), "{cause}");
        assert_eq!(renew(&node.auth, user, &token).await, Err(ErrorCode::LoginRevoked), "{cause}");
    }
}

#[tokio::test]
async fn a_resume_token_is_no_other_credential_and_serves_one_user() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let bob = node.auth.accounts.ensure_imported_user("bob").await.unwrap();
    let token = renew(&node.auth, ada.identity.user, &ada.access).await.unwrap();
    assert_eq!(node.auth.tokens.check(&token), Err(ErrorCode::Unauthenticated));
    assert_eq!(node.auth.tokens.check_ticket(&token).await, Err(ErrorCode::Unauthenticated));
    assert_eq!(node.refresh(&token).await.err(), Some(ErrorCode::Unauthenticated));
    assert_eq!(renew(&node.auth, bob, &token).await, Err(ErrorCode::Forbidden));
    assert_eq!(renew(&node.auth, bob, &ada.access).await, Err(ErrorCode::Forbidden));

    let viewer = node.auth.tokens.issue_viewer_token_for_key(schema::RoomId::default(), Default::default(), 60).unwrap().token;
    for other in [viewer.as_str(), ada.refresh.as_str(), "hs_", ""] {
        assert_eq!(renew(&node.auth, ada.identity.user, other).await, Err(ErrorCode::Unauthenticated));
    }
}

#[tokio::test]
async fn a_token_from_a_clock_that_is_ahead_is_refused() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let correct = open(node.records.clone(), Config::default()).await;
    node.advance_ms(8 * MINUTE_MS);
    let token = renew(&node.auth, ada.identity.user, &ada.access).await.unwrap();
    assert_eq!(correct.tokens.check_hello_token(&token).await, Err(ErrorCode::TokenExpired));
}

#[tokio::test]
async fn a_chain_ends_after_a_day_or_with_its_login() {
    for (refresh_days, minutes) in [(30, 24 * 60), (0, 11)] {
        let node = TestAuth::with(Config { refresh_days, ..Config::default() }).await;
        let ada = node.sign_up("ada").await.unwrap();
        let ended = minutes_until_the_chain_ends(&node, ada.identity.user, &ada.access).await;
        assert!((minutes - 2..=minutes + 2).contains(&ended), "{ended} minutes with refresh_days = {refresh_days}");
    }
}

#[tokio::test]
async fn a_session_without_a_refresh_token_ends_with_the_applications_token() {
    let node = TestAuth::new().await;
    let user = node.auth.accounts.ensure_imported_user("ada").await.unwrap();
    let exchanged = node.auth.tokens.issue_access_for_jwt(user, origin(), now_ms() / 1000 + 2 * 3600).await.unwrap();
    let short = node.auth.tokens.issue_access_for_jwt(user, origin(), now_ms() / 1000 + 300).await.unwrap();
    let from_backend = node.auth.tokens.issue_access(Delegation::NONE, user, origin()).await.unwrap();
    assert_eq!(renew(&node.auth, user, &short.access).await, Err(ErrorCode::Forbidden));
    assert_eq!(renew(&node.auth, user, &from_backend.access).await, Err(ErrorCode::Forbidden));
    assert!((118..=120).contains(&minutes_until_the_chain_ends(&node, user, &exchanged.access).await));
}

#[tokio::test]
async fn a_key_rotation_ends_every_chain() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let user = ada.identity.user;
    let token = renew(&node.auth, user, &ada.access).await.unwrap();
    node.auth.tokens.rotate_keys().await.unwrap();
    assert_eq!(
        node.auth.tokens.check_hello_token(&token).await,
        Ok(access_of(ada.identity)),
        "valid until it expires, like an access token"
    );
    assert_eq!(renew(&node.auth, user, &token).await, Err(ErrorCode::Forbidden));
    assert_eq!(renew(&node.auth, user, &ada.access).await, Err(ErrorCode::Forbidden));
    assert!(renew(&node.auth, user, &node.refresh(&ada.refresh).await.unwrap().access).await.is_ok());
}

#[tokio::test]
async fn a_delegated_session_is_not_renewed_once_its_issuer_has_lost_the_right() {
    let node = TestAuth::new().await;
    let admin = node.sign_up("ada").await.unwrap().identity.user;
    let bot = node.auth.accounts.ensure_imported_user("bot").await.unwrap();
    let delegation = Delegation { issuer: Issuer::Admin(node.auth.accounts.basis(admin).await.unwrap()), ceiling: Ceiling::Chat };
    let session = node.auth.tokens.start_login_by(delegation, bot, origin()).await.unwrap();
    let first = renew(&node.auth, bot, &session.access).await.unwrap();
    idle(&node).await;
    let second = renew(&node.auth, bot, &first).await.unwrap();

    let account = node.auth.accounts.user(admin).await.unwrap().unwrap();
    node.records.store(&User { admin: false, ..account }, Expect::Any).await.unwrap();
    assert_eq!(renew(&node.auth, bot, &second).await, Err(ErrorCode::Forbidden));
}

#[tokio::test]
async fn a_chain_ends_soon_after_an_hour_once_a_second_factor_is_required() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let token = renew(&node.auth, ada.identity.user, &ada.access).await.unwrap();
    node.records.store(&ServerSettings { require_two_factor: true, ..ServerSettings::default() }, Expect::Any).await.unwrap();
    assert!((60..=70).contains(&minutes_until_the_chain_ends(&node, ada.identity.user, &token).await));
}
