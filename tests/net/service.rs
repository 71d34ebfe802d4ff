//! Asserts that a cluster of three serves during a fault that is never healed, and measures how soon it does.

use std::cell::Cell;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use loadtest::cluster::LocalCluster;
use loadtest::cluster::defect::{Defect, NodeState};

use crate::traffic::{TIMEOUT, Traffic, within};

/// How long service is checked after the failover, and how long a store outage lasts. It exceeds the first waits of a recovering node.
const OBSERVATION_TIME: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone, Copy)]
pub enum Fault {
    Leader(Defect),
    Follower(Defect),
    BetweenFollowers,
}

/// Returns a summary with the measured times.
pub async fn during_fault(cluster: &LocalCluster, fault: Fault) -> Result<String> {
    let traffic = Traffic::start(cluster).await?;
    let leader = cluster.leader_index().await?;
    let followers = [(leader + 1) % 3, (leader + 2) % 3];
    let (defect, suspects) = match fault {
        Fault::Leader(defect) => (defect, vec![leader]),
        Fault::Follower(defect) => (defect, vec![followers[0]]),
        Fault::BetweenFollowers => (Defect::CutFrom(followers[1]), followers.to_vec()),
    };
    let healthy: Vec<_> = (0..3).filter(|node| !suspects.contains(node)).collect();
    // The node that a clone costs is the clone.
    let expected_losses = usize::from(defect != Defect::Cloned);

    let started = Instant::now();
    let is_injected = Cell::new(false);
    let inject = async {
        cluster.inject_defect(defect, suspects[0]).await?;
        is_injected.set(true);
        traffic.post_without_waiting(suspects[0]).await
    };
    let fail_over = async {
        let (mut served, mut connected) = (Duration::ZERO, Duration::ZERO);
        loop {
            // A clone takes seconds to start and be refused, while the rounds go on. Its result is the slowest of them.
            let since = if defect == Defect::Cloned { Instant::now() } else { started };
            let round = traffic.round(&healthy).await?;
            served = served.max(round.served - since);
            connected = connected.max(round.connected - since);
            let states = cluster.node_states(healthy[0]).await?;
            let lost = states.as_deref().and_then(lost_nodes).filter(|lost| lost.len() == expected_losses);
            if let Some(lost) = lost.filter(|_| is_injected.get()) {
                return anyhow::Ok((served, connected, lost));
            }
            ensure!(started.elapsed() < TIMEOUT * 2, "expected {expected_losses} lost nodes: {states:?}");
            tokio::time::sleep(POLL_INTERVAL).await; // poll
        }
    };
    let (unconfirmed, (served, connected, lost)) = tokio::try_join!(inject, fail_over)?;
    ensure!(lost.iter().all(|node| suspects.contains(node)), "the fault of nodes {suspects:?} cost node {lost:?}");

    let ready: Vec<_> = (0..3).filter(|node| !lost.contains(node)).collect();
    let observed_from = Instant::now();
    while observed_from.elapsed() < OBSERVATION_TIME {
        traffic.round(&ready).await?;
        if let Some(states) = cluster.node_states(healthy[0]).await? {
            ensure!(lost.iter().all(|node| is_lost(&states[*node])), "a node returned although its fault persists: {states:?}");
        }
        tokio::time::sleep(POLL_INTERVAL).await; // poll
    }
    wait_until_only_lost(cluster, healthy[0], &lost).await?;
    let acknowledged = traffic.verify(&ready, unconfirmed).await?;
    let served_s = served.as_secs_f64();
    let connected_s = connected.as_secs_f64();
    Ok(format!("all rooms served after {served_s:.1} s, all users connected after {connected_s:.1} s, {acknowledged} acknowledged"))
}

/// No node reaches the store for a while. That must move no slot, and service must return with the store.
pub async fn after_store_outage(cluster: &LocalCluster) -> Result<String> {
    let traffic = Traffic::start(cluster).await?;
    let all = [0, 1, 2];
    cluster.set_store_reachable(false)?;
    let started = Instant::now();
    let unconfirmed = traffic.post_without_waiting(0).await?;
    while started.elapsed() < OBSERVATION_TIME {
        if let Some(states) = cluster.node_states(0).await? {
            ensure!(states.iter().all(|state| state.slots > 0), "an outage for all nodes moved slots: {states:?}");
        }
        tokio::time::sleep(POLL_INTERVAL).await; // poll
    }
    cluster.set_store_reachable(true)?;
    let returned = Instant::now();
    let round = traffic.round(&all).await?;
    wait_until_only_lost(cluster, 0, &[]).await?;
    let acknowledged = traffic.verify(&all, unconfirmed).await?;
    let served_s = (round.served - returned).as_secs_f64();
    let connected_s = (round.connected - returned).as_secs_f64();
    Ok(format!("all rooms served {served_s:.1} s and all users connected {connected_s:.1} s after the store, {acknowledged} acknowledged"))
}

async fn wait_until_only_lost(cluster: &LocalCluster, observer: usize, lost: &[usize]) -> Result<()> {
    let mut states = None;
    let wait = async {
        loop {
            states = cluster.node_states(observer).await?;
            if states.as_deref().and_then(lost_nodes).is_some_and(|now| now == lost) {
                return anyhow::Ok(());
            }
            tokio::time::sleep(POLL_INTERVAL).await; // poll
        }
    };
    let result = within("the other nodes to serve", wait).await;
    result.with_context(|| format!("only nodes {lost:?} should be lost: {states:?}"))
}

/// Returns `None` while any node is neither lost nor serving.
fn lost_nodes(states: &[NodeState]) -> Option<Vec<usize>> {
    let is_serving = |state: &NodeState| state.is_ready && state.status == "active" && state.slots > 0;
    let is_settled = states.iter().all(|state| is_lost(state) || is_serving(state));
    is_settled.then(|| (0..states.len()).filter(|node| is_lost(&states[*node])).collect())
}

fn is_lost(state: &NodeState) -> bool {
    !state.is_ready && state.status == "down" && state.slots == 0
}
