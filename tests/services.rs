//! Tests that need a real Cassandra or Redis (`cargo xtask test --services`) or the previous release (`cargo xtask compat`).

mod cql;
mod redis;
mod upgrade;
#[allow(dead_code)]
mod support {
    pub mod auth;
    pub mod interrupt;
    pub mod interrupted_restore;
}
