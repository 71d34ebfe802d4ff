//! The `[outbound]` section.

use std::path::PathBuf;

use anyhow::Context;
use features::outbound::{self, Policy};
use ipnet::IpNet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::networks;

/// Requests to URLs that users supply: webhooks, push subscriptions and link previews.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Outbound {
    /// Private addresses or networks (`10.0.0.0/8`) that these requests may reach.
    #[serde(with = "networks")]
    #[schemars(with = "Vec<String>")]
    pub allow: Vec<IpNet>,
    /// Whether they may reach public addresses.
    pub allow_public: bool,
    /// Certificate authorities (PEM) that outbound HTTPS trusts besides the system's.
    pub ca_file: PathBuf,
}

impl Default for Outbound {
    fn default() -> Self {
        Self { allow: Vec::new(), allow_public: true, ca_file: PathBuf::new() }
    }
}

impl Outbound {
    /// A client that may reach `networks`, and public addresses if those are allowed.
    pub fn client(&self, networks: &[IpNet]) -> anyhow::Result<outbound::Outbound> {
        let context = || format!("outbound.ca_file: cannot use {}", self.ca_file.display());
        let roots = if self.ca_file.as_os_str().is_empty() { Vec::new() } else { std::fs::read(&self.ca_file).with_context(context)? };
        outbound::Outbound::new(Policy { public: self.allow_public, networks: networks.to_vec() }, &roots).with_context(context)
    }
}
