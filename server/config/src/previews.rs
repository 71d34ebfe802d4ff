//! The `[previews]` section.

use ipnet::IpNet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::networks;

/// Link previews.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Previews {
    /// Whether the node fetches linked pages to show their title, summary and image.
    pub enabled: bool,
    /// Private networks whose pages every user may preview. `outbound.allow` does not apply to previews.
    #[serde(with = "networks")]
    #[schemars(with = "Vec<String>")]
    pub allow: Vec<IpNet>,
}

impl Default for Previews {
    fn default() -> Self {
        Self { enabled: true, allow: Vec::new() }
    }
}
