//! Measures failover time. Each node in turn, including the leader, gets SIGKILL. At that moment one post goes to every room through the
//! other two nodes, on top of the steady traffic. The result is the time from the kill to the ack in rooms that had to move.
//!
//! A room counts as moved if its post waited longer than any post to a live owner does. No node is declared dead sooner than that.

use std::time::Duration;

use anyhow::ensure;

use super::traffic::{Generator, Plan, Traffic};
use super::{Launcher, with_log_tail};
use crate::cluster::LocalCluster;
use crate::load::{Error, Measurement, create_pairs, create_users, progress};
use crate::measure::Samples;

const NODES: usize = 3;
const ROOMS: usize = 300;
const USERS: usize = 30;
const PER_SECOND: f64 = 300.0;
/// Rooms and posts per second on a database, which sustains much less load on one machine.
const ON_DATABASE: (usize, f64) = (90, 20.0);
/// Additional active rooms without posts, used on a database. No post waits for them.
const IDLE_ROOMS: usize = 10_000;
/// No node is declared down sooner: an election needs 200 ms of silence, up to 90 of them before the kill, and a check follows 50 ms later.
const MOVED_THRESHOLD_US: u64 = 150_000;

pub async fn measure(launcher: &Launcher<'_>) -> Result<Vec<Measurement>, Error> {
    let cluster = launcher.start("cluster-failover", NODES).await?;
    let on_cql = launcher.options.database.is_configured();
    let (rooms, per_second) = if on_cql { ON_DATABASE } else { (ROOMS, PER_SECOND) };
    let outcome = measure_failovers(&cluster, launcher.options.kills, (rooms, if on_cql { IDLE_ROOMS } else { 0 }), per_second).await;
    with_log_tail(&cluster, outcome).await
}

async fn measure_failovers(
    cluster: &LocalCluster,
    kills: usize,
    (count, idle_rooms): (usize, usize),
    per_second: f64,
) -> Result<Vec<Measurement>, Error> {
    let (users, rooms) = {
        let nodes = cluster.lock_nodes().await?;
        let users = create_users(&nodes[0], "poster", USERS).await?;
        if idle_rooms > 0 {
            // These rooms belong to users who never connect, so that their initial sync is not measured.
            create_pairs(&nodes[0], &create_users(&nodes[0], "silent", USERS).await?, idle_rooms).await?;
        }
        let rooms = create_pairs(&nodes[0], &users, count).await?;
        (users, rooms)
    };
    let addresses = cluster.addresses().await?;
    let mut traffic = Traffic::start(Plan { users, addresses, rooms, busy_rooms: count / 2, per_second })?;
    let mut moved_us = Vec::<u64>::new();
    let mut worst_us = Vec::<u64>::new();
    let mut refused = 0;
    let bar = progress("killing", kills);
    for n in 0..kills {
        let index = n % NODES;
        let node = cluster.nodes()[n % NODES].clone();
        traffic.call(move |generator| generator.close(index))?;
        node.process().await?.kill()?;
        let moved: Vec<u64> = traffic.call(Generator::burst)?.into_iter().filter(|us| *us > MOVED_THRESHOLD_US).collect();
        ensure!(moved.len() > count / NODES / 2, "of {count} rooms only {} failed over", moved.len());
        worst_us.extend(moved.iter().max());
        moved_us.extend(moved);
        // Delay the restart, because a starting node uses most of a CPU.
        tokio::time::sleep(Duration::from_secs(1)).await;
        node.restart().await?;
        cluster.wait_until_settled().await?;
        traffic.call(move |generator| generator.open(index))?;
        refused += traffic.call(Generator::take_refusals)?;
        bar.inc(1);
    }
    bar.finish_and_clear();
    traffic.call(Generator::wait_for_responses)?;
    let [moved, worst] = [&moved_us, &worst_us].map(|all| Samples::from_iter(all.iter().map(|us| *us as f64 / 1e6)));
    let detail = format!(
        "{kills} kills, {idle_rooms} other active rooms, {} rooms moved: p50 {:.2} s, p90 {:.2}, max {:.2}; slowest room per kill: \
         p50 {:.2} s, p90 {:.2}",
        moved_us.len(),
        moved.at(0.5),
        moved.at(0.9),
        moved.at(1.0),
        worst.at(0.5),
        worst.at(0.9),
    );
    Ok(vec![
        Measurement::new("first ack in a moved room after kill -9", moved.at(0.99), "s p99", detail),
        Measurement::new("requests refused meanwhile", refused as f64, "refusals", String::new()),
    ])
}
