//! Chooses each virtual user's node and source address. Independent nodes each have their own accounts. In a cluster a user may connect to
//! any node, and tries the next one after a failure.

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
    pub together: bool,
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
    pub fn for_user(&self, population: &Population, user: u32) -> Target {
        let TargetConfig { nodes, sources, together, .. } = &self.config;
        let node = if *together { user } else { population.node(population.account(user)) } as usize % nodes.len();
        Target { node: nodes[node], source: sources.map(|first| source(first, user)), tls: self.tls }
    }

    /// Returns the target to try after `target` failed: the next node of a cluster, or otherwise the same node.
    pub fn next(&self, target: Target) -> Target {
        let TargetConfig { nodes, together, .. } = &self.config;
        let current = nodes.iter().position(|node| *node == target.node).filter(|_| *together);
        current.map_or(target, |current| Target { node: nodes[(current + 1) % nodes.len()], ..target })
    }

    pub fn node(&self, address: SocketAddr) -> Target {
        Target { node: address, source: None, tls: self.tls }
    }
}
