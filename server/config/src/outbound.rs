//! The `[outbound]` section.

use std::path::PathBuf;

use anyhow::Context;
use features::outbound::{self, Policy};
use ipnet::IpNet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::networks;

/// Connections to other services. HTTP requests follow `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Outbound {
    /// Private addresses or networks (`10.0.0.0/8`) that URLs from users may reach, such as webhooks and push subscriptions.
    #[serde(with = "networks")]
    #[schemars(with = "Vec<String>")]
    pub allow: Vec<IpNet>,
    /// Whether URLs from users may reach public addresses.
    pub allow_public: bool,
    /// Certificate authorities and self-signed certificates (PEM) that HTTPS, S3, SMTP and telemetry trust besides the system's.
    pub ca_file: PathBuf,
    /// Pass users' host names to the proxy even if this node cannot resolve them. The proxy must then refuse private addresses.
    pub trust_proxy: bool,
}

impl Default for Outbound {
    fn default() -> Self {
        Self { allow: Vec::new(), allow_public: true, ca_file: PathBuf::new(), trust_proxy: false }
    }
}

impl Outbound {
    /// A client that may reach `networks`, and public addresses if those are allowed.
    pub fn client(&self, networks: &[IpNet]) -> anyhow::Result<outbound::Outbound> {
        let policy = Policy { public: self.allow_public, networks: networks.to_vec() };
        self.with_roots(|roots| outbound::Outbound::with_proxy_trust(policy, &roots, self.trust_proxy))
    }

    /// Applies `ca_file` to the SMTP, S3 and telemetry clients that this process creates later.
    pub fn install_roots(&self) -> anyhow::Result<()> {
        if self.ca_file.as_os_str().is_empty() { Ok(()) } else { self.with_roots(outbound::set_extra_roots) }
    }

    fn with_roots<T>(&self, apply: impl FnOnce(Vec<u8>) -> anyhow::Result<T>) -> anyhow::Result<T> {
        let roots = if self.ca_file.as_os_str().is_empty() { Ok(String::new()) } else { hubbub_credentials::read_pem(&self.ca_file) };
        let applied = roots.map_err(|error| anyhow::Error::from(error.cause)).and_then(|roots| apply(roots.into_bytes()));
        applied.with_context(|| format!("outbound.ca_file: cannot use {}", self.ca_file.display()))
    }
}
