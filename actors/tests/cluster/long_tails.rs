//! Reads of a room with many unprojected messages, as on a store with a write barrier.

use schema::client::RoomCommand;
use schema::{Event, EventBody, RoomId, UserId};

use crate::support::{TestCluster, header};

const MESSAGES: u64 = 400;

/// Node 1 owns the room, whose tail takes several responses. Message 5 mentions the author, and message 10 is deleted.
async fn busy_room() -> (TestCluster, RoomId, UserId) {
    let cluster = TestCluster::without_projection(2).await;
    let author = cluster.user_owned_by(1);
    let room = cluster.create_group(1, 1, author, &[]).await;
    cluster.node(1).node.flush().await.unwrap();
    for seq in 2..=MESSAGES {
        let text = if seq == 5 { format!("<@{author}>") } else { "x".repeat(1_500) };
        cluster.node(1).post(author, room, seq - 1, &text).await.unwrap();
    }
    cluster.node(1).execute(author, header(room, MESSAGES), RoomCommand::Delete { target: 10, reason: None }).await.unwrap();
    cluster.node(1).post(author, room, MESSAGES + 1, "last").await.unwrap();
    (cluster, room, author)
}

fn seqs(events: &[std::sync::Arc<Event>]) -> Vec<u64> {
    events.iter().map(|event| event.seq).collect()
}

#[tokio::test(start_paused = true)]
async fn a_remote_read_does_not_fetch_the_whole_tail() {
    let (cluster, room, author) = busy_room().await;
    let (node, reader) = (cluster.node(2), cluster.node(2).node.reader());
    let before = node.rpc_count();
    assert_eq!(reader.view(room).await.unwrap().unwrap().head, MESSAGES + 2);
    assert!(reader.role(room, author).await.unwrap().is_some());
    let events = reader.events(room, 9, 11).await.unwrap();
    assert_eq!((seqs(&events), &events[1].body), (vec![9, 10, 11], &EventBody::Erased));
    assert_eq!(node.rpc_count() - before, 3);

    assert_eq!(seqs(&reader.tail(room).await.unwrap()), Vec::from_iter(2..=MESSAGES + 2));
    assert!(node.rpc_count() - before > 4, "the whole tail must take several responses");
    assert_eq!(seqs(&reader.events(room, 1, MESSAGES).await.unwrap()), Vec::from_iter(1..=MESSAGES));
}

#[tokio::test(start_paused = true)]
async fn an_outline_omits_only_plain_messages() {
    let (cluster, room, _) = busy_room().await;
    for node in [1, 2] {
        assert_eq!(seqs(&cluster.node(node).node.reader().tail_outline(room).await.unwrap()), [2, 5, MESSAGES + 1, MESSAGES + 2]);
    }
}
