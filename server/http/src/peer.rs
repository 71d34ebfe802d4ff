//! Resolves the client address of an HTTP request.

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr};

use axum::extract::FromRequestParts;
use axum::http::HeaderName;
use axum::http::request::Parts;

use super::Http;

/// Headers that proxies and tunnels add, besides those that start with `x-forwarded-`.
const FORWARDING_HEADERS: [&str; 7] =
    ["forwarded", "via", "x-real-ip", "x-client-ip", "true-client-ip", "cf-connecting-ip", "fly-client-ip"];

/// A request extension, set by the code that accepted the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peer {
    pub address: IpAddr,
    pub tls: bool,
}

impl Peer {
    /// A request without the `Peer` extension gets the unspecified address, which is not a trusted proxy.
    pub fn of(parts: &Parts, http: &Http) -> Self {
        let direct = parts.extensions.get::<Peer>().copied();
        let Self { address, tls } = direct.unwrap_or(Self { address: IpAddr::V4(Ipv4Addr::UNSPECIFIED), tls: false });
        let client = hubbub_edge::Peer { address, tls }.resolve_proxies(&parts.headers, &http.0.config.trusted_proxies);
        Self { address: client.address, tls: client.tls }
    }
}

/// Whether a request came directly from this machine: over loopback, and through no proxy, trusted or not. A page that only
/// a wildcard origin allows is not local, because any site that the operator visits may be such a page.
pub(crate) struct IsLocal(pub bool);

impl IsLocal {
    fn of(parts: &Parts) -> Self {
        let is_loopback = parts.extensions.get::<Peer>().is_some_and(|peer| peer.address.to_canonical().is_loopback());
        let is_forwarding = |name: &HeaderName| name.as_str().starts_with("x-forwarded-") || FORWARDING_HEADERS.contains(&name.as_str());
        Self(is_loopback && !parts.headers.keys().any(is_forwarding))
    }
}

impl FromRequestParts<Http> for IsLocal {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, http: &Http) -> Result<Self, Infallible> {
        Ok(Self(Self::of(parts).0 && http.allows_origin_exactly(&parts.headers)))
    }
}

#[cfg(test)]
mod tests {
    use axum::http::Request;

    use super::*;

    fn is_local(address: &str, header: &str) -> bool {
        let peer = Peer { address: address.parse().unwrap(), tls: false };
        let (parts, ()) = Request::builder().extension(peer).header(header, "127.0.0.1").body(()).unwrap().into_parts();
        IsLocal::of(&parts).0
    }

    #[test]
    fn only_a_loopback_peer_is_local() {
        for address in ["127.0.0.1", "127.8.0.3", "::1", "::ffff:127.0.0.1"] {
            assert!(is_local(address, "host"), "{address}");
        }
        for address in ["10.0.0.1", "172.17.0.1", "0.0.0.0", "2001:db8::1", "::ffff:192.0.2.1"] {
            assert!(!is_local(address, "host"), "{address}");
        }
        assert!(!IsLocal::of(&Request::new(()).into_parts().0).0, "the peer is unknown");
    }

    #[test]
    fn a_forwarded_request_is_not_local_even_if_it_names_a_loopback_client() {
        for header in ["X-Forwarded-For", "x-forwarded-proto", "x-forwarded-host", "Forwarded", "via", "x-real-ip"] {
            assert!(!is_local("127.0.0.1", header), "{header}");
        }
    }
}
