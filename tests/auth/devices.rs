//! A device with several logins, and a backend that changes its API key. A push subscription lasts as long as its login.

use hubbub_auth::{Delegation, Identity, Origin};
use schema::record::{Ceiling, Granted, Issuer, Login};
use schema::{DeviceId, IntegrationId, UserId};
use store::RecordsExt;

use crate::support::auth::{TestAuth, origin};

const DAY_MS: u64 = 86_400_000;

fn key(number: u8, ceiling: Ceiling) -> Delegation {
    Delegation { issuer: Issuer::ApiKey(IntegrationId::from_bytes([number; 16])), ceiling }
}

async fn issue(node: &TestAuth, by: Delegation, user: UserId, device: &Origin) -> Identity {
    let tokens = node.auth.tokens.issue_access(by, user, device.clone()).await.unwrap();
    Identity { user, login: tokens.login, device: device.device }
}

async fn is_listed(node: &TestAuth, who: Identity) -> bool {
    node.auth.tokens.devices(who).await.unwrap().devices.iter().any(|device| device.current)
}

#[tokio::test]
async fn signing_out_ends_every_login_of_the_device_and_no_other() {
    for way in ["access token", "refresh token", "device list"] {
        let node = TestAuth::new().await;
        let ada = node.auth.accounts.ensure_imported_user("ada").await.unwrap();
        let bob = node.auth.accounts.ensure_imported_user("bob").await.unwrap();
        let phone = origin();
        let issued = issue(&node, key(1, Ceiling::Chat), ada, &phone).await;
        let earlier = node.auth.tokens.start_login(ada, phone.clone()).await.unwrap().identity;
        let current = node.auth.tokens.start_login(ada, phone.clone()).await.unwrap();
        let laptop = node.auth.tokens.start_login(ada, origin()).await.unwrap().identity;
        let other_user = issue(&node, key(1, Ceiling::Chat), bob, &phone).await;
        let signed_out = match way {
            "access token" => node.auth.tokens.log_out(current.identity).await,
            "refresh token" => node.auth.tokens.log_out_by_refresh(&current.refresh).await,
            _ => node.auth.tokens.revoke_as(laptop, current.identity.login).await,
        };
        signed_out.unwrap();
        for (who, stays) in [(issued, false), (earlier, false), (current.identity, false), (laptop, true), (other_user, true)] {
            assert_eq!(is_listed(&node, who).await, stays, "{way}");
        }
    }
}

#[tokio::test]
async fn an_ended_login_cannot_sign_its_device_out() {
    let node = TestAuth::new().await;
    let ada = node.auth.accounts.ensure_imported_user("ada").await.unwrap();
    let phone = origin();
    let old = node.auth.tokens.start_login(ada, phone.clone()).await.unwrap();
    let current = node.auth.tokens.start_login(ada, phone).await.unwrap().identity;
    node.auth.tokens.revoke_as(current, old.identity.login).await.unwrap();
    node.auth.tokens.log_out_by_refresh(&old.refresh).await.unwrap();
    assert!(!is_listed(&node, old.identity).await);
    assert!(is_listed(&node, current).await);
}

#[tokio::test]
async fn without_a_device_id_a_login_with_a_refresh_token_is_its_own_device() {
    let node = TestAuth::new().await;
    let ada = node.auth.accounts.ensure_imported_user("ada").await.unwrap();
    let unnamed = Origin { device: DeviceId::default(), ..origin() };
    let from_key = issue(&node, key(1, Ceiling::Chat), ada, &unnamed).await;
    let exchanged = issue(&node, Delegation::NONE, ada, &unnamed).await;
    let first_sync = node.auth.tokens.start_login(ada, unnamed.clone()).await.unwrap().identity;
    let second_sync = node.auth.tokens.start_login(ada, unnamed).await.unwrap().identity;
    node.auth.tokens.log_out(first_sync).await.unwrap();
    assert!(is_listed(&node, from_key).await);
    node.auth.tokens.log_out(exchanged).await.unwrap();
    assert!(!is_listed(&node, from_key).await);
    assert!(is_listed(&node, second_sync).await);
}

#[tokio::test]
async fn a_new_key_takes_over_and_renews_the_login_unless_its_rights_differ() {
    let node = TestAuth::new().await;
    let ada = node.auth.accounts.ensure_imported_user("ada").await.unwrap();
    let phone = origin();
    let first = issue(&node, key(1, Ceiling::Erase), ada, &phone).await;
    let new_key = key(2, Ceiling::Erase);
    for days in [0, 20, 20] {
        node.advance_ms(days * DAY_MS);
        assert_eq!(issue(&node, new_key, ada, &phone).await, first);
        let (session, _) = node.records.fetch::<Granted<Login>>(Login::key_of(ada, first.login)).await.unwrap().unwrap();
        assert_eq!(session.grant.unwrap().issuer, new_key.issuer);
    }
    assert!(is_listed(&node, first).await, "the login has outlasted `auth.refresh_days`");
    for other in [key(3, Ceiling::Chat), Delegation { issuer: Issuer::Server, ..new_key }] {
        assert_ne!(issue(&node, other, ada, &phone).await, first);
    }
}

#[tokio::test]
async fn a_device_that_signs_in_again_is_no_longer_listed_as_inactive() {
    let node = TestAuth::new().await;
    let ada = node.auth.accounts.ensure_imported_user("ada").await.unwrap();
    let phone = origin();
    let old = node.auth.tokens.start_login(ada, phone.clone()).await.unwrap().identity;
    node.auth.tokens.log_out_all(ada, None).await.unwrap();
    assert_eq!(node.auth.tokens.devices(old).await.unwrap().inactive.len(), 1);
    let current = node.auth.tokens.start_login(ada, phone).await.unwrap().identity;
    assert!(node.auth.tokens.devices(current).await.unwrap().inactive.is_empty());
}
