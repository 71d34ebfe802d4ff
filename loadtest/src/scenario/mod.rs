//! Pure. The scenario file format: users, rooms, personas, phases and faults. `plan` derives each user's schedule from it.

pub mod access_log;
mod actions;
mod built_in;
mod episodes;
mod fault;
mod headcount;
mod log_time;
mod members;
mod position;
mod span;
mod validate;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use actions::Actions;
pub use built_in::{BUILT_IN, built_in};
pub(crate) use built_in::{built_in_names, built_in_text};
pub(crate) use episodes::vary_faults;
pub(crate) use fault::FaultRequirement;
pub use fault::{FaultKind, FaultTarget};
pub use members::Members;
pub use span::Span;
pub use validate::ScenarioError;
pub(crate) use validate::USERS_MAX;

use crate::measure::ActionKind;

/// A scenario file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    pub name: String,
    /// One-sentence description.
    #[serde(default)]
    pub description: String,
    /// The same seed gives the same plan, to the microsecond.
    #[serde(default = "default_seed")]
    pub seed: u64,
    #[serde(default)]
    pub codec: Codec,
    /// Require TLS (an `https://` node URL).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tls: bool,
    pub population: PopulationSpec,
    /// Required unless the users only hold their connections.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rooms: Vec<Rooms>,
    /// Without personas, the users only hold their connections.
    #[serde(default = "default_personas")]
    pub persona: BTreeMap<String, Persona>,
    pub phase: Vec<Phase>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fault: Vec<Fault>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub threshold: Vec<Threshold>,
}

fn default_personas() -> BTreeMap<String, Persona> {
    let idle = Persona {
        share: 1.0,
        per_minute: 0.0,
        think: Think::default(),
        actions: Actions::default(),
        text_bytes: Bytes::default(),
        upload_bytes: None,
        flaps: None,
    };
    [("idle".to_owned(), idle)].into()
}

fn default_seed() -> u64 {
    1
}

/// The WebSocket subprotocol.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Codec {
    #[default]
    Json,
    Msgpack,
    /// Alternate between the subprotocols.
    Mixed,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PopulationSpec {
    /// Virtual users, each with a connection of its own.
    pub users: u32,
    /// Number of accounts; virtual users share them if there are fewer. Each costs the node one password hash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accounts: Option<u32>,
    /// Independent nodes among which users and rooms are divided. Set by the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<u32>,
}

impl PopulationSpec {
    pub fn accounts(&self) -> u32 {
        self.accounts.unwrap_or(self.users).min(self.users)
    }
    pub fn nodes(&self) -> u32 {
        self.nodes.unwrap_or(1).max(1)
    }
}

/// Rooms of one size.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rooms {
    pub count: u32,
    /// Accounts per room.
    pub members: Members,
    /// Relative probability of choosing a room of this size.
    #[serde(default = "default_factor")]
    pub weight: f64,
    /// Popularity skew: the room of rank k has weight 1/k^zipf; 0 is uniform.
    #[serde(default)]
    pub zipf: f64,
    /// Anonymous viewers of each room. They need an API key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub viewers: Option<u32>,
}

fn default_factor() -> f64 {
    1.0
}

/// A user behaviour profile.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Persona {
    /// Relative share of users with this persona.
    #[serde(default = "default_factor")]
    pub share: f64,
    /// Actions per minute at load 1.
    pub per_minute: f64,
    #[serde(default)]
    pub think: Think,
    /// Weights of `post`, `edit`, `react`, `read`, `typing`, `page`, `ping`, `thread`, `upload`, `search`, `inbox`, `server_post` and `view`.
    /// `sdk = 1` is not a weight: it makes the users send receipts, read markers and typing as the TypeScript SDK does.
    /// With `drafts = 1` they also save a draft after typing, and clear it with a post.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, f64>")]
    pub actions: Actions,
    /// Post size including its tracking marker; at least 64.
    #[serde(default)]
    pub text_bytes: Bytes,
    /// File size of an `upload`; 64 KiB by default, and at most 16 MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upload_bytes: Option<Bytes>,
    /// Disconnect repeatedly, like an unstable mobile client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flaps: Option<Flaps>,
}

impl Persona {
    /// The size of the file for an upload, and that of the text for any other action.
    pub(crate) fn bytes(&self, action: ActionKind) -> Bytes {
        if action == ActionKind::Upload { self.upload_bytes.unwrap_or(Bytes::Exactly(64 << 10)) } else { self.text_bytes }
    }

    /// Each action's name and weight.
    pub(crate) fn weights(&self) -> impl Iterator<Item = (&str, f64)> {
        self.actions.weights.iter().map(|(name, weight)| (name.as_str(), *weight))
    }

    pub(crate) fn total_weight(&self) -> f64 {
        self.weights().map(|(_, weight)| weight).sum()
    }
}

