//! Page markers, which bound the tombstones that one statement crosses.
//!
//! Cassandra ends a page only after enough live rows, and aborts a read that meets too many tombstones first. Every deletion therefore
//! also writes a marker: an empty live row next to the tombstone, which expires once the tombstone no longer counts. A page of `n`
//! rows then crosses about `n` tombstones at most. Readers discard markers, and losing one affects no result.

use bytes::Bytes;
use scylla::client::session::Session;

use super::reply::to_store_error;
use super::send::rows;
use super::system::setting;
use crate::Error;

/// Part of the stored format. It is invalid UTF-8, so no key made from a name ends with it.
const MARKER_SUFFIX: &[u8] = b"\x00\xffpage marker\xff";
/// Cassandra's default `tombstone_warn_threshold`.
const PAGE_ROWS_MAX: usize = 1_000;
const MARKER_TTL_MARGIN_S: i32 = 10;
const MARKER_TTL_MAX_S: i32 = 365 * 24 * 3_600;

/// The limits that follow from the database's settings at start-up.
#[derive(Clone, Copy)]
pub struct Paging {
    pub rows: usize,
    pub marker_ttl_s: i32,
}

impl Paging {
    pub async fn read(session: &Session, keyspace: &str) -> Result<Self, Error> {
        let threshold = setting(session, None, "tombstone_failure_threshold").await?.and_then(|value| value.parse::<usize>().ok());
        let text = "SELECT gc_grace_seconds FROM system_schema.tables WHERE keyspace_name = ?";
        let tables: Vec<(Option<i32>,)> = rows(session.query_unpaged(text, (keyspace,)).await.map_err(to_store_error)?)?;
        let grace_s = tables.into_iter().filter_map(|(seconds,)| seconds).max().unwrap_or(0);
        Ok(Self {
            rows: threshold.map_or(PAGE_ROWS_MAX, |threshold| (threshold / 2).clamp(1, PAGE_ROWS_MAX)),
            marker_ttl_s: grace_s.min(MARKER_TTL_MAX_S) + MARKER_TTL_MARGIN_S,
        })
    }
}

pub(crate) fn marker_key(sort: &[u8]) -> Bytes {
    [sort, MARKER_SUFFIX].concat().into()
}

pub fn is_marker(sort: &[u8], value: &[u8]) -> bool {
    value.is_empty() && sort.ends_with(MARKER_SUFFIX)
}
