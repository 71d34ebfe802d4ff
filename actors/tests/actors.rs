//! Tests of the pure cores, of single nodes and clusters in memory, and the simulation.

mod cluster;
mod core;
mod node;
mod sim;
mod support;
