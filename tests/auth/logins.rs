//! Signed-in devices: rotation, reuse, revocation.

use std::sync::Arc;

use hubbub_auth::{Config, OnRevoked};
use parking_lot::Mutex;
use schema::error::Reason;
use schema::{DeviceId, ErrorCode, LoginId};
use store::sim::Fault;

use crate::support::auth::{PASSWORD, TestAuth, access_of, code, now_ms, origin};

/// Collects the logins whose sockets would be closed.
async fn watched() -> (TestAuth, Arc<Mutex<Vec<LoginId>>>) {
    let ended = Arc::new(Mutex::new(Vec::new()));
    let recorded = ended.clone();
    let on_revoked: OnRevoked = Box::new(move |_, login| recorded.lock().push(login));
    (TestAuth::new().await.with_dependencies(|dependencies| dependencies.login_hooks.on_revoked = on_revoked).await, ended)
}

#[tokio::test]
async fn a_refresh_token_works_once_and_gives_the_next() {
    let node = TestAuth::new().await;
    let first = node.sign_up("ada").await.unwrap();
    let second = node.refresh(&first.refresh).await.unwrap();
    assert_eq!(second.identity, first.identity);
    assert_ne!(second.refresh, first.refresh);
    assert_eq!(node.auth.tokens.check(&second.access), Ok(first.identity));
    assert!(node.refresh(&second.refresh).await.is_ok());
}

#[tokio::test]
async fn an_old_refresh_token_signs_its_whole_family_out() {
    let (node, ended) = watched().await;
    let (first, other) = (node.sign_up("ada").await.unwrap(), node.log_in("ada", PASSWORD).await.unwrap());
    let second = node.refresh(&first.refresh).await.unwrap();
    assert_eq!(node.refresh(&first.refresh).await.err(), Some(ErrorCode::LoginRevoked));
    assert_eq!(node.refresh(&second.refresh).await.err(), Some(ErrorCode::LoginRevoked));
    for access in [&first.access, &second.access] {
        assert_eq!(node.auth.tokens.check(access), Err(ErrorCode::LoginRevoked));
    }
    assert_eq!(*ended.lock(), [first.identity.login]);
    assert_eq!(node.auth.tokens.check(&other.access), Ok(other.identity), "the other device stays signed in");
}

#[tokio::test]
async fn concurrent_refreshes_yield_at_most_one_successor() {
    let node = TestAuth::new().await;
    let first = node.sign_up("ada").await.unwrap();
    let tries = (0..16).map(|_| node.refresh(&first.refresh));
    let results = futures_util::future::join_all(tries).await;
    let winners: Vec<_> = results.iter().filter_map(|result| result.as_ref().ok()).collect();
    assert!(winners.len() <= 1, "{} refreshes succeeded", winners.len());
    assert!(results.iter().filter_map(|r| r.as_ref().err()).all(|code| *code == ErrorCode::LoginRevoked));
    for winner in winners {
        assert_eq!(node.auth.tokens.check(&winner.access), Err(ErrorCode::LoginRevoked), "the token was reused");
    }
}

#[tokio::test]
async fn a_retried_refresh_returns_the_same_successor_to_the_same_device() {
    let node = TestAuth::new().await;
    let first = node.sign_up("ada").await.unwrap();
    let device = Some(first.identity.device);
    let lost = node.refresh_from(&first.refresh, device).await.unwrap();
    // Access tokens are validated against the wall clock, so the test clock must stay close to it.
    node.advance_ms(4_000);
    let again = node.refresh_from(&first.refresh, device).await.unwrap();
    assert_eq!((again.identity, &again.refresh), (first.identity, &lost.refresh), "no second family");
    assert_eq!(node.auth.tokens.check(&again.access), Ok(first.identity));
    node.advance_ms(25_000);
    assert_eq!(node.refresh_from(&first.refresh, device).await.unwrap().refresh, lost.refresh, "still within the grace period");
    let third = node.refresh_from(&again.refresh, device).await.unwrap();
    assert_eq!(node.refresh_from(&first.refresh, device).await.err(), Some(ErrorCode::LoginRevoked), "its successor was used");
    assert_eq!(node.refresh_from(&third.refresh, device).await.err(), Some(ErrorCode::LoginRevoked));
}

