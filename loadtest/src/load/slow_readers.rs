//! Measures what slow readers cost other clients. One node has two rooms of 1,000, and ten members of one never read. The same posts go to
//! both rooms alternately. The benchmark compares the CPU time per delivery to active readers, and the time until the last delivery.
//! Finally the ten read, fetch the withheld events and must have no gaps.
//!
//! The node keeps its default outbox limits, but its 10 s timeout for slow connections is raised so that they survive the measurement.

use std::time::{Duration, Instant};

use anyhow::ensure;

use super::{Error, Measurement, create_groups, create_users};
use crate::counting::{Clients, Policy};
use crate::measure::Samples;
use crate::process::{Key, Process};

const MEMBERS: usize = 1_000;
const SLOW: usize = 10;
const OUTBOX_BYTES: u64 = 1 << 20;
/// Each round posts to both rooms.
const ROUNDS: usize = 9;
const POSTS_PER_ROUND: u64 = 60;
/// Larger posts fill the slow readers' kernel buffers and outboxes sooner.
const FILL_PADDING: usize = 1920;
/// The room whose last members are slow. The other one is the control.
const MIXED: usize = 1;

pub fn keys() -> Vec<Key<'static>> {
    vec![
        ("limits", "outbox_bytes_max", OUTBOX_BYTES.to_string()),
        ("limits", "outbox_frames_max", "1000".to_owned()),
        ("limits", "slow_ms", "600000".to_owned()),
    ]
}

struct RoundResult {
    cpu_us: f64,
    /// The median time until the last active reader has a post.
    last_us: f64,
}

pub async fn measure(node: &Process) -> Result<Vec<Measurement>, Error> {
    let users = create_users(node, "member", 2 * MEMBERS).await?;
    let rooms = create_groups(node, &users, &[(0..MEMBERS).collect(), (MEMBERS..2 * MEMBERS).collect()]).await?;
    let clients = &mut Clients::of_users(&rooms, &users, |_| node.target())?;
    let slow_members = 2 * MEMBERS - SLOW..2 * MEMBERS;
    let unread = slow_members.clone().map(|member| clients.suspend(member)).collect::<Result<Vec<_>, _>>()?;
    let fill_started = Instant::now();
    clients.ledger.padding = FILL_PADDING;
    while node.metric("hubbub_edge_behind_total").await? < SLOW as f64 {
        ensure!(fill_started.elapsed() < Duration::from_secs(120), "the slow readers did not fall behind within two minutes");
        round(clients, node, MIXED)?;
    }
    clients.ledger.padding = 0;
    let queued_bytes = node.metric("hubbub_edge_outbox_bytes").await?;
    let mut rounds = Vec::new();
    for _ in 0..=ROUNDS {
        rounds.push((round(clients, node, 0)?, round(clients, node, MIXED)?));
    }
    // The first round is the warm-up.
    let median = |of: fn(&RoundResult, &RoundResult) -> f64| {
        Samples::from_iter(rounds[1..].iter().map(|(without, with)| of(without, with))).median()
    };
    let cpu = median(|without, with| with.cpu_us / without.cpu_us.max(0.001));
    let last = median(|without, with| with.last_us / without.last_us.max(1.0));
    clients.ledger.policy = Policy::Recover;
    slow_members.zip(unread).try_for_each(|(member, connection)| clients.resume(member, connection))?;
    let paged = clients.finish()?.paged;
    let head = clients.ledger.position(MEMBERS, MIXED)?;
    let queued_max = SLOW as u64 * OUTBOX_BYTES;
    ensure!(queued_bytes <= queued_max as f64, "{queued_bytes} bytes are queued for {SLOW} slow readers, above the limit of {queued_max}");
    let detail = format!(
        "{SLOW} of {MEMBERS} not reading: {:.2} CPU µs per delivery to the others; {queued_bytes:.0} of at most {queued_max} bytes queued; \
         all then caught up to {head} without gaps, {paged} events from history",
        median(|_, with| with.cpu_us)
    );
    Ok(vec![
        Measurement::new("delivery beside 1 % who do not read", cpu, "× CPU", detail),
        Measurement::new("the last of the others has it", last, "× time", format!("{ROUNDS} paired rounds of {POSTS_PER_ROUND} posts")),
    ])
}

/// Posts sequentially, waiting each time until all active readers have the post.
fn round(clients: &mut Clients, node: &Process, room: usize) -> Result<RoundResult, Error> {
    let cpu = node.cpu_us()?;
    (0..POSTS_PER_ROUND).try_for_each(|_| clients.post_and_wait(room * MEMBERS, room))?;
    let counts = clients.take_counts();
    Ok(RoundResult { cpu_us: (node.cpu_us()? - cpu) as f64 / counts.live as f64, last_us: counts.completions.at(0.5) as f64 })
}
