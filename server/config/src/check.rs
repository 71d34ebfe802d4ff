//! Pure. Validates a parsed configuration. Each error names the key and says how to fix it.

use hubbub_auth::issuer::has_stray_syntax;

use super::{Backend, Config};

type Problem = (String, String);

const MIB: u64 = 1 << 20;
/// Maximum entries in `edge.nodes`.
const NODES_MAX: usize = 64;

impl Config {
    /// Returns the first problem found.
    pub fn check(&self) -> Result<(), Problem> {
        let listen = &self.listen;
        reject_if(
            listen.tls_cert.as_os_str().is_empty() != listen.tls_key.as_os_str().is_empty(),
            "listen.tls_cert",
            "TLS needs both listen.tls_cert and listen.tls_key, or neither",
        )?;
        reject_if(
            listen.http == listen.admin && listen.http.port() != 0,
            "listen.admin",
            "listen.http and listen.admin must be different addresses",
        )?;
        reject_if(self.node.data_dir.as_os_str().is_empty(), "node.data_dir", "a data directory is required")?;
        let is_http = url::Url::parse(&self.node.public_url).is_ok_and(|url| matches!(url.scheme(), "http" | "https"));
        reject_if(!self.node.public_url.is_empty() && !is_http, "node.public_url", "expected a URL such as https://chat.example.org")?;
        self.encryption.master_key().map_err(|error| ("encryption.key".to_owned(), error.to_string()))?;
        self.check_cluster()?;
        self.edge.origins.iter().try_for_each(|entry| check_allowed_origin(entry))?;
        self.edge.nodes.iter().try_for_each(|entry| check_node_origin("edge.nodes", entry))?;
        reject_if(self.edge.nodes.len() > NODES_MAX, "edge.nodes", "at most 64 entries are allowed")?;
        self.check_auth()?;
        self.jwt.check()?;
        self.oidc.check()?;
        if self.auth.signup != hubbub_auth::SignUpPolicy::Open {
            self.oidc.check_public_providers()?;
        }
        reject_if(self.cql.append_gap_ms > 250, "cql.append_gap_ms", "must be at most 250")?;
        self.check_store()?;
        self.files.check()?;
        self.backup.check("backup")?;
        self.calls.check().map_err(|(key, problem)| (key.to_owned(), problem.to_owned()))?;
        self.assistant.check().map_err(|(key, problem)| (key.to_owned(), problem.to_owned()))?;
        self.search.check().map_err(|(key, problem)| (key.to_owned(), problem.to_owned()))?;
        self.redis.check().map_err(|(key, problem)| (key.to_owned(), problem.to_owned()))?;
        reject_if(!(0.0..=1.0).contains(&self.trace.ratio), "trace.ratio", "must be between 0 (none) and 1 (all)")?;
        reject_if((1..1_000).contains(&self.canary.every_ms), "canary.every_ms", "must be at least 1000, or 0 to disable the canary")?;
        hubbub_telemetry::logs::check(&self.log.level).map_err(|error| ("log.level".to_owned(), error.to_string()))?;
        hubbub_telemetry::logs::check_dsn(&self.log.sentry_dsn).map_err(|problem| ("log.sentry_dsn".to_owned(), problem))?;
        self.check_notifications()?;
        self.check_data()?;
        self.check_limits()
    }

    fn check_cluster(&self) -> Result<(), Problem> {
        self.cluster.check()?;
        let slots = self.cluster.slots;
        reject_if(
            !slots.is_power_of_two() || slots > cluster::state::SLOTS_MAX,
            "cluster.slots",
            "must be a power of two between 1 and 16,384",
        )?;
        if !self.cluster.client_origin.is_empty() {
            check_node_origin("cluster.client_origin", &self.cluster.client_origin)?;
        }
        self.cluster.check_scale().map_err(|(key, problem)| (key.to_owned(), problem.to_owned()))
    }

    fn check_auth(&self) -> Result<(), Problem> {
        let auth = &self.auth;
        check_issuers("auth.linking_issuers", &auth.linking_issuers)?;
        check_issuers("auth.claiming_issuers", &auth.claiming_issuers)?;
        reject_if(auth.issuer.is_empty(), "auth.issuer", "must not be empty")?;
        for (key, value) in [
            ("auth.refresh_days", u64::from(auth.refresh_days)),
            ("auth.logins_per_user_max", auth.logins_per_user_max as u64),
            ("auth.wrong_per_account_burst", u64::from(auth.wrong_per_account_burst)),
            ("auth.wrong_per_address_burst", u64::from(auth.wrong_per_address_burst)),
            ("auth.signups_per_address_burst", u64::from(auth.signups_per_address_burst)),
        ] {
            reject_if(value == 0, key, "must be greater than 0, or no user could sign in")?;
        }
        // Above this limit, one user's login rows would not fit in a single page read.
        reject_if(auth.logins_per_user_max > 200, "auth.logins_per_user_max", "at most 200 devices per user")
    }