#[tokio::test]
async fn a_retry_from_another_device_or_after_the_grace_period_is_reuse() {
    let node = TestAuth::new().await;
    for (device, after_ms) in [(None, 0), (Some(crate::support::auth::device()), 0), (Some(DeviceId::default()), 31_000)] {
        let first = match node.log_in("ada", PASSWORD).await {
            Ok(signed_in) => signed_in,
            Err(_) => node.sign_up("ada").await.unwrap(),
        };
        // The default id stands for the login's own device.
        let device = device.map(|device| if device == DeviceId::default() { first.identity.device } else { device });
        let second = node.refresh_from(&first.refresh, Some(first.identity.device)).await.unwrap();
        node.advance_ms(after_ms);
        assert_eq!(node.refresh_from(&first.refresh, device).await.err(), Some(ErrorCode::LoginRevoked), "{device:?} {after_ms}");
        assert_eq!(node.auth.tokens.check(&second.access), Err(ErrorCode::LoginRevoked));
    }
    let strict = TestAuth::with(Config { refresh_grace_ms: 0, ..Config::default() }).await;
    let first = strict.sign_up("ada").await.unwrap();
    let device = Some(first.identity.device);
    strict.refresh_from(&first.refresh, device).await.unwrap();
    strict.advance_ms(1);
    assert_eq!(strict.refresh_from(&first.refresh, device).await.err(), Some(ErrorCode::LoginRevoked));
}

#[tokio::test]
async fn concurrent_refreshes_from_one_device_share_one_successor() {
    let node = TestAuth::new().await;
    let first = node.sign_up("ada").await.unwrap();
    let device = Some(first.identity.device);
    let results = futures_util::future::join_all((0..16).map(|_| node.refresh_from(&first.refresh, device))).await;
    let successors: std::collections::HashSet<String> = results.into_iter().map(|result| result.unwrap().refresh).collect();
    assert_eq!(successors.len(), 1);
    for successor in successors {
        assert!(node.refresh_from(&successor, device).await.is_ok());
    }
}

#[tokio::test]
async fn a_forged_refresh_token_is_rejected_without_revoking_the_login() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    let altered = ada.refresh[..ada.refresh.len() - 1].to_owned() + "!";
    let ahead = ada.refresh.replace(".0.", ".1.");
    for token in ["", "hr_", "x", altered.as_str(), ahead.as_str(), ada.access.as_str(), &"hr_x".repeat(10_000)] {
        assert_eq!(node.refresh(token).await.err(), Some(ErrorCode::Unauthenticated), "{token}");
    }
    assert!(node.refresh(&ada.refresh).await.is_ok());
}

#[tokio::test]
async fn an_unused_login_expires_after_the_refresh_period() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    node.advance_ms(29 * 24 * 3600 * 1000);
    let ada = node.refresh(&ada.refresh).await.unwrap();
    node.advance_ms(31 * 24 * 3600 * 1000);
    assert_eq!(node.refresh(&ada.refresh).await.err(), Some(ErrorCode::Unauthenticated));
}

#[tokio::test]
async fn a_revocation_applies_at_once_and_survives_a_restart() {
    let (node, ended) = watched().await;
    let (phone, laptop) = (node.sign_up("ada").await.unwrap(), node.log_in("ada", PASSWORD).await.unwrap());
    let ticket = node.auth.tokens.ticket(access_of(phone.identity)).await.unwrap();
    node.auth.tokens.revoke(laptop.identity.user, phone.identity.login).await.unwrap();

    assert_eq!(node.auth.tokens.check(&phone.access), Err(ErrorCode::LoginRevoked));
    assert_eq!(node.auth.tokens.check_ticket(&ticket).await, Err(ErrorCode::LoginRevoked));
    assert_eq!(node.refresh(&phone.refresh).await.err(), Some(ErrorCode::LoginRevoked));
    assert_eq!(*ended.lock(), [phone.identity.login]);
    let restarted = node.restarted().await;
    assert_eq!(restarted.tokens.check(&phone.access), Err(ErrorCode::LoginRevoked));
    assert_eq!(restarted.tokens.check(&laptop.access), Ok(laptop.identity));

    node.advance_ms(3600 * 1000);
    node.auth.tokens.maintain().await.unwrap();
    let remaining = node.records.scan(store::Range::all(schema::record::Revocation::partition(), 10)).await.unwrap();
    assert!(remaining.is_empty(), "expired revocations are deleted");
}

