//! The `[api_keys]` section.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use store::ephemeral::Budget;

/// The rate limit of each API key. It is shared by all nodes if Redis is configured, and applies per node otherwise.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ApiKeys {
    /// Sustained rate; a batch counts as one request. 0, or more than 60000, turns the limit off.
    pub requests_per_minute: u32,
    /// Requests that a key may make at once.
    pub burst: u32,
}

impl Default for ApiKeys {
    fn default() -> Self {
        Self { requests_per_minute: 60_000, burst: 5_000 }
    }
}

impl ApiKeys {
    pub fn budget(&self) -> Option<Budget> {
        let interval_ms = 60_000_u64.checked_div(self.requests_per_minute.into()).filter(|ms| *ms > 0)?;
        Some(Budget { name: "api_key", burst: self.burst.max(1), interval_ms })
    }
}