/// Distribution of the think time between a user's actions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Think {
    #[default]
    Exponential,
    Constant,
}

/// A fixed size, or a minimum and maximum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Bytes {
    Exactly(u32),
    Between { min: u32, max: u32 },
}

impl Default for Bytes {
    fn default() -> Self {
        Self::Exactly(128)
    }
}

impl Bytes {
    pub fn bounds(self) -> (u32, u32) {
        match self {
            Self::Exactly(bytes) => (bytes, bytes),
            Self::Between { min, max } => (min, max),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Flaps {
    pub every: Span,
    /// How long the client stays offline.
    #[serde(rename = "duration")]
    pub offline: Span,
}

/// A phase of the run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Phase {
    pub name: String,
    pub duration: Span,
    /// Multiplier for the personas' rates.
    #[serde(default = "default_factor")]
    pub load: f64,
    /// Load at the end of a ramp; the load is constant if omitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_to: Option<f64>,
    /// Whether the phase counts towards results and thresholds.
    #[serde(default = "default_measured")]
    pub measured: bool,
    /// Connected users at the start of the phase. By default, as many as before, or at first all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users: Option<u32>,
    /// Connected users at the end of the phase; the number changes linearly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users_to: Option<u32>,
    /// Like `users`, for the viewers of all rooms together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub viewers: Option<u32>,
    /// Like `users_to`, for the viewers of all rooms together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub viewers_to: Option<u32>,
}

/// The duration of the phases that precede the first measured one.
pub(crate) fn warm_up_us(phases: &[Phase]) -> u64 {
    phases.iter().take_while(|phase| !phase.measured).map(|phase| phase.duration.us()).sum()
}

fn default_measured() -> bool {
    true
}

/// A fault to inject.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    #[serde(rename = "do")]
    pub kind: FaultKind,
    /// Time since the start of the first phase.
    pub at: Span,
    #[serde(default = "default_times")]
    pub times: u32,
    /// Interval between repetitions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Fraction of connections (`disconnect`) or packets (`loss`) affected; all by default.
    #[serde(default = "default_factor")]
    pub share: f64,
    /// Duration of the fault.
    #[serde(default)]
    pub duration: Span,
    /// The cluster node to target.
    #[serde(default)]
    pub node: FaultTarget,
}

fn default_times() -> u32 {
    1
}

/// A limit on a result. The run exits with 99 if it is missed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Threshold {
    /// `<action>.<intended|actual>.<p50|p90|p95|p99|p999|max|mean>_ms`, as in `deliver.intended.p99_ms`,
    /// `<action>.per_second`, `<action|all>.<error|refused>_percent` or `disconnects.count`.
    pub of: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<f64>,
    /// The name of the phase that it applies to; by default, all measured phases together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<String>,
    /// Stop the run as soon as the threshold is missed, once its phases have run for this long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub abort_after: Option<Span>,
}

pub(crate) const PERSONA_ACTIONS: &[ActionKind] = {
    use ActionKind::*;
    &[Post, Edit, React, Read, Typing, Page, Ping, Thread, Upload, Search, Inbox, ServerPost, View]
};

impl Scenario {
    /// Parses and validates a scenario file. Each error has a line and a key.
    pub fn read(text: &str) -> Result<Self, Vec<ScenarioError>> {
        let scenario: Self = toml::from_str(text).map_err(|error| vec![ScenarioError::from_toml(&error, text)])?;
        let errors = scenario.validate(text);
        if errors.is_empty() { Ok(scenario) } else { Err(errors) }
    }

    /// Whether any persona performs an action of such a kind.
    pub(crate) fn has_action(&self, matches: impl Fn(ActionKind) -> bool) -> bool {
        let actions = self.persona.values().flat_map(|persona| &persona.actions.weights);
        actions.filter(|(_, weight)| **weight > 0.0).filter_map(|(name, _)| ActionKind::of(name)).any(matches)
    }

    pub(crate) fn needs_api_key(&self) -> bool {
        self.has_action(ActionKind::needs_api_key) || self.viewers().any(|viewers| viewers > 0)
    }

    /// The scenario for `count` copies of the users and rooms. They share no room, so they are planned like independent nodes.
    pub(crate) fn copies(&self, count: u32) -> Self {
        let population =
            PopulationSpec { users: self.population.users * count, accounts: Some(self.population.accounts() * count), nodes: Some(count) };
        let rooms = self.rooms.iter().map(|rooms| Rooms { count: rooms.count * count, ..rooms.clone() }).collect();
        Self { population, rooms, ..self.clone() }
    }

    pub fn to_toml(&self) -> String {
        toml::to_string(self).unwrap_or_default()
    }

    /// The total duration of all phases.
    pub(crate) fn duration_us(&self) -> u64 {
        self.phase.iter().map(|phase| phase.duration.us()).sum()
    }
}
