//! Creating rooms, posting and reading over REST, with idempotent retries.

use schema::RoomId;
use serde_json::json;
use uuid::Uuid;

use crate::support::api::TestApi;

#[tokio::test]
async fn a_client_cannot_take_a_direct_or_imported_room_id() {
    let server = TestApi::new().await;
    let (ada, bob, eve) = (server.sign_up("ada").await, server.sign_up("bob").await, server.sign_up("eve").await);
    let direct = RoomId::direct(ada.id, bob.id);
    for is_open in [false, true] {
        for room in [direct, RoomId(uuid::Builder::from_random_bytes([7; 16]).into_uuid())] {
            let body = json!({ "room": room, "kind": "group", "members": [ada.id, bob.id] });
            assert_eq!(server.request_as(&eve, "POST", "/v1/rooms", Some(&body)).await.code(), "bad_request", "open: {is_open}");
        }
        let body = json!({ "kind": "direct", "members": [bob.id] });
        assert_eq!(server.request_as(&ada, "POST", "/v1/rooms", Some(&body)).await.committed().room, direct);
    }
}

#[tokio::test]
async fn two_users_chat_using_only_rest() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let room = server.create_room(&ada, "group", json!({ "name": "Tea" }), &[&bob]).await;
    let post = server.post(&ada, room, "milk?").await.committed();
    let reply = server.post(&bob, room, "please").await.committed();
    assert_eq!((post.seq + 1, post.ordinal + 1), (reply.seq, reply.ordinal));

    let message = format!("/v1/rooms/{room}/messages/{}", post.seq);
    assert_eq!(server.request_as(&ada, "PATCH", &message, Some(&json!({ "text": "milk or lemon?" }))).await.status, 200);
    assert_eq!(server.request_as(&bob, "PUT", &format!("{message}/reactions/%F0%9F%8D%8B"), None).await.status, 200);
    assert_eq!(server.request_as(&ada, "PUT", &format!("{message}/pin"), None).await.status, 200);
    let page = server.page(&bob, room).await;
    let fold = schema::fold::RoomFold::of(room, page.events.iter());
    let hash = server.request_as(&bob, "GET", &format!("/v1/rooms/{room}/state_hash?from={}&to={}", page.from, page.to), None).await;
    assert_eq!(hash.json()["hash"], fold.hash());
    let compact = server.request_as(&bob, "GET", &format!("/v1/rooms/{room}/messages?compact=true&limit=2"), None).await.json();
    assert_eq!(compact["events"][0]["seq"], post.seq);
    assert_eq!(compact["marks"].as_array().unwrap().len(), 3);

    let read = json!({ "seq": reply.seq, "ordinal": reply.ordinal });
    assert_eq!(server.request_as(&ada, "PUT", &format!("/v1/rooms/{room}/read"), Some(&read)).await.status, 204);
    let members = server.request_as(&ada, "GET", &format!("/v1/rooms/{room}/members?limit=1"), None).await.json();
    let cursor = members["cursor"].as_str().unwrap();
    let rest = server.request_as(&ada, "GET", &format!("/v1/rooms/{room}/members?limit=1&cursor={cursor}"), None).await.json();
    assert_ne!(members["members"][0]["user"], rest["members"][0]["user"]);
}

#[tokio::test]
async fn the_pin_list_reflects_projected_and_unprojected_changes() {
    let server = TestApi::new().await;
    let (ada, eve) = (server.sign_up("ada").await, server.sign_up("eve").await);
    let room = server.create_room(&ada, "group", json!({}), &[]).await;
    let mut posted = Vec::new();
    for n in 0..6 {
        posted.push(server.post(&ada, room, &format!("text {n}")).await.committed().seq);
    }
    let message = |n: usize| format!("/v1/rooms/{room}/messages/{}", posted[n]);
    let listed = async |query: &str| server.request_as(&ada, "GET", &format!("/v1/rooms/{room}/pins{query}"), None).await.json();
    let seqs = |page: &serde_json::Value| page["events"].as_array().unwrap().iter().map(|e| e["seq"].as_u64().unwrap()).collect::<Vec<_>>();
    for n in [0, 1, 2] {
        assert_eq!(server.request_as(&ada, "PUT", &format!("{}/pin", message(n)), None).await.status, 200);
    }
    server.node.flush().await.unwrap();
    // These changes are still in the tail: a new pin, an unpin, a deletion and an edit.
    assert_eq!(server.request_as(&ada, "PUT", &format!("{}/pin", message(4)), None).await.status, 200);
    assert_eq!(server.request_as(&ada, "DELETE", &format!("{}/pin", message(0)), None).await.status, 200);
    assert_eq!(server.request_as(&ada, "DELETE", &message(1), None).await.status, 200);
    assert_eq!(server.request_as(&ada, "PATCH", &message(2), Some(&json!({ "text": "changed" }))).await.status, 200);
    for _ in 0..2 {
        let all = listed("").await;
        assert_eq!(seqs(&all), [posted[2], posted[4]]);
        let annotations = all["marks"].as_array().unwrap();
        assert!(annotations.iter().any(|annotation| annotation["body"]["edit"]["text"] == "changed"), "{annotations:?}");
        assert_eq!(annotations.iter().filter(|annotation| annotation["body"]["pin"]["on"] == true).count(), 2);
        server.node.flush().await.unwrap();
    }
    let first = listed("?limit=1").await;
    let second = listed(&format!("?limit=1&cursor={}", first["cursor"].as_str().unwrap())).await;
    assert_eq!([seqs(&first), seqs(&second)].concat(), [posted[2], posted[4]]);
    assert_eq!(server.request_as(&eve, "GET", &format!("/v1/rooms/{room}/pins"), None).await.status, 404);
}