#[tokio::test]
async fn a_revocation_applies_on_a_node_that_is_notified() {
    let node = TestAuth::new().await;
    let phone = node.sign_up("ada").await.unwrap();
    let other = node.restarted().await;
    node.auth.tokens.revoke(phone.identity.user, phone.identity.login).await.unwrap();
    other.tokens.apply_remote_revocation(phone.identity.login);
    assert_eq!(other.tokens.check(&phone.access), Err(ErrorCode::LoginRevoked));
}

#[tokio::test]
async fn a_node_loads_missed_revocations_and_reports_each_once() {
    let node = TestAuth::new().await;
    let phone = node.sign_up("ada").await.unwrap();
    let ended = Arc::new(Mutex::new(Vec::new()));
    let recorded = ended.clone();
    let on_loaded: OnRevoked = Box::new(move |user, login| recorded.lock().push((user, login)));
    let other = node.restarted_with_dependencies(|dependencies| dependencies.login_hooks.on_revocation_loaded = on_loaded).await;
    node.auth.tokens.revoke(phone.identity.user, phone.identity.login).await.unwrap();
    other.tokens.maintain().await.unwrap();
    other.tokens.maintain().await.unwrap();
    assert_eq!(other.tokens.check(&phone.access), Err(ErrorCode::LoginRevoked));
    assert_eq!(*ended.lock(), [(phone.identity.user, phone.identity.login)]);
}

#[tokio::test]
async fn a_user_cannot_revoke_another_users_device() {
    let node = TestAuth::new().await;
    let (ada, bob) = (node.sign_up("ada").await.unwrap(), node.sign_up("bob").await.unwrap());
    let swapped = node.auth.tokens.revoke(bob.identity.user, ada.identity.login).await;
    assert_eq!(code(swapped), Some(ErrorCode::NotFound));
    assert_eq!(node.auth.tokens.check(&ada.access), Ok(ada.identity));
}

#[tokio::test]
async fn the_device_list_marks_the_caller_and_omits_signed_out_devices() {
    let node = TestAuth::new().await;
    let (phone, laptop) = (node.sign_up("ada").await.unwrap(), node.log_in("ada", PASSWORD).await.unwrap());
    let signed_out = node.log_in("ada", PASSWORD).await.unwrap();
    node.auth.tokens.log_out(signed_out.identity).await.unwrap();
    let devices = node.auth.tokens.devices(laptop.identity).await.unwrap().devices;
    assert_eq!(devices.len(), 2);
    for device in devices {
        assert_eq!(device.current, device.login == laptop.identity.login);
        assert!(device.login == laptop.identity.login || device.login == phone.identity.login);
        assert_eq!((device.label.as_str(), device.address.as_str()), ("a test", "127.0.0.1"));
        assert!(device.last_used.abs_diff(now_ms()) < 60_000);
    }
}

#[tokio::test]
async fn a_new_password_signs_out_every_other_device() {
    let node = TestAuth::new().await;
    let (phone, laptop) = (node.sign_up("ada").await.unwrap(), node.log_in("ada", PASSWORD).await.unwrap());
    let wrong = node.auth.sign_in.change_password(laptop.identity, "not the one", "another password").await;
    assert_eq!(code(wrong), Some(ErrorCode::WrongPassword));
    assert_eq!(node.auth.tokens.check(&phone.access), Ok(phone.identity));

    node.auth.sign_in.change_password(laptop.identity, PASSWORD, "another password").await.unwrap();
    assert_eq!(node.auth.tokens.check(&phone.access), Err(ErrorCode::LoginRevoked));
    assert_eq!(node.auth.tokens.check(&laptop.access), Ok(laptop.identity));
    assert_eq!(code(node.log_in("ada", PASSWORD).await), Some(ErrorCode::WrongPassword));
    assert!(node.log_in("ada", "another password").await.is_ok());
}

