//! Request bodies as generated clients send them: explicit nulls and merge patches.

use schema::RoomId;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::support::api::{Response, TestApi, User};

async fn merge(server: &TestApi, user: &User, room: RoomId, patch: Value) -> Response {
    let body = patch.to_string();
    let headers = format!("authorization: Bearer {}\r\ncontent-length: {}", user.access, body.len());
    let request = format!("PATCH /v1/rooms/{room} HTTP/1.0\r\ncontent-type: application/merge-patch+json\r\n{headers}\r\n\r\n{body}");
    server.send_raw(request.as_bytes()).await
}

#[tokio::test]
async fn a_merge_patch_keeps_other_settings_and_plain_json_replaces_them() {
    let server = TestApi::new().await;
    let (ada, outsider) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let workspace = server.create_room(&ada, "workspace", json!({ "name": "Acme" }), &[]).await;
    let room = server.create_room(&ada, "channel", json!({ "name": "a", "topic": "t", "workspace": workspace, "public": true }), &[]).await;
    let path = format!("/v1/rooms/{room}");
    merge(&server, &ada, room, json!({ "name": "b", "topic": null })).await.committed();
    assert_eq!(server.get(&ada, &path).await["settings"], json!({ "name": "b", "workspace": workspace, "public": true }));
    for target in [room, RoomId(Uuid::now_v7())] {
        assert_eq!(merge(&server, &outsider, target, json!({ "nmae": "c" })).await.code(), "bad_request");
        assert_eq!(merge(&server, &outsider, target, json!({ "name": "c" })).await.code(), "not_found");
    }
    let replacement = json!({ "name": "c", "workspace": workspace });
    server.ok(&ada, "PATCH", &path, replacement.clone()).await;
    assert_eq!(server.get(&ada, &path).await["settings"], replacement);
}

#[tokio::test]
async fn null_selects_the_default_of_an_optional_field_and_is_refused_for_a_required_one() {
    let server = TestApi::new().await;
    let (ada, room) = (server.sign_up("ada").await, Uuid::now_v7());
    server.ok(&ada, "POST", "/v1/rooms", json!({ "room": room, "kind": "group", "members": null, "settings": { "public": null } })).await;
    assert_eq!(server.ok(&ada, "POST", "/v1/invites", json!({ "uses": null, "note": null })).await["invite"]["uses_max"], 1);
    let refused = server.request_as(&ada, "POST", &format!("/v1/rooms/{room}/messages"), Some(&json!({ "text": null }))).await;
    assert!(refused.code() == "bad_request" && refused.body.contains("`text`"), "{refused:?}");
}
