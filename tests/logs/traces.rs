//! A message posted with a `traceparent` header appears in the caller's trace at the collector.

use loadtest::client::Client;
use loadtest::history::{Clock, Recorder};
use loadtest::users;
use serde_json::{Value, json};

use super::{request, start_node};
use crate::support::collector::MockCollector;

const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
const SPAN: &str = "b7ad6b7169203331";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_is_part_of_its_callers_trace_at_the_collector() {
    let (folder, collector) = (tempfile::tempdir().unwrap(), MockCollector::start());
    let secret = "\"authorization=Bearer of-the-collector\"".to_owned();
    let keys =
        vec![("trace", "ratio", "0.0".to_owned()), ("trace", "otlp", format!("\"{}\"", collector.url())), ("trace", "otlp_secret", secret)];
    let node = start_node(folder.path(), "info", keys).await;
    let user = users::sign_up(node.target(), None, "person", 1, &|_| {}).await.unwrap().remove(0);
    let client = Client::start(user.settings(node.target()), Clock::start(), Recorder::disabled());
    let room = client.create_group("a room", Vec::new()).await.unwrap();
    client.post(room, "nobody wants to know where this was").await.unwrap().unwrap();
    let headers =
        format!("authorization: Bearer {}\r\ncontent-type: application/json\r\ntraceparent: 00-{TRACE}-{SPAN}-01\r\n", user.tokens.access);
    let body = json!({ "text": "where is it?" }).to_string();
    let response = request(node.target().node, &format!("POST /v1/rooms/{room}/messages"), &headers, &body);
    let message_span = response.split_once(&format!("traceresponse: 00-{TRACE}-")).expect(&response).1[..16].to_owned();

    let (head, body) = collector.next();
    assert!(head.starts_with("POST /v1/traces HTTP/1.1") && head.contains("authorization: Bearer of-the-collector"), "{head}");
    let body: Value = serde_json::from_str(&body).unwrap();
    let spans = body["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().unwrap();
    assert!(spans.iter().all(|span| span["traceId"] == TRACE), "{body}");
    let children_of = |parent: &str| {
        spans.iter().filter(|span| span["parentSpanId"] == parent).filter_map(|span| span["name"].as_str()).collect::<Vec<_>>()
    };
    assert_eq!((children_of(SPAN), children_of(&message_span)), (vec!["message"], vec!["append", "deliver"]), "{body}");
}
