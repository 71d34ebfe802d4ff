//! Invitation links, renames, search and administration across three nodes.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use serde_json::{Value, json};
use uuid::Uuid;

use crate::support::cluster::{ProcessCluster, until};

/// Sends a request as the holder of `tokens`, retrying temporary errors as a client would.
pub fn call(node: SocketAddr, tokens: &Value, request: &str, body: Value) -> Value {
    let (token, key, body) = (tokens["access"].as_str().unwrap_or_default(), Uuid::now_v7(), body.to_string());
    let mut result = Value::Null;
    until(request, || {
        let (mut stream, mut response) = (TcpStream::connect(node).unwrap(), String::new());
        let headers = format!("authorization: Bearer {token}\r\nidempotency-key: {key}\r\ncontent-length: {}", body.len());
        write!(stream, "{request} HTTP/1.0\r\ncontent-type: application/json\r\n{headers}\r\n\r\n{body}").unwrap();
        stream.read_to_string(&mut response).unwrap();
        result = serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap();
        result["temporary"] != true
    });
    result
}

pub fn sign_up(node: SocketAddr, name: &str, invite: &Value) -> Value {
    let body = json!({ "name": name, "password": "a long canary-q7x", "device": Uuid::now_v7(), "invite": invite });
    call(node, &Value::Null, "POST /v1/auth/signup", body)
}

#[test]
fn accounts_and_invitation_links_agree_on_every_node() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    let nodes @ [a, b, c] = [0, 1, 2].map(|n| cluster.nodes[n].http);
    let owner = sign_up(a, "olga", &cluster.nodes[1].setup_code());
    let (workspace, channel) = (Uuid::now_v7(), Uuid::now_v7());
    call(a, &owner, "POST /v1/rooms", json!({ "room": workspace, "kind": "workspace", "settings": { "name": "Acme" } }));
    call(b, &owner, "POST /v1/rooms", json!({ "room": channel, "kind": "channel", "settings": { "name": "all", "workspace": workspace } }));
    let link = call(c, &owner, &format!("POST /v1/workspaces/{workspace}/invites"), json!({ "uses": 4, "channels": [channel] }));
    let code = &link["code"];

    let results: Vec<Value> = std::thread::scope(|scope| {
        let racers: Vec<_> = (0..12).map(|n| scope.spawn(move || sign_up(nodes[n % 3], &format!("user{n}"), code))).collect();
        racers.into_iter().map(|racer| racer.join().unwrap()).collect()
    });
    let joined: Vec<&Value> = results.iter().filter(|result| result["code"] != "forbidden").collect();
    assert_eq!(joined.len(), 4, "{results:?}");
    assert!(cluster.nodes.iter().all(|node| !node.log().contains(code.as_str().unwrap())));

    cluster.nodes[2].kill();
    for user in &joined {
        assert_eq!(
            call(b, user, "POST /v1/invites/accept", json!({ "code": code })),
            json!({ "workspace": workspace, "channels": [channel] })
        );
    }
    assert_eq!(call(a, &owner, "GET /v1/admin/users", json!({}))["users"].as_array().unwrap().len(), 5);
    call(b, joined[0], "PATCH /v1/me", json!({ "name": "renamed", "display": "Inès Durand", "status_text": "travelling" }));
    let found = call(a, &owner, "GET /v1/users?q=ines", json!({}))["users"][0].take();
    assert_eq!(json!([found["name"], found["status_text"]]), json!(["renamed", "travelling"]));
    call(a, &owner, &format!("PATCH /v1/admin/users/{}", found["id"].as_str().unwrap()), json!({ "disabled": true }));
    until("the other node refuses the disabled user", || call(b, joined[0], "GET /v1/me", json!({}))["code"] == "login_revoked");
}
