//! The node's configuration: one TOML file, one environment variable per key, and defaults that suit a single node.
//!
//! It is read once at start-up and passed to each component by value.

mod api_keys;
mod assistant;
mod backup;
mod calls;
mod check;
mod cluster;
mod cql;
mod data;
mod encryption;
mod files;
mod implied;
pub mod limits;
mod load;
mod nearest;
mod networks;
mod notify;
mod outbound;
mod previews;
mod privacy;
mod redis;
mod search;
mod trace;
pub mod trial;

use std::collections::BTreeMap;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use features::tenants::{Contacts, Directory, Permission, Policy};
use hubbub_auth::{self as auth, SignUpPolicy};
use ipnet::IpNet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::limits::Limits;

pub use api_keys::ApiKeys;
pub use assistant::Assistant;
pub use backup::Backup;
pub use calls::Calls;
pub use cluster::Cluster;
pub use cql::Cql;
pub use data::{Backend, Rooms, Store};
pub use encryption::Encryption;
pub use files::Files;
use hubbub_telemetry::logs::Log;
pub use load::{Error, FILE_VARIABLE, load};
pub use notify::{Mail, Push};
pub use outbound::Outbound;
pub use previews::Previews;
pub use privacy::Privacy;
pub use redis::Redis;
pub use search::Search;
pub use trace::Trace;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    pub node: Node,
    pub listen: Listen,
    pub cluster: Cluster,
    pub auth: Auth,
    pub jwt: auth::issuer::JwtSettings,
    pub oidc: auth::issuer::OidcSettings,
    pub api_keys: ApiKeys,
    pub edge: Edge,
    pub store: Store,
    pub cql: Cql,
    pub encryption: Encryption,
    pub redis: Redis,
    pub files: Files,
    pub backup: Backup,
    pub rooms: Rooms,
    pub search: Search,
    pub assistant: Assistant,
    pub outbound: Outbound,
    pub previews: Previews,
    pub calls: Calls,
    pub limits: Limits,
    pub privacy: Privacy,
    pub push: Push,
    pub mail: Mail,
    pub trace: Trace,
    pub canary: Canary,
    pub log: Log,
}

/// Local directories, the public URL and shutdown.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Node {
    /// Directory for durable data, keys and the admin socket.
    pub data_dir: PathBuf,
    /// Directory of a web client build to serve instead of the embedded one.
    pub web_dir: PathBuf,
    /// Maximum time a stopping node gives clients to reconnect elsewhere, and then as long again for HTTP requests and uploads to finish.
    pub drain_ms: u32,
    /// The URL at which users reach the server (`https://chat.example.org`), for links in e-mail.
    pub public_url: String,
}

/// Listening addresses and TLS.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Listen {
    /// Address for REST, WebSocket and the web client.
    pub http: SocketAddr,
    /// Address for probes, metrics and the log level. Unauthenticated: keep it private.
    pub admin: SocketAddr,
    /// TLS certificate (PEM) for `listen.http`. Reloaded when it is renewed.
    pub tls_cert: PathBuf,
    /// TLS private key (PEM). Set both files or neither.
    pub tls_key: PathBuf,
}

/// Accounts, tokens and sign-in rate limits.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Auth {
    /// Sign-up policy: `auto`, `open`, `invite` or `closed`.
    ///
    /// With `auto` or `open`, administrators choose at run time; until they do, `auto` means `invite`. The other values override their
    /// choice, and stay in force if the key is removed. `invite` requires a code from `hubbub user invite` or `POST /v1/invites`.
    #[schemars(with = "String")]
    pub signup: SignUpPolicy,
    /// Which users a search finds: `auto`, `all`, or `workspace` for those who share a workspace with the caller.
    ///
    /// With `auto`, a user of the server API, a JWT issuer or a tenant finds, and is found by, only those who share a room or workspace.
    /// Only `all` lets other users look up such a user by ID. Administrators always find all users.
    #[schemars(with = "String")]
    pub directory: Directory,
    /// Whom a user can contact and look up: `auto`, `all`, or `workspace` for those who share a workspace.
    ///
    /// It covers direct rooms, groups, invitations, searches, profiles and public keys. With `auto`, a user cannot add an application's
    /// or a tenant's user whom `auth.directory` hides from them. API keys and administrators can add any user.
    #[schemars(with = "String")]
    pub contacts: Contacts,
    /// The `iss` claim of access tokens. Changing it invalidates existing ones.
    pub issuer: String,
    /// Days of inactivity after which a device must sign in again. A login from a sign-in provider ends this long after its sign-in.
    pub refresh_days: u32,
    /// How long a device may repeat a refresh whose response was lost. 0 disables this.
    ///
    /// The grace period ends early once the new refresh token is used.
    pub refresh_grace_s: u32,
    /// Signed-in devices per user. Beyond it, the least recently used is signed out.
    pub logins_per_user_max: usize,
    /// Concurrent password checks, 19 MiB each. 0: one per core, at most 8.
    pub passwords_parallel: usize,
    /// Queued password checks. Beyond it: `busy`.
    pub passwords_waiting_max: usize,
    /// Wrong passwords allowed per username before rate limiting.
    pub wrong_per_account_burst: u32,
    /// Interval between further attempts for that username.
    pub wrong_per_account_interval_ms: u64,
    /// Wrong passwords allowed per IP address before rate limiting.
    pub wrong_per_address_burst: u32,
    /// Interval between further attempts from that address.
    pub wrong_per_address_interval_ms: u64,
    /// Sign-ups allowed per IP address before rate limiting.
    pub signups_per_address_burst: u32,
    /// Interval between further sign-ups from that address.
    pub signups_per_address_interval_ms: u64,
    /// Issuers whose users may link other single sign-on identities, and sign in through those.
    ///
    /// Such a sign-in does not check the rules of the issuer that created the account. Accounts with a password can always link.
    pub linking_issuers: Vec<String>,
    /// Single sign-on issuers whose verified address claims an imported author's account at a user's first sign-in.
    ///
    /// Anyone who can get an address verified at such a provider gets that author's history, including direct messages.
    pub claiming_issuers: Vec<String>,
}

