//! Resolves the client address of an HTTP request.

use std::net::{IpAddr, Ipv4Addr};

use axum::http::request::Parts;

use super::Http;
pub use crate::edge::Peer;

impl Peer {
    /// A request without the `Peer` extension gets the unspecified address, which is not a trusted proxy.
    pub fn of(parts: &Parts, http: &Http) -> Self {
        let direct = parts.extensions.get::<Peer>().copied();
        let direct = direct.unwrap_or(Self { address: IpAddr::V4(Ipv4Addr::UNSPECIFIED), tls: false });
        direct.resolve_proxies(&parts.headers, &http.0.config.trusted_proxies)
    }
}
