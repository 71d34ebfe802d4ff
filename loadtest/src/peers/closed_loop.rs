//! The closed-loop workload `large-rooms`: each room keeps a fixed number of posts in flight.

use std::time::{Duration, Instant};

use anyhow::Error;
use serde::Serialize;

use super::cost::{self, Both, Comparison};
use super::{Options, Peer, Testbed};
use crate::measure::own;

#[derive(Debug, Serialize)]
pub struct ClosedLoopRow {
    pub peer: &'static str,
    pub version: String,
    /// The peer's persistence guarantee for a delivered message.
    pub persistence: &'static str,
    /// Posts in flight per room.
    pub in_flight: usize,
    /// An operation is one delivery.
    #[serde(flatten)]
    pub cpu: Comparison,
    pub deliveries_per_second: Both<f64>,
    /// The load generator's CPU time per delivery.
    pub generator_cpu_us: Both<f64>,
}

impl ClosedLoopRow {
    pub(super) fn is_generator_bound(&self) -> bool {
        self.generator_cpu_us.ours > self.cpu.cpu_us.ours || self.generator_cpu_us.theirs > self.cpu.cpu_us.theirs
    }
}

pub(super) fn compare(options: &Options, peer: &Peer, in_flight: usize, testbeds: &mut [Testbed; 2]) -> Result<ClosedLoopRow, Error> {
    eprintln!("{}: {in_flight} in flight per room", peer.name);
    let duration = Duration::from_secs_f64(options.round_seconds);
    let load = |testbed: &mut Testbed| anyhow::Ok(testbed.drive(|clients| clients.closed_loop(in_flight, duration))?.live);
    // A warm-up round lets a JIT compiler do its work before the measurement.
    cost::round(testbeds, |_, testbed| load(testbed))?;
    let mut seconds = [0.0; 2];
    let mut generator_us = [0; 2];
    let mut rounds = Vec::new();
    for _ in 0..options.rounds {
        rounds.push(cost::round(testbeds, |side, testbed| {
            let started = Instant::now();
            let before_us = own::cpu_us();
            let deliveries = load(testbed)?;
            seconds[side] += started.elapsed().as_secs_f64();
            generator_us[side] += own::cpu_us() - before_us;
            Ok(deliveries)
        })?);
    }
    let cpu = Comparison::new(rounds);
    let deliveries = [cpu.total.ours, cpu.total.theirs].map(|cost| cost.operations as f64);
    Ok(ClosedLoopRow {
        peer: peer.name,
        version: testbeds[1].server.version().to_owned(),
        persistence: peer.persistence,
        in_flight,
        cpu,
        deliveries_per_second: [0, 1].map(|side| deliveries[side] / seconds[side]).into(),
        generator_cpu_us: [0, 1].map(|side| generator_us[side] as f64 / deliveries[side]).into(),
    })
}
