//! Supervises the demo's nodes, store and Redis: the order in which they start and stop, and what happens when one exits.

use std::path::PathBuf;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

use super::StoreKind;
use super::home::Home;
use super::node::{self, Node};
use super::store::Store;
use crate::child::{EXIT_REMOVED, Startup};
use crate::ports;
use crate::redis::Redis;

/// How often the children are checked for exits.
const WATCH_INTERVAL: Duration = Duration::from_millis(100);
/// The outage after a kill lasts this long, to show the other nodes continuing and then the node's return.
const RESTART_DELAY: Duration = Duration::from_secs(15);

/// The processes to start.
pub struct Plan {
    pub program: PathBuf,
    pub home: Home,
    /// The first node's port. Further nodes use the following ports.
    pub port: u16,
    pub nodes: u16,
    pub store: StoreKind,
    pub has_redis: bool,
}

#[derive(Default)]
pub struct Supervisor {
    pub nodes: Vec<Node>,
    pub store: Option<Store>,
    pub redis: Option<Redis>,
    /// The restart time and index of each node that has exited. A node that was removed from the cluster has no restart time.
    restarts: Vec<(Option<Instant>, usize)>,
}

impl Supervisor {
    /// Returns `false` if a stop was requested first. For `is_first_start`, see [`node::NodeConfig`].
    pub fn start(&mut self, plan: &Plan, is_first_start: bool, stop: &mpsc::Receiver<()>) -> Result<bool> {
        let program = &plan.program;
        let home = plan.home.path();
        self.store = match plan.store {
            StoreKind::Embedded => None,
            StoreKind::Remote => Store::process(program, home, stop)?,
            StoreKind::Cassandra => Store::cassandra(program, home, plan.nodes, stop)?,
        };
        if plan.store != StoreKind::Embedded && self.store.is_none() {
            return Ok(false);
        }
        if plan.has_redis {
            self.redis = Redis::start(&home.join("redis.log"), stop)?;
            if self.redis.is_none() {
                return Ok(false);
            }
        }
        // Existing members start together, because each waits for a quorum.
        let existing = plan.home.joined_nodes().max(1);
        for number in 1..=existing {
            self.start_node(plan, number, is_first_start)?;
        }
        for node in &mut self.nodes {
            if node.wait_ready(stop)? != Startup::Ready {
                return Ok(false);
            }
        }
        for number in existing + 1..=plan.nodes {
            if self.start_node(plan, number, is_first_start)?.wait_ready(stop)? != Startup::Ready {
                return Ok(false);
            }
        }
        if self.store.is_some() {
            for (node, number) in self.nodes.iter_mut().zip(1..) {
                if plan.home.joined_nodes() >= number {
                    node.use_cluster_name(&plan.program, &plan.home.node(number))?;
                }
            }
        }
        Ok(true)
    }

    /// Starts node `number`, replacing any earlier process at its index.
    fn start_node(&mut self, plan: &Plan, number: u16, is_first_start: bool) -> Result<&mut Node> {
        let port = plan.port + (number - 1);
        let nodes: Vec<String> = (0..plan.nodes).map(|node| node::address(plan.port + node)).collect();
        let mode = match &self.store {
            None => node::Mode::Standalone,
            Some(store) => node::Mode::Clustered { store, number, nodes: &nodes },
        };
        let at = usize::from(number - 1);
        // A restarted node keeps its admin port, which Prometheus scrapes.
        let admin = self.nodes.get(at).map_or_else(ports::free, |node| Ok(node.admin))?;
        let config = node::NodeConfig { program: &plan.program, home: &plan.home, port, admin, redis: self.redis.as_ref(), is_first_start };
        let node = Node::start(&config, &mode)?;
        if at < self.nodes.len() {
            self.nodes[at] = node;
        } else {
            self.nodes.push(node);
        }
        Ok(&mut self.nodes[at])
    }

    /// Runs until a stop is requested or nothing is left that could serve.
    pub fn watch(&mut self, plan: &Plan, stop: &mpsc::Receiver<()>) -> Result<()> {
        while stop.recv_timeout(WATCH_INTERVAL).is_err() {
            if let Some(store) = &mut self.store {
                store.supervise()?;
            }
            if let Some(redis) = &mut self.redis {
                redis.supervise()?;
            }
            for at in 0..self.nodes.len() {
                if !self.restarts.iter().any(|(_, index)| *index == at) {
                    self.check_node(at)?;
                }
            }
            let due: Vec<usize> =
                self.restarts.extract_if(.., |(when, _)| when.is_some_and(|when| when <= Instant::now())).map(|(_, at)| at).collect();
            for at in due {
                let name = self.nodes[at].child.name().to_owned();
                let child = &mut self.start_node(plan, at as u16 + 1, false)?.child;
                println!("{name} restarted: process {}", child.id());
                child.rename(name);
            }
        }
        Ok(())
    }

    /// Reports an exit of this node and schedules its restart. Fails if it was the last node.
    fn check_node(&mut self, at: usize) -> Result<()> {
        let Some(status) = self.nodes[at].child.try_wait()? else { return Ok(()) };
        let restart_at = (status.code() != Some(EXIT_REMOVED)).then(|| Instant::now() + RESTART_DELAY);
        self.restarts.push((restart_at, at));
        let exited = &self.nodes[at].child;
        let alive = self.nodes.len() - self.restarts.len();
        if alive == 0 {
            bail!("{} exited unexpectedly ({status}); {}", exited.name(), exited.describe_log_tail());
        }
        let restart_note = restart_at.map_or_else(String::new, |_| format!("; restarting in {} s", RESTART_DELAY.as_secs()));
        println!(
            "{} ended ({status}); {}{restart_note} (its log: {})",
            exited.name(),
            quorum_status(alive, self.nodes.len()),
            exited.log().display()
        );
        Ok(())
    }

    /// Stops all nodes together, because each waits for the others during its handover. The store stops last, because nodes write to it
    /// until they exit. A failure does not leave the other processes running.
    pub fn stop(&mut self) -> Result<()> {
        let mut outcome = Ok(());
        for node in &mut self.nodes {
            outcome = outcome.and(node.child.request_stop());
        }
        for node in &mut self.nodes {
            outcome = outcome.and(node.child.wait_stopped());
        }
        if let Some(redis) = &mut self.redis {
            outcome = outcome.and(redis.stop());
        }
        if let Some(store) = &mut self.store {
            outcome = outcome.and(store.stop());
        }
        println!("stopped");
        outcome
    }
}

/// Describes the effect of a node's exit on the cluster.
fn quorum_status(alive: usize, started: usize) -> &'static str {
    if alive * 2 > started {
        "the other nodes continue"
    } else {
        "the cluster has no quorum, so its rooms are unavailable until it returns"
    }
}

#[cfg(test)]
mod tests {
    use super::quorum_status;

    #[test]
    fn cluster_continues_while_a_majority_is_alive() {
        assert!(quorum_status(2, 3).contains("continue") && quorum_status(3, 5).contains("continue"));
        assert!(!quorum_status(1, 3).contains("continue") && !quorum_status(1, 2).contains("continue"));
    }
}
