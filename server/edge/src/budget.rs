//! Pure. How many client connections a node can hold, given its limits on open files and memory.

/// The least memory that a WebSocket needs, including the kernel's share.
const SOCKET_BYTES_MIN: u64 = 4 * 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionBudget {
    /// All client connections. The remaining files are for the store, other nodes, the admin port and outbound requests.
    pub connections_max: usize,
    /// WebSockets. The remaining connections are for HTTP, so that a full node still serves its clients and can refuse others.
    pub sockets_max: usize,
}

impl ConnectionBudget {
    pub const UNLIMITED: Self = Self { connections_max: usize::MAX, sockets_max: usize::MAX };

    pub fn new(files_max: u64, memory_bytes: u64) -> Self {
        // The embedded store uses up to half of the reserve for its tables.
        let reserve = (files_max / 4).clamp(128, 768).max(files_max / 128);
        let connections_max = files_max.saturating_sub(reserve).max(files_max / 4);
        let for_http = (connections_max / 8).min(200).max(connections_max / 1_024);
        let sockets_max = (connections_max - for_http).min(memory_bytes / SOCKET_BYTES_MIN);
        let to_usize = |count: u64| usize::try_from(count).unwrap_or(usize::MAX);
        Self { connections_max: to_usize(connections_max), sockets_max: to_usize(sockets_max) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_and_memory_each_limit_the_sockets() {
        let budget = |files, memory| {
            let budget = ConnectionBudget::new(files, memory);
            (budget.connections_max, budget.sockets_max)
        };
        assert_eq!(budget(64, u64::MAX), (16, 14));
        assert_eq!(budget(256, u64::MAX), (128, 112));
        assert_eq!(budget(20_000, u64::MAX), (19_232, 19_032));
        assert_eq!(budget(1 << 20, u64::MAX), (1_040_384, 1_039_368));
        assert_eq!(budget(1 << 20, 1 << 30), (1_040_384, 262_144));
    }
}
