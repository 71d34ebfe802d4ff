//! The open-loop workloads: posts are sent on a schedule, whether or not earlier ones were delivered. Latency counts from the
//! scheduled time, so a stalled server or generator cannot hide its delay.

use std::time::Instant;

use anyhow::{Context, Error, ensure};
use serde::Serialize;

use super::clients::STALL_TIMEOUT;
use super::cost::{self, Both, Comparison};
use super::room::IN_FLIGHT_MAX;
use super::schedule::{self, Arrival};
use super::{Layout, Options, Peer, Testbed, Workload};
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

pub fn compare(options: &Options, peer: &Peer, workload: Workload, rate: f64, testbeds: &mut [Testbed; 2]) -> Result<OpenLoopRow, Error> {
    let layout = workload.layout(options.turns);
    let posts = (rate * options.turn_seconds).ceil() as usize;
    // The warm-up reaches every room, however short the rounds are.
    let warm_up = schedule::poisson(0, layout.rooms, rate, posts.max(layout.rooms));
    cost::round(testbeds, |_, testbed| play(testbed, layout, &warm_up, &mut Timings::default()))?;
    let (mut timings, mut rounds) = (<[Timings; 2]>::default(), Vec::new());
    for round in 1..=options.turns {
        let schedule = schedule::poisson(round as u64, layout.rooms, rate, posts);
        let costs = cost::round(testbeds, |side, testbed| play(testbed, layout, &schedule, &mut timings[side]))?;
        let Both { ours: hubbub_us, theirs: peer_us } = costs.map(cost::Cost::cpu_us_per_operation);
        eprintln!("{}, {workload}: round {round} of {}: {hubbub_us:.1} | {peer_us:.1} µs per delivery", peer.name, options.turns);
        rounds.push(costs);
    }
    let (cpu, timings) = (Comparison::new(rounds), Both::from(timings));
    Ok(OpenLoopRow {
        workload,
        peer: peer.name,
        version: testbeds[1].running.server.version().to_owned(),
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
pub fn play(testbed: &mut Testbed, layout: Layout, schedule: &[Arrival], timings: &mut Timings) -> Result<u64, Error> {
    send_and_receive(testbed, layout, schedule, timings).with_context(|| testbed.running.server.log_tail())
}

fn send_and_receive(testbed: &mut Testbed, layout: Layout, schedule: &[Arrival], timings: &mut Timings) -> Result<u64, Error> {
    let (clients, adapter) = (&mut testbed.clients, testbed.running.adapter.as_mut());
    // The scheduled time of each post in flight, by room and post number.
    let mut scheduled_us = vec![[0; IN_FLIGHT_MAX]; layout.rooms];
    let (mut pending, mut received, expected) = (schedule.iter().peekable(), 0, (schedule.len() * layout.members) as u64);
    let start = Instant::now();
    let now_us = || start.elapsed().as_micros() as u64;
    let mut last_delivery = start;
    while received < expected {
        while let Some(arrival) = pending.next_if(|arrival| arrival.at <= start.elapsed()) {
            let at_us = arrival.at.as_micros() as u64;
            timings.sent.record(now_us() - at_us);
            let post = clients.post_now(adapter, arrival.room)?;
            scheduled_us[arrival.room][post as usize % IN_FLIGHT_MAX] = at_us;
        }
        if let Some(next) = pending.peek() {
            clients.wake_after(next.at.saturating_sub(start.elapsed()))?;
        }
        clients.receive(adapter, &mut |room, post| {
            timings.delivered.record(now_us() - scheduled_us[room][post as usize % IN_FLIGHT_MAX]);
            received += 1;
            last_delivery = Instant::now();
        })?;
        ensure!(last_delivery.elapsed() < STALL_TIMEOUT, "deliveries stalled at {received} of {expected}");
    }
    Ok(received)
}
