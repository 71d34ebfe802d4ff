//! Resolves the client address of an HTTP request.

use std::net::{IpAddr, Ipv4Addr};

use axum::http::request::Parts;

use super::Http;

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
