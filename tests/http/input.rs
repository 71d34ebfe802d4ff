//! Malformed and malicious requests are rejected with problem documents, and the node keeps serving.

use serde_json::json;
use uuid::Uuid;

use crate::support::api::TestApi;

#[tokio::test]
async fn broken_requests_are_refused_and_the_next_one_is_served() {
    let server = TestApi::new().await;
    let host = server.address;
    let long = "x".repeat(448 * 1024);
    let many: String = (0..5000).map(|n| format!("h{n}: x\r\n")).collect();
    for (what, head) in [
        // Hyper checks its limit only between reads, so it may parse this head, and would then keep the connection open after the 401.
        ("a header of 448 KiB", format!("GET /v1/me HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\nx: {long}\r\n\r\n")),
        ("5,000 headers", format!("GET /v1/me HTTP/1.1\r\nhost: {host}\r\n{many}\r\n")),
        ("two lengths", format!("POST /v1/auth/login HTTP/1.1\r\nhost: {host}\r\ncontent-length: 2\r\ncontent-length: 3\r\n\r\n{{}}")),
        ("a negative length", format!("POST /v1/auth/login HTTP/1.1\r\nhost: {host}\r\ncontent-length: -1\r\n\r\n{{}}")),
        ("a control character in a name", format!("GET /v1/me HTTP/1.1\r\nhost: {host}\r\nbad\u{1}name: x\r\n\r\n")),
        ("no HTTP at all", "\u{16}\u{3}\u{1}hello\r\n\r\n".into()),
    ] {
        let response = server.send_raw(head.as_bytes()).await;
        assert!(response.status == 0 || (400..500).contains(&response.status), "{what}: {response:?}");
    }
    assert_eq!(server.request("GET", "/v1/me", &[], None).await.code(), "unauthenticated");
}

#[tokio::test]
async fn content_length_with_chunked_encoding_smuggles_no_request() {
    let server = TestApi::new().await;
    let bytes = format!(
        "POST /v1/auth/login HTTP/1.1\r\nhost: {}\r\ncontent-type: application/json\r\ncontent-length: 4\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\nGET /docs HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n",
        server.address
    );
    let response = server.send_raw(bytes.as_bytes()).await;
    assert!(!response.body.contains("Hubbub API"), "the smuggled request must not be served: {response:?}");
}

#[tokio::test]
async fn malformed_headers_get_a_client_error() {
    let server = TestApi::new().await;
    for bytes in [
        &b"user-agent: \xff\xfe\xfd"[..],
        b"user-agent: ",
        b"authorization: Bearer \xff",
        b"cookie: \xff=\xff; ;;=",
        b"idempotency-key: \xff",
        b"origin: \xff",
    ] {
        let head = [b"GET /v1/me HTTP/1.1\r\nconnection: close\r\nhost: x\r\n", bytes, b"\r\n\r\n"].concat();
        let response = server.send_raw(&head).await;
        assert!(matches!(response.status, 400 | 401 | 403), "{response:?}");
        response.code();
    }
}

#[tokio::test]
async fn invalid_bodies_are_rejected_with_a_problem_document() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let token = format!("Bearer {}", ada.access);
    let room = server.create_room(&ada, "group", json!({}), &[]).await;
    let path = format!("/v1/rooms/{room}/messages");
    let deep = format!("{{\"text\":{}1{}}}", "[".repeat(10_000), "]".repeat(10_000));
    let too_long = format!("{{\"text\":\"{}\"}}", "x".repeat(16 * 1024 + 1));
    let huge = format!("{{\"text\":\"{}\"}}", "x".repeat(70 * 1024));
    for (kind, body, code) in [
        ("application/json", "{", "bad_request"),
        ("application/json", "[]", "bad_request"),
        ("application/json", "{\"text\":1}", "bad_request"),
        ("application/json", "{\"text\":\"x\",\"texd\":1}", "bad_request"),
        ("application/json", "{\"text\":\"x\"} x", "bad_request"),
        ("application/json", "{\"text\":\"\\ud800\"}", "bad_request"),
        ("application/json", "{\"text\":\"\"}", "bad_request"),
        ("application/json", deep.as_str(), "bad_request"),
        ("application/json", too_long.as_str(), "too_long"),
        ("application/json", huge.as_str(), "too_long"),
        ("text/plain", "{\"text\":\"x\"}", "bad_request"),
        ("application/x-www-form-urlencoded", "text=x", "bad_request"),
        ("multipart/form-data; boundary=x", "--x--", "bad_request"),
    ] {
        let head = format!(
            "POST {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\nauthorization: {token}\r\ncontent-type: {kind}\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        let response = server.send_raw(head.as_bytes()).await;
        assert_eq!(response.code(), code, "{kind} {}: {response:?}", &body[..body.len().min(40)]);
    }
    assert_eq!(server.page(&ada, room).await.head, 1, "nothing was posted");
}

