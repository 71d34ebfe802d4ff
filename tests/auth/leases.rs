//! The leases that tokens give their connections, and logins from a sign-in provider.

use actors::worker_queue::Lease;
use hubbub_auth::{Auth, Delegation, ExternalUser, LinkingPolicy};
use schema::record::{ApiKeyRecord, Ceiling, Granted, Issuer, Login};
use schema::{ErrorCode, IntegrationId, UserId};
use store::sim::Fault;
use store::{Expect, RecordsExt};

use crate::support::auth::{TestAuth, code, now_ms, origin};

const DAY_MS: u64 = 24 * 3_600_000;
const PROVIDER: &str = "https://id.example.org";

async fn new_key(node: &TestAuth, number: u8) -> (IntegrationId, Delegation) {
    let id = IntegrationId::from_bytes([number; 16]);
    let record = ApiKeyRecord { id, hash: [number; 32], name: "backend".into(), scopes: Vec::new(), created_at: 0, revoked_at: None };
    node.records.store(&record, Expect::Absent).await.unwrap();
    (id, Delegation { issuer: Issuer::ApiKey(id), ceiling: Ceiling::Chat })
}

async fn external_user(auth: &Auth) -> UserId {
    user_of(auth, PROVIDER).await
}

async fn user_of(auth: &Auth, issuer: &str) -> UserId {
    let user = ExternalUser { issuer: issuer.into(), subject: "ada".into(), name: None, display: None };
    auth.sign_in.upsert_external(user).await.unwrap().0.id
}

/// The lease of an access token, which its ticket and its resume token must share.
async fn shared_lease(auth: &Auth, token: &str) -> Lease {
    let access = auth.tokens.check_hello_token(token).await.unwrap();
    assert_eq!(auth.tokens.check_ticket(&auth.tokens.ticket(access).await.unwrap()).await, Ok(access));
    let first = auth.tokens.renew_resume_token(access.identity.user, token).await.unwrap().token;
    let second = auth.tokens.renew_resume_token(access.identity.user, &first).await.unwrap().token;
    assert_eq!(auth.tokens.check_hello_token(&second).await, Ok(access));
    access.lease
}

#[tokio::test]
async fn only_another_systems_session_gives_a_lease_that_expires() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let user = ada.identity.user;
    assert_eq!(shared_lease(&node.auth, &ada.access).await, Lease::default());

    let (key, delegation) = new_key(&node, 1).await;
    let from_key = node.auth.tokens.start_login_by(delegation, user, origin()).await.unwrap();
    for token in [from_key.access, node.refresh(&from_key.refresh).await.unwrap().access] {
        assert_eq!(shared_lease(&node.auth, &token).await, Lease { key: Some(key), expires_at: None });
    }

    let jwt_expires_at_s = now_ms() / 1000 + 7_200;
    let long = node.auth.tokens.issue_access_for_jwt(user, origin(), jwt_expires_at_s).await.unwrap();
    assert_eq!(shared_lease(&node.auth, &long.access).await.expires_at, Some(jwt_expires_at_s * 1000));
    let issued_from = now_ms() / 1000 * 1000;
    let short = node.auth.tokens.issue_access_for_jwt(user, origin(), now_ms() / 1000 + 20).await.unwrap();
    let expires_at = node.auth.tokens.check_access(&short.access).await.unwrap().lease.expires_at.unwrap();
    assert!((issued_from..=now_ms()).contains(&(expires_at - 600_000)), "the access token outlasts the JWT");
}

#[tokio::test]
async fn a_revoked_key_ends_its_tokens_even_if_another_key_has_taken_the_login_over() {
    let node = TestAuth::new().await;
    let user = external_user(&node.auth).await;
    let (leaked, by_leaked) = new_key(&node, 1).await;
    let (_, by_other) = new_key(&node, 2).await;
    let phone = origin();
    let stolen = node.auth.tokens.issue_access(by_leaked, user, phone.clone()).await.unwrap();
    let honest = node.auth.tokens.issue_access(by_other, user, phone).await.unwrap();
    assert_eq!(stolen.login, honest.login);
    let ticket = node.auth.tokens.ticket(node.auth.tokens.check_access(&stolen.access).await.unwrap()).await.unwrap();
    let lasting = node.auth.tokens.start_login_by(by_leaked, user, origin()).await.unwrap();
    let resume = node.auth.tokens.renew_resume_token(user, &lasting.access).await.unwrap().token;

    node.auth.tokens.apply_key_revocation(leaked);
    assert_eq!(node.auth.tokens.check(&stolen.access), Err(ErrorCode::Unauthenticated));
    assert_eq!(node.auth.tokens.check_ticket(&ticket).await, Err(ErrorCode::Unauthenticated));
    assert_eq!(node.auth.tokens.check_hello_token(&resume).await, Err(ErrorCode::Unauthenticated));
    assert!(node.auth.tokens.check(&honest.access).is_ok());
}

