//! Spreads users over many loopback addresses, so that per-address limits apply as they do in production.

use std::net::{IpAddr, Ipv4Addr};

/// Connections per address. By default a node allows 60 sign-ups and 20 connections that have not yet sent `hello`.
const PER_ADDRESS: u32 = 20;

/// Returns the source address of user `n`, in 127.0.0.0/8. `first` separates runs.
pub fn source(first: u32, n: u32) -> IpAddr {
    let block = (first + n / PER_ADDRESS) % (254 * 250 * 250);
    Ipv4Addr::new(127, (1 + block / 62_500) as u8, (block / 250 % 250) as u8, (1 + block % 250) as u8).into()
}

#[cfg(test)]
mod tests {
    use super::*;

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
