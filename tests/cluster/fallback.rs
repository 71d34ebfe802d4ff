//! The HTTP fallback behind a round-robin balancer: each request goes to the next node.

use serde_json::{Value, json};

use crate::support::cluster::{ProcessCluster, until};
use crate::support::fallback_client::{Stream, request};

#[test]
fn any_node_serves_a_stream_until_its_holder_is_killed() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    cluster.wait_until_balanced();
    let addresses: Vec<_> = cluster.nodes.iter().map(|node| node.http).collect();
    assert!(cluster.nodes[0].command(&["user", "add", "ann"]).status.success());
    let token: Value = serde_json::from_slice(&cluster.nodes[0].command(&["--json", "token", "ann"]).stdout).unwrap();
    let access = token.pointer("/token/access").or(token.get("access")).unwrap();
    let hello = json!({ "hello": { "token": access, "device": "01928374-0000-7000-8000-000000000001", "resume": [] } }).to_string();

    let mut streams = [false, true].map(|is_polled| Stream::open(addresses[2], is_polled));
    for stream in &mut streams {
        stream.address = addresses[0];
        stream.send(&hello);
        let first = stream.next_event();
        assert!(first.get("ready").is_some(), "{first}");
        for id in 1..=6 {
            let ping = json!({ "ping": { "id": id } }).to_string();
            stream.address = addresses[id % 3];
            assert_eq!(stream.request("POST", stream.next_send, &format!("{ping}\n")).status, 204);
            // The client repeats the request, as if the response had been lost.
            stream.address = addresses[(id + 1) % 3];
            stream.send(&ping);
            assert_eq!(stream.next_of("pong")["id"], id);
        }
    }
    let metrics = cluster.nodes[2].get("/metrics");
    for mode in ["stream", "poll"] {
        assert!(metrics.contains(&format!("hubbub_edge_fallback_connections{{mode=\"{mode}\"}} 1\n")), "{mode}");
    }
    let origin = format!("http://{}", addresses[0]);
    let headers =
        [("Origin", origin.as_str()), ("Access-Control-Request-Method", "POST"), ("Access-Control-Request-Headers", "hubbub-seq")];
    let preflight = request(addresses[0], "OPTIONS", &format!("/v1/stream/{}", streams[0].id), &headers, b"");
    assert!(preflight.status == 204 && preflight.head.contains("hubbub-seq"), "{}", preflight.head);

    cluster.nodes[2].kill();
    let [_, polled] = &mut streams;
    polled.address = addresses[0];
    assert_eq!(polled.request("POST", polled.next_send, "{}\n").status, 503);
    until("a new stream is served", || {
        let mut stream = Stream::open(addresses[1], true);
        stream.address = addresses[0];
        stream.send(&hello);
        stream.next_event().get("ready").is_some()
    });

    cluster.nodes[2].set_env("HUBBUB_EDGE_HTTP_FALLBACK", "false".into());
    cluster.nodes[2].start_and_wait();
    assert_eq!(request(addresses[2], "GET", "/v1/stream", &[], b"").status, 404);
    until("the restarted node reports the stream as gone", || polled.request("GET", polled.next_poll, "").status == 404);
}
