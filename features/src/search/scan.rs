//! Finds candidates without an index, in the recent history of the most active rooms.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use futures_util::future::try_join_all;
use schema::RoomId;
use schema::server::RoomState;
use search::{Condition, Lookup, Position};

use super::document::document_of;
use crate::Host;
use crate::platform::current::{edits, message_of};

const ROOMS_MAX: usize = 50;
/// Shared between the rooms.
pub const EVENTS_MAX: u64 = 5_000;
pub(crate) const EVENTS_PER_READ: u64 = 256;
const ROOMS_AT_ONCE: usize = 8;

struct Room {
    room: RoomId,
    head: u64,
    at: u64,
}

/// The user's own rooms come before the lookup's other channels.
async fn most_active(host: &Host, joined: &[RoomState], lookup: &Lookup) -> Result<Vec<Room>, store::Error> {
    let mut rooms: Vec<Room> = joined.iter().map(|&RoomState { room, head, at, .. }| Room { room, head, at }).collect();
    rooms.sort_by_key(|room| Reverse(room.at));
    if joined.len() < ROOMS_MAX {
        let others: Vec<RoomId> = lookup.rooms.iter().copied().map(RoomId).filter(|id| joined.iter().all(|own| own.room != *id)).collect();
        for chunk in others.chunks(ROOMS_MAX) {
            let reads: Vec<_> = chunk.iter().map(|room| host.cached_room(*room)).collect();
            let views = try_join_all(reads).await?;
            rooms.extend(chunk.iter().zip(views).filter_map(|(&room, view)| view.map(|view| Room { room, head: view.head, at: view.at })));
        }
        rooms[joined.len()..].sort_by_key(|room| Reverse(room.at));
    }
    rooms.truncate(ROOMS_MAX);
    Ok(rooms)
}

pub async fn candidates(host: &Host, joined: &[RoomState], lookup: &Lookup, condition: &Condition) -> Result<Vec<Position>, store::Error> {
    let mut rooms = most_active(host, joined, lookup).await?;
    // Short rooms first, so that they leave their unused share to the others.
    rooms.sort_by_key(|room| room.head);
    let mut budget = EVENTS_MAX;
    let mut rooms_left = rooms.len() as u64;
    let mut found = Vec::new();
    for chunk in rooms.chunks(ROOMS_AT_ONCE) {
        let mut scans = Vec::new();
        for room in chunk {
            let depth = room.head.min(budget / rooms_left);
            (budget, rooms_left) = (budget - depth, rooms_left - 1);
            scans.push(scan_room(host, room, depth, lookup, condition));
        }
        found.extend(try_join_all(scans).await?.concat());
    }
    Ok(lookup.newest(found))
}

/// Reads backwards, so that an edit is known before its message.
async fn scan_room(host: &Host, room: &Room, depth: u64, lookup: &Lookup, condition: &Condition) -> Result<Vec<Position>, store::Error> {
    let first = room.head + 1 - depth;
    let mut last = room.head;
    let mut later_edits = HashMap::<u64, String>::new();
    let mut found = Vec::new();
    while last >= first {
        let from = first.max((last + 1).saturating_sub(EVENTS_PER_READ));
        let events = host.surviving_events_unchecked(room.room, from, last).await?;
        for (target, text) in edits(events.iter().map(Arc::as_ref)) {
            later_edits.entry(target).or_insert_with(|| text.to_owned());
        }
        let messages = events.iter().filter_map(|event| message_of(event, later_edits.remove(&event.seq).as_deref()));
        let messages = messages.filter(|message| message.text != schema::ciphertext::PLACEHOLDER);
        let documents = messages.map(|message| document_of(&message, 0)).filter(lookup.filter());
        found.extend(documents.filter(|document| condition.holds(document)).map(|document| document.position));
        last = from - 1;
    }
    Ok(found)
}
