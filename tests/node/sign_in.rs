//! Socket authentication, and closing sockets when a login ends.

use hubbub::auth::{self, SignedIn};
use loadtest::client::{Api, Socket};
use schema::CloseCode;

use crate::support::auth::{PASSWORD, origin};
use crate::support::server::{TestServer, close_code, hello_with_ticket, hello_with_token, receives_ready};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_an_access_token_or_unused_ticket_authenticates_a_socket() {
    let server = TestServer::new().await;
    let ada = server.sign_up("ada").await;
    server.connect(&ada).await;
    let ticket = server.node.auth.ticket(ada.identity).await.unwrap();
    assert!(receives_ready(&mut server.hello(hello_with_ticket(&ticket)).await).await);

    let unspent = server.node.auth.ticket(ada.identity).await.unwrap();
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
            "revoked" => auth.revoke(user, phone.identity.login).await.unwrap(),
            "logged out" => auth.log_out(phone.identity).await.unwrap(),
            "logged out everywhere" => auth.log_out_all(user, None).await.unwrap(),
            "password set by an administrator" => auth.set_password("ada", PASSWORD).await.unwrap(),
            "disabled" => auth.set_disabled("ada", true).await.unwrap(),
            _ => {
                auth.refresh(&phone.refresh, origin().address, None).await.unwrap();
                assert_eq!(auth.refresh(&phone.refresh, origin().address, None).await.err(), Some(auth::Error::LoginRevoked));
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
    server.node.auth.change_password(laptop.identity, PASSWORD, "another password").await.unwrap();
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
