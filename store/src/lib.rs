//! Durable state behind the `Journal` and `Records` traits, disposable state behind `Ephemeral`, their backends and conformance suites.
//!
//! This crate knows nothing about room rules, actors or client connections. No driver type appears in a public signature.

pub(crate) mod breaker;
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
pub mod identity;
pub mod journal;
pub mod ledger;
pub mod level;
pub mod limited;
pub mod locks;
pub mod memory;
mod metrics;
pub mod op;
pub mod outbound_pause;
pub mod records;
pub mod recovery;
pub mod remote;
mod requeue;
mod retry;
pub mod scratch;
mod segment_limits;
pub mod sim;

use std::future::Future;
use std::pin::Pin;

pub use cql::{Cql, CqlConfig};
pub use embedded::{BackupSummary, Embedded, EmbeddedConfig, restore};
pub use ephemeral::Ephemeral;
pub use error::{Error, code_of};
pub use journal::{Append, AppendCallback, Appended, Fenced, Journal, StoredBlock};
pub use limited::LimitedRecords;
pub use records::{Barrier, Expect, Put, Range, Records, RecordsExt, Row, Write};
pub use remote::{Remote, RemoteConfig};
pub use requeue::requeue;
pub use retry::retry_bulk;
pub use retry::retry_unknown;
pub use segment_limits::SegmentLimits;
pub use sim::SimStore;

/// The future that store calls return. It is boxed because the traits are used behind `Arc<dyn …>`.
pub type StoreFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
