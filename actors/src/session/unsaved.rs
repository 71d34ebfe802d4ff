//! Session state that the store has not accepted yet. The session retries its writes, and a background task those of its markers once it
//! has stopped. Rows are stamped, so a late write cannot overwrite a newer one.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use schema::client::Status;
use schema::record::{ChosenStatus, DraftRow, Key, Marker};
use schema::timing::Backoff;
use schema::{RoomId, UserId};
use store::{Records, Write};
use tokio::sync::Semaphore;

use super::core::DraftState;
use super::markers::ReadMarker;
use crate::delivery::stored_receipts;
use crate::session::Sessions;
use crate::telemetry::metrics::metrics;

/// Maximum stopped sessions with a save in progress. The unsaved state of further ones is lost.
const BACKGROUND_SAVES_MAX: usize = 10_000;
const MARKERS_PER_CALL: usize = 64;
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(2));

/// One user's pending writes. Timestamps are the times of the changes, in milliseconds since the Unix epoch.
#[derive(Debug, Default)]
pub struct Unsaved {
    markers: HashMap<RoomId, ReadMarker>,
    drafts: HashMap<RoomId, (DraftState, u64)>,
    chosen: Option<(Status, u64)>,
    /// Rows were written that another owner of the session may not have read.
    pub(super) is_unconfirmed: bool,
}

impl Unsaved {
    pub fn add_markers(&mut self, markers: Vec<(RoomId, ReadMarker)>) {
        self.markers.extend(markers);
    }
    pub fn set_draft_state(&mut self, room: RoomId, draft_state: DraftState, now_ms: u64) {
        self.drafts.insert(room, (draft_state, now_ms));
    }
    pub fn set_status(&mut self, status: Status, now_ms: u64) {
        self.chosen = Some((status, now_ms));
    }
    pub fn is_empty(&self) -> bool {
        self.markers.is_empty() && !self.has_changes()
    }
    /// Whether a draft, an unread flag or a status must not be acknowledged yet.
    pub(super) fn has_changes(&self) -> bool {
        self.has_stamped_rows() || self.is_unconfirmed
    }
    pub(super) fn has_stamped_rows(&self) -> bool {
        !self.drafts.is_empty() || self.chosen.is_some()
    }

    /// Makes the pending drafts and status win over rows that a wrong clock stamped in the future. The grant must be confirmed afterwards,
    /// because the rows of a replaced session must lose to its successor's.
    pub async fn raise_stamps(&mut self, records: &dyn Records, user: UserId, now_ms: u64) -> Result<(), store::Error> {
        if let Some((_, stamp)) = &mut self.chosen {
            raise_stamp(records, ChosenStatus::key_of(user), stamp, now_ms).await?;
        }
        for (room, (_, stamp)) in &mut self.drafts {
            raise_stamp(records, DraftRow::key_of(user, *room), stamp, now_ms).await?;
        }
        Ok(())
    }

    /// Completed writes are not repeated after an error or cancellation.
    pub async fn write(&mut self, records: &dyn Records, user: UserId) -> Result<(), store::Error> {
        // `Online` is stored too, because the stamp of a deletion could not be read.
        let chosen = self.chosen.map(|(status, at_ms)| Write::put(&ChosenStatus { user, status }, at_ms));
        let drafts = self.drafts.iter().map(|(room, (DraftState { text, unread_from }, at_ms))| {
            let row = DraftRow { user, room: *room, text: text.clone(), unread_from: *unread_from };
            Write::put(&row, *at_ms)
        });
        let writes: Vec<Write> = chosen.into_iter().chain(drafts).collect();
        if !writes.is_empty() {
            records.put_many(writes).await?;
            (self.chosen, self.drafts) = (None, HashMap::new());
            self.is_unconfirmed = true;
        }
        self.write_markers(records, user).await
    }

    pub async fn write_markers(&mut self, records: &dyn Records, user: UserId) -> Result<(), store::Error> {
        while !self.markers.is_empty() {
            let markers: Vec<_> = self.markers.iter().take(MARKERS_PER_CALL).map(|(room, marker)| (*room, *marker)).collect();
            let mut writes = Vec::new();
            for &(room, marker) in &markers {
                writes.push(Write::put(&Marker { user, room, seq: marker.seq, ordinal: marker.ordinal }, marker.seq));
                writes.extend(stored_receipts::rows_of_marker(room, user, marker));
            }
            records.put_max_many(writes).await?;
            markers.iter().for_each(|(room, _)| _ = self.markers.remove(room));
        }
        Ok(())
    }
}

async fn raise_stamp(records: &dyn Records, key: Key, stamp: &mut u64, now_ms: u64) -> Result<(), store::Error> {
    if let Some(stored) = records.get(key).await?.filter(|stored| stored.stamp >= now_ms) {
        *stamp = (stored.stamp + 1).max(*stamp);
    }
    Ok(())
}

/// Counts and limits the saves that continue after their sessions stopped.
pub struct BackgroundSaves(Arc<Semaphore>);

impl BackgroundSaves {
    pub fn is_empty(&self) -> bool {
        self.0.available_permits() == BACKGROUND_SAVES_MAX
    }
}

impl Default for BackgroundSaves {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(BACKGROUND_SAVES_MAX)))
    }
}

impl Sessions {
    /// Saves a stopping session's markers in the background, and then has its successor read the user's rows.
    pub(crate) fn save_later(self: &Arc<Self>, user: UserId, mut unsaved: Unsaved) {
        // Unsaved drafts and statuses were not acknowledged, and could overwrite the successor's. An attempt may have stored them, though.
        unsaved.is_unconfirmed |= unsaved.has_stamped_rows();
        (unsaved.chosen, unsaved.drafts) = (None, HashMap::new());
        if unsaved.is_empty() {
            return;
        }
        let Ok(permit) = self.ended.0.clone().try_acquire_owned() else {
            return tracing::warn!(%user, "dropped unsaved read markers: the store is not accepting writes and the retry queue is full");
        };
        let ctx = Arc::downgrade(self);
        let records = self.reader.records.clone();
        tokio::spawn(async move {
            let _permit = permit;
            let mut backoff = BACKOFF;
            metrics().sessions_unsaved.increment(1.0);
            let report = async || match ctx.upgrade() {
                Some(ctx) => ctx.report_write(user).await,
                None => Ok(()),
            };
            while unsaved.write(&*records, user).await.is_err() || report().await.is_err() {
                tokio::time::sleep(backoff.next_delay()).await;
            }
            metrics().sessions_unsaved.decrement(1.0);
        });
    }
}
