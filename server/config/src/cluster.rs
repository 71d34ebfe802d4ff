//! The `[cluster]` section: the node's peer address and how it joins.

use std::net::SocketAddr;

use cluster::member::Token;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::check::has_port;

/// Cluster membership. Traffic between nodes uses TLS with the cluster's own keys.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Cluster {
    /// IP address and port for other nodes. Empty: run as a single node.
    pub listen: String,
    /// The `host:port` that other nodes connect to. Empty: `cluster.listen`.
    pub advertise: String,
    /// Failure domain, such as a rack or building.
    pub zone: String,
    /// Relative share of slots and client connections. 0 takes no slots, and leaves the node out of connection balancing.
    pub weight: u16,
    /// Seed nodes as `host:port`; a name may resolve to several. Also `serve --join`.
    ///
    /// A new node joins through these addresses, and a member that has lost contact uses them to find the others.
    pub join: Vec<String>,
    /// Join token from `hubbub cluster token`. Empty: use the one in the shared store.
    ///
    /// Used only until the node has joined. Prefer `HUBBUB_CLUSTER_TOKEN_FILE` or `serve --token-file`.
    pub token: String,
}

impl Default for Cluster {
    fn default() -> Self {
        Self { listen: String::new(), advertise: String::new(), zone: String::new(), weight: 100, join: Vec::new(), token: String::new() }
    }
}

impl Cluster {
    /// Errors: the key, and what to change.
    pub fn check(&self) -> Result<(), (String, String)> {
        let invalid = |key: &str, problem: String| Err((key.to_owned(), problem));
        let listen = self.listen().map_err(|problem| ("cluster.listen".to_owned(), problem))?;
        if listen.is_some_and(|address| address.ip().is_unspecified()) && self.advertise.is_empty() {
            return invalid(
                "cluster.advertise",
                format!("other nodes cannot connect to {}; set this machine's address and port", self.listen),
            );
        }
        for (key, address) in self.join.iter().map(|seed| ("cluster.join", seed)).chain([("cluster.advertise", &self.advertise)]) {
            if !address.is_empty() && !has_port(address) {
                return invalid(key, format!("\"{address}\" has no port; expected a form such as \"10.0.0.1:7000\""));
            }
        }
        match self.token.trim().parse::<Token>() {
            Err(error) if !self.token.is_empty() => invalid("cluster.token", error.to_string()),
            _ => Ok(()),
        }
    }

    /// Returns `None` for a single node.
    pub fn listen(&self) -> Result<Option<SocketAddr>, String> {
        if self.listen.is_empty() {
            return Ok(None);
        }
        let parsed = self.listen.parse().map(Some);
        parsed.map_err(|_| format!("\"{}\" is not an IP address and port, such as \"10.0.0.1:7000\" or \"[::]:7000\"", self.listen))
    }
}
