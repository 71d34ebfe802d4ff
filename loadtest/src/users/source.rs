//! Spreads users over many loopback addresses, so that per-address limits apply as they do in production.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use hyper::Method;

use crate::client::{Api, Error, Target};

const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Connections per address. By default a node allows 60 sign-ups and 20 connections that have not yet sent `hello`.
const PER_ADDRESS: u32 = 20;

/// Returns the source address of user `n`, in 127.0.0.0/8. `first` separates runs.
pub fn source(first: u32, n: u32) -> IpAddr {
    let block = (first + n / PER_ADDRESS) % (254 * 250 * 250);
    Ipv4Addr::new(127, (1 + block / 62_500) as u8, (block / 250 % 250) as u8, (1 + block % 250) as u8).into()
}

/// Whether `target` is local and responds to these addresses. A port that podman publishes drops them.
pub(crate) async fn accepts_other_sources(target: Target) -> bool {
    if !target.node.is_ipv4() || !target.node.ip().is_loopback() {
        return false;
    }
    let api = Api::anonymous(target.with_source(0, 0));
    let response = tokio::time::timeout(PROBE_TIMEOUT, api.send(Method::GET, "/v1/server", None, None)).await;
    matches!(response, Ok(Ok(_) | Err(Error::Status { .. } | Error::Problem(_))))
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn a_port_that_drops_other_sources_is_detected() {
        for drops_others in [false, true] {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let target = Target::new(listener.local_addr().unwrap());
            let server = tokio::spawn(async move {
                let (mut socket, peer) = listener.accept().await.unwrap();
                if !drops_others || peer.ip() == IpAddr::V4(Ipv4Addr::LOCALHOST) {
                    assert!(socket.read(&mut [0; 4096]).await.unwrap() > 0);
                    socket.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").await.unwrap();
                }
            });
            assert_eq!(accepts_other_sources(target).await, !drops_others);
            server.await.unwrap();
        }
    }

    #[test]
    fn users_are_spread_evenly_over_loopback_addresses() {
        for first in [0, 77, 15_000_000] {
            let mut counts = std::collections::HashMap::new();
            for n in 0..20_000 {
                let address = source(first, n);
                assert!(address.is_loopback());
                *counts.entry(address).or_insert(0) += 1;
            }
            assert!(counts.values().all(|count| *count == PER_ADDRESS));
        }
    }
}
