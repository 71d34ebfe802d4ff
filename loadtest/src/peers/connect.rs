//! The `connect` workload: CPU time per first connection, from TCP accept until the user is authenticated and subscribed,
//! and then resident memory per idle connection.

use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Error};
use serde::Serialize;

use super::cost::{self, Both, Comparison, Cost};
use super::usage::{Snapshot, resident_bytes};
use super::workload::BATCH_CONNECTIONS;
use super::{Layout, Peer, Testbed, schedule};

/// A server frees the memory that it used to start within this time, so that memory is not in the baseline.
const STARTUP: Duration = Duration::from_secs(5);
/// The pause after each batch, in which a server finishes deferred work.
const SETTLE: Duration = Duration::from_millis(500);
/// Hubbub unloads an idle session within 15 s and returns its memory a second later.
const IDLE: Duration = Duration::from_secs(17);
const CHECK_POSTS_PER_SECOND: f64 = 2000.0;

#[derive(Debug, Serialize)]
pub struct ConnectRow {
    pub peer: &'static str,
    pub version: String,
    #[serde(flatten)]
    pub layout: Layout,
    /// An operation is one connection.
    #[serde(flatten)]
    pub cpu: Comparison,
    /// CPU time per connection in the idle period after the last batch. It is not part of `cpu`.
    pub idle_period_cpu_us: Both<f64>,
    /// Growth of resident memory per connection, from before the first connection to the end of the idle period.
    pub idle_resident_bytes: Both<f64>,
}

/// The servers must have no connections yet. `load` scales the rate of the final check.
pub fn compare(peer: &Peer, layout: Layout, load: f64, testbeds: &mut [Testbed; 2]) -> Result<ConnectRow, Error> {
    sleep(STARTUP);
    let empty_bytes = [resident_bytes(&testbeds[0].server)?, resident_bytes(&testbeds[1].server)?];
    let batch = |_, testbed: &mut Testbed| {
        testbed.join(BATCH_CONNECTIONS)?;
        sleep(SETTLE);
        Ok(BATCH_CONNECTIONS as u64)
    };
    // The first batch is the warm-up.
    cost::round(testbeds, batch)?;
    let count = layout.connections() / BATCH_CONNECTIONS - 1;
    let mut rounds = Vec::new();
    for round in 1..=count {
        let costs = cost::round(testbeds, batch)?;
        let Both { ours: hubbub_us, theirs: peer_us } = costs.map(Cost::cpu_us_per_operation);
        eprintln!("{}, connect: round {round} of {count}: {hubbub_us:.1} | {peer_us:.1} µs per connection", peer.name);
        rounds.push(costs);
    }

    eprintln!("{}, connect: idling for {} s before measuring memory", peer.name, IDLE.as_secs());
    let before_idle = [Snapshot::take(&testbeds[0].server)?, Snapshot::take(&testbeds[1].server)?];
    sleep(IDLE);
    let mut idle_cpu_us = [0.0; 2];
    let mut idle_bytes = [0.0; 2];
    let connections = layout.connections() as f64;
    for (side, testbed) in testbeds.iter().enumerate() {
        idle_cpu_us[side] = Snapshot::take(&testbed.server)?.since(&before_idle[side]).cpu_us as f64 / connections;
        idle_bytes[side] = (resident_bytes(&testbed.server)? as f64 - empty_bytes[side] as f64) / connections;
    }

    // One post per room proves that every connection is still open and subscribed.
    let check = schedule::poisson(0, layout.rooms, load * CHECK_POSTS_PER_SECOND, layout.rooms);
    cost::round(testbeds, |_, testbed| Ok(testbed.play(&check)?.live)).context("checking subscriptions")?;
    Ok(ConnectRow {
        peer: peer.name,
        version: testbeds[1].server.version().to_owned(),
        layout,
        cpu: Comparison::new(rounds),
        idle_period_cpu_us: idle_cpu_us.into(),
        idle_resident_bytes: idle_bytes.into(),
    })
}
