//! The keys that 0.3.0 lacks. `Config` is released and cannot gain fields, so the loader fills both types from the same sections.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use toml::{Table, Value};

use super::Config;
use super::discovery::OidcAdditions;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Additions {
    pub auth: AuthAdditions,
    pub cluster: ClusterAdditions,
    pub cql: CqlAdditions,
    pub edge: EdgeAdditions,
    pub limits: LimitsAdditions,
    pub oidc: OidcAdditions,
    pub privacy: PrivacyAdditions,
    pub trace: TraceAdditions,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AuthAdditions {
    /// Issuers whose users may link other single sign-on identities, and sign in through those.
    ///
    /// Such a sign-in does not check the rules of the issuer that created the account. Accounts with a password can always link.
    pub linking_issuers: Vec<String>,
    /// Single sign-on issuers whose verified address claims an imported author's account at a user's first sign-in.
    ///
    /// Anyone who can get an address verified at such a provider gets that author's history, including direct messages.
    pub claiming_issuers: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ClusterAdditions {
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
    /// on a database. Existing data keeps its count, and a node without a shared store and `cluster.listen` creates 256.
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

impl Default for ClusterAdditions {
    fn default() -> Self {
        Self {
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

impl ClusterAdditions {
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
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CqlAdditions {
    /// Minimum time between the starts of a slot's journal appends, up to 250. Zero turns the gap off.
    ///
    /// Posts that arrive within the gap share one lightweight transaction, and wait for at most this long. A post to a quiet slot, a full
    /// block and a user who has the slot to themselves do not wait.
    pub append_gap_ms: u32,
}

impl Default for CqlAdditions {
    fn default() -> Self {
        Self { append_gap_ms: 50 }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct EdgeAdditions {
    /// Serve clients that cannot open a WebSocket over plain HTTP, at `/v1/stream`. Set it on every node.
    pub http_fallback: bool,
}

impl Default for EdgeAdditions {
    fn default() -> Self {
        Self { http_fallback: true }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LimitsAdditions {
    /// Signals per user and node, with bursts of twice as many. A signal counts once per started 256 bytes. Beyond it: `rate_limited`.
    ///
    /// Signals do not count against `user_events_per_minute`, but further ones of any size pass at that rate and with that burst.
    pub user_signals_per_second: u32,
}

impl Default for LimitsAdditions {
    fn default() -> Self {
        Self { user_signals_per_second: 30 }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PrivacyAdditions {
    /// Keep the earlier text of edited messages, and show it to the room's members.
    ///
    /// With `false`, each new edit permanently removes the earlier text, and that of older edits is hidden. Set it on every node.
    pub edit_history: bool,
    /// Let users outside tenants see each other's presence without sharing a room, as a friends list needs.
    ///
    /// Any such user who knows another's ID then sees their presence, unless that user is invisible or has blocked them.
    /// Set it on every node.
    pub open_presence: bool,
}

impl Default for PrivacyAdditions {
    fn default() -> Self {
        Self { edit_history: true, open_presence: false }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TraceAdditions {
    /// Measure the CPU time under node-wide locks, as `hubbub_lock_held_nanoseconds_total`.
    ///
    /// Adds a system call to each use of such a lock. Turn it on to find out why a node cannot use all its cores.
    pub lock_times: bool,
}

pub(super) fn table(settings: &impl Serialize) -> Table {
    Table::try_from(settings).expect("every setting has a TOML form")
}

/// The keys of both types, by section.
pub(super) fn merge(config: &Config, additions: &Additions) -> Table {
    let mut sections = table(config);
    for (name, added) in table(additions) {
        let section = sections.get_mut(&name).and_then(Value::as_table_mut).expect("`Config` has the section");
        let Value::Table(keys) = added else { continue };
        section.extend(keys);
    }
    additions.oidc.insert_into_providers(&mut sections);
    sections
}

/// The reverse of [`merge`].
pub(super) fn split(mut sections: Table) -> Result<(Config, Additions), toml::de::Error> {
    let mut added = table(&Additions::default());
    for (name, keys) in added.iter_mut() {
        for (key, value) in keys.as_table_mut().into_iter().flatten() {
            if let Some(given) = sections.get_mut(name).and_then(Value::as_table_mut).and_then(|section| section.remove(key)) {
                *value = given;
            }
        }
    }
    let mut additions: Additions = added.try_into()?;
    additions.oidc.take_from_providers(&mut sections)?;
    Ok((sections.try_into()?, additions))
}
