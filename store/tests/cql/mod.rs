//! The suite that every backend passes, on a real Cassandra or ScyllaDB, and what only a database can get wrong. Runs only when it is
//! asked for, with `HUBBUB_CQL` naming a node of it: `cargo xtask test --only cassandra` starts one.

mod altered;
mod asked;
mod cluster;
mod duel;
mod given_up;
mod held;
mod keyspace;
mod recreated;

use keyspace::Part;

store::conformance!(cql, Part::new());
