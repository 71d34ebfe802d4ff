//! Store tests that need no external service.

mod backup;
mod conformance;
mod copy;
mod damage;
mod embedded;
mod ephemeral;
mod journal_log;
mod memory;
mod metrics;
mod model;
mod remote;
mod scrub;
