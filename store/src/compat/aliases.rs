//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use bytes::Bytes;
use schema::record::Key;
use tokio::net::TcpStream;
use crate::{Row, StoredBlock};
use crate::breaker::Breaker;
use crate::ephemeral::{Cache, Clock, FallbackEphemeral, Memory};
use crate::ledger::Ledger;
use crate::remote::{Acceptor, FoundRow, Response, VersionRange};
use crate::remote::handshake::Stream;

pub mod root {
    use crate::Error;
    #[deprecated(note = "use `retry_unknown`")]
    pub async fn insist<T, F: std::future::Future<Output = Result<T, Error>>>(call: impl Fn() -> F) -> Result<T, Error> {
        crate::retry_unknown::<T, F>(call).await
    }
    #[deprecated(note = "use `limited`")] pub use crate::limited as calls;
    #[deprecated(note = "use `LimitedRecords`")] pub type Calls = crate::LimitedRecords;
    #[deprecated(note = "use `StoreFuture`")] pub type Answer<'a, T> = crate::StoreFuture<'a, T>;
}

pub mod breaker {
    #[deprecated(note = "use `PROBE_INTERVAL_MS`")] pub const PAUSE_MS: u64 = crate::breaker::PROBE_INTERVAL_MS;
}

pub mod conformance {
    use std::task::Poll;
    #[deprecated(note = "use `lose_response`")]
    pub fn lose_answer<T>(call: impl std::future::Future<Output = T>) -> Poll<T> { crate::conformance::lose_response::<T>(call) }
}

pub mod conformance_ephemeral {
    use crate::conformance::ephemeral::Subject;
    #[deprecated(note = "use `an_oversized_value_is_rejected`")]
    pub async fn a_value_that_is_too_large_is_refused(subject: impl Subject) {
        crate::conformance::ephemeral::an_oversized_value_is_rejected(subject).await
    }
    #[deprecated(note = "use `an_attempt_is_allowed_after_the_reported_wait`")]
    pub async fn after_its_wait_one_is_let_through(subject: impl Subject) {
        crate::conformance::ephemeral::an_attempt_is_allowed_after_the_reported_wait(subject).await
    }
    #[deprecated(note = "use `attempts_beyond_the_burst_are_rejected`")]
    pub async fn after_the_burst_nothing_is_let_through(subject: impl Subject) {
        crate::conformance::ephemeral::attempts_beyond_the_burst_are_rejected(subject).await
    }
    #[deprecated(note = "use `a_refunded_attempt_costs_nothing`")]
    pub async fn an_attempt_that_is_given_back_costs_nothing(subject: impl Subject) {
        crate::conformance::ephemeral::a_refunded_attempt_costs_nothing(subject).await
    }
    #[deprecated(note = "use `each_key_has_a_separate_budget_per_name`")]
    pub async fn everybody_has_a_budget_of_each_name(subject: impl Subject) {
        crate::conformance::ephemeral::each_key_has_a_separate_budget_per_name(subject).await
    }
    #[deprecated(note = "use `one_of_many_concurrent_takes_gets_the_ticket`")]
    pub async fn one_of_many_at_once_takes_it(subject: impl Subject) {
        crate::conformance::ephemeral::one_of_many_concurrent_takes_gets_the_ticket(subject).await
    }
    #[deprecated(note = "use `storing_a_ticket_again_replaces_it`")]
    pub async fn what_is_left_again_is_there_again(subject: impl Subject) {
        crate::conformance::ephemeral::storing_a_ticket_again_replaces_it(subject).await
    }
    #[deprecated(note = "use `a_ticket_is_consumed_once`")]
    pub async fn what_is_left_is_taken_once(subject: impl Subject) {
        crate::conformance::ephemeral::a_ticket_is_consumed_once(subject).await
    }
    #[deprecated(note = "use `an_expired_ticket_is_unknown`")]
    pub async fn what_is_over_is_gone(subject: impl Subject) { crate::conformance::ephemeral::an_expired_ticket_is_unknown(subject).await }
    #[deprecated(note = "use `a_cached_value_is_readable_until_it_expires`")]
    pub async fn what_is_remembered_is_recalled_as_often_as_somebody_asks_until_it_is_over(subject: impl Subject) {
        crate::conformance::ephemeral::a_cached_value_is_readable_until_it_expires(subject).await
    }
}