#[tokio::test]
async fn only_a_removed_device_is_told_to_delete_its_keys() {
    let node = TestAuth::new().await;
    let (laptop, phone) = (node.sign_up("ada").await.unwrap(), node.log_in("ada", PASSWORD).await.unwrap());
    let is_removed = async |token: &str| {
        let error = node.auth.tokens.refresh(token, std::net::Ipv4Addr::LOCALHOST.into(), None).await.err().unwrap();
        error.reason() == Some(Reason::DeviceRemoved)
    };
    node.auth.tokens.revoke_others(laptop.identity).await.unwrap();
    let tablet = node.log_in("ada", PASSWORD).await.unwrap();
    node.auth.sign_in.change_password(laptop.identity, PASSWORD, "another password").await.unwrap();
    assert_eq!((is_removed(&phone.refresh).await, is_removed(&tablet.refresh).await), (true, false));

    // A sign-in deletes the ended logins that are no longer needed.
    let desktop = node.log_in("ada", "another password").await.unwrap();
    let inactive = async || node.auth.tokens.devices(laptop.identity).await.unwrap().inactive;
    assert_eq!(inactive().await.iter().map(|device| device.login).collect::<Vec<_>>(), [tablet.identity.login]);
    node.auth.tokens.revoke_as(laptop.identity, tablet.identity.login).await.unwrap();
    assert!(is_removed(&tablet.refresh).await && inactive().await.is_empty());

    node.auth.tokens.log_out_all(laptop.identity.user, Some(laptop.identity.login)).await.unwrap();
    assert!(!is_removed(&desktop.refresh).await);
    node.auth.tokens.revoke_others(laptop.identity).await.unwrap();
    assert!(is_removed(&desktop.refresh).await);

    node.advance_ms(61 * 24 * 3600 * 1000);
    node.log_in("ada", "another password").await.unwrap();
    assert_eq!(node.refresh(&phone.refresh).await.err(), Some(ErrorCode::Unauthenticated), "the row is deleted in the end");
}

#[tokio::test]
async fn a_password_set_by_an_administrator_signs_out_all_devices() {
    let node = TestAuth::new().await;
    let ada = node.sign_up("ada").await.unwrap();
    node.auth.sign_in.set_password("ADA", "another password").await.unwrap();
    assert_eq!(node.auth.tokens.check(&ada.access), Err(ErrorCode::LoginRevoked));
    assert!(node.log_in("ada", "another password").await.is_ok());
    assert_eq!(code(node.auth.sign_in.set_password("nobody", "another password").await), Some(ErrorCode::NotFound));
}

#[tokio::test]
async fn the_least_recently_used_device_is_signed_out_at_the_limit() {
    let node = TestAuth::with(Config { logins_max: 2, ..Config::default() }).await;
    let mut logins = vec![node.sign_up("ada").await.unwrap()];
    for _ in 0..2 {
        node.advance_ms(10);
        logins.push(node.log_in("ada", PASSWORD).await.unwrap());
    }
    assert_eq!(node.auth.tokens.check(&logins[0].access), Err(ErrorCode::LoginRevoked));
    assert!(logins[1..].iter().all(|login| node.auth.tokens.check(&login.access).is_ok()));
}

#[tokio::test]
async fn logging_out_by_a_refresh_token_needs_the_valid_one() {
    let node = TestAuth::new().await;
    let first = node.sign_up("ada").await.unwrap();
    let second = node.refresh(&first.refresh).await.unwrap();
    for other in ["", "hr_x", first.refresh.as_str()] {
        node.auth.tokens.log_out_by_refresh(other).await.unwrap();
    }
    assert_eq!(node.auth.tokens.check(&second.access), Ok(first.identity));
    node.auth.tokens.log_out_by_refresh(&second.refresh).await.unwrap();
    assert_eq!(node.auth.tokens.check(&second.access), Err(ErrorCode::LoginRevoked));
}

#[tokio::test]
async fn control_and_direction_characters_are_removed_from_device_labels() {
    let node = TestAuth::new().await;
    node.sign_up("ada").await.unwrap();
    let mut from = origin();
    from.label = "phone\u{202e}\r\nadmin".into();
    let ada = node.auth.sign_in.log_in("ada", PASSWORD, from).await.unwrap();
    let devices = node.auth.tokens.devices(ada.identity).await.unwrap().devices;
    assert!(devices.iter().any(|device| device.label == "phoneadmin"));
}

#[tokio::test]
async fn a_lost_store_response_during_rotation_is_not_treated_as_reuse() {
    let node = TestAuth::new().await;
    let first = node.sign_up("ada").await.unwrap();
    let mut faults = vec![Fault::ResponseLost, Fault::Dropped].into_iter();
    node.store.set_faults(move |_| faults.next().unwrap_or(Fault::None));
    let second = node.refresh(&first.refresh).await.unwrap();
    assert!(node.refresh(&second.refresh).await.is_ok());
}