/// Browser origins, proxies and I/O workers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Edge {
    /// Additional allowed origins, as browsers send them (`https://chat.example.org`, `capacitor://localhost`), or wildcards.
    ///
    /// `https://*.example.org` allows every subdomain, and `*` allows every origin. A page that only a wildcard allows cannot use the
    /// refresh cookie.
    pub origins: Vec<String>,
    /// Public origins of all nodes, for client failover. At most 64; the same on every node.
    ///
    /// Needed only if nodes have their own host names or ports. A page from any of these origins may connect to all of them. It can
    /// refresh tokens only at its own origin, so while that node is down it works until its access token expires.
    pub nodes: Vec<String>,
    /// Addresses or networks (`10.0.0.0/8`) trusted for `X-Forwarded-For` and `X-Forwarded-Proto`.
    #[serde(with = "networks")]
    #[schemars(with = "Vec<String>")]
    pub trusted_proxies: Vec<IpNet>,
    /// The header in which trusted proxies report the client's address, such as `Fly-Client-IP`. Empty: `X-Forwarded-For`.
    pub client_address_header: String,
    /// I/O worker threads for client connections. 0: one per core.
    pub io_workers: usize,
    /// Serve clients that cannot open a WebSocket over plain HTTP, at `/v1/stream`. Set it on every node.
    pub http_fallback: bool,
}

/// End-to-end delivery checks between cluster nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Canary {
    /// Interval between each node's canary messages. 0 disables them.
    pub every_ms: u32,
}

impl Canary {
    /// Returns `None` if the canary is disabled.
    pub fn every(&self) -> Option<Duration> {
        (self.every_ms > 0).then(|| Duration::from_millis(self.every_ms.into()))
    }
}

impl Default for Canary {
    fn default() -> Self {
        Self { every_ms: 30_000 }
    }
}

impl Default for Node {
    fn default() -> Self {
        Self { data_dir: "data".into(), web_dir: PathBuf::new(), drain_ms: 10_000, public_url: String::new() }
    }
}

impl Default for Edge {
    fn default() -> Self {
        Self {
            origins: Vec::new(),
            nodes: Vec::new(),
            trusted_proxies: Vec::new(),
            client_address_header: String::new(),
            io_workers: 0,
            http_fallback: true,
        }
    }
}

impl Default for Listen {
    fn default() -> Self {
        let local = |port| SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), port);
        Self { http: local(8080), admin: local(9090), tls_cert: PathBuf::new(), tls_key: PathBuf::new() }
    }
}

impl Config {
    /// Every key, by section.
    fn to_table(&self) -> toml::Table {
        toml::Table::try_from(self).expect("every setting has a TOML form")
    }

    /// What users may do. The server API's users follow `jwt.deny`, unless their issuer has its own entry.
    pub fn user_policy(&self) -> Policy {
        let mut denied: HashMap<String, Vec<Permission>> = HashMap::new();
        // Identities have the provider's own spelling of its issuer, with or without a final slash.
        let spellings = |entry: auth::issuer::OidcSettings| {
            ["", "/"].map(|end| (entry.issuer.trim_end_matches('/').to_owned() + end, entry.deny.clone()))
        };
        let single_sign_on = self.oidc.all().into_iter().flat_map(spellings);
        for (issuer, deny) in self.jwt.all().into_iter().map(|entry| (entry.issuer, entry.deny)).chain(single_sign_on) {
            denied.entry(issuer).or_default().extend(deny);
        }
        Policy { contacts: self.auth.contacts, denied, denied_by_default: self.jwt.deny.clone() }
    }

