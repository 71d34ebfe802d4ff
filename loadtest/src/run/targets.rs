//! Chooses each virtual user's node and source address. Independent nodes each have their own accounts. In a cluster a user may connect to
//! any node, and tries a random other one after a failure, as the SDKs do.

use std::net::SocketAddr;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::client::{NodeUrl, Target, Trust};
use crate::plan::Population;
use crate::users::source;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TargetConfig {
    /// Must not be empty.
    pub nodes: Vec<SocketAddr>,
    /// The URL of each of `nodes`. It is empty if the harness started them.
    pub urls: Vec<NodeUrl>,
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
    nodes: Vec<Target>,
    is_cluster: bool,
    sources: Option<u32>,
}

impl TargetConfig {
    /// Fails if the certificates are unusable. It leaks the URLs, so that every connection can borrow them.
    pub fn build(&self) -> Result<Targets> {
        let tls = self.trust.as_ref().map(Trust::build).transpose().map_err(anyhow::Error::msg)?;
        let urls: &'static [NodeUrl] = self.urls.clone().leak();
        let mut nodes = Vec::new();
        for (index, node) in self.nodes.iter().enumerate() {
            let url = urls.get(index);
            let tls = match (tls, url) {
                (Some(tls), Some(url)) => Some(tls.for_name(&url.host).map_err(anyhow::Error::msg)?),
                _ => tls,
            };
            nodes.push(Target { node: *node, source: None, tls, url });
        }
        Ok(Targets { nodes, is_cluster: self.is_cluster, sources: self.sources })
    }
}

impl Targets {
    pub fn all(&self) -> &[Target] {
        &self.nodes
    }

    /// Returns the target of a user's first connection.
    pub(crate) fn for_user(&self, population: &Population, user: u32) -> Target {
        // In a cluster, the population's nodes are its copies, and the users of each copy must spread over all nodes.
        let own_node = population.node(population.account(user));
        let node = (own_node + if self.is_cluster { user / population.nodes() } else { 0 }) as usize % self.nodes.len();
        Target { source: self.sources.map(|first| source(first, user)), ..self.nodes[node] }
    }

    /// Returns the target to try after `target` failed: a random other node of a cluster, or otherwise the same node.
    pub fn next(&self, target: Target) -> Target {
        let count = self.nodes.len();
        let current = self.nodes.iter().position(|node| is_same(node, &target)).filter(|_| self.is_cluster && count > 1);
        current.map_or(target, |current| Target { source: target.source, ..self.nodes[(current + rand::random_range(1..count)) % count] })
    }

    /// Returns the target for the origin that a `reconnect` named, if that is another of the cluster's known nodes.
    pub fn named(&self, target: Target, origin: &str) -> Option<Target> {
        let origin: NodeUrl = origin.parse().ok()?;
        let is_named = |node: &&Target| {
            let has_host = node.url.is_some_and(|url| url.host == origin.host) || node.node.ip().to_string() == origin.host;
            has_host && node.node.port() == origin.port && node.tls.is_some() == origin.is_tls
        };
        let node = self.nodes.iter().filter(is_named).find(|node| self.is_cluster && !is_same(node, &target))?;
        Some(Target { source: target.source, ..*node })
    }

    pub fn node(&self, address: SocketAddr) -> Target {
        let known = self.nodes.iter().find(|target| target.node == address);
        Target { node: address, ..*known.unwrap_or(&self.nodes[0]) }
    }
}

/// Nodes behind one proxy share its address, and differ in their URLs.
fn is_same(one: &Target, other: &Target) -> bool {
    one.node == other.node && one.url == other.url
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn only_a_known_node_can_be_named() {
        let nodes = vec![SocketAddr::from(([127, 0, 0, 1], 1)), SocketAddr::from(([127, 0, 0, 1], 2))];
        let first = Target::new(nodes[0]);
        let targets = TargetConfig { nodes, urls: Vec::new(), is_cluster: true, sources: None, trust: None }.build().unwrap();
        let port = |origin: &str| targets.named(first, origin).map(|target| target.node.port());
        assert_eq!(port("http://127.0.0.1:2"), Some(2));
        assert_eq!(["http://127.0.0.1:1", "http://127.0.0.1:3", "https://127.0.0.1:2", ""].map(port), [None; 4]);
    }

    #[test]
    fn nodes_behind_one_address_keep_their_own_names() {
        let nodes = vec![SocketAddr::from(([127, 0, 0, 1], 443)); 2];
        let urls = ["https://a.test", "https://b.test"].map(|url| url.parse().unwrap()).into();
        let trust = Some(Trust::insecure("a.test"));
        let targets = TargetConfig { nodes, urls, is_cluster: true, sources: None, trust }.build().unwrap();
        let first = targets.all()[0];
        assert_eq!([first.host(), targets.next(first).host()], ["a.test", "b.test"]);
        assert_eq!(targets.named(first, "https://b.test").unwrap().host(), "b.test");
    }

    #[test]
    fn clients_of_a_failed_node_spread_over_all_the_others() {
        let ports_after_first = |count: u16, is_cluster: bool| {
            let nodes: Vec<_> = (1..=count).map(|port| SocketAddr::from(([127, 0, 0, 1], port))).collect();
            let first = Target::new(nodes[0]);
            let targets = TargetConfig { nodes, urls: Vec::new(), is_cluster, sources: None, trust: None }.build().unwrap();
            (0..200).map(|_| targets.next(first).node.port()).collect::<BTreeSet<_>>()
        };
        assert_eq!(ports_after_first(4, true), BTreeSet::from([2, 3, 4]));
        assert_eq!(ports_after_first(1, true), BTreeSet::from([1]));
        assert_eq!(ports_after_first(4, false), BTreeSet::from([1]));
    }
}
