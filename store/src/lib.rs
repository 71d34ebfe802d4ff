//! State behind two small traits, `Journal` and `Records`, and what may be forgotten behind a third, `Ephemeral`; backends that keep
//! their promises, and the suites that say so.
//! Knows nothing of rooms' rules, of actors or of sockets. No driver type is in a public signature.

pub mod breaker;
pub mod calls;
pub mod cell;
mod clock;
pub mod conformance;
pub mod copy;
pub mod cql;
pub mod embedded;
pub mod encryption;
pub mod ephemeral;
pub mod error;
mod grant;
mod insist;
pub mod journal;
pub mod ledger;
pub mod level;
mod metrics;
pub mod op;
pub mod records;
pub mod remote;
mod segment_limits;
pub mod sim;

use std::future::Future;
use std::pin::Pin;

pub use calls::Calls;
pub use cql::{Cql, CqlConfig};
pub use embedded::{BackupSummary, Embedded, EmbeddedConfig, restore};
pub use ephemeral::Ephemeral;
pub use error::Error;
pub use insist::insist;
pub use journal::{Append, Appended, Fenced, Journal, StoredBlock};
pub use records::{Barrier, Expect, Put, Range, Records, RecordsExt, Row, Write};
pub use remote::{Remote, RemoteConfig};
pub use segment_limits::SegmentLimits;
pub use sim::SimStore;

/// What the traits' calls return: they are used behind `Arc<dyn …>`.
pub type Answer<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
