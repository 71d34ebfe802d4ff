//! Resolves `has:pin` and `is:saved` from the store, so that pinning and saving need no index write.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::try_join_all;
use schema::record::SavedMessagesRow;
use schema::{RoomId, UserId};
use search::{Condition, Expression, Filter};
use uuid::Uuid;

use crate::Host;
use crate::platform::rows;

const ROOMS_AT_ONCE: usize = 32;
const PINS_PER_ROOM_MAX: usize = 1_000;

type Messages = BTreeSet<(Uuid, u64)>;

pub async fn resolve(host: &Host, user: UserId, rooms: &[RoomId], query: &mut Expression) -> Result<(), store::Error> {
    for filter in [Filter::Pinned, Filter::Saved] {
        let uses: Vec<&mut Filter> = query.filters_mut().into_iter().filter(|used| **used == filter).collect();
        if !uses.is_empty() {
            let messages = Arc::new(if filter == Filter::Pinned { pinned(host, rooms).await? } else { saved(host, user).await? });
            uses.into_iter().for_each(|used| *used = Filter::Resolved(Condition::Messages(messages.clone())));
        }
    }
    Ok(())
}

async fn pinned(host: &Host, rooms: &[RoomId]) -> Result<Messages, store::Error> {
    let mut messages = Messages::new();
    for chunk in rooms.chunks(ROOMS_AT_ONCE) {
        let reads: Vec<_> = chunk.iter().map(|room| host.pinned_seqs_unchecked(*room, PINS_PER_ROOM_MAX)).collect();
        let pins = try_join_all(reads).await?;
        for (room, seqs) in chunk.iter().zip(pins) {
            messages.extend(seqs.into_iter().map(|seq| (room.0, seq)));
        }
    }
    Ok(messages)
}

async fn saved(host: &Host, user: UserId) -> Result<Messages, store::Error> {
    let row = rows::load(host, SavedMessagesRow { user, messages: Vec::new() }).await?;
    Ok(row.messages.into_iter().map(|(room, seq, _)| (room.0, seq)).collect())
}
