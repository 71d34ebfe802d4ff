//! Object-level authorisation: every room route, called by a non-member or a former member.

use schema::RoomId;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::support::api::{Response, TestApi, User};

/// Sends every request that names a room, as `caller`.
async fn call_all_routes(server: &TestApi, caller: &User, room: RoomId, other: &User) -> Vec<(String, Response)> {
    let user = other.id;
    let requests: Vec<(&str, String, Option<Value>)> = vec![
        ("GET", format!("/v1/rooms/{room}"), None),
        ("PATCH", format!("/v1/rooms/{room}"), Some(json!({ "name": "mine now" }))),
        ("POST", format!("/v1/rooms/{room}/join"), None),
        ("POST", format!("/v1/rooms/{room}/leave"), None),
        ("GET", format!("/v1/rooms/{room}/members"), None),
        ("PUT", format!("/v1/rooms/{room}/members/{}", caller.id), Some(json!({}))),
        ("PUT", format!("/v1/rooms/{room}/members/{}", caller.id), Some(json!({ "role": "owner" }))),
        ("DELETE", format!("/v1/rooms/{room}/members/{user}"), None),
        ("GET", format!("/v1/rooms/{room}/messages"), None),
        ("GET", format!("/v1/rooms/{room}/messages?around=2"), None),
        ("POST", format!("/v1/rooms/{room}/messages"), Some(json!({ "text": "let me in" }))),
        ("POST", format!("/v1/rooms/{room}/messages"), Some(json!({ "text": "let me in", "reply": 2, "after": 2 }))),
        ("PATCH", format!("/v1/rooms/{room}/messages/2"), Some(json!({ "text": "changed" }))),
        ("DELETE", format!("/v1/rooms/{room}/messages/2"), None),
        ("PUT", format!("/v1/rooms/{room}/messages/2/pin"), None),
        ("DELETE", format!("/v1/rooms/{room}/messages/2/pin"), None),
        ("PUT", format!("/v1/rooms/{room}/messages/2/reactions/x"), None),
        ("DELETE", format!("/v1/rooms/{room}/messages/2/reactions/x"), None),
        ("GET", format!("/v1/rooms/{room}/state_hash?from=1&to=2"), None),
        ("PUT", format!("/v1/rooms/{room}/read"), Some(json!({ "seq": 2, "ordinal": 1 }))),
        ("GET", format!("/v1/rooms/{room}/receipts"), None),
        ("GET", format!("/v1/workspaces/{room}/channels"), None),
    ];
    let mut responses = Vec::new();
    for (method, path, body) in requests {
        responses.push((format!("{method} {path}"), server.request_as(caller, method, &path, body.as_ref()).await));
    }
    responses
}

#[tokio::test]
async fn a_non_member_is_rejected_on_every_room_route() {
    let server = TestApi::new().await;
    let (ada, bob, eve) = (server.sign_up("ada").await, server.sign_up("bob").await, server.sign_up("eve").await);
    let room = server.create_room(&ada, "group", json!({ "name": "Sealed" }), &[&bob]).await;
    server.post(&ada, room, "a secret").await.committed();
    let before = server.page(&ada, room).await;
    for (request, response) in call_all_routes(&server, &eve, room, &bob).await {
        assert!(matches!(response.status, 403 | 404), "{request}: {response:?}");
        assert!(!response.body.contains("secret") && !response.body.contains("Sealed"), "{request}: {response:?}");
        response.code();
    }
    assert_eq!(server.page(&ada, room).await, before, "nothing changed");
    let rooms = server.request_as(&eve, "GET", "/v1/rooms", None).await;
    assert!(!rooms.body.contains(&room.to_string()));
}

#[tokio::test]
async fn a_missing_room_is_indistinguishable_from_a_hidden_one() {
    let server = TestApi::new().await;
    let (ada, bob, eve) = (server.sign_up("ada").await, server.sign_up("bob").await, server.sign_up("eve").await);
    let room = server.create_room(&ada, "group", json!({}), &[&bob]).await;
    server.post(&ada, room, "x").await.committed();
    let hidden = call_all_routes(&server, &eve, room, &bob).await;
    let absent = call_all_routes(&server, &eve, RoomId(Uuid::now_v7()), &bob).await;
    for ((request, for_hidden), (_, for_absent)) in hidden.iter().zip(&absent).filter(|((request, _), _)| request.starts_with("GET")) {
        assert_eq!((for_hidden.status, for_hidden.code()), (for_absent.status, for_absent.code()), "{request}");
    }
}

