//! Reports rooms whose rows are missing or unreadable, and lets requests that span rooms continue without them.

use std::sync::Arc;
use std::time::Duration;

use quick_cache::sync::Cache;
use schema::limits::HISTORY_BUCKET;
use schema::record::HistoryRow;
use schema::{Event, RoomId};
use store::records::decode;
use store::{Error, Range, Records, Row};
use tokio::time::Instant;

use super::{Confirmation, Reader};
use crate::telemetry::metrics::metrics;

const LOG_INTERVAL: Duration = Duration::from_secs(60);
const LOGGED_ROOMS_MAX: usize = 1_024;

/// When each damaged room was last logged.
pub(super) struct DamageLog(Cache<RoomId, Instant>);

impl Default for DamageLog {
    fn default() -> Self {
        Self(Cache::new(LOGGED_ROOMS_MAX))
    }
}

/// Turns the failed read of a damaged room into an empty result. Other errors remain, because a retry can succeed.
pub fn empty_if_damaged<T: Default>(result: Result<T, Error>) -> Result<T, Error> {
    match result {
        Err(Error::Corrupt(_)) => Ok(T::default()),
        result => result,
    }
}

/// Like `Records::scan_all`, but a range is `None` if it has a row that cannot be decrypted or fails its checksum.
pub(crate) async fn scan_each(records: &dyn Records, ranges: Vec<Range>) -> Result<Vec<Option<Vec<Row>>>, Error> {
    match records.scan_all(ranges.clone()).await {
        Err(Error::Corrupt(error)) => tracing::warn!(%error, "skipping unreadable rows"),
        result => return Ok(result?.into_iter().map(Some).collect()),
    }
    let mut pages = Vec::new();
    for range in ranges {
        pages.push(empty_if_damaged(records.scan(range).await.map(Some))?);
    }
    Ok(pages)
}

/// Like `scan_each`, but an unreadable range is empty.
pub(crate) async fn scan_readable(records: &dyn Records, ranges: Vec<Range>) -> Result<Vec<Vec<Row>>, Error> {
    Ok(scan_each(records, ranges).await?.into_iter().map(Option::unwrap_or_default).collect())
}

/// The readable events in `from..=to`, with their stamps.
pub(crate) async fn readable_events(records: &dyn Records, room: RoomId, mut from: u64, to: u64) -> Result<Vec<(Event, u64)>, Error> {
    let mut events = Vec::new();
    while from <= to {
        let last = to.min((HistoryRow::bucket(from) + 1) * HISTORY_BUCKET);
        let first_key = HistoryRow::key_of(room, from);
        let range = Range::all(first_key.clone(), (last + 1 - from) as usize).from(first_key.sort).to((last + 1).to_be_bytes().to_vec());
        let rows = match records.scan(range).await {
            Err(Error::Corrupt(_)) => rows_one_by_one(records, room, from, last).await?,
            rows => rows?,
        };
        events.extend(rows.iter().filter_map(|row| Some((decode::<HistoryRow>(row).ok()?.0, row.stamp))));
        from = last + 1;
    }
    Ok(events)
}

/// One row that cannot be decrypted fails a whole scan.
async fn rows_one_by_one(records: &dyn Records, room: RoomId, from: u64, to: u64) -> Result<Vec<Row>, Error> {
    let mut rows = Vec::new();
    for seq in from..=to {
        match records.get(HistoryRow::key_of(room, seq)).await {
            Err(Error::Corrupt(_)) => {}
            row => rows.extend(row?),
        }
    }
    Ok(rows)
}

impl Reader {
    /// Counts and logs the error if it means that the room is damaged.
    pub(crate) fn report_damage(&self, room: RoomId, error: &Error) {
        if !matches!(error, Error::Corrupt(_)) {
            return;
        }
        metrics().damaged_reads.increment(1);
        if self.damage.0.get(&room).is_none_or(|logged| logged.elapsed() >= LOG_INTERVAL) {
            self.damage.0.insert(room, Instant::now());
            tracing::error!(%room, %error, "room is damaged; run `hubbub room repair --dry-run` with its ID");
        }
    }

    /// Like `report_damage`, for a read of events up to `to`. A read beyond the head fails in an intact room too.
    pub(super) async fn report_failed_read(&self, room: RoomId, to: u64, error: &Error) {
        if matches!(error, Error::Corrupt(_)) && self.head(room, Confirmation::Recent).await.is_ok_and(|head| to <= head) {
            self.report_damage(room, error);
        }
    }

    /// Like `events`, but leaves out the events that a damaged room lacks.
    pub async fn surviving_events(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, Error> {
        match self.events(room, from, to).await {
            Err(Error::Corrupt(_)) => schema::future::boxed(self.read_around_gaps(room, from, to)).await,
            result => result,
        }
    }

    async fn read_around_gaps(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, Error> {
        let tail = self.tail_excerpt(room, from, to).await?;
        let floor = self.floor_with_tail(room, &tail).await?.through;
        let history_end = tail.first().map_or(to, |event| to.min(event.seq - 1));
        let stored = readable_events(&*self.env.records, room, from, history_end).await?;
        let mut events: Vec<Arc<Event>> = stored.into_iter().map(|(event, _)| Arc::new(event)).collect();
        events.extend(tail.iter().filter(|event| (from..=to).contains(&event.seq)).cloned());
        events.retain(|event| event.seq > floor || event.body.outlives_floor());
        Ok(self.erase_removed(events, &tail, floor))
    }
}
