//! Feed lag at 2,000 posts per second on the embedded store, beside the acknowledgement latency of the same posts.
//!
//! Both are measured from the moment the room admits the post, so both include the commit.

use std::sync::Arc;
use std::time::Duration;

use actors::{Config, Node, now_ms};
use features::Host;
use features::feed::{self, Consumer, Limits};
use schema::client::{RequestHeader, RoomCommand};
use schema::{Cmid, Event, RoomId, RoomKind, RoomSettings, UserId};
use store::{Embedded, EmbeddedConfig};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use uuid::Uuid;

const ROOMS: usize = 500;
const POSTS: usize = 20_000;
const INTERVAL: Duration = Duration::from_micros(500);

struct Timer(mpsc::Sender<u64>);

impl Consumer for Timer {
    fn name(&self) -> &'static str {
        "benchmark"
    }

    async fn handle(&self, _: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        let mut messages = events.iter().filter(|event| event.body.is_message());
        Ok(messages.try_for_each(|event| self.0.try_send(now_ms().saturating_sub(event.at)))?)
    }
}

/// Returns the acknowledgement latency in milliseconds.
async fn submit(node: Node, room: RoomId, command: RoomCommand) -> u64 {
    let (reply, response) = oneshot::channel();
    let header = RequestHeader { id: 0, room, cmid: Cmid(Uuid::now_v7()), after: 0, prev: None };
    node.submit([actors::Submission { user: UserId::default(), header, command, destination: actors::Destination::Caller(reply) }]);
    let committed = response.await.expect("the room responds").expect("the room accepts the command");
    now_ms().saturating_sub(committed.at)
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let store = Arc::new(Embedded::open(folder.path().join("store"), EmbeddedConfig::default())?);
    let node = Node::start(Config::default(), store.clone(), store, Vec::new()).await?;
    let (sender, mut received) = mpsc::channel(POSTS);
    tokio::spawn(feed::run(Host::new(node.clone()), Timer(sender), Limits::default()));
    let rooms: Vec<RoomId> = (0..ROOMS).map(|_| RoomId(Uuid::now_v7())).collect();
    for room in &rooms {
        submit(node.clone(), *room, RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() })
            .await;
    }
    let mut ticks = tokio::time::interval(INTERVAL);
    let mut posts = JoinSet::new();
    for room in rooms.iter().cycle().take(POSTS) {
        ticks.tick().await;
        posts.spawn(submit(node.clone(), *room, RoomCommand::Post { text: "x".repeat(128), reply: None, origin: None }));
    }
    let acks = posts.join_all().await;
    let mut lags = Vec::new();
    while lags.len() < POSTS {
        received.recv_many(&mut lags, POSTS).await;
    }
    for (name, mut times) in [("acknowledgement", acks), ("feed", lags)] {
        times.sort_unstable();
        println!("{name}: p50 {} ms, p99 {} ms", times[POSTS / 2], times[POSTS * 99 / 100]);
    }
    Ok(())
}
