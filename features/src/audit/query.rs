//! Reads an audit log, newest first.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use schema::error::RequestError;
use schema::rest::{AuditActor, AuditEntries, AuditEntry};
use schema::{ErrorCode, RoomId};

use super::reader::ShardReader;
use super::{Audit, DAY_MS};
use crate::platform::shard::Shard;

/// Bounds the work of a filter that matches little.
const READS_MAX: usize = 200;
const CURSOR_BYTES_MAX: usize = 64;

/// Empty strings select everything.
pub struct Query {
    pub action: String,
    pub involving: String,
    /// The id of the last entry examined.
    pub cursor: String,
    pub limit: usize,
}

impl Query {
    fn matches(&self, entry: &AuditEntry) -> bool {
        let is_wanted = |id: &str| id.eq_ignore_ascii_case(&self.involving);
        let is_actor = match &entry.actor {
            AuditActor::User(user) => is_wanted(&user.to_string()),
            AuditActor::ApiKey(key) => is_wanted(key),
            AuditActor::Cli | AuditActor::System => false,
        };
        let is_involved = self.involving.is_empty() || is_actor || entry.targets.values().flat_map(|ids| ids.split(',')).any(is_wanted);
        let action = entry.action.to_lowercase();
        let filter = self.action.to_lowercase();
        is_involved && (filter.is_empty() || filter.split(',').map(str::trim).any(|part| !part.is_empty() && action.contains(part)))
    }

    /// The sort key after the cursor's day, or empty for no bound.
    fn days_end(&self) -> Option<Vec<u8>> {
        if self.cursor.is_empty() {
            return Some(Vec::new());
        }
        let at: u64 = self.cursor.split_once('-').filter(|_| self.cursor.len() <= CURSOR_BYTES_MAX)?.0.parse().ok()?;
        Some(u32::try_from(at / DAY_MS + 1).ok()?.to_be_bytes().to_vec())
    }
}

impl Audit {
    /// Leaves `names` empty, because they depend on who asks.
    pub async fn list(&self, scope: RoomId, query: Query) -> Result<AuditEntries, RequestError> {
        let end = query
            .days_end()
            .ok_or_else(|| RequestError::new(ErrorCode::BadRequest, "invalid `cursor`; use the one from the previous page"))?;
        let records = self.host.records();
        let reads: Vec<_> =
            Shard::all(scope).into_iter().map(|shard| ShardReader::open(records, shard, end.clone(), query.cursor.clone())).collect();
        let mut readers = try_join_all(reads).await?;
        let mut entries = Vec::new();
        let mut cursor = query.cursor.clone();
        let mut reads = 0;
        while let Some((reader, entry)) = take_newest(&mut readers) {
            // A write that an earlier release repeated during its upgrade is in two shards.
            if entry.id != cursor {
                if entries.len() == query.limit || reads >= READS_MAX {
                    return Ok(AuditEntries { entries, cursor: Some(cursor), names: BTreeMap::new() });
                }
                cursor.clone_from(&entry.id);
                if query.matches(&entry) {
                    entries.push(entry);
                }
            }
            reads += usize::from(reader.entries.is_empty());
            reader.fill(records).await?;
        }
        Ok(AuditEntries { entries, cursor: None, names: BTreeMap::new() })
    }
}

fn take_newest(readers: &mut [ShardReader]) -> Option<(&mut ShardReader, AuditEntry)> {
    let reader =
        readers.iter_mut().max_by(|a, b| a.entries.front().map(|entry| &entry.id).cmp(&b.entries.front().map(|entry| &entry.id)))?;
    let entry = reader.entries.pop_front()?;
    Some((reader, entry))
}
