//! The conformance suite and database-specific tests, on a real Cassandra or ScyllaDB. They run only on request, with `HUBBUB_CQL` naming a
//! database node; `cargo xtask test --only cassandra` starts one.

mod altered;
mod check;
mod cluster;
mod data_center;
mod keyspace;
mod owners;
mod ownership_probe;
mod recreated;
mod timeouts;
mod tombstones;
mod trim_hold;

use keyspace::Scope;

store::conformance!(cql, Scope::new());
