//! The control loops of a running node: its cluster membership, and its response to memory pressure.

pub mod cluster;
pub mod memory;
