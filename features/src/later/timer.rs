//! Pairs a change of a user's row with the job that acts on it.

use schema::error::RequestError;
use schema::wire::{from_msgpack, to_msgpack};
use schema::{ErrorCode, UserId};

use crate::integrations::validate::require;
use crate::jobs::{Job, Queue};
use crate::now_ms;

const AHEAD_MAX_MS: u64 = 366 * 86_400_000;
/// Allows for a slow client clock and for retries.
const BEHIND_MAX_MS: u64 = 5 * 60_000;
/// Longer than a store call's default timeout, plus the difference between node clocks. An entry that is due sooner costs a second job.
const WRITE_MARGIN_MS: u64 = 15_000;

pub fn validate(at: u64) -> Result<(), RequestError> {
    let now = now_ms();
    let is_in_range = (now.saturating_sub(BEHIND_MAX_MS)..=now + AHEAD_MAX_MS).contains(&at);
    require(is_in_range, "field `at`: must be a Unix time in milliseconds within the next 366 days")
}

/// Must precede the row's write, so that a crash leaves no entry without a job.
pub(crate) async fn before_write(queue: &Queue, user: UserId, at: u64) -> Result<(), RequestError> {
    schedule(queue, user, at.max(now_ms() + WRITE_MARGIN_MS)).await
}

/// Must follow the row's write, whose result it passes on: for a near time, the job of [`before_write`] is late or may already have run.
/// A write that timed out may have happened, so it gets its job too.
pub(crate) async fn after_write<T>(queue: &Queue, user: UserId, at: u64, written: Result<T, RequestError>) -> Result<T, RequestError> {
    if is_near(at) && !written.as_ref().is_err_and(|error| error.code != ErrorCode::Unavailable) {
        schedule(queue, user, at).await?;
    }
    written
}

/// Adds a job for the entries that are due by `until`, which runs after the delay.
pub(crate) async fn postpone(queue: &Queue, user: UserId, until: u64, delay_ms: u64) -> Result<(), RequestError> {
    queue.schedule_in(delay_ms, to_msgpack(&(user, until))).await?;
    Ok(())
}

pub fn is_near(at: u64) -> bool {
    at < now_ms() + WRITE_MARGIN_MS
}

async fn schedule(queue: &Queue, user: UserId, at: u64) -> Result<(), RequestError> {
    queue.schedule(at, to_msgpack(&(user, at))).await?;
    Ok(())
}

/// The user, and the time up to which entries are due.
pub fn decode(job: &Job) -> anyhow::Result<(UserId, u64)> {
    Ok(from_msgpack(&job.payload)?)
}