    fn check_store(&self) -> Result<(), Problem> {
        let store = &self.store;
        let points = &self.cql.contact_points;
        if store.backend == Backend::Cql {
            reject_if(points.is_empty(), "cql.contact_points", "list at least one database node, such as [\"10.0.0.1:9042\"]")?;
            let is_named = |point: &String| has_port(point);
            reject_if(!points.iter().all(is_named), "cql.contact_points", "each entry needs a host and port, such as \"10.0.0.1:9042\"")?;
            return reject_if(self.cql.keyspace.is_empty(), "cql.keyspace", "a keyspace is required");
        }
        reject_if(!points.is_empty(), "cql.contact_points", "applies only to a database; set store.backend to \"cql\" or remove this key")?;
        if store.backend == Backend::Embedded {
            let remote_only = "applies only to a store process; set store.backend to \"remote\" or remove this key";
            return reject_if(!store.address.is_empty(), "store.address", remote_only);
        }
        reject_if(!has_port(&store.address), "store.address", "expected the store process's host and port, such as \"127.0.0.1:7700\"")?;
        reject_if(store.secret_file.as_os_str().is_empty(), "store.secret_file", "the store process's secret file is required")?;
        let is_plaintext = store.tls_ca.as_os_str().is_empty() && !store::remote::is_loopback(&store.address);
        reject_if(is_plaintext, "store.tls_ca", "a CA certificate is required because store.address is not a loopback address")
    }

    fn check_data(&self) -> Result<(), Problem> {
        let store = &self.store;
        let rooms = &self.rooms;
        for (key, value, minimum) in [
            ("store.queue_bytes", store.queue_bytes as u64, MIB),
            ("store.reserve_bytes", store.reserve_bytes, 16 * MIB),
            ("store.readers", store.readers as u64, 1),
            ("store.calls_max", store.calls_max as u64, 1),
            ("store.call_ms", u64::from(store.call_ms), 100),
            ("store.segment_blocks", store.segment_blocks, 2),
            ("store.segment_ms", store.segment_ms, 500),
            ("rooms.requests_waiting_max", rooms.requests_waiting_max as u64, 1),
            ("rooms.bytes_waiting_max", rooms.bytes_waiting_max as u64, MIB),
            ("rooms.slot_bytes_waiting_max", rooms.slot_bytes_waiting_max as u64, MIB),
            ("rooms.node_bytes_waiting_max", rooms.node_bytes_waiting_max as u64, MIB),
            ("rooms.node_tail_bytes_max", rooms.node_tail_bytes_max as u64, MIB),
            ("rooms.tail_events_max", rooms.tail_limits(false).0 as u64, 2 * schema::limits::BLOCK_EVENTS_MAX as u64),
            ("rooms.tail_bytes_max", rooms.tail_limits(false).1 as u64, MIB),
        ] {
            reject_if(value < minimum, key, &format!("must be at least {minimum}"))?;
        }
        Ok(())
    }

    fn check_limits(&self) -> Result<(), Problem> {
        let limits = &self.limits;
        for (key, value) in [
            ("limits.connections_per_user_max", limits.connections_per_user_max),
            ("limits.connections_per_address_max", limits.connections_per_address_max),
            ("limits.heartbeat_ms", limits.heartbeat_ms),
            ("limits.hello_ms", limits.hello_ms),
            ("limits.requests_in_flight_max", u32::from(limits.requests_in_flight_max)),
        ] {
            reject_if(value == 0, key, "must be greater than 0, or no client could connect")?;
        }
        reject_if(limits.read_window_us > 50_000, "limits.read_window_us", "must be at most 50000 (50 ms)")?;
        let soft = limits.memory_soft_percent;
        let hard = limits.memory_hard_percent;
        reject_if(soft < 10, "limits.memory_soft_percent", "must be at least 10, or no client could connect")?;
        reject_if(soft >= hard || hard > 97, "limits.memory_hard_percent", "must be above limits.memory_soft_percent and at most 97")?;
        reject_if(
            limits.message_bytes_max > schema::limits::MESSAGE_BYTES_MAX,
            "limits.message_bytes_max",
            "must not exceed the default: larger messages do not fit in a journal block",
        )
    }
}

