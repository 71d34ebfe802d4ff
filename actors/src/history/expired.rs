//! Skips history that retention has removed: it is not unread, and compact pages do not scan it.

use schema::RoomId;
use schema::peer::ReadMarker;
use schema::record::{ExpiredRange, ExpiredRanges, Record};
use store::{Error, RecordsExt};

use super::Reader;

impl Reader {
    pub(super) async fn expired_ranges(&self, room: RoomId) -> Result<Vec<ExpiredRange>, Error> {
        let key = ExpiredRanges { room, ranges: Vec::new() }.key();
        Ok(self.env.records.fetch::<ExpiredRanges>(key).await?.map(|(row, _)| row.ranges).unwrap_or_default())
    }
}

/// Moves a read position past the expired messages that directly follow it. The stored marker and the receipts do not change.
pub(super) fn skip_expired(marker: ReadMarker, ranges: &[ExpiredRange], head: u64) -> ReadMarker {
    let follows = |range: &&ExpiredRange| range.after_ordinal <= marker.ordinal && marker.seq < range.seq && range.seq <= head;
    ranges.iter().find(follows).map_or(marker, |range| ReadMarker { seq: range.seq, ordinal: range.ordinal, ..marker })
}
