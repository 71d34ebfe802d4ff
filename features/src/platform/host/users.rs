//! Reads users' accounts, rooms, presence and read markers.

use std::collections::HashMap;

use schema::client::Status;
use schema::record::{BotRecord, DisabledAccount, DraftRow, ErasureRow, Key};
use schema::server::RoomState;
use schema::{ErrorCode, RoomId, RoomKind, UserId};
use store::{Error, Range, RecordsExt, Write};

use super::{Host, now_ms};

/// Sessions stamp their rows with the time. Deleting with a later stamp also suppresses writes that are still in flight.
const SESSION_STAMP_LEAD_MS: u64 = 86_400_000;
const ROWS_PER_CALL: usize = 256;

impl Host {
    pub(crate) async fn joined_rooms(&self, user: UserId) -> Result<Vec<RoomId>, Error> {
        Ok(self.node.reader().rooms_of(user).await?.into_keys().collect())
    }

    /// Whether a workspace may be hidden from some of its members.
    pub(crate) fn has_customers(&self) -> bool {
        self.node.reader().has_customers()
    }

    /// `rooms` without the workspaces in which the user is a customer, in the same order.
    pub(crate) async fn without_hidden(&self, user: UserId, rooms: Vec<RoomId>) -> Result<Vec<RoomId>, Error> {
        Box::pin(self.node.reader().without_hidden(user, rooms)).await
    }

    /// Those of `joined_rooms` that the user can see.
    pub(crate) async fn visible_rooms(&self, user: UserId) -> Result<Vec<RoomId>, Error> {
        self.without_hidden(user, self.joined_rooms(user).await?).await
    }

    /// The user's rooms of one kind. This call wakes the user's session. Mentions are not looked up.
    pub(crate) async fn room_states(&self, user: UserId, kind: RoomKind) -> Result<Vec<RoomState>, ErrorCode> {
        Box::pin(self.node.listed_rooms_of_kinds(user, &[kind])).await
    }

    /// The ordinal of each of `rooms` that the user is in. This call wakes the user's session.
    pub(crate) async fn ordinals(&self, user: UserId, rooms: Vec<RoomId>) -> Result<HashMap<RoomId, u64>, ErrorCode> {
        Box::pin(self.node.ordinals(user, rooms)).await
    }

    /// Asks only the user's session owner, so it may miss a change of the last moment. After `None`, use `all_rooms_of`.
    pub(crate) async fn routed_rooms_of(&self, user: UserId) -> Result<Option<Vec<RoomId>>, store::Error> {
        self.node.reader().routed_rooms_of(user).await
    }

    /// Asks every node. Unlike `joined_rooms`, it fails during a takeover instead of leaving out a room.
    pub(crate) async fn all_rooms_of(&self, user: UserId) -> Result<Vec<RoomId>, store::Error> {
        self.node.reader().all_rooms_of(user).await
    }

    /// Each user's presence as the room's members see it, in the same order.
    pub(crate) async fn presence_in(&self, room: RoomId, users: &[UserId]) -> Vec<Status> {
        self.node.presence_among(UserId::SYSTEM, vec![room], users).await.into_iter().map(|seen| seen.status).collect()
    }

    /// The read marker in the user's session, which this call wakes. `None` if the session does not answer or the user is no member.
    pub(crate) async fn session_read_seq(&self, user: UserId, room: RoomId) -> Option<u64> {
        Box::pin(self.node.room(user, room)).await.ok().map(|state| state.read_seq)
    }

    /// Whether the user has read up to `seq`, and has not marked the room as unread. False where `session_read_seq` is `None`.
    pub(crate) async fn has_read_through(&self, user: UserId, room: RoomId, seq: u64) -> bool {
        Box::pin(self.node.room(user, room)).await.is_ok_and(|state| state.read_seq >= seq && state.unread_from.is_none())
    }

    /// Best effort: a failure leaves the room unread.
    pub(crate) async fn mark_read(&self, user: UserId, room: RoomId, seq: u64, ordinal: u64) {
        let _ = self.node.read(user, room, seq, ordinal).await;
    }

    /// The user's rooms according to the store alone, which omits the last few seconds.
    pub(crate) async fn stored_rooms(&self, user: UserId) -> Result<Vec<RoomId>, Error> {
        self.node.reader().stored_rooms(user).await
    }

    /// The time of each room's latest event, in the same order.
    pub(crate) async fn last_active(&self, rooms: &[RoomId]) -> Result<Vec<u64>, Error> {
        self.node.reader().last_active(rooms).await
    }

    pub(crate) async fn delete_drafts(&self, room: RoomId, users: &[UserId]) -> Result<(), Error> {
        let keys: Vec<Key> = users.iter().map(|user| DraftRow::key_of(*user, room)).collect();
        self.delete_time_stamped(&keys).await
    }

    /// Deletes rows whose stamps are times, also those that a wrong clock stamped in the future.
    pub(crate) async fn delete_time_stamped(&self, keys: &[Key]) -> Result<(), Error> {
        for keys in keys.chunks(ROWS_PER_CALL) {
            let ranges: Vec<Range> = keys.iter().cloned().map(Range::one).collect();
            let stored = self.records().scan_all(ranges).await?;
            let mut deletions = Vec::new();
            for (key, rows) in keys.iter().zip(stored) {
                let latest = now_ms().max(rows.first().map_or(0, |row| row.stamp));
                deletions.push(Write::delete(key.clone(), latest + SESSION_STAMP_LEAD_MS));
            }
            self.records().put_many(deletions).await?;
        }
        Ok(())
    }

    pub(crate) async fn is_disabled(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.records().get(DisabledAccount::key_of(user)).await?.is_some())
    }

    pub(crate) async fn is_bot(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.records().get(BotRecord::key_of(&user)).await?.is_some())
    }

    /// Whether the account was erased, or was a bot until it was deleted.
    pub(crate) async fn is_deleted_account(&self, user: UserId) -> Result<bool, Error> {
        let disabled = self.records().fetch::<DisabledAccount>(DisabledAccount::key_of(user)).await?;
        let Some((row, _)) = disabled else { return Ok(false) };
        Ok(row.deleted_bot || self.is_erased(user).await?)
    }

    /// Whether the user's erasure has been requested, finished or not.
    pub(crate) async fn is_erased(&self, user: UserId) -> Result<bool, Error> {
        Ok(self.records().get(ErasureRow::key_of(user)).await?.is_some())
    }
}
