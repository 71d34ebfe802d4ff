//! Measures durable posts per second, and the acknowledgement latency at a steady rate. Every post must be acknowledged, unless a
//! saturated node refuses it as `busy`. Every delivery is counted and checked for order. The node and the harness share all CPUs.

use std::time::Duration;

use anyhow::ensure;
use schema::{ErrorCode, RoomId};

use super::{Error, Measurement};
use crate::counting::{Clients, Counts, Policy, STALL_TIMEOUT, WINDOW, now_us};
use crate::process::Process;
use crate::users::TestUser;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Pace {
    /// Closed loop: a post is sent whenever a response arrives.
    Closed,
    /// Open loop: a fixed total rate, regardless of responses. Latency counts from the scheduled time.
    Open { posts_per_second: u64 },
}

pub struct PostResults {
    pub acked: u64,
    pub per_second: f64,
    /// The median acknowledgement latency.
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub detail: String,
}

impl PostResults {
    pub(crate) fn throughput(self, label: &str) -> Measurement {
        let Self { per_second, p50_ms, p99_ms, detail, .. } = self;
        let detail = format!("{detail}, up to {WINDOW} in flight each, ack p50 {p50_ms:.1} ms p99 {p99_ms:.1} ms");
        Measurement::new(format!("posts {label}"), per_second, "acked posts/s", detail)
    }
}

/// `rooms` is one room in which all users post, or the result of `create_pairs` for a multiple of the users, where the owners post. Fails if
/// anything is lost, out of sequence or refused, except for `busy` in a closed loop.
pub fn run(node: &Process, users: &[TestUser], rooms: &[RoomId], pace: Pace, seconds: u64) -> Result<PostResults, Error> {
    let mut clients = Clients::of_users(rooms, users, |_| node.target())?;
    clients.ledger.policy = Policy::CountRefusals;
    let start_us = now_us();
    let end_us = start_us + seconds * 1_000_000;
    // When a user's post with this number, from 0, is due.
    let due_us = |number: usize| match pace {
        Pace::Closed => now_us(),
        Pace::Open { posts_per_second } => start_us + (number * users.len()) as u64 * 1_000_000 / posts_per_second,
    };
    let mut sent = vec![0; users.len()];
    while sent.iter().any(|sent| due_us(*sent) < end_us) {
        for (member, sent) in sent.iter_mut().enumerate() {
            while clients.ledger.members[member].outbox.has_room()
                && let Some(due_us) = Some(due_us(*sent)).filter(|due_us| *due_us <= now_us() && *due_us < end_us)
            {
                clients.ledger.offer(member, (member + *sent * users.len()) % rooms.len(), due_us);
                *sent += 1;
            }
            clients.flush(member)?;
        }
        ensure!(now_us() < end_us + STALL_TIMEOUT.as_micros() as u64, "the node cannot keep up with the schedule");
        clients.step(Duration::from_millis(1))?;
    }
    clients.wait_until("the last responses", |ledger| ledger.is_answered())?;
    let seconds = (now_us() - start_us) as f64 / 1e6;
    let Counts { refused, ref refused_by_code, .. } = clients.ledger.counts;
    let busy = refused_by_code.get(ErrorCode::Busy.text()).copied().unwrap_or(0);
    ensure!(refused == if pace == Pace::Closed { busy } else { 0 }, "posts were refused: {refused_by_code:?}");
    let Counts { accepted, live, waits, .. } = clients.finish()?;
    ensure!(accepted > 0, "the node acknowledged no post");
    Ok(PostResults {
        acked: accepted,
        per_second: accepted as f64 / seconds,
        p50_ms: waits.ms(0.5),
        p99_ms: waits.ms(0.99),
        detail: format!("{accepted} posts of 128 B in {seconds:.1} s, {busy} busy, {} connections, {live} deliveries", users.len()),
    })
}
