//! The `[cluster]` section: the node's peer address, how it joins, and its share of the work.

use std::net::SocketAddr;
use std::path::PathBuf;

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
    /// This machine's private IP address, on which `cluster.listen`, `listen.http` and `listen.admin` then listen by default.
    ///
    /// The ports are 7100, 8080 and 9090. Each of those keys overrides it. A public address applies only to `cluster.listen`.
    pub address: String,
    /// Ask idle clients to reconnect while this node holds more than its share of the cluster's connections.
    ///
    /// Shares follow `cluster.weight`. With `false`, the node moves no clients, and no other node moves clients for its sake.
    pub balance_connections: bool,
    /// The origin at which clients reach this node alone, such as `https://chat3.example.org`.
    ///
    /// Nodes with too many connections then send clients here. A client follows only if its application or `edge.nodes` lists it.
    pub client_origin: String,
    /// Slots of a new cluster, fixed for the life of the data: a power of two up to 16,384.
    ///
    /// 256 suit up to about 32 nodes. More slots divide more evenly among the nodes, but batch less and take longer to start and fail over
    /// on a database. Existing data keeps its count, and an embedded store gets 256.
    pub slots: u16,
    /// HTTPS URL of the `scale` subresource of the nodes' Kubernetes StatefulSet. The Helm chart sets it.
    ///
    /// A member whose pod is beyond the replica count leaves the cluster when it stops. Scaling to zero keeps all members.
    pub scale_url: String,
    /// Advertised host name of the StatefulSet's pods, with `*` for the ordinal: `chat-*.chat-nodes.default.svc`.
    pub scale_hosts: String,
    /// Directory with the `token` and `ca.crt` for `cluster.scale_url`.
    pub scale_credentials: PathBuf,
}

impl Default for Cluster {
    fn default() -> Self {
        Self {
            listen: String::new(),
            advertise: String::new(),
            zone: String::new(),
            weight: 100,
            join: Vec::new(),
            token: String::new(),
            address: String::new(),
            balance_connections: true,
            client_origin: String::new(),
            slots: 256,
            scale_url: String::new(),
            scale_hosts: String::new(),
            scale_credentials: PathBuf::new(),
        }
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

    /// Errors: a key and its problem.
    pub(super) fn check_scale(&self) -> Result<(), (&'static str, &'static str)> {
        if self.scale_url.is_empty() {
            Ok(())
        } else if !self.scale_url.starts_with("https://") {
            Err(("cluster.scale_url", "must start with https://"))
        } else if self.scale_hosts.matches('*').count() != 1 {
            Err(("cluster.scale_hosts", "must be the pods' host name, with one * for the ordinal"))
        } else if self.scale_credentials.as_os_str().is_empty() {
            Err(("cluster.scale_credentials", "is required with cluster.scale_url"))
        } else {
            Ok(())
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