#[tokio::test]
async fn a_retry_with_the_same_idempotency_key_commits_once() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let room = server.create_room(&ada, "group", json!({}), &[]).await;
    let token = format!("Bearer {}", ada.access);
    for key in [Uuid::now_v7().to_string(), "any visible text".into()] {
        let headers = [("authorization", token.as_str()), ("idempotency-key", key.as_str())];
        let path = format!("/v1/rooms/{room}/messages");
        let first = server.request("POST", &path, &headers, Some(&json!({ "text": "once" }))).await.committed();
        server.post(&ada, room, "in between").await.committed();
        let again = server.request("POST", &path, &headers, Some(&json!({ "text": "once" }))).await.committed();
        assert_eq!(first, again);
        let other = server.request("POST", &path, &headers, Some(&json!({ "text": "twice" }))).await;
        assert_eq!(other.code(), "id_conflict");
    }
    let texts = server.page(&ada, room).await.events.into_iter().filter(|event| event.body.is_message()).count();
    assert_eq!(texts, 4, "two idempotent posts and two in between");
}

#[tokio::test]
async fn with_after_the_key_is_the_cmid_itself() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let room = server.create_room(&ada, "group", json!({}), &[]).await;
    let (key, token) = (Uuid::now_v7().to_string(), format!("Bearer {}", ada.access));
    let headers = [("authorization", token.as_str()), ("idempotency-key", key.as_str())];
    let ack = server
        .request("POST", &format!("/v1/rooms/{room}/messages"), &headers, Some(&json!({ "text": "hi", "after": 1 })))
        .await
        .committed();
    assert_eq!(ack.cmid.to_string(), key);
}

#[tokio::test]
async fn channels_are_browsed_and_joined_by_the_workspaces_members() {
    let server = TestApi::new().await;
    let (ada, bob, eve) = (server.sign_up("ada").await, server.sign_up("bob").await, server.sign_up("eve").await);
    let workspace = server.create_room(&ada, "workspace", json!({ "name": "Lab" }), &[&bob]).await;
    let open = server.create_room(&ada, "channel", json!({ "name": "open", "workspace": workspace, "public": true }), &[]).await;
    let closed = server.create_room(&ada, "channel", json!({ "name": "closed", "workspace": workspace }), &[]).await;

    // The list is a projection; it may lag a moment behind.
    server.node.flush().await.unwrap();
    let channels = server.request_as(&bob, "GET", &format!("/v1/workspaces/{workspace}/channels"), None).await.json();
    assert_eq!(channels["channels"].as_array().unwrap().len(), 1);
    assert_eq!(channels["channels"][0]["room"], open.to_string());
    assert_eq!(server.request_as(&bob, "POST", &format!("/v1/rooms/{open}/join"), None).await.status, 200);
    assert_eq!(server.post(&bob, open, "hello").await.status, 200);

    assert!(server.request_as(&bob, "POST", &format!("/v1/rooms/{closed}/join"), None).await.status >= 400);
    assert_eq!(server.request_as(&eve, "GET", &format!("/v1/workspaces/{workspace}/channels"), None).await.code(), "not_found");
    assert!(server.request_as(&eve, "POST", &format!("/v1/rooms/{open}/join"), None).await.status >= 400);
}

#[tokio::test]
async fn a_room_needs_an_id_and_members_that_exist() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    assert_eq!(server.request_as(&ada, "POST", "/v1/rooms", Some(&json!({ "kind": "group" }))).await.code(), "bad_request");
    let room = RoomId(Uuid::now_v7());
    let body = json!({ "room": room, "kind": "group", "members": [Uuid::now_v7()] });
    assert_eq!(server.request_as(&ada, "POST", "/v1/rooms", Some(&body)).await.code(), "not_found");
    assert_eq!(server.request_as(&ada, "GET", &format!("/v1/rooms/{room}"), None).await.code(), "not_found");
}

#[tokio::test]
async fn responses_report_the_rate_limit_policy() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let room = server.create_room(&ada, "group", json!({}), &[]).await;
    assert!(server.post(&ada, room, "x").await.header("ratelimit-policy").unwrap().contains("q=120"));
}
