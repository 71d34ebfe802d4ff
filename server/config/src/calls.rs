//! The `[calls]` section.

use features::calls::LiveKit;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Calls and live streams. Without any setting, up to four users who can reach each other directly can call.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Calls {
    /// STUN servers, such as `stun:turn.example.org:3478`. Clients contact no others.
    pub stun_urls: Vec<String>,
    /// TURN servers, such as `turn:turn.example.org:3478`, for users behind NAT or a firewall.
    pub turn_urls: Vec<String>,
    /// coturn's `static-auth-secret`. Prefer `HUBBUB_CALLS_TURN_SECRET_FILE`.
    pub turn_secret: String,
    /// Fixed username of a hosted TURN service, instead of `turn_secret`.
    pub turn_username: String,
    /// Its password, which every participant of a call receives.
    pub turn_password: String,
    /// Send all peer-to-peer media through TURN, which hides the participants' addresses from each other.
    pub relay_only: bool,
    /// LiveKit's URL for clients, such as `wss://livekit.example.org`. It enables streams and calls of more than four.
    pub livekit_url: String,
    /// LiveKit's URL for nodes, if it differs from `livekit_url`.
    pub livekit_api_url: String,
    /// LiveKit API key.
    pub livekit_key: String,
    /// LiveKit API secret. Prefer `HUBBUB_CALLS_LIVEKIT_SECRET_FILE`.
    pub livekit_secret: String,
    /// Let clients use the STUN and TURN servers that LiveKit announces, such as its embedded relay.
    pub livekit_ice_servers: bool,
    /// How long a call rings before it counts as missed.
    pub ring_s: u32,
    /// How long an unreachable participant stays in a call.
    pub participant_timeout_s: u32,
}

impl Default for Calls {
    fn default() -> Self {
        Self {
            stun_urls: Vec::new(),
            turn_urls: Vec::new(),
            turn_secret: String::new(),
            turn_username: String::new(),
            turn_password: String::new(),
            relay_only: false,
            livekit_url: String::new(),
            livekit_api_url: String::new(),
            livekit_key: String::new(),
            livekit_secret: String::new(),
            livekit_ice_servers: false,
            ring_s: 45,
            participant_timeout_s: 20,
        }
    }
}

impl Calls {
    pub fn livekit(&self, outbound: &features::outbound::Outbound) -> Option<LiveKit> {
        let api_url = if self.livekit_api_url.is_empty() { &self.livekit_url } else { &self.livekit_api_url };
        (!self.livekit_url.is_empty())
            .then(|| LiveKit::new(outbound.trusted().clone(), &self.livekit_url, api_url, &self.livekit_key, &self.livekit_secret))
    }

    /// Errors: the key, and what to change.
    pub fn check(&self) -> Result<(), (&'static str, &'static str)> {
        let has_turn = !self.turn_urls.is_empty();
        let has_livekit = !self.livekit_url.is_empty();
        let rules = [
            (are_ice_urls(&self.stun_urls, "stun"), "calls.stun_urls", "expected URLs such as \"stun:turn.example.org:3478\""),
            (are_ice_urls(&self.turn_urls, "turn"), "calls.turn_urls", "expected URLs such as \"turn:turn.example.org:3478\""),
            (
                !has_turn || self.turn_secret.is_empty() != self.turn_username.is_empty(),
                "calls.turn_secret",
                "is required with calls.turn_urls, unless you set calls.turn_username instead",
            ),
            (
                self.turn_username.is_empty() == self.turn_password.is_empty(),
                "calls.turn_password",
                "must be set together with calls.turn_username",
            ),
            (has_turn || !self.relay_only, "calls.relay_only", "requires calls.turn_urls"),
            (is_empty_or_url(&self.livekit_url), "calls.livekit_url", "expected a URL such as \"wss://livekit.example.org\""),
            (is_empty_or_url(&self.livekit_api_url), "calls.livekit_api_url", "expected a URL such as \"http://livekit:7880\""),
            (!has_livekit || !self.livekit_key.is_empty(), "calls.livekit_key", "is required with calls.livekit_url"),
            (!has_livekit || !self.livekit_secret.is_empty(), "calls.livekit_secret", "is required with calls.livekit_url"),
            (self.ring_s > 0, "calls.ring_s", "must be at least 1"),
            (self.participant_timeout_s > 0, "calls.participant_timeout_s", "must be at least 1"),
        ];
        rules.into_iter().find(|(holds, ..)| !holds).map_or(Ok(()), |(_, key, problem)| Err((key, problem)))
    }
}

/// These URLs have no `//` and no credentials (RFC 7064, RFC 7065).
fn are_ice_urls(urls: &[String], scheme: &str) -> bool {
    urls.iter().all(|url| {
        let address = url.strip_prefix(scheme).and_then(|rest| rest.strip_prefix(':').or(rest.strip_prefix("s:")));
        address.is_some_and(|address| !address.is_empty() && !address.contains(['/', '@', ' ']))
    })
}

fn is_empty_or_url(url: &str) -> bool {
    url.is_empty() || (url::Url::parse(url).is_ok() && matches!(url.split_once("://"), Some(("ws" | "wss" | "http" | "https", _))))
}
