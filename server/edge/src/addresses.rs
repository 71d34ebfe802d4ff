//! Counts this node's sockets per client address, including those that are not authenticated yet.
//!
//! An IPv6 host may use any address of its /64, so the whole network counts as one address.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::Arc;

use hubbub_config::limits::Limits;
use parking_lot::MutexGuard;
use store::locks::Sharded;

#[derive(Debug)]
pub struct Addresses {
    counts: Sharded<HashMap<Ipv6Addr, [u32; 4]>>,
    maximums: [u32; 4],
}

/// The limit that a socket counts against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SocketKind {
    /// Has not sent a complete request head, or has not sent a valid `hello`.
    Unknown,
    /// An HTTP connection that has sent a complete request.
    Http,
    WebSocket,
    /// A WebSocket that views open rooms without a login.
    Anonymous,
}

/// Counts one socket until it is dropped.
#[derive(Debug)]
pub struct AddressPermit {
    addresses: Arc<Addresses>,
    address: IpAddr,
    kind: Option<SocketKind>,
}

impl Addresses {
    pub fn new(limits: &Limits) -> Arc<Self> {
        let connections_max = limits.connections_per_address_max;
        let maximums = [limits.unauthenticated_per_address_max, connections_max, connections_max, limits.anonymous_per_address_max];
        Arc::new(Self { counts: Sharded::default(), maximums })
    }

    /// Locks the shard that counts the address.
    fn shard(&self, address: IpAddr) -> MutexGuard<'_, HashMap<Ipv6Addr, [u32; 4]>> {
        self.counts.lock_at(network_key(address).octets().into_iter().map(usize::from).sum())
    }

    /// Returns `None` if the address is at its limit for this kind of socket.
    pub fn try_acquire(self: &Arc<Self>, address: IpAddr, kind: SocketKind) -> Option<AddressPermit> {
        let mut counts = self.shard(address);
        let count = &mut counts.entry(network_key(address)).or_default()[kind as usize];
        if *count >= self.maximums[kind as usize] {
            return None;
        }
        *count += 1;
        Some(AddressPermit { addresses: self.clone(), address, kind: Some(kind) })
    }

    pub(super) fn is_half_used(&self, address: IpAddr, kind: SocketKind) -> bool {
        self.shard(address).get(&network_key(address)).is_some_and(|count| count[kind as usize] >= self.maximums[kind as usize].div_ceil(2))
    }

    /// Releases a permit that was given up with `AddressPermit::forget`.
    pub fn release(&self, address: IpAddr, kind: SocketKind) {
        let mut counts = self.shard(address);
        let Some(count) = counts.get_mut(&network_key(address)) else { return };
        count[kind as usize] = count[kind as usize].saturating_sub(1);
        if *count == [0; 4] {
            counts.remove(&network_key(address));
        }
    }
}

impl AddressPermit {
    /// Leaves the socket counted until the holder calls `Addresses::release`. A worker's connection entry has no space for a guard.
    pub fn forget(mut self) {
        self.kind = None;
    }
}

impl Drop for AddressPermit {
    fn drop(&mut self) {
        if let Some(kind) = self.kind {
            self.addresses.release(self.address, kind);
        }
    }
}

pub(super) fn network_key(address: IpAddr) -> Ipv6Addr {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ipv6_network_counts_as_one_address_and_drop_releases_the_permit() {
        let addresses = Addresses::new(&Limits { connections_per_address_max: 2, ..Limits::default() });
        let acquire = |text: &str| addresses.try_acquire(text.parse().unwrap(), SocketKind::WebSocket);
        let first = acquire("2001:db8::1").unwrap();
        let _second = acquire("2001:db8::2").unwrap();
        assert!(acquire("2001:db8::3").is_none());
        assert!(acquire("2001:db8:0:1::3").is_some());
        drop(first);
        assert!(acquire("2001:db8::3").is_some());
        acquire("127.0.0.1").unwrap().forget();
        let _v4 = acquire("::ffff:127.0.0.1").unwrap();
        assert!(acquire("127.0.0.1").is_none());
        addresses.release("127.0.0.1".parse().unwrap(), SocketKind::WebSocket);
        assert!(acquire("127.0.0.1").is_some());
    }
}