#[tokio::test]
async fn names_that_hide_or_reorder_text_are_refused_everywhere() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    for name in ["a\u{202e}gpj.exe", "a\u{0}b", "a\u{2066}b", "a\r\nb", "\u{1b}[31mred"] {
        let sign_up = json!({ "name": "bob", "display": name, "password": crate::support::auth::PASSWORD, "device": Uuid::now_v7() });
        assert_eq!(server.request("POST", "/v1/auth/signup", &[], Some(&sign_up)).await.code(), "bad_request", "{name:?}");
        assert_eq!(server.request_as(&ada, "PATCH", "/v1/me", Some(&json!({ "display": name }))).await.code(), "bad_request", "{name:?}");
        let room = json!({ "room": Uuid::now_v7(), "kind": "group", "settings": { "name": name } });
        assert_eq!(server.request_as(&ada, "POST", "/v1/rooms", Some(&room)).await.code(), "bad_request", "{name:?}");
        let room = json!({ "room": Uuid::now_v7(), "kind": "group", "settings": { "topic": name } });
        assert_eq!(server.request_as(&ada, "POST", "/v1/rooms", Some(&room)).await.code(), "bad_request", "{name:?}");
    }
    for name in ["../x", "a/b", "CON ", &"x".repeat(4096), "<script>"] {
        let sign_up = json!({ "name": name, "password": crate::support::auth::PASSWORD, "device": Uuid::now_v7() });
        assert_eq!(server.request("POST", "/v1/auth/signup", &[], Some(&sign_up)).await.code(), "bad_request", "{name:?}");
    }
}

#[tokio::test]
async fn markup_in_names_and_messages_is_returned_as_plain_data() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let evil = "<img src=x onerror=alert(1)>";
    assert_eq!(server.request_as(&ada, "PATCH", "/v1/me", Some(&json!({ "display": evil }))).await.json()["display"], evil);
    let room = server.create_room(&ada, "group", json!({ "name": evil, "topic": "javascript:alert(1)" }), &[]).await;
    server.post(&ada, room, evil).await.committed();
    let response = server.request_as(&ada, "GET", &format!("/v1/rooms/{room}/messages"), None).await;
    assert_eq!(response.header("content-type"), Some("application/json"));
    assert_eq!(response.header("x-content-type-options"), Some("nosniff"));
}

#[tokio::test]
async fn unknown_paths_and_methods_get_a_problem_document() {
    let server = TestApi::new().await;
    assert_eq!(server.request("GET", "/v1/nothing", &[], None).await.code(), "not_found");
    let response = server.request("PUT", "/v1/me", &[], None).await;
    assert_eq!((response.status, response.code().as_str()), (405, "bad_request"));
    assert!(response.header("allow").unwrap().contains("patch"));
}

#[tokio::test]
async fn an_oversized_content_length_is_rejected_before_the_body_is_sent() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let room = server.create_room(&ada, "group", json!({}), &[]).await;
    let head = format!(
        "POST /v1/rooms/{room}/messages HTTP/1.1\r\nhost: x\r\nauthorization: Bearer {}\r\ncontent-type: application/json\r\ncontent-length: 99999999999\r\n\r\n",
        ada.access
    );
    // The body is never sent.
    assert_eq!(server.send_raw(head.as_bytes()).await.code(), "too_long");
}

#[tokio::test]
async fn a_ten_megabyte_body_is_drained_before_the_response() {
    let server = TestApi::new().await;
    let ada = server.sign_up("ada").await;
    let room = server.create_room(&ada, "group", json!({}), &[]).await;
    let body = format!("{{\"text\":\"{}\"}}", "x".repeat(10 << 20));
    for (path, token, code) in [
        (format!("/v1/rooms/{room}/messages"), ada.access.as_str(), "too_long"),
        (format!("/v1/rooms/{room}/messages"), "nobody", "unauthenticated"),
        ("/v1/nothing".into(), "nobody", "not_found"),
        ("/v1/auth/login".into(), "", "too_long"),
    ] {
        let head = format!(
            "POST {path} HTTP/1.1\r\nhost: x\r\nconnection: close\r\nauthorization: Bearer {token}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        let response = server.send_raw_fully(head.as_bytes()).await;
        assert_eq!(response.code(), code, "{path}");
    }
}
