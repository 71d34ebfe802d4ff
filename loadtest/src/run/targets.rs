//! Chooses each virtual user's node and source address. Independent nodes each have their own accounts. In a cluster a user may connect to
//! any node, and tries a random other one after a failure, as the SDKs do.

use std::net::SocketAddr;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::client::{Target, Tls, Trust};
use crate::plan::Population;
use crate::users::source;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TargetConfig {
    /// Must not be empty.
    pub nodes: Vec<SocketAddr>,
    /// Whether the nodes form one cluster.
    #[serde(rename = "together")]
    pub is_cluster: bool,
    /// The index of the first loopback source address; `None` lets the system choose the address.
    pub sources: Option<u32>,
    /// TLS trust settings; `None` disables TLS.
    pub trust: Option<Trust>,
}

/// A `TargetConfig` with its TLS configuration loaded.
#[derive(Clone, Debug)]
pub struct Targets {
    config: TargetConfig,
    tls: Option<&'static Tls>,
}

impl TargetConfig {
    /// Fails if the certificates are unusable.
    pub fn build(&self) -> Result<Targets> {
        let tls = self.trust.as_ref().map(Trust::build).transpose().map_err(anyhow::Error::msg)?;
        Ok(Targets { config: self.clone(), tls })
    }
}

impl Targets {
    /// Returns the target of a user's first connection.
    pub(crate) fn for_user(&self, population: &Population, user: u32) -> Target {
        let TargetConfig { nodes, sources, is_cluster, .. } = &self.config;
        // In a cluster, the population's nodes are its copies, and the users of each copy must spread over all nodes.
        let own_node = population.node(population.account(user));
        let node = (own_node + if *is_cluster { user / population.nodes() } else { 0 }) as usize % nodes.len();
        Target { node: nodes[node], source: sources.map(|first| source(first, user)), tls: self.tls }
    }

    /// Returns the target to try after `target` failed: a random other node of a cluster, or otherwise the same node.
    pub fn next(&self, target: Target) -> Target {
        let TargetConfig { nodes, is_cluster, .. } = &self.config;
        let current = nodes.iter().position(|node| *node == target.node).filter(|_| *is_cluster && nodes.len() > 1);
        current.map_or(target, |current| Target { node: nodes[(current + rand::random_range(1..nodes.len())) % nodes.len()], ..target })
    }

    /// Returns the target for the origin that a `reconnect` named, if that is another of the cluster's known nodes.
    pub fn named(&self, target: Target, origin: &str) -> Option<Target> {
        let scheme = if self.tls.is_some() { "https://" } else { "http://" };
        let node: SocketAddr = origin.strip_prefix(scheme)?.parse().ok()?;
        (self.config.is_cluster && node != target.node && self.config.nodes.contains(&node)).then_some(Target { node, ..target })
    }

    pub fn node(&self, address: SocketAddr) -> Target {
        Target { node: address, source: None, tls: self.tls }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn only_a_known_node_can_be_named() {
        let nodes = vec![SocketAddr::from(([127, 0, 0, 1], 1)), SocketAddr::from(([127, 0, 0, 1], 2))];
        let first = Target::new(nodes[0]);
        let targets = TargetConfig { nodes, is_cluster: true, sources: None, trust: None }.build().unwrap();
        let port = |origin: &str| targets.named(first, origin).map(|target| target.node.port());
        assert_eq!(port("http://127.0.0.1:2"), Some(2));
        assert_eq!(["http://127.0.0.1:1", "http://127.0.0.1:3", "https://127.0.0.1:2", ""].map(port), [None; 4]);
    }

    #[test]
    fn clients_of_a_failed_node_spread_over_all_the_others() {
        let ports_after_first = |count: u16, is_cluster: bool| {
            let nodes: Vec<_> = (1..=count).map(|port| SocketAddr::from(([127, 0, 0, 1], port))).collect();
            let first = Target::new(nodes[0]);
            let targets = TargetConfig { nodes, is_cluster, sources: None, trust: None }.build().unwrap();
            (0..200).map(|_| targets.next(first).node.port()).collect::<BTreeSet<_>>()
        };
        assert_eq!(ports_after_first(4, true), BTreeSet::from([2, 3, 4]));
        assert_eq!(ports_after_first(1, true), BTreeSet::from([1]));
        assert_eq!(ports_after_first(4, false), BTreeSet::from([1]));
    }
}
