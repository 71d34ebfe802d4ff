//! Rooms that a user has hidden from the inbox until their next message.
//!
//! Only the room's ordinal at that moment is stored. A later message raises the room's ordinal above it, so a post writes nothing here.

use std::collections::HashSet;

use schema::error::RequestError;
use schema::record::{Record, SectionsRow};
use schema::{ErrorCode, RoomId, RoomKind, UserId};
use serde_json::{Value, json};

use crate::Host;
use crate::integrations::validate::require;
use crate::platform::lifecycle::{BoxFuture, PersonalData};
use crate::platform::rows;
use crate::sections::empty;

const SIGNAL: &str = "hidden";
const HIDDEN_MAX: usize = 2_000;
/// Entries that no longer hide anything are dropped whenever the list has a multiple of this many, and so also when it is full.
const PRUNE_EVERY: usize = 100;
const _: () = assert!(HIDDEN_MAX.is_multiple_of(PRUNE_EVERY));

/// A room, and the last ordinal at which it is hidden.
type Entry = (RoomId, u64);

pub struct HiddenRooms {
    host: Host,
}

impl HiddenRooms {
    pub fn new(host: Host) -> Self {
        Self { host }
    }

    pub(super) async fn list(&self, user: UserId) -> Result<Vec<Entry>, store::Error> {
        Ok(rows::load(&self.host, empty(user)).await?.hidden)
    }

    /// Does nothing if the room has a message after the ordinal `seen`.
    ///
    /// Errors: `not_found`, `bad_request`, `quota_exceeded`.
    pub async fn hide(&self, user: UserId, room: RoomId, seen: Option<u64>) -> Result<(), RequestError> {
        let view = self.host.room_for(user, room).await?.view().await?;
        require(view.kind != RoomKind::Workspace, "a workspace is not in the inbox, so it cannot be hidden")?;
        let ordinal = seen.unwrap_or(view.ordinal);
        require(ordinal <= view.ordinal, "`ordinal` must not exceed the room's")?;
        if ordinal < view.ordinal {
            return Ok(());
        }
        let ended = self.ended(user).await?;
        let change = |row: &mut SectionsRow| {
            row.hidden.retain(|entry| !ended.contains(entry));
            insert(&mut row.hidden, (room, ordinal))
        };
        rows::modify(&self.host, empty(user), change).await?;
        self.host.signal_user(user, SIGNAL, room.to_string());
        Ok(())
    }

    pub async fn unhide(&self, user: UserId, room: RoomId) -> Result<(), RequestError> {
        rows::edit(&self.host, empty(user), |row| row.hidden.retain(|(other, _)| *other != room)).await?;
        self.host.signal_user(user, SIGNAL, room.to_string());
        Ok(())
    }

    /// The entries of rooms that have a later message or that the user has left, if it is time to drop them.
    async fn ended(&self, user: UserId) -> Result<HashSet<Entry>, RequestError> {
        let hidden = self.list(user).await?;
        if hidden.is_empty() || !hidden.len().is_multiple_of(PRUNE_EVERY) {
            return Ok(HashSet::new());
        }
        let rooms: Vec<RoomId> = hidden.iter().map(|(room, _)| *room).collect();
        let ordinals = self.host.ordinals(user, rooms).await?;
        Ok(hidden.into_iter().filter(|(room, hidden_at)| ordinals.get(room).is_none_or(|ordinal| ordinal > hidden_at)).collect())
    }
}

/// An ordinal only rises, so that a delayed request cannot undo a later one.
fn insert(hidden: &mut Vec<Entry>, (room, ordinal): Entry) -> Result<(), RequestError> {
    if let Some((_, hidden_at)) = hidden.iter_mut().find(|(other, _)| *other == room) {
        *hidden_at = ordinal.max(*hidden_at);
        return Ok(());
    }
    if hidden.len() >= HIDDEN_MAX {
        return Err(RequestError::new(
            ErrorCode::QuotaExceeded,
            format!("you already have {HIDDEN_MAX} hidden rooms; unhide or leave some first"),
        ));
    }
    hidden.push((room, ordinal));
    Ok(())
}

impl PersonalData for HiddenRooms {
    fn name(&self) -> &'static str {
        "hidden_rooms"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let hidden = self.list(user).await?;
            let entries: Vec<Value> = hidden.into_iter().map(|(room, ordinal)| json!({ "room": room, "ordinal": ordinal })).collect();
            Ok(if entries.is_empty() { Value::Null } else { Value::Array(entries) })
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move { Ok(self.host.records().delete(empty(user).key()).await?) })
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_full_list_refuses_only_further_rooms_and_no_ordinal_falls() {
        let room = |number: usize| RoomId(Uuid::from_u128(number as u128));
        let mut hidden: Vec<Entry> = (1..HIDDEN_MAX).map(|number| (room(number), 5)).collect();
        for entry in [(room(HIDDEN_MAX), 5), (room(1), 6), (room(2), 4)] {
            insert(&mut hidden, entry).unwrap();
        }
        assert_eq!(insert(&mut hidden, (room(0), 5)).unwrap_err().code, ErrorCode::QuotaExceeded);
        assert_eq!((hidden.len(), hidden[0].1, hidden[1].1), (HIDDEN_MAX, 6, 5));
    }
}
