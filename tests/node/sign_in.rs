//! Socket authentication, and closing sockets when a login ends.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use features::Host;
use hubbub_auth::{Identity, SignedIn};
use loadtest::client::{Api, Received, Socket};
use schema::CloseCode;
use schema::record::Login;
use serde_json::{Value, json};
use store::{Expect, RecordsExt};

use super::missed_notices::{DEADLINE, auth_in_the_past, is_undisturbed};
use crate::support::auth::{PASSWORD, access_of, now_ms, origin};
use crate::support::server::{TestServer, close_code, hello_with_ticket, hello_with_token, receives_ready};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_an_access_token_or_unused_ticket_authenticates_a_socket() {
    let server = TestServer::new().await;
    let ada = server.sign_up("ada").await;
    server.connect(&ada).await;
    let ticket = server.node.auth.tokens.ticket(access_of(ada.identity)).await.unwrap();
    assert!(receives_ready(&mut server.hello(hello_with_ticket(&ticket)).await).await);

    let unspent = server.node.auth.tokens.ticket(access_of(ada.identity)).await.unwrap();
    for hello in [
        hello_with_ticket(&ticket),
        hello_with_token(&unspent),
        hello_with_ticket(&ada.access),
        hello_with_token(&ada.refresh),
        hello_with_token(""),
        hello_with_token("a.b.c"),
    ] {
        assert_eq!(close_code(server.hello(hello).await).await, CloseCode::Unauthenticated.number());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_socket_ends_once_the_jwt_and_the_access_token_have_both_expired() {
    let server = TestServer::new().await;
    let user = server.sign_up("ada").await.identity.user;
    let earlier = auth_in_the_past(&server.node.node, &Arc::new(AtomicU64::new(595_000))).await;
    let short = earlier.tokens.issue_access_for_jwt(user, origin(), now_ms() / 1000 - 60).await.unwrap();
    let long = earlier.tokens.issue_access_for_jwt(user, origin(), now_ms() / 1000 + 3_600).await.unwrap();
    let mut ending = server.hello(hello_with_token(&short.access)).await;
    let mut lasting = server.hello(hello_with_token(&long.access)).await;
    assert!(receives_ready(&mut ending).await && receives_ready(&mut lasting).await);
    let code = loop {
        if let Some(Received::Closed(code)) = tokio::time::timeout(DEADLINE, ending.receive()).await.unwrap().unwrap() {
            break code;
        }
    };
    assert_eq!(code, CloseCode::Unauthenticated.number());
    assert!(is_undisturbed(&mut lasting).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_way_of_ending_a_login_closes_its_sockets() {
    let server = TestServer::new().await;
    server.sign_up("ada").await;
    let auth = &server.node.auth;
    for cause in
        ["revoked", "logged out", "refresh token used twice", "logged out everywhere", "password set by an administrator", "disabled"]
    {
        let phone = server.log_in("ada").await;
        let socket = server.connect(&phone).await;
        let user = phone.identity.user;
        match cause {
            "revoked" => auth.tokens.revoke(user, phone.identity.login).await.unwrap(),
            "logged out" => auth.tokens.log_out(phone.identity).await.unwrap(),
            "logged out everywhere" => auth.tokens.log_out_all(user, None).await.unwrap(),
            "password set by an administrator" => auth.sign_in.set_password("ada", PASSWORD).await.unwrap(),
            "disabled" => auth.sign_in.set_disabled("ada", true).await.unwrap(),
            _ => {
                auth.tokens.refresh(&phone.refresh, origin().address, None).await.unwrap();
                assert_eq!(auth.tokens.refresh(&phone.refresh, origin().address, None).await.err(), Some(hubbub_auth::Error::LoginRevoked));
            }
        }
        assert_eq!(close_code(socket).await, CloseCode::Revoked.number(), "{cause}");
        assert_ne!(
            close_code(server.hello(hello_with_token(&phone.access)).await).await,
            CloseCode::Normal.number(),
            "{cause}: reconnecting must fail"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_password_closes_the_sockets_of_the_other_devices_only() {
    let server = TestServer::new().await;
    let (phone, laptop) = (server.sign_up("ada").await, server.log_in("ada").await);
    let bob = server.sign_up("bob").await;
    let (on_phone, mut on_laptop, mut bobs) = (server.connect(&phone).await, server.connect(&laptop).await, server.connect(&bob).await);
    server.node.auth.sign_in.change_password(laptop.identity, PASSWORD, "another password").await.unwrap();
    assert_eq!(close_code(on_phone).await, CloseCode::Revoked.number());
    assert!(responds_to_ping(&mut on_laptop).await && responds_to_ping(&mut bobs).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_device_signed_out_over_rest_loses_its_socket() {
    let server = TestServer::new().await;
    let (phone, laptop) = (server.sign_up("ada").await, server.log_in("ada").await);
    let socket = server.connect(&phone).await;
    sign_out(&server, &laptop, &phone).await;
    assert_eq!(close_code(socket).await, CloseCode::Revoked.number());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_socket_of_an_expired_login_can_be_signed_out_and_ends_with_its_row() {
    let server = TestServer::new().await;
    let (phone, tablet) = (server.sign_up("ada").await, server.log_in("ada").await);
    let (on_phone, on_tablet) = (server.connect(&phone).await, server.connect(&tablet).await);
    let host = Host::new(server.node.node.clone());
    for Identity { user, login, .. } in [phone.identity, tablet.identity] {
        let (login, _) = host.records().fetch::<Login>(Login::key_of(user, login)).await.unwrap().unwrap();
        host.records().store(&Login { expires_at: now_ms() - Login::RETAINED_MS - 1_000, ..login }, Expect::Any).await.unwrap();
    }
    assert_eq!(server.node.auth.tokens.devices(phone.identity).await.unwrap().inactive.len(), 2);
    server.node.auth.tokens.revoke(phone.identity.user, phone.identity.login).await.unwrap();
    assert_eq!(close_code(on_phone).await, CloseCode::Revoked.number());
    // A sign-in deletes the rows of long expired logins.
    server.log_in("ada").await;
    assert_eq!(close_code(on_tablet).await, CloseCode::Revoked.number());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_encryption_device_outlasts_the_expiry_of_its_login_but_not_its_revocation() {
    // Every login expires at once, while its access token stays valid.
    let server = TestServer::with(|config| config.auth.refresh_days = 0).await;
    let phone = server.sign_up("ada").await;
    let path = format!("/v1/keys/devices/{}", uuid::Uuid::now_v7());
    let device = json!({ "keys": r#"{"keys":{"k":"key"}}"#, "pre_keys": {} });
    // The 204 response has no body, so the decoding error is ignored.
    let _ = Api::signed_in(server.target(), &phone.access).call::<Value>(hyper::Method::PUT, &path, Some(device.to_string().into())).await;
    let laptop = server.log_in("ada").await;
    assert_eq!(count_key_devices(&server, &laptop).await, 1);
    sign_out(&server, &laptop, &phone).await;
    assert_eq!(count_key_devices(&server, &laptop).await, 0);
}

async fn count_key_devices(server: &TestServer, of: &SignedIn) -> usize {
    let query = json!({ "users": [of.identity.user] });
    let keys: Value = Api::signed_in(server.target(), &of.access)
        .call(hyper::Method::POST, "/v1/keys/query", Some(query.to_string().into()))
        .await
        .unwrap();
    keys["users"][0]["devices"].as_array().unwrap().len()
}

async fn sign_out(server: &TestServer, by: &SignedIn, target: &SignedIn) {
    let path = format!("/v1/devices/{}", target.identity.login);
    let api = Api::signed_in(server.target(), &by.access);
    // The 204 response has no body, so the decoding error is ignored.
    let _ = api.call::<serde_json::Value>(hyper::Method::DELETE, &path, None).await;
}

async fn responds_to_ping(socket: &mut Socket) -> bool {
    socket.push(&schema::ClientEvent::Ping(schema::client::Ping { id: 7 }));
    loop {
        match socket.receive().await.unwrap() {
            Some(loadtest::client::Received::Event(event)) if matches!(*event, schema::ServerEvent::Pong(_)) => return true,
            Some(loadtest::client::Received::Closed(_)) => return false,
            _ => {}
        }
    }
}