fn check_allowed_origin(entry: &str) -> Result<(), Problem> {
    let is_valid = match entry.split_once("://*.") {
        Some((scheme, domain)) => !domain.starts_with(['.', ':', '[']) && is_origin(&format!("{scheme}://{domain}")),
        None => entry == "*" || is_origin(entry),
    };
    let expected = r#""https://chat.example.org", "https://*.example.org" or "*", in lower case and without a path"#;
    reject_if(!is_valid, "edge.origins", &format!("\"{entry}\" is not an origin; expected a form such as {expected}"))
}

fn check_node_origin(key: &str, entry: &str) -> Result<(), Problem> {
    let is_http = entry.starts_with("http://") || entry.starts_with("https://");
    let expected = r#""https://chat.example.org", without a path or wildcard"#;
    reject_if(!is_http || !is_origin(entry), key, &format!("\"{entry}\" is not an origin; expected a form such as {expected}"))
}

/// Accepts an origin only as a browser sends it: scheme, host and any non-default port.
fn is_origin(origin: &str) -> bool {
    let is_host = |host: &str| !host.is_empty() && !host.contains(['/', '?', '#', '@', ' ']);
    let is_literal = !origin.contains('*') && !has_stray_syntax(origin);
    origin.split_once("://").is_some_and(|(_, host)| is_host(host)) && is_literal && origin == origin.to_lowercase()
}

/// A JWT issuer's name may contain spaces, but a URL cannot.
fn check_issuers(key: &str, issuers: &[String]) -> Result<(), Problem> {
    let is_invalid = |issuer: &String| has_stray_syntax(issuer) || (issuer.contains("://") && issuer.contains(' '));
    let problem = "expected one issuer per entry, without quotes or brackets around it; in a variable, separate them with commas";
    reject_if(issuers.iter().any(is_invalid), key, problem)
}

fn reject_if(is_invalid: bool, key: &str, problem: &str) -> Result<(), Problem> {
    if is_invalid { Err((key.to_owned(), problem.to_owned())) } else { Ok(()) }
}

