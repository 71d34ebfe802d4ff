//! A seeded simulation in which the database loses a random part of its unsynced writes while the node keeps running.

use std::sync::Arc;
use std::time::Duration;

use actors::{Config, Destination, Node, Submission};
use schema::client::RoomCommand;
use schema::limits::SEGMENT_MS_MAX;
use schema::record::{HistoryRow, User, Watermark};
use schema::{EventBody, RoomId, RoomKind, RoomSettings, SlotId};
use store::{Expect, RecordsExt};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::periodic_store::{BarrierKind, PeriodicStore};
use crate::support::{header, post, user};

const SLOT: SlotId = SlotId(0);
const STEPS: u64 = 60;

fn room() -> RoomId {
    RoomId::from_bytes([7; 16])
}

fn ensure(holds: bool, violation: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(violation.to_owned()) }
}

/// Submits a command, which must get the seq after `head`.
async fn submit(node: &Node, head: u64, command: RoomCommand) -> Result<(), String> {
    let (reply, response) = oneshot::channel();
    node.submit([Submission { user: user(1), header: header(room(), head), command, destination: Destination::Caller(reply) }]);
    match timeout(Duration::from_secs(60), response).await {
        Ok(Ok(Ok(committed))) => ensure(committed.seq == head + 1, "a seq was reused"),
        other => Err(format!("not acknowledged: {other:?}")),
    }
}

/// Checks that a new owner would find every event. Each block holds one event, so block numbers equal seqs. Returns the watermark.
async fn check_recoverable(store: &PeriodicStore, head: u64) -> Result<u64, String> {
    let watermark = store.fetch::<Watermark>(Watermark::key_of(SLOT)).await.unwrap().map_or(0, |(row, _)| row.block);
    let first_block = store.journal.with(|core| core.read(SLOT, 1, 1)).first().map_or(head + 1, |block| block.number);
    ensure(first_block <= watermark + 1, "the journal was trimmed above the watermark")?;
    for seq in 1..=watermark {
        ensure(store.fetch::<HistoryRow>(HistoryRow::key_of(room(), seq)).await.unwrap().is_some(), "a row below the watermark is lost")?;
    }
    Ok(watermark)
}

async fn scenario(mut seed: u64, kind: BarrierKind) -> Result<(), String> {
    let mut below = move |bound: u64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (seed >> 33) % bound
    };
    let store = PeriodicStore::start(kind);
    let author = User { id: user(1), display: "a".into(), name: "a".into(), admin: false, created_at: 0, last_seen: None };
    store.store(&author, Expect::Any).await.unwrap();
    let config = Config { slots: 1, room_idle: Duration::from_secs(2), ..Config::default() };
    let node = Node::start(config, Arc::new(store.journal.clone()), store.clone(), Vec::new()).await.unwrap();
    submit(&node, 0, RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() }).await?;
    for step in 1..=STEPS {
        // Each cycle keeps one message, and posts, edits and deletes another.
        let command = match step % 4 {
            1 | 2 => post("text"),
            3 => RoomCommand::Edit { target: step, text: "edited".into() },
            _ => RoomCommand::Delete { target: step - 1, reason: None },
        };
        submit(&node, step, command).await?;
        store.journal.with(|core| core.set_now(step * SEGMENT_MS_MAX));
        sleep(Duration::from_millis(below(12_000))).await; // poll: paused time
        if below(5) == 0 {
            store.cut_power(|_| below(2) == 0);
            // Makes the room load what is left.
            node.reader().forget_room(room());
            check_recoverable(&store, step + 1).await?;
            node.reader().events(room(), 1, step + 1).await.map_err(|error| error.to_string())?;
        }
    }
    sleep(Duration::from_secs(300)).await; // poll: paused time
    store.cut_power(|_| false);
    ensure(check_recoverable(&store, STEPS + 1).await? == STEPS + 1, "projection did not catch up")?;
    ensure(store.journal.with(|core| core.read(SLOT, 1, 1)).is_empty(), "the journal was not trimmed")?;
    let events = node.reader().events(room(), 1, STEPS + 1).await.map_err(|error| error.to_string())?;
    ensure(events.iter().filter(|event| event.body == EventBody::Erased).count() as u64 == STEPS / 2, "deleted text came back")
}

fn run(seed: u64, kind: BarrierKind) -> Result<(), String> {
    tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap().block_on(scenario(seed, kind))
}

#[test]
fn acknowledged_events_survive_power_cuts() {
    for seed in 1..=20 {
        assert_eq!(run(seed, BarrierKind::Correct), Ok(()), "seed {seed}");
    }
}

#[test]
fn a_missing_or_purely_timed_barrier_is_caught() {
    for kind in [BarrierKind::Missing, BarrierKind::IgnoresRestarts] {
        assert!((1..=20).any(|seed| run(seed, kind).is_err_and(|violation| violation.contains("is lost"))), "{kind:?}");
    }
}
