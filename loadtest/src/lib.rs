//! The load harness: a Rust client, the histories that clients record, and the checker that verifies them.
//!
//! The crate depends on `schema` but not on the server, so it can test older releases and remote deployments.

pub mod audience;
pub mod audit;
pub mod canary;
pub mod check;
pub mod client;
pub mod cluster;
mod consistency;
mod counting;
mod deployment;
mod elasticity;
#[cfg(test)]
mod fixtures;
pub mod history;
pub mod load;
pub mod measure;
pub mod modes;
pub mod peers;
pub mod plan;
pub mod process;
pub mod realistic;
pub mod regression;
pub mod report;
pub mod run;
pub mod samples;
pub mod scenario;
mod slow_time;
pub mod users;
pub mod view;
