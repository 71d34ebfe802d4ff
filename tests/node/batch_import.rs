//! The released batch import API, which only admin clients of earlier releases and Rust callers use.

use hubbub::admin::import::{Batch, Error, Importer, Line, Progress};
use schema::limits::TEXT_BYTES_MAX;
use schema::record::ImportCursor;
use schema::{EventBody, RoomId};
use store::{Expect, RecordsExt};

use crate::support::server::TestServer;

async fn import(server: &TestServer, lines: &[Line]) -> Result<Progress, Error> {
    let (auth, node) = (&server.node.auth, &server.node.node);
    let batch = Batch { import: "history".into(), room: "general".into(), workspace: "acme".into(), lines: lines.to_vec() };
    Importer { auth, node, records: &*node.reader().records }.import(batch).await
}

async fn texts(server: &TestServer, room: RoomId) -> Vec<String> {
    let host = features::Host::new(server.node.node.clone());
    let head = host.room(room).await.unwrap().unwrap().head;
    let events = host.events(room, 1, head).await.unwrap();
    let texts = events.iter().filter_map(|event| match &event.body {
        EventBody::Message(message) => Some(message.text.clone()),
        _ => None,
    });
    texts.collect()
}

/// Pairs of lines are identical but for their number.
fn lines(count: u64) -> Vec<Line> {
    let line =
        |number: u64| Line { number, at: 1_000, user: format!("author{}", number / 50), text: (number / 2).to_string(), thread: None };
    (1..=count).map(line).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_and_overlapping_batches_add_each_line_once() {
    let (server, lines) = (TestServer::new().await, lines(300));
    let first = import(&server, &lines[..140]).await.unwrap();
    assert_eq!((first.room.to_string().as_str(), first.lines), ("92a8eb2b-f0c3-4be8-841e-57c9a3ea84d5", 140));
    assert_eq!(import(&server, &lines[..140]).await.unwrap(), first);
    assert_eq!(import(&server, &lines[100..200]).await.unwrap().lines, 200);

    // A crash can lose the cursor of lines that the room already has.
    let cursor = ImportCursor { name: "history".into(), lines: 0, head: 0 };
    server.node.node.reader().records.store(&cursor, Expect::Any).await.unwrap();
    assert_eq!(import(&server, &lines[..10]).await.unwrap().lines, 10);
    assert_eq!(import(&server, &lines).await.unwrap().lines, 300);
    assert_eq!(texts(&server, first.room).await, lines.iter().map(|line| line.text.clone()).collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_line_stops_the_import_and_keeps_the_order() {
    let (server, mut lines) = (TestServer::new().await, lines(5));
    lines[2].text = "x".repeat(TEXT_BYTES_MAX + 1);
    assert!(matches!(import(&server, &lines).await, Err(Error::Refused { line: 3, .. })));

    lines[2].text = "<@ann> and <@no one>".into();
    let room = import(&server, &lines).await.unwrap().room;
    let ann = server.node.auth.user_named("ann").await.unwrap().unwrap().id;
    assert_eq!(texts(&server, room).await, ["0", "1", &format!("<@{ann}> and <@no one>"), "2", "2"]);
}