    pub fn listing(&self) -> features::Listing {
        let mut providers: Vec<String> = self.oidc.all().iter().map(|provider| provider.issuer.trim_end_matches('/').to_owned()).collect();
        // An identity does not record how it signed in, so an issuer with both uses counts as an application.
        providers.retain(|provider| self.jwt.all().iter().all(|entry| entry.issuer.trim_end_matches('/') != provider));
        features::Listing { lists_everyone: self.auth.directory == Directory::All, providers }
    }
}

impl Default for Auth {
    fn default() -> Self {
        let auth = auth::Config::default();
        Self {
            signup: auth.signup,
            directory: Directory::Auto,
            contacts: Contacts::Auto,
            issuer: auth.issuer,
            refresh_days: auth.refresh_days,
            refresh_grace_s: u32::try_from(auth.refresh_grace_ms / 1000).unwrap_or(u32::MAX),
            logins_per_user_max: auth.logins_max,
            passwords_parallel: 0,
            passwords_waiting_max: auth.passwords_waiting_max,
            wrong_per_account_burst: auth.account_burst,
            wrong_per_account_interval_ms: auth.account_interval_ms,
            wrong_per_address_burst: auth.address_burst,
            wrong_per_address_interval_ms: auth.address_interval_ms,
            signups_per_address_burst: auth.signup_burst,
            signups_per_address_interval_ms: auth.signup_interval_ms,
            linking_issuers: Vec::new(),
            claiming_issuers: Vec::new(),
        }
    }
}

impl Auth {
    pub fn settings(&self) -> auth::Config {
        let default = auth::Config::default();
        auth::Config {
            signup: self.signup,
            issuer: self.issuer.clone(),
            refresh_days: self.refresh_days,
            refresh_grace_ms: u64::from(self.refresh_grace_s) * 1000,
            logins_max: self.logins_per_user_max,
            passwords_parallel: if self.passwords_parallel == 0 { default.passwords_parallel } else { self.passwords_parallel },
            passwords_waiting_max: self.passwords_waiting_max,
            account_burst: self.wrong_per_account_burst,
            account_interval_ms: self.wrong_per_account_interval_ms,
            address_burst: self.wrong_per_address_burst,
            address_interval_ms: self.wrong_per_address_interval_ms,
            signup_burst: self.signups_per_address_burst,
            signup_interval_ms: self.signups_per_address_interval_ms,
        }
    }
}

/// A configuration and the sources of its values.
#[derive(Clone, Debug)]
pub struct Loaded {
    pub config: Config,
    /// The file and line, or the variable, of each key that was set.
    pub sources: BTreeMap<String, String>,
    /// Probable mistakes that are not errors. The caller should log them.
    pub warnings: Vec<String>,
}

impl Loaded {
    /// Renders TOML with the source of each key that was set. Secrets are redacted.
    pub fn to_toml(&self) -> String {
        let mut text = String::new();
        for (section, value) in self.config.to_table() {
            text.push_str(&format!("[{section}]\n"));
            for (key, value) in value.as_table().into_iter().flatten() {
                let path = format!("{section}.{key}");
                let shown = redacted(key, value.clone());
                let source = self.sources.get(&path).map(|source| format!("  # {source}")).unwrap_or_default();
                text.push_str(&format!("{key} = {shown}{source}\n"));
            }
            text.push('\n');
        }
        text
    }

    /// Renders JSON. Secrets are redacted.
    pub fn to_json(&self) -> serde_json::Value {
        serde_json::to_value(redacted("", self.config.to_table().into())).unwrap_or_default()
    }
}

fn redacted(key: &str, value: toml::Value) -> toml::Value {
    use toml::Value::{Array, Table};
    match value {
        Table(table) => Table(table.into_iter().map(|(key, value)| (key.clone(), redacted(&key, value))).collect()),
        Array(items) => Array(items.into_iter().map(|item| redacted(key, item)).collect()),
        value if is_secret(key) && value.as_str() != Some("") => "(not shown)".into(),
        value => value,
    }
}

/// Matches by name, so that new secret keys are redacted automatically.
fn is_secret(key: &str) -> bool {
    key == "key"
        || ["password", "secret", "token", "passphrase", "dsn", "secret_key", "private_key", "access_key"]
            .iter()
            .any(|word| key.ends_with(word))
}
