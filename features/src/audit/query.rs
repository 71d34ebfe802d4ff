//! Reads an audit log, newest first.

use schema::record::{AuditDay, AuditRow, Record};
use schema::rest::{AuditActor, AuditEntries, AuditEntry};
use schema::{ErrorCode, RoomId};
use store::{Range, RecordsExt};

use super::{Audit, DAY_MS};
use crate::Error;

const PAGE: usize = 200;
/// Bounds the work of a filter that matches little.
const READS_MAX: usize = 50;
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
        is_involved && entry.action.to_lowercase().contains(&self.action.to_lowercase())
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
    pub async fn list(&self, scope: RoomId, query: Query) -> Result<AuditEntries, Error> {
        let end =
            query.days_end().ok_or_else(|| Error::new(ErrorCode::BadRequest, "invalid `cursor`; use the one from the previous page"))?;
        let records = self.host.records();
        let range = Range::all(AuditDay { scope, day: 0 }.key(), READS_MAX).to(end).newest_first();
        let days = records.list::<AuditDay>(range).await?;
        let (mut entries, mut cursor, mut day) = (Vec::new(), query.cursor.clone(), 0);
        for _ in 0..READS_MAX {
            let Some((bucket, _)) = days.get(day) else { return Ok(AuditEntries { entries, cursor: None }) };
            let rows = records.list::<AuditRow>(Range::all(AuditRow::key_of(*bucket, ""), PAGE).to(cursor.clone()).newest_first()).await?;
            day += usize::from(rows.len() < PAGE);
            for (AuditRow { entry, .. }, _) in rows {
                if entries.len() == query.limit {
                    return Ok(AuditEntries { entries, cursor: Some(cursor) });
                }
                cursor.clone_from(&entry.id);
                if query.matches(&entry) {
                    entries.push(entry);
                }
            }
        }
        Ok(AuditEntries { entries, cursor: Some(cursor) })
    }
}
