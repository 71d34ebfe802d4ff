//! Reads, creates and removes a document's rows.

use std::io::{Read, Write};

use bytes::Bytes;
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use schema::error::RequestError;
use schema::record::{DocumentHistory, DocumentLog, DocumentSnapshot, DocumentVersionRow, Record};
use schema::{DocumentId, ErrorCode};
use store::{Expect, Put, Range, RecordsExt};
use tokio::sync::Semaphore;

use super::replica::{Authors, Replica, internal};
use super::update::Clocks;
use crate::Host;
use crate::platform::host::Meter;

/// Version texts per read.
pub(crate) const VERSIONS_PAGE: usize = 8;
/// Smaller values stay readable, so that `hubbub store scan` can verify an erasure.
const COMPRESS_FROM_BYTES: usize = 256 << 10;

/// Limits the threads that documents take from the blocking pool.
static WORKERS: Semaphore = Semaphore::const_new(8);

/// A document's log and snapshot, with the row version of each.
pub struct Stored {
    pub log: DocumentLog,
    pub log_version: u64,
    pub snapshot: DocumentSnapshot,
    pub snapshot_version: u64,
}

impl Stored {
    /// Reads the log first: a compaction in between then repeats updates instead of hiding them.
    pub async fn read(host: &Host, id: DocumentId) -> Result<Self, RequestError> {
        let (log, log_version) = host.records().fetch::<DocumentLog>(DocumentLog::key_of(id)).await?.ok_or(ErrorCode::NotFound)?;
        let (snapshot, snapshot_version) =
            host.records().fetch::<DocumentSnapshot>(DocumentSnapshot::key_of(id)).await?.ok_or(ErrorCode::NotFound)?;
        Ok(Self { log, log_version, snapshot, snapshot_version })
    }

    pub fn updates(&self) -> Result<Vec<Vec<u8>>, RequestError> {
        Ok(std::iter::once(inflate(&self.snapshot.state)?).chain(self.log.updates.iter().map(|update| update.to_vec())).collect())
    }

    pub fn authors(&self) -> Authors {
        self.snapshot.authors.iter().chain(&self.log.authors).copied().collect()
    }

    pub fn replica(&self) -> Result<Replica, RequestError> {
        Replica::load(&self.updates()?, self.authors())
    }
}

/// Also returns the uncompressed size.
pub(crate) fn snapshot_of(id: DocumentId, replica: &Replica) -> Result<(DocumentSnapshot, usize), RequestError> {
    let state = replica.diff(&Clocks::new());
    Ok((DocumentSnapshot { id, state: deflate(&state)?, authors: replica.authors() }, state.len()))
}

/// Returns the row's new version.
pub async fn write<R: Record>(host: &Host, row: &R, expect: Expect) -> Result<u64, RequestError> {
    match host.records().store(row, expect).await? {
        Put::Done { version } => Ok(version),
        Put::Conflict { .. } => Err(RequestError::new(ErrorCode::Unavailable, "another node changed the document; retry")),
    }
}

/// The caller has deleted the log, which stops further commits.
pub async fn purge(host: &Host, id: DocumentId) -> Result<(), store::Error> {
    let records = host.records();
    for key in [DocumentSnapshot::key_of(id), DocumentHistory::key_of(id)] {
        records.delete(key).await?;
    }
    loop {
        let rows = records.scan(Range::all(DocumentVersionRow::key_of(id, 0), VERSIONS_PAGE)).await?;
        if rows.is_empty() {
            return Ok(());
        }
        for row in rows {
            records.delete(row.key).await?;
        }
    }
}

pub(crate) fn deflate(bytes: &[u8]) -> Result<Bytes, RequestError> {
    let level = if bytes.len() < COMPRESS_FROM_BYTES { Compression::none() } else { Compression::new(3) };
    let mut encoder = DeflateEncoder::new(Vec::new(), level);
    encoder.write_all(bytes).map_err(internal)?;
    encoder.finish().map(Bytes::from).map_err(internal)
}

pub(crate) fn inflate(bytes: &[u8]) -> Result<Vec<u8>, RequestError> {
    let mut inflated = Vec::new();
    DeflateDecoder::new(bytes).read_to_end(&mut inflated).map_err(internal)?;
    Ok(inflated)
}

/// Runs CPU-bound work. A panic becomes `Internal`.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T, RequestError> + Send + 'static) -> Result<T, RequestError> {
    let meter = Meter::current();
    let permit = WORKERS.acquire().await;
    let task = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        meter.measure(work)
    });
    task.await.map_err(internal)?
}
