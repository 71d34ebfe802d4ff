//! Determines a client's address, and whether it uses TLS, behind proxies. A proxy is trusted only if its address is configured, and the
//! nearest address that is not a proxy's is the client's.

use std::net::{IpAddr, SocketAddr};

use axum::http::HeaderMap;
use ipnet::IpNet;

/// A request extension, set by the code that accepted the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peer {
    pub address: IpAddr,
    pub tls: bool,
}

/// The proxies that may report a client's address and scheme.
#[derive(Clone, Debug, Default)]
pub struct TrustedProxies {
    pub networks: Vec<IpNet>,
    /// The header in which they report the address. Empty for `X-Forwarded-For`.
    pub address_header: String,
}

impl TrustedProxies {
    pub(crate) fn header(&self) -> &str {
        if self.address_header.is_empty() { "x-forwarded-for" } else { self.address_header.as_str() }
    }

    pub fn contains(&self, address: IpAddr) -> bool {
        self.networks.iter().any(|network| network.contains(&address.to_canonical()))
    }
}

impl Peer {
    /// Returns the client behind the trusted proxies.
    pub fn resolve_proxies(self, headers: &HeaderMap, proxies: &TrustedProxies) -> Self {
        if !proxies.contains(self.address) {
            return Self { address: self.address.to_canonical(), ..self };
        }
        let lines = headers.get_all(proxies.header()).into_iter().filter_map(|value| value.to_str().ok());
        let hops: Vec<&str> = lines.flat_map(|line| line.split(',')).map(str::trim).collect();
        let mut address = self.address;
        for hop in hops.into_iter().rev() {
            let Some(hop) = parse_hop(hop) else { break };
            address = hop.to_canonical();
            if !proxies.contains(address) {
                break;
            }
        }
        let tls = headers.get("x-forwarded-proto").is_some_and(|proto| proto == "https") || self.tls;
        Self { address, tls }
    }
}

/// Proxies write an address with or without a port, and IPv6 with or without brackets.
fn parse_hop(hop: &str) -> Option<IpAddr> {
    let bare = hop.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(hop);
    bare.parse().or_else(|_| hop.parse().map(|socket: SocketAddr| socket.ip())).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(direct: &str, forwarded: &[&str], proto: &str) -> Peer {
        let mut headers = HeaderMap::new();
        for line in forwarded {
            headers.append("x-forwarded-for", line.parse().unwrap());
        }
        headers.insert("x-forwarded-proto", proto.parse().unwrap());
        let direct = Peer { address: direct.parse().unwrap(), tls: false };
        direct.resolve_proxies(&headers, &TrustedProxies { networks: vec!["10.0.0.0/30".parse().unwrap()], ..TrustedProxies::default() })
    }

    #[test]
    fn only_the_configured_header_names_the_client() {
        let mut headers = HeaderMap::new();
        headers.insert("x-forwarded-for", "203.0.113.9, 198.51.100.1".parse().unwrap());
        headers.insert("fly-client-ip", "203.0.113.9".parse().unwrap());
        let client = |direct: &str, header: &str| {
            let proxies = TrustedProxies { networks: vec!["10.0.0.0/30".parse().unwrap()], address_header: header.to_owned() };
            Peer { address: direct.parse().unwrap(), tls: false }.resolve_proxies(&headers, &proxies).address.to_string()
        };
        assert_eq!(client("10.0.0.1", "Fly-Client-IP"), "203.0.113.9");
        assert_eq!(client("10.0.0.1", ""), "198.51.100.1");
        assert_eq!(client("10.0.0.1", "X-Real-IP"), "10.0.0.1");
        assert_eq!(client("192.0.2.4", "Fly-Client-IP"), "192.0.2.4");
    }

    #[test]
    fn a_forwarded_address_may_have_a_port_or_brackets() {
        for (header, client) in [
            ("192.0.2.4:4711, 10.0.0.2:80", "192.0.2.4"),
            ("[2001:db8::1]:443", "2001:db8::1"),
            ("[2001:db8::1]", "2001:db8::1"),
            ("2001:db8::1:443", "2001:db8::1:443"),
        ] {
            assert_eq!(resolve("10.0.0.1", &[header], "http").address.to_string(), client);
        }
    }

    #[test]
    fn untrusted_peer_cannot_spoof_its_address() {
        let peer = resolve("203.0.113.9", &["127.0.0.1"], "https");
        assert_eq!(peer, Peer { address: "203.0.113.9".parse().unwrap(), tls: false });
    }

    #[test]
    fn nearest_untrusted_hop_is_the_client() {
        for forwarded in [&["1.1.1.1, 203.0.113.9, 10.0.0.2"][..], &["1.1.1.1", "203.0.113.9"], &["rubbish, 203.0.113.9"]] {
            assert_eq!(resolve("::ffff:10.0.0.1", forwarded, "https"), Peer { address: "203.0.113.9".parse().unwrap(), tls: true });
        }
        assert_eq!(resolve("10.0.0.1", &["rubbish"], "http").address, "10.0.0.1".parse::<IpAddr>().unwrap());
    }
}
