//! Concurrent requests have exactly one outcome and leave the room consistent.

use futures_util::future::{join, join_all};
use serde_json::json;

use crate::support::api::TestApi;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_users_creating_a_direct_room_get_the_same_one() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let (from_ada, from_bob) = (json!({ "kind": "direct", "members": [bob.id] }), json!({ "kind": "direct", "members": [ada.id] }));
    let (one, two) =
        join(server.request_as(&ada, "POST", "/v1/rooms", Some(&from_ada)), server.request_as(&bob, "POST", "/v1/rooms", Some(&from_bob)))
            .await;
    assert_eq!(one.committed().room, two.committed().room);
    assert_eq!(one.committed().seq, 1);
    server.post(&ada, one.committed().room, "hello").await.committed();
    assert_eq!(server.page(&bob, two.committed().room).await.ordinal, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_owners_demoting_each_other_leave_one_owner() {
    let server = TestApi::new().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let room = server.create_room(&ada, "group", json!({}), &[&bob]).await;
    let (promote, demote) = (json!({ "role": "owner" }), json!({ "role": "member" }));
    server.request_as(&ada, "PUT", &format!("/v1/rooms/{room}/members/{}", bob.id), Some(&promote)).await.committed();
    let (bobs, adas) = (format!("/v1/rooms/{room}/members/{}", bob.id), format!("/v1/rooms/{room}/members/{}", ada.id));
    let (one, two) = join(server.request_as(&ada, "PUT", &bobs, Some(&demote)), server.request_as(&bob, "PUT", &adas, Some(&demote))).await;
    assert_eq!([one.status, two.status].iter().filter(|status| **status == 200).count(), 1, "{one:?} {two:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn posts_racing_with_archiving_commit_before_it_or_are_rejected() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let room = server.create_room(&ada, "group", json!({ "name": "x" }), &[]).await;
    let archive = json!({ "name": "x", "archived": true });
    let path = format!("/v1/rooms/{room}");
    let posts = join_all((0..8).map(|n| {
        let (server, ada) = (&server, &ada);
        async move { server.post(ada, room, &n.to_string()).await }
    }));
    let (archived, responses) = join(server.request_as(&ada, "PATCH", &path, Some(&archive)), posts).await;
    let at = archived.committed().seq;
    for response in responses {
        match response.status {
            200 => assert!(response.committed().seq < at),
            _ => assert_eq!(response.code(), "archived"),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_duplicates_of_a_request_commit_once() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let room = server.create_room(&ada, "group", json!({}), &[]).await;
    let (token, path, body) = (format!("Bearer {}", ada.access), format!("/v1/rooms/{room}/messages"), json!({ "text": "once" }));
    let headers = [("authorization", token.as_str()), ("idempotency-key", "the same")];
    let tries = join_all((0..8).map(|_| server.request("POST", &path, &headers, Some(&body)))).await;
    assert!(tries.iter().all(|response| response.committed() == tries[0].committed()));
    assert_eq!(server.page(&ada, room).await.ordinal, 1);
}