pub mod cql {
    #[deprecated(note = "use `DRIVER_LOG_FILTER`")] pub const CHATTY: (&str, &str) = crate::cql::DRIVER_LOG_FILTER;
}

pub mod embedded_decoders {
    #[deprecated(note = "use `with_checksum`")]
    pub fn sealed(key: &[u8], value: &[u8]) -> Vec<u8> { crate::embedded::decoders::with_checksum(key, value) }
}

pub mod ephemeral {
    #[deprecated(note = "use `CACHED_BYTES_MAX`")] pub const REMEMBERED_BYTES_MAX: usize = crate::ephemeral::CACHED_BYTES_MAX;
    #[deprecated(note = "use `FallbackEphemeral`")] pub type Soft = crate::ephemeral::FallbackEphemeral;
}

pub mod limited {
    #[deprecated(note = "use `LimitedRecords`")] pub type Calls = crate::limited::LimitedRecords;
}

pub mod remote {
    #[deprecated(note = "use `Response`")] pub use crate::remote::Response as Answered;
    #[deprecated(note = "use `Acceptor`")] pub type Door = crate::remote::Acceptor;
    #[deprecated(note = "use `VersionRange`")] pub type Speaks = crate::remote::VersionRange;
}

impl Breaker {
    #[deprecated(note = "use `with_failures_max`")] pub fn after(failures_max: u32) -> Self { Self::with_failures_max(failures_max) }
    #[deprecated(note = "use `record_success`")] pub fn answered(&mut self) { self.record_success() }
    #[deprecated(note = "use `record_failure`")] pub fn failed(&mut self, now_ms: u64) { self.record_failure(now_ms) }
}

impl Cache {
    #[deprecated(note = "use `get`")] pub async fn find(&self, name: &[u8]) -> Option<Bytes> { self.get(name).await }
    #[deprecated(note = "use `put`")] pub async fn keep(&self, name: &[u8], value: &[u8]) { self.put(name, value).await }
}

impl FallbackEphemeral {
    #[deprecated(note = "use `probe`")] pub async fn look(&self) { self.probe().await }
}

impl Memory {
    #[deprecated(note = "use `with_clock`")] pub fn at(clock: Clock) -> Self { Self::with_clock(clock) }
}

impl Ledger {
    #[deprecated(note = "use `first_retained`")] pub fn kept(&self) -> u64 { self.first_retained() }
}

impl Acceptor {
    #[deprecated(note = "use `accept`")]
    pub async fn open(&self, stream: TcpStream) -> std::io::Result<Box<dyn Stream>> { self.accept(stream).await }
}

impl FoundRow {
    #[deprecated(note = "use `into_row`")] pub fn of(self, partition: &Key) -> Row { self.into_row(partition) }
}

impl Response {
    #[deprecated(note = "use `from_blocks`")] pub fn of_blocks(blocks: Vec<StoredBlock>) -> Self { Self::from_blocks(blocks) }
    #[deprecated(note = "use `from_row`")] pub fn of_row(row: Option<Row>) -> Self { Self::from_row(row) }
    #[deprecated(note = "use `from_rows`")] pub fn of_rows(rows: Vec<Row>, limit: usize) -> Self { Self::from_rows(rows, limit) }
}

impl VersionRange {
    #[deprecated(note = "use `SUPPORTED`")] pub const OURS: Self = Self::SUPPORTED;
    #[deprecated(note = "use `negotiate`")] pub fn agree(self, other: Self) -> Option<u16> { self.negotiate(other) }
}