/// Whether the address has the form `host:port`.
pub(crate) fn has_port(address: &str) -> bool {
    address.rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_defaults_are_valid() {
        assert_eq!(Config::default().check(), Ok(()));
    }

    /// The lists that guard access, each with two valid entries.
    const ACCESS_LISTS: [(&str, &str, [&str; 2]); 13] = [
        ("jwt", "required_claims", ["is_anonymous!=true", "role!=guest"]),
        ("jwt", "allowed_groups", ["staff", "Domain Users"]),
        ("jwt", "deny", ["invite", "create_rooms"]),
        ("oidc", "required_claims", ["role!=guest", "amr=mfa"]),
        ("oidc", "allowed_groups", ["staff", "Domain Users"]),
        ("oidc", "allowed_domains", ["a.example", "b.example"]),
        ("oidc", "deny", ["invite", "create_rooms"]),
        ("auth", "linking_issuers", ["https://a.example", "my shop"]),
        ("auth", "claiming_issuers", ["https://a.example", "https://b.example"]),
        ("edge", "origins", ["https://a.example", "http://[::1]"]),
        ("edge", "trusted_proxies", ["10.0.0.0/8", "192.0.2.1"]),
        ("outbound", "allow", ["10.0.0.0/8", "192.0.2.1"]),
        ("previews", "allow", ["10.0.0.0/8", "192.0.2.1"]),
    ];

    #[test]
    fn an_access_list_is_read_as_it_was_meant_or_refused() {
        let issuers = [
            ("HUBBUB_JWT_ISSUER", "shop"),
            ("HUBBUB_JWT_SECRET", "a shared secret of at least 32 bytes"),
            ("HUBBUB_OIDC_ISSUER", "https://a.example"),
            ("HUBBUB_OIDC_CLIENT_ID", "chat"),
        ];
        for (section, key, [a, b]) in ACCESS_LISTS {
            let variable = format!("HUBBUB_{section}_{key}").to_uppercase();
            let load = |text: &str| {
                let environment = issuers.into_iter().chain([(variable.as_str(), text)]);
                let loaded = crate::load(None, environment.map(|(name, value)| (name.to_owned(), value.to_owned())));
                loaded.map(|loaded| loaded.to_json()[section][key].clone())
            };
            for text in [format!("{a},{b}"), format!(" {a} , {b}\r\n"), format!("{a},\r\n{b},\r\n")] {
                assert_eq!(load(&text), Ok(serde_json::json!([a, b])), "{variable}={text}");
            }
            let bracketed = [format!("[\"{a}\"]"), format!("[\"{a}\", \"{b}\"]"), format!("[{a}]"), format!("[{a}, {b}]")];
            let quoted = [format!("\"{a}\""), format!("'{a}'"), format!("\"{a},{b}\""), format!("{a}, \"{b}\"")];
            let lines = [format!("{a}\r\n{b}\r\n"), format!("{a}\n{b}"), format!("{a} # a comment")];
            // A group's name may contain spaces. Two names that are read as one admit nobody.
            let spaced = (key != "allowed_groups").then(|| format!("{a} {b}"));
            for text in bracketed.into_iter().chain(quoted).chain(lines).chain(spaced) {
                let result = load(&text).map_err(|error| error.to_string());
                assert!(result.as_ref().is_err_and(|error| error.starts_with(&variable)), "{variable}={text}: {result:?}");
            }
        }
    }

    #[test]
    fn misordered_memory_thresholds_are_rejected() {
        for (soft, hard, key) in [(5, 85, "soft"), (85, 85, "hard"), (90, 85, "hard"), (70, 100, "hard")] {
            let mut config = Config::default();
            (config.limits.memory_soft_percent, config.limits.memory_hard_percent) = (soft, hard);
            assert_eq!(config.check().unwrap_err().0, format!("limits.memory_{key}_percent"));
        }
    }

    #[test]
    fn a_remote_store_needs_an_address_a_secret_and_tls_off_loopback() {
        let mut config = Config::default();
        let invalid_key = |config: &Config| config.check().map_err(|(key, _)| key);
        config.store.address = "127.0.0.1:7700".into();
        assert_eq!(invalid_key(&config), Err("store.address".into()));
        config.store.backend = Backend::Remote;
        assert_eq!(invalid_key(&config), Err("store.secret_file".into()));
        config.store.secret_file = "secret".into();
        assert_eq!(invalid_key(&config), Ok(()));
        for unusable in ["", "127.0.0.1", ":7700", "store.example:"] {
            config.store.address = unusable.into();
            assert_eq!(invalid_key(&config), Err("store.address".into()), "{unusable}");
        }
        config.store.address = "store.example:7700".into();
        assert_eq!(invalid_key(&config), Err("store.tls_ca".into()));
        config.store.tls_ca = "ca.pem".into();
        assert_eq!(invalid_key(&config), Ok(()));
    }

    #[test]
    fn contact_points_are_required_for_cql_and_rejected_otherwise() {
        let mut config = Config::default();
        let invalid_key = |config: &Config| config.check().map_err(|(key, _)| key);
        config.cql.contact_points = vec!["10.0.0.1:9042".into()];
        assert_eq!(invalid_key(&config), Err("cql.contact_points".into()));
        config.store.backend = Backend::Cql;
        assert_eq!(invalid_key(&config), Ok(()));
        for unusable in [vec![], vec!["10.0.0.1".into()]] {
            config.cql.contact_points = unusable;
            assert_eq!(invalid_key(&config), Err("cql.contact_points".into()));
        }
    }

    #[test]
    fn an_app_origin_or_a_wildcard_can_be_allowed_but_is_not_a_node() {
        for origin in ["tauri://localhost", "*", "https://*.example.org", "http://*.localhost:3000"] {
            let mut config = Config::default();
            config.edge.origins = vec![origin.into()];
            assert_eq!(config.check(), Ok(()), "{origin}");
            config.edge.nodes = config.edge.origins.clone();
            assert_eq!(config.check().unwrap_err().0, "edge.nodes", "{origin}");
        }
    }

    #[test]
    fn an_incomplete_tls_pair_and_malformed_origins_are_rejected() {
        let mut config = Config::default();
        config.listen.tls_cert = "cert.pem".into();
        assert_eq!(config.check().unwrap_err().0, "listen.tls_cert");
        let origins = ["https://example.org/", "example.org", "null", "https://Example.org", "https://"];
        let wildcards = ["*.example.org", "https://*", "https://*.", "https://*.:80", "https://*a.org", "https://a.*.org", "*://a.org"];
        for origin in origins.into_iter().chain(wildcards) {
            let mut config = Config::default();
            config.edge.origins = vec![origin.into()];
            assert_eq!(config.check().unwrap_err().0, "edge.origins", "{origin}");
            config.edge.nodes = std::mem::take(&mut config.edge.origins);
            assert_eq!(config.check().unwrap_err().0, "edge.nodes", "{origin}");
        }
    }
}
