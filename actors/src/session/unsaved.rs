//! A session's drafts and status that the store has not accepted yet. Rows are stamped, so a late write cannot overwrite a newer one.

use std::collections::HashMap;

use schema::client::Status;
use schema::peer::DraftState;
use schema::record::{ChosenStatus, DraftRow, Key};
use schema::{RoomId, UserId};
use store::{Records, Write};

/// One user's pending writes. Timestamps are the times of the changes, in milliseconds since the Unix epoch.
#[derive(Debug, Default)]
pub(crate) struct Unsaved {
    drafts: HashMap<RoomId, (DraftState, u64)>,
    chosen: Option<(Status, u64)>,
    /// Rows were written that another owner of the session may not have read, or a request relies on rows that it may have changed.
    pub(super) is_unconfirmed: bool,
}

impl Unsaved {
    pub fn set_draft_state(&mut self, room: RoomId, draft_state: DraftState, now_ms: u64) {
        self.drafts.insert(room, (draft_state, now_ms));
    }
    pub fn set_status(&mut self, status: Status, now_ms: u64) {
        self.chosen = Some((status, now_ms));
    }
    /// Whether a draft, an unread flag or a status must not be acknowledged yet.
    pub(super) fn has_changes(&self) -> bool {
        self.has_stamped_rows() || self.is_unconfirmed
    }
    pub(super) fn has_draft_state(&self, room: RoomId) -> bool {
        self.drafts.contains_key(&room)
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
        Ok(())
    }
}

async fn raise_stamp(records: &dyn Records, key: Key, stamp: &mut u64, now_ms: u64) -> Result<(), store::Error> {
    if let Some(stored) = records.get(key).await?.filter(|stored| stored.stamp >= now_ms) {
        *stamp = (stored.stamp + 1).max(*stamp);
    }
    Ok(())
}
