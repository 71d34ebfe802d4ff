//! The open-loop workloads: posts are sent on a schedule, whether or not earlier ones were delivered. Latency counts from the
//! scheduled time, so a stalled server or generator cannot hide its delay.

use std::time::Instant;

use anyhow::{Context, Error, ensure};
use serde::Serialize;

use super::cost::{self, Both, Comparison};
use super::crowd::SILENCE_MAX;
use super::room::UNDER_WAY_MAX;
use super::schedule::{self, Arrival};
use super::{Layout, Options, Peer, Table, Workload};
use crate::measure::Latencies;

#[derive(Debug, Serialize)]
pub struct OpenLoopRow {
    pub workload: Workload,
    pub peer: &'static str,
    pub version: String,
    #[serde(flatten)]
    pub layout: Layout,
    pub posts_per_second: f64,
    /// An operation is one delivery.
    #[serde(flatten)]
    pub cpu: Comparison,
    pub context_switches_per_post: Both<f64>,
    pub delivery_p50_us: Both<u64>,
    pub delivery_p99_us: Both<u64>,
    /// How long after its scheduled time the generator sent a post. Delivery latency includes it.
    pub send_delay_p50_us: Both<u64>,
    pub send_delay_p99_us: Both<u64>,
}

/// Microseconds since the scheduled time.
#[derive(Default)]
pub struct Timings {
    sent: Latencies,
    delivered: Latencies,
}

pub fn compare(options: &Options, peer: &Peer, workload: Workload, rate: f64, tables: &mut [Table; 2]) -> Result<OpenLoopRow, Error> {
    let layout = workload.layout(options.turns);
    let posts = (rate * options.turn_seconds).ceil() as usize;
    // The warm-up reaches every room, however short the rounds are.
    let warm_up = schedule::poisson(0, layout.rooms, rate, posts.max(layout.rooms));
    cost::round(tables, |_, table| play(table, layout, &warm_up, &mut Timings::default()))?;
    let (mut timings, mut rounds) = (<[Timings; 2]>::default(), Vec::new());
    for round in 1..=options.turns {
        let schedule = schedule::poisson(round as u64, layout.rooms, rate, posts);
        let costs = cost::round(tables, |side, table| play(table, layout, &schedule, &mut timings[side]))?;
        let Both { ours, theirs } = costs.map(cost::Cost::cpu_us_per_operation);
        eprintln!("{}, {workload}: round {round} of {}: {ours:.1} | {theirs:.1} µs per delivery", peer.name, options.turns);
        rounds.push(costs);
    }
    let (cpu, timings) = (Comparison::new(rounds), Both::from(timings));
    Ok(OpenLoopRow {
        workload,
        peer: peer.name,
        version: tables[1].side.server.version().to_owned(),
        layout,
        posts_per_second: rate,
        context_switches_per_post: cpu.total.map(|cost| cost.context_switches as f64 / (posts * options.turns) as f64),
        cpu,
        delivery_p50_us: timings.map(|timings| timings.delivered.at(0.5)),
        delivery_p99_us: timings.map(|timings| timings.delivered.at(0.99)),
        send_delay_p50_us: timings.map(|timings| timings.sent.at(0.5)),
        send_delay_p99_us: timings.map(|timings| timings.sent.at(0.99)),
    })
}

/// Sends the scheduled posts and waits until every member has received them. Returns the number of deliveries.
pub fn play(table: &mut Table, layout: Layout, schedule: &[Arrival], timings: &mut Timings) -> Result<u64, Error> {
    send_and_receive(table, layout, schedule, timings).with_context(|| table.side.server.last_words())
}

fn send_and_receive(table: &mut Table, layout: Layout, schedule: &[Arrival], timings: &mut Timings) -> Result<u64, Error> {
    let (crowd, adapter) = (&mut table.crowd, table.side.adapter.as_mut());
    // The scheduled time of each post in flight, by room and post number.
    let mut scheduled_us = vec![[0; UNDER_WAY_MAX]; layout.rooms];
    let (mut pending, mut received, expected) = (schedule.iter().peekable(), 0, (schedule.len() * layout.members) as u64);
    let start = Instant::now();
    let now_us = || start.elapsed().as_micros() as u64;
    let mut last_delivery = start;
    while received < expected {
        while let Some(arrival) = pending.next_if(|arrival| arrival.at <= start.elapsed()) {
            let at_us = arrival.at.as_micros() as u64;
            timings.sent.record(now_us() - at_us);
            let post = crowd.post_now(adapter, arrival.room)?;
            scheduled_us[arrival.room][post as usize % UNDER_WAY_MAX] = at_us;
        }
        if let Some(next) = pending.peek() {
            crowd.wake_after(next.at.saturating_sub(start.elapsed()))?;
        }
        crowd.hear(adapter, &mut |room, post| {
            timings.delivered.record(now_us() - scheduled_us[room][post as usize % UNDER_WAY_MAX]);
            received += 1;
            last_delivery = Instant::now();
        })?;
        ensure!(last_delivery.elapsed() < SILENCE_MAX, "deliveries stalled at {received} of {expected}");
    }
    Ok(received)
}
