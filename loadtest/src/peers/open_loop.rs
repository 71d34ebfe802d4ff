//! The open-loop workloads: posts are sent on a schedule, whether or not earlier ones were delivered. Latency counts from the
//! scheduled time, so a stalled server or generator cannot hide its delay.

use anyhow::Error;
use serde::Serialize;

use super::cost::{self, Both, Comparison};
use super::{Layout, Options, Peer, Testbed, Workload, schedule};
use crate::counting::Counts;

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

pub fn compare(options: &Options, peer: &Peer, workload: Workload, rate: f64, testbeds: &mut [Testbed; 2]) -> Result<OpenLoopRow, Error> {
    let layout = workload.layout(options.rounds);
    let posts = (rate * options.round_seconds).ceil() as usize;
    // The warm-up reaches every room, however short the rounds are.
    let warm_up = schedule::poisson(0, layout.rooms, rate, posts.max(layout.rooms));
    cost::round(testbeds, |_, testbed| Ok(testbed.play(&warm_up)?.live))?;
    let mut counts = [Vec::new(), Vec::new()];
    let mut rounds = Vec::new();
    for round in 1..=options.rounds {
        let schedule = schedule::poisson(round as u64, layout.rooms, rate, posts);
        let costs = cost::round(testbeds, |side, testbed| {
            let played = testbed.play(&schedule)?;
            let deliveries = played.live;
            counts[side].push(played);
            Ok(deliveries)
        })?;
        let Both { ours: hubbub_us, theirs: peer_us } = costs.map(cost::Cost::cpu_us_per_operation);
        eprintln!("{}, {workload}: round {round} of {}: {hubbub_us:.1} | {peer_us:.1} µs per delivery", peer.name, options.rounds);
        rounds.push(costs);
    }
    let cpu = Comparison::new(rounds);
    let counts = Both::from(counts.map(|rounds| Counts::sum(&rounds)));
    Ok(OpenLoopRow {
        workload,
        peer: peer.name,
        version: testbeds[1].server.version().to_owned(),
        layout,
        posts_per_second: rate,
        context_switches_per_post: cpu.total.map(|cost| cost.context_switches as f64 / (posts * options.rounds) as f64),
        cpu,
        delivery_p50_us: counts.map(|counts| counts.deliveries.at(0.5)),
        delivery_p99_us: counts.map(|counts| counts.deliveries.at(0.99)),
        send_delay_p50_us: counts.map(|counts| counts.send_delays.at(0.5)),
        send_delay_p99_us: counts.map(|counts| counts.send_delays.at(0.99)),
    })
}
