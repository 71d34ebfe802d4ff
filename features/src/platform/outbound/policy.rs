//! Which addresses a user-supplied URL may reach.

use std::net::IpAddr;
use std::sync::LazyLock;

use ipnet::IpNet;

/// Special-purpose blocks from the IANA registries. IPv6 addresses outside 2000::/3 need no entry.
const RESERVED: &str = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 \
    192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/3 2001::/23 2001:db8::/32 2002::/16 3fff::/20";

#[derive(Clone, Debug)]
pub struct Policy {
    /// Whether globally routable addresses are allowed.
    pub public: bool,
    /// Further allowed networks.
    pub networks: Vec<IpNet>,
}

impl Policy {
    pub fn allows(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        self.public && is_public(address) || self.networks.iter().any(|network| network.contains(&address))
    }

    /// Whether the name could resolve to an allowed address. A node confined to loopback sends no DNS queries.
    pub(crate) fn may_resolve(&self, name: &str) -> bool {
        self.public || name == "localhost" || self.networks.iter().any(|network| !network.addr().is_loopback())
    }
}

fn is_public(address: IpAddr) -> bool {
    static NETWORKS: LazyLock<Vec<IpNet>> =
        LazyLock::new(|| RESERVED.split_whitespace().map(|network| network.parse().expect("a valid network")).collect());
    let is_unicast = !matches!(address, IpAddr::V6(address) if address.segments()[0] >> 13 != 1);
    is_unicast && !NETWORKS.iter().any(|network| network.contains(&address))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed(policy: &Policy, addresses: &'static str) -> Vec<&'static str> {
        addresses.split(' ').filter(|address| policy.allows(address.parse().unwrap())).collect()
    }

    #[test]
    fn only_public_addresses_are_allowed_by_default() {
        let policy = Policy { public: true, networks: Vec::new() };
        let v4 = "0.0.0.0 10.1.2.3 100.64.0.1 127.0.0.2 169.254.1.1 172.31.0.1 172.32.0.1 192.168.0.1 224.0.0.1 255.255.255.255";
        assert_eq!(allowed(&policy, v4), ["172.32.0.1"]);
        assert_eq!(allowed(&policy, ":: ::1 ::ffff:127.0.0.1 64:ff9b::a00:1 2002:a00:1:: fd00::1 fe80::1 ff02::1 2a00::1"), ["2a00::1"]);
    }

    #[test]
    fn listed_networks_are_allowed_when_public_ones_are_not() {
        let policy = Policy { public: false, networks: vec!["127.0.0.1/32".parse().unwrap()] };
        assert_eq!(allowed(&policy, "127.0.0.1 ::ffff:127.0.0.1 127.0.0.2 172.32.0.1"), ["127.0.0.1", "::ffff:127.0.0.1"]);
        assert!(policy.may_resolve("localhost") && !policy.may_resolve("example.org"));
    }
}