#[tokio::test]
async fn a_removed_member_can_no_longer_read_or_write() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let room = server.create_room(&ada, "group", json!({}), &[&bob]).await;
    server.post(&bob, room, "still here").await.committed();
    server.request_as(&ada, "DELETE", &format!("/v1/rooms/{room}/members/{}", bob.id), None).await.committed();
    server.post(&ada, room, "he is gone").await.committed();
    for (request, response) in call_all_routes(&server, &bob, room, &ada).await {
        assert!(matches!(response.status, 403 | 404), "{request}: {response:?}");
        assert!(!response.body.contains("gone"), "{request}");
    }
}

#[tokio::test]
async fn a_member_cannot_change_other_users_messages_or_roles() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let room = server.create_room(&ada, "group", json!({}), &[&bob]).await;
    let message = format!("/v1/rooms/{room}/messages/{}", server.post(&ada, room, "mine").await.committed().seq);
    for (method, path, body) in [
        ("PATCH", message.clone(), Some(json!({ "text": "yours" }))),
        ("DELETE", message, None),
        ("PUT", format!("/v1/rooms/{room}/members/{}", bob.id), Some(json!({ "role": "owner" }))),
        ("DELETE", format!("/v1/rooms/{room}/members/{}", ada.id), None),
    ] {
        let response = server.request_as(&bob, method, &path, body.as_ref()).await;
        assert_eq!(response.code(), "forbidden", "{method} {path}: {response:?}");
    }
}

#[tokio::test]
async fn malformed_ids_are_rejected() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    for room in ["..", "%2e%2e%2f", "1", "'%20OR%201=1", "00000000-0000-0000-0000-000000000000", &"9".repeat(2000)] {
        let response = server.request_as(&ada, "GET", &format!("/v1/rooms/{room}/messages"), None).await;
        assert_eq!(response.code(), "not_found", "{room}");
    }
    for seq in ["0", "-1", "99999999999999999999999", "1e3", "x"] {
        let room = server.create_room(&ada, "group", json!({}), &[]).await;
        let response = server.request_as(&ada, "DELETE", &format!("/v1/rooms/{room}/messages/{seq}"), None).await;
        assert!(matches!(response.status, 400 | 404), "{seq}: {response:?}");
        response.code();
    }
}

#[tokio::test]
async fn a_user_cannot_sign_out_another_users_device() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let devices = server.request_as(&ada, "GET", "/v1/devices", None).await.json();
    let login = devices["devices"][0]["login"].as_str().unwrap();
    assert_eq!(server.request_as(&bob, "DELETE", &format!("/v1/devices/{login}"), None).await.code(), "not_found");
    assert_eq!(server.request_as(&ada, "GET", "/v1/me", None).await.status, 200);
}

#[tokio::test]
async fn unknown_members_are_rejected_and_errors_name_their_field() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let unknown_user = Uuid::now_v7();
    for kind in ["group", "workspace", "direct"] {
        let settings = if kind == "workspace" { json!({ "name": "W" }) } else { json!({}) };
        let body = json!({ "room": Uuid::now_v7(), "kind": kind, "settings": settings, "members": [unknown_user] });
        let response = server.request_as(&ada, "POST", "/v1/rooms", Some(&body)).await;
        assert_eq!(response.code(), "not_found", "{kind}");
        assert!(response.json()["detail"].as_str().unwrap().starts_with("field `members`: "), "{response:?}");
    }
    let room = server.create_room(&ada, "group", json!({}), &[]).await;
    let response = server.request_as(&ada, "PUT", &format!("/v1/rooms/{room}/members/{unknown_user}"), Some(&json!({}))).await;
    assert_eq!((response.code().as_str(), response.json()["detail"].as_str()), ("not_found", Some("field `user`: no such user")));
    for (method, path, body, field) in [
        ("POST", format!("/v1/rooms/{room}/messages"), Some(json!({ "text": " " })), "field `text`: must not be empty"),
        ("PATCH", format!("/v1/rooms/{room}"), Some(json!({ "public": true })), "field `settings.public`: "),
        ("GET", format!("/v1/rooms/{room}/messages?limit=0"), None, "field `limit`: "),
        ("GET", format!("/v1/rooms/{room}/messages?before=1&after=1"), None, "fields `before`, "),
        ("GET", format!("/v1/rooms/{room}/state_hash?from=2&to=9"), None, "fields `from`, `to`: "),
        ("PUT", format!("/v1/rooms/{room}/read"), Some(json!({ "seq": 9, "ordinal": 9 })), "fields `seq`, `ordinal`: "),
    ] {
        let response = server.request_as(&ada, method, &path, body.as_ref()).await;
        assert_eq!(response.code(), "bad_request", "{path}: {response:?}");
        assert!(response.json()["detail"].as_str().unwrap().starts_with(field), "{path}: {response:?}");
    }
}
