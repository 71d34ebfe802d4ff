//! Defaults that depend on other keys. The loader applies each one only if its key is not set.

use core::net::{IpAddr, SocketAddr};

use toml::{Table, Value};

const ADDRESS: &str = "cluster.address";
/// The peer port is not 7000, because Cassandra or ScyllaDB may use that on the same machine.
const PEER_LISTENER: (&str, &str, u16) = ("cluster", "listen", 7100);
/// These are unencrypted by default, and the admin port has no authentication, so a public address must not expose them.
const PRIVATE_LISTENERS: [(&str, &str, u16); 2] = [("listen", "http", 8080), ("listen", "admin", 9090)];

pub(super) struct Implied {
    pub section: &'static str,
    pub key: &'static str,
    pub value: String,
    /// The key that implies the value.
    pub source: &'static str,
}

/// `values` has every key. Errors: the key, and what to change.
pub(super) fn defaults(values: &Table) -> Result<Vec<Implied>, (&'static str, String)> {
    let text = |section: &str, key: &str| values[section].get(key).and_then(Value::as_str).filter(|text| !text.is_empty());
    let mut implied = Vec::new();
    if let Some(address) = text("cluster", "address") {
        let Some(ip) = address.parse::<IpAddr>().ok().map(|ip| ip.to_canonical()).filter(|ip| !ip.is_unspecified()) else {
            return Err((ADDRESS, format!("expected this machine's IP address without a port, such as \"10.0.0.1\", not \"{address}\"")));
        };
        let private_listeners = PRIVATE_LISTENERS.into_iter().filter(|_| is_private(ip));
        for (section, key, port) in private_listeners.chain([PEER_LISTENER]) {
            implied.push(Implied { section, key, value: SocketAddr::new(ip, port).to_string(), source: ADDRESS });
        }
    }
    if values["cql"].get("contact_points").and_then(Value::as_array).is_some_and(|points| !points.is_empty()) {
        implied.push(Implied { section: "store", key: "backend", value: "cql".to_owned(), source: "cql.contact_points" });
    }
    if text("cql", "password").is_some() {
        implied.push(Implied { section: "cql", key: "user", value: "hubbub".to_owned(), source: "cql.password" });
    }
    Ok(implied)
}

fn is_private(ip: IpAddr) -> bool {
    match ip {
        // 100.64.0.0/10 is the shared address space of RFC 6598, which overlay networks use.
        IpAddr::V4(ip) => ip.is_private() || ip.is_loopback() || matches!(ip.octets(), [100, 64..=127, _, _]),
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_loopback(),
    }
}

#[cfg(test)]
mod tests {

    use crate::{Backend, Config, Error, load};

    const CONTACT_POINTS: (&str, &str) = ("HUBBUB_CQL_CONTACT_POINTS", "db:9042");
    const PASSWORD: (&str, &str) = ("HUBBUB_CQL_PASSWORD", "secret");

    fn config(variables: &[(&str, &str)]) -> Result<Config, Error> {
        let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        load(None, variables).map(|loaded| loaded.config)
    }

    #[test]
    fn the_address_applies_to_each_listener_that_is_not_set() {
        let config = config(&[("HUBBUB_CLUSTER_ADDRESS", "fd00::1"), ("HUBBUB_LISTEN_ADMIN", "127.0.0.1:9090")]).unwrap();
        assert_eq!(config.cluster.listen, "[fd00::1]:7100");
        assert_eq!(config.listen.http.to_string(), "[fd00::1]:8080");
        assert_eq!(config.listen.admin.to_string(), "127.0.0.1:9090");
    }

    #[test]
    fn a_public_address_exposes_only_the_peer_port() {
        for (address, is_private) in [("10.0.0.1", true), ("100.64.0.1", true), ("203.0.113.5", false), ("2001:db8::1", false)] {
            let config = config(&[("HUBBUB_CLUSTER_ADDRESS", address)]).unwrap();
            assert!(config.cluster.listen.contains(address), "{address}");
            assert_eq!(
                [config.listen.http, config.listen.admin].map(|listener| listener.ip().is_loopback()),
                [!is_private; 2],
                "{address}"
            );
        }
    }

    #[test]
    fn the_address_must_be_one_ip_address() {
        for address in ["0.0.0.0", "::", "::ffff:0.0.0.0", "10.0.0.1:7000", "node1"] {
            let error = config(&[("HUBBUB_CLUSTER_ADDRESS", address)]).unwrap_err().to_string();
            assert!(error.starts_with("HUBBUB_CLUSTER_ADDRESS: cluster.address: expected this machine's IP address"), "{error}");
        }
    }

    #[test]
    fn contact_points_select_the_database_unless_a_backend_is_set() {
        assert_eq!(config(&[CONTACT_POINTS]).unwrap().store.backend, Backend::Cql);
        assert!(config(&[CONTACT_POINTS, ("HUBBUB_STORE_BACKEND", "embedded")]).is_err());
    }

    #[test]
    fn a_password_implies_the_user_unless_one_is_set() {
        assert_eq!(config(&[CONTACT_POINTS]).unwrap().cql.user, "");
        assert_eq!(config(&[CONTACT_POINTS, PASSWORD]).unwrap().cql.user, "hubbub");
        assert_eq!(config(&[CONTACT_POINTS, PASSWORD, ("HUBBUB_CQL_USER", "chat")]).unwrap().cql.user, "chat");
    }
}
