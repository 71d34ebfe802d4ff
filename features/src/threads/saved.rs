//! Saved messages: a user's private list of references.

use std::collections::HashSet;

use schema::error::RequestError;
use schema::rest::SavedMessages;
use schema::{ErrorCode, RoomId, UserId};

use super::{Threads, rows};
use crate::now_ms;
use crate::platform::current;

const SAVED_MAX: usize = 5_000;
/// How many of the oldest entries a full list checks for messages that are gone.
const PRUNE_MAX: usize = 500;

fn references(entries: &[(RoomId, u64, u64)]) -> Vec<(RoomId, u64)> {
    entries.iter().map(|(room, seq, _)| (*room, *seq)).collect()
}

impl Threads {
    pub async fn save(&self, user: UserId, room: RoomId, seq: u64) -> Result<(), RequestError> {
        if current::visible(&self.host, user, &[(room, seq)]).await?.is_empty() {
            return Err(ErrorCode::NotFound.into());
        }
        let gone = self.prunable(user).await?;
        let list = rows::update(&self.host, rows::saved(user), |list| {
            list.messages.retain(|(room, seq, _)| !gone.contains(&(*room, *seq)));
            if list.messages.len() < SAVED_MAX && !references(&list.messages).contains(&(room, seq)) {
                let at = now_ms().max(list.messages.first().map_or(0, |(_, _, latest)| latest + 1));
                list.messages.insert(0, (room, seq, at));
            }
        })
        .await?;
        if !references(&list.messages).contains(&(room, seq)) {
            return Err(RequestError::new(ErrorCode::TooLong, format!("you can save at most {SAVED_MAX} messages; remove some first")));
        }
        self.host.signal_user(user, "saved", "");
        Ok(())
    }

    /// Old entries of a full list that the user can no longer see, and therefore cannot remove.
    async fn prunable(&self, user: UserId) -> Result<HashSet<(RoomId, u64)>, RequestError> {
        let entries = rows::load(&self.host, rows::saved(user)).await?.messages;
        let oldest = references(entries.get(SAVED_MAX - PRUNE_MAX..SAVED_MAX).unwrap_or_default());
        let mut gone: HashSet<(RoomId, u64)> = oldest.iter().copied().collect();
        for message in current::visible(&self.host, user, &oldest).await? {
            gone.remove(&(message.room, message.seq));
        }
        Ok(gone)
    }

    pub async fn unsave(&self, user: UserId, room: RoomId, seq: u64) -> Result<(), RequestError> {
        rows::update(&self.host, rows::saved(user), |list| list.messages.retain(|entry| (entry.0, entry.1) != (room, seq))).await?;
        self.host.signal_user(user, "saved", "");
        Ok(())
    }

    /// `before` is a time of saving. A page is short if some of its messages are deleted or no longer accessible.
    pub async fn saved(&self, user: UserId, before: Option<u64>, limit: usize) -> Result<SavedMessages, RequestError> {
        let mut entries = rows::load(&self.host, rows::saved(user)).await?.messages;
        entries.retain(|(_, _, at)| before.is_none_or(|before| *at < before));
        let cursor = entries.get(limit).map(|(_, _, at)| (at + 1).to_string());
        entries.truncate(limit);
        Ok(SavedMessages { messages: current::visible(&self.host, user, &references(&entries)).await?, cursor })
    }

    pub async fn saved_in(&self, user: UserId, room: RoomId) -> Result<Vec<u64>, RequestError> {
        let entries = rows::load(&self.host, rows::saved(user)).await?.messages;
        Ok(entries.iter().filter(|entry| entry.0 == room).map(|entry| entry.1).collect())
    }
}
