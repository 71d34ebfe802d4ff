//! Loopback ports for the servers that the harness starts.
//!
//! They lie below the ephemeral range, so a stopped server's port stays free for its restart. A process locks a block of ports by
//! listening on its first port until it exits, so concurrent runs never share one. `web/e2e/src/ports.ts` locks the same blocks.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::Range;

use parking_lot::Mutex;

use super::{Error, io_error};

const FIRST: u16 = 12_000;
const BLOCK_SIZE: u16 = 100;
const BLOCKS: u16 = 120;

#[derive(Default)]
struct Allocator {
    locks: Vec<TcpListener>,
    /// The rest of the newest block.
    unused: Range<u16>,
}

impl Allocator {
    fn next(&mut self) -> io::Result<SocketAddr> {
        loop {
            if let Some(probe) = self.unused.find_map(listen) {
                return probe.local_addr();
            }
            let start = rand::random_range(0..BLOCKS);
            let lock = (0..BLOCKS).find_map(|block| listen(FIRST + (start + block) % BLOCKS * BLOCK_SIZE));
            let lock = lock.ok_or(io::ErrorKind::AddrInUse)?;
            let first = lock.local_addr()?.port();
            self.unused = first + 1..first + BLOCK_SIZE;
            self.locks.push(lock);
        }
    }
}

fn listen(port: u16) -> Option<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()
}

/// Returns a free address that no other call returns, in this process or in a concurrent one.
pub fn free_address() -> Result<SocketAddr, Error> {
    static ALLOCATOR: Mutex<Allocator> = Mutex::new(Allocator { locks: Vec::new(), unused: 0..0 });
    ALLOCATOR.lock().next().map_err(io_error("a free port"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn two_allocators_never_return_the_same_port() {
        let mut allocators = [Allocator::default(), Allocator::default()];
        let ports: BTreeSet<_> = (0..300).map(|call| allocators[call % 2].next().unwrap().port()).collect();
        assert_eq!(ports.len(), 300);
    }
}
