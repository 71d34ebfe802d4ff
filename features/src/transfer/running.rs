//! The cluster's list of running imports. Each import updates its own row, and learns from it that it was cancelled.

use schema::ErrorCode;
use schema::error::RequestError;
use schema::record::{ImportRun, Record};
use schema::rest::RunningImport;

use crate::platform::rows;
use crate::{Host, now_ms};

/// A row without a heartbeat for this long was left by a node that stopped.
const STALE_MS: u64 = 30_000;

fn is_alive(run: &ImportRun) -> bool {
    now_ms() < run.seen_at + STALE_MS
}

pub async fn list(host: &Host) -> Result<Vec<RunningImport>, RequestError> {
    Ok(rows::list(host, ImportRun::key_of("")).await?.into_iter().filter(is_alive).map(|run| run.import).collect())
}

pub async fn cancel(host: &Host, id: &str) -> Result<RunningImport, RequestError> {
    let change = |run: Option<ImportRun>| {
        let mut run = run.filter(is_alive).ok_or_else(|| RequestError::new(ErrorCode::NotFound, "no running import has this id"))?;
        run.import.cancelled = true;
        Ok(run)
    };
    Ok(rows::update(host, ImportRun::key_of(id), change).await?.import)
}

/// Returns whether the import was cancelled.
pub async fn heartbeat(host: &Host, import: RunningImport) -> Result<bool, RequestError> {
    let next = ImportRun { import, seen_at: now_ms() };
    let change = |stored: Option<ImportRun>| Ok(stored.filter(|run| run.import.cancelled).unwrap_or_else(|| next.clone()));
    Ok(rows::update(host, next.key(), change).await?.import.cancelled)
}

/// Also removes stale rows.
pub async fn remove(host: &Host, id: &str) -> Result<(), RequestError> {
    Ok(rows::delete_where(host.records(), ImportRun::key_of(""), |run: &ImportRun| run.import.id == id || !is_alive(run)).await?)
}
