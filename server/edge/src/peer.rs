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

impl Peer {
    /// Returns the client behind the trusted proxies.
    pub fn resolve_proxies(self, headers: &HeaderMap, proxies: &[IpNet]) -> Self {
        let is_proxy = |address: IpAddr| proxies.iter().any(|proxy| proxy.contains(&address.to_canonical()));
        if !is_proxy(self.address) {
            return Self { address: self.address.to_canonical(), ..self };
        }
        let lines = headers.get_all("x-forwarded-for").into_iter().filter_map(|value| value.to_str().ok());
        let hops: Vec<&str> = lines.flat_map(|line| line.split(',')).map(str::trim).collect();
        let mut address = self.address;
        for hop in hops.into_iter().rev() {
            let Some(hop) = parse_hop(hop) else { break };
            address = hop.to_canonical();
            if !is_proxy(address) {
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
        direct.resolve_proxies(&headers, &["10.0.0.0/30".parse().unwrap()])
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
