//! Measures a ring lookup, from a room ID to its owner in the current table. Prints nanoseconds per lookup and asserts nothing.

use std::hint::black_box;
use std::time::Instant;

use cluster::{Kind, NodeId, Ring, Table};

const LOOKUPS: u32 = 4_000_000;

fn main() {
    let ring = Ring::new(NodeId(1), Table::single_node(NodeId(1), 7, 256));
    let mut id = [7; 16];
    let started = Instant::now();
    for n in 0..LOOKUPS {
        id[..4].copy_from_slice(&n.to_le_bytes());
        black_box(ring.placement(ring.slot(Kind::Room, black_box(&id))));
    }
    println!("{:.1} ns a look-up", started.elapsed().as_nanos() as f64 / f64::from(LOOKUPS));
}