#[tokio::test]
async fn a_jwt_extends_only_a_valid_login_from_an_exchange_and_writes_nothing() {
    let node = TestAuth::new().await;
    let user = external_user(&node.auth).await;
    let exchanged = node.auth.tokens.issue_access_for_jwt(user, origin(), 0).await.unwrap().login;
    let from_key = node.auth.tokens.issue_access(new_key(&node, 1).await.1, user, origin()).await.unwrap().login;
    let from_provider = node.auth.tokens.start_provider_login(user, origin()).await.unwrap().identity.login;
    node.auth.accounts.build_user_index().await.unwrap();
    node.store.set_faults(|_| -> Fault { panic!("a renewal wrote to the store") });

    let expires_at_s = now_ms() / 1000 + 7_200;
    assert_eq!(node.auth.tokens.lease_for_jwt(user, exchanged, expires_at_s).await.unwrap().expires_at, Some(expires_at_s * 1000));
    for other in [from_key, from_provider] {
        assert_eq!(code(node.auth.tokens.lease_for_jwt(user, other, expires_at_s).await), Some(ErrorCode::Forbidden));
    }
    node.advance_ms(31 * DAY_MS);
    assert_eq!(code(node.auth.tokens.lease_for_jwt(user, exchanged, u64::MAX).await), Some(ErrorCode::Forbidden));
}

/// Refreshes every 7 days for 70 days, and returns the day of the first refusal.
async fn day_of_refusal(node: &TestAuth, mut refresh: String) -> Option<u64> {
    for day in (7..=70).step_by(7) {
        node.advance_ms(7 * DAY_MS);
        let Ok(signed_in) = node.refresh(&refresh).await else { return Some(day) };
        refresh = signed_in.refresh;
    }
    None
}

#[tokio::test]
async fn a_providers_login_and_its_connections_end_refresh_days_after_the_sign_in() {
    let node = TestAuth::new().await;
    let user = external_user(&node.auth).await;
    let signed_in = node.auth.tokens.start_provider_login(user, origin()).await.unwrap();
    let ends_at = shared_lease(&node.auth, &signed_in.access).await.expires_at.unwrap();
    assert_eq!(ends_at.saturating_sub(now_ms()).div_ceil(DAY_MS), 30);
    assert_eq!(day_of_refusal(&node, signed_in.refresh).await, Some(35));

    let from_command_line = node.auth.tokens.start_login(user, origin()).await.unwrap();
    assert_eq!(day_of_refusal(&node, from_command_line.refresh).await, None);
}

#[tokio::test]
async fn an_older_login_counts_as_a_providers_if_the_account_can_sign_in_only_there() {
    let linking = LinkingPolicy { providers: vec![PROVIDER.into()], ..LinkingPolicy::default() };
    let node = TestAuth::new().await.with_dependencies(|dependencies| dependencies.linking = linking).await;
    let from_backend = user_of(&node.auth, "shop").await;
    let with_password = node.sign_up("ben").await.unwrap().identity.user;
    for (user, refused_on) in [(external_user(&node.auth).await, Some(35)), (with_password, None), (from_backend, None)] {
        let signed_in = node.auth.tokens.start_login(user, origin()).await.unwrap();
        let (mut session, _) = node.records.fetch::<Granted<Login>>(Login::key_of(user, signed_in.identity.login)).await.unwrap().unwrap();
        session.record.from_provider = None;
        node.records.store(&session, Expect::Any).await.unwrap();
        assert_eq!(day_of_refusal(&node, signed_in.refresh).await, refused_on);
    }
}
