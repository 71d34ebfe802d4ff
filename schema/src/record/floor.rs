//! A room's floor, and the little that remains of the events at or below it.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{AuthorSpan, EXPIRED_REASON, Key, Record, Table};
use crate::{Cmid, Event, EventBody, RoomId, UserId};

/// A room's latest `history_dropped` event, whose seq is the stamp. It shares the partition of the `RoomRow`, so that one read finds both.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomFloor {
    pub room: RoomId,
    /// The floor: no message at or below this seq remains.
    pub through: u64,
    /// The number of messages up to `through`.
    pub ordinal: u64,
    /// The seq and time of the event.
    pub seq: u64,
    pub at: u64,
}

impl RoomFloor {
    pub fn key_of(room: RoomId) -> Key {
        Key::new(Table::Rooms, &[room.as_bytes()], &[b"floor"])
    }

    /// The floor that the event sets.
    pub fn of(event: &Event) -> Option<Self> {
        let EventBody::HistoryDropped { through, ordinal, .. } = event.body else { return None };
        Some(Self { room: event.room, through, ordinal, seq: event.seq, at: event.at })
    }
}

impl Record for RoomFloor {
    const TABLE: Table = Table::Rooms;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room)
    }
}

/// Any event that no other code describes.
const OTHER: u64 = 0;
/// A message that was deleted before the floor passed it.
const DELETED_MESSAGE: u64 = 1;
/// A message that the floor itself removed.
const DROPPED_MESSAGE: u64 = 2;
/// An event that keeps its history row. A higher code is a deletion, and the difference is the distance to its target.
const KEPT: u64 = 3;
const CHUNKS_PER_PARTITION: u64 = 4_096;

/// Describes one chunk of dropped events in about a byte each, which is enough to serve a contiguous history with exact ordinals and
/// all deletions. The stamp is the last seq that it describes, which may lie above the floor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DroppedEvents {
    pub room: RoomId,
    /// Covers the seqs `chunk * EVENTS + 1 ..= (chunk + 1) * EVENTS`.
    pub chunk: u64,
    /// The number of messages before the chunk.
    pub ordinal: u64,
    /// One for each event.
    pub codes: Vec<u64>,
    /// The seq and time of each kept event and of the last one, ascending, and of the first one if events share a time. Other events are
    /// dated just before the next of these, but not before the previous one.
    pub times: Vec<(u64, u64)>,
    /// By seq: the ids that an import needs to recognise its messages, and the authors of deletions other than expiry.
    pub identities: Vec<(u64, Cmid, Option<UserId>)>,
}

impl DroppedEvents {
    /// Part of the stored format.
    pub const EVENTS: u64 = AuthorSpan::EVENTS;

    pub fn chunk_of(seq: u64) -> u64 {
        seq.saturating_sub(1) / Self::EVENTS
    }

    pub fn key_of(room: RoomId, chunk: u64) -> Key {
        chunk_key(room, b"e", chunk)
    }

    /// Describes `events`, which must be contiguous and lie in this chunk. Replaces what was described from their first seq on.
    pub fn append(&mut self, events: &[Arc<Event>]) {
        let Some(first) = events.first().map(|event| event.seq) else { return };
        self.codes.truncate(((first - 1) % Self::EVENTS) as usize);
        self.times.retain(|(seq, _)| *seq < first);
        self.identities.retain(|(seq, ..)| *seq < first);
        let mut ordinal = self.ordinal + self.codes.iter().filter(|code| is_message(**code)).count() as u64;
        let has_equal_times = events.windows(2).any(|pair| pair[0].at == pair[1].at);
        for (index, event) in events.iter().enumerate() {
            self.codes.push(match &event.body {
                body if body.outlives_floor() => KEPT,
                EventBody::Delete { target, .. } => KEPT + event.seq - target,
                EventBody::Message(_) => DROPPED_MESSAGE,
                _ if event.ordinal > ordinal => DELETED_MESSAGE,
                _ => OTHER,
            });
            ordinal = event.ordinal;
            if event.body.outlives_floor() || index + 1 == events.len() || (index == 0 && has_equal_times) {
                self.times.push((event.seq, event.at));
            }
            self.identities.extend(identity(event));
        }
    }

    /// The seqs of the messages, each with whether the floor itself removed it.
    pub fn messages(&self) -> impl Iterator<Item = (u64, bool)> {
        self.coded().filter(|(_, code)| is_message(*code)).map(|(seq, code)| (seq, code == DROPPED_MESSAGE))
    }

    /// Each seq with the placeholder for its event, or with `None` if the event keeps its history row.
    pub fn placeholders(&self) -> impl Iterator<Item = (u64, Option<Event>)> {
        let mut ordinal = self.ordinal;
        self.coded().map(move |(seq, code)| {
            ordinal += u64::from(is_message(code));
            (seq, (code != KEPT).then(|| self.placeholder(seq, ordinal, code)))
        })
    }

    fn coded(&self) -> impl Iterator<Item = (u64, u64)> {
        (self.chunk * Self::EVENTS + 1..).zip(self.codes.iter().copied())
    }

    fn placeholder(&self, seq: u64, ordinal: u64, code: u64) -> Event {
        let (earlier, later) = self.times.split_at(self.times.partition_point(|(other, _)| *other < seq));
        let previous_at = earlier.last().map_or(0, |(_, at)| *at);
        let at = later.first().map_or(0, |(other, at)| at.saturating_sub(other - seq).max(previous_at).min(*at));
        let identity = self.identities.binary_search_by_key(&seq, |(other, ..)| *other).ok().map(|index| self.identities[index]);
        let (_, cmid, user) = identity.unwrap_or((seq, Cmid(Uuid::from_u128(seq.into())), None));
        let body = match code.checked_sub(KEPT) {
            Some(distance) => EventBody::Delete { target: seq - distance, reason: identity.is_none().then(|| EXPIRED_REASON.to_owned()) },
            None => EventBody::Erased,
        };
        Event { room: self.room, seq, ordinal, at, user: user.unwrap_or(UserId::SYSTEM), cmid, body }
    }
}

impl Record for DroppedEvents {
    const TABLE: Table = Table::DroppedEvents;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room, self.chunk)
    }
}

fn is_message(code: u64) -> bool {
    matches!(code, DELETED_MESSAGE | DROPPED_MESSAGE)
}

fn identity(event: &Event) -> Option<(u64, Cmid, Option<UserId>)> {
    // Release 0.1.0 imported messages under version 4 ids, and a later import matches them by id and author.
    let may_be_old_import = event.cmid.0.get_version_num() == 4;
    let keeps_author = match &event.body {
        EventBody::Delete { reason, .. } => event.user != UserId::SYSTEM || reason.as_deref() != Some(EXPIRED_REASON),
        EventBody::Message(message) => may_be_old_import && message.origin.is_some(),
        EventBody::Erased => may_be_old_import,
        _ => false,
    };
    (keeps_author || event.cmid.is_imported()).then_some((event.seq, event.cmid, keeps_author.then_some(event.user)))
}

fn chunk_key(room: RoomId, kind: &[u8], chunk: u64) -> Key {
    Key::new(Table::DroppedEvents, &[room.as_bytes(), kind, &(chunk / CHUNKS_PER_PARTITION).to_be_bytes()], &[&chunk.to_be_bytes()])
}

/// Tells a retry of a dropped event from a new request, for one chunk of [`DroppedEvents`] and with the same stamp. The row is purged
/// once it lies further below the floor than a room searches.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DroppedRequests {
    pub room: RoomId,
    pub chunk: u64,
    /// The fingerprint of each event's cmid.
    pub fingerprints: Vec<u64>,
    /// The users who may have an `AuthorSpan` for the chunk, ascending.
    pub users: Vec<UserId>,
}

impl DroppedRequests {
    pub fn key_of(room: RoomId, chunk: u64) -> Key {
        chunk_key(room, b"r", chunk)
    }

    /// Part of the stored format. A collision refuses a new request; it cannot cause a duplicate.
    pub fn fingerprint(cmid: Cmid) -> u64 {
        let (high, low) = cmid.0.as_u64_pair();
        high.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ low
    }

    /// Like [`DroppedEvents::append`].
    pub fn append(&mut self, events: &[Arc<Event>]) {
        let Some(first) = events.first().map(|event| event.seq) else { return };
        self.fingerprints.truncate(((first - 1) % DroppedEvents::EVENTS) as usize);
        for event in events {
            self.fingerprints.push(Self::fingerprint(event.cmid));
            self.users.push(if let EventBody::Member { user, .. } = event.body { user } else { event.user });
        }
        self.users.sort_unstable();
        self.users.dedup();
    }
}

impl Record for DroppedRequests {
    const TABLE: Table = Table::DroppedEvents;
    codec!();
    fn key(&self) -> Key {
        Self::key_of(self.room, self.chunk)
    }
}

/// Marks that every room whose messages expired before floors existed has a sweep scheduled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FloorBackfill {
    pub finished_at: u64,
}

impl Record for FloorBackfill {
    const TABLE: Table = Table::DroppedEvents;
    codec!();
    fn key(&self) -> Key {
        Key::new(Self::TABLE, &[b"backfill"], &[])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_of_events_with_equal_times_keep_that_time() {
        let room = RoomId::default();
        let event = |seq| Event { room, seq, ordinal: 0, at: 500, user: UserId::SYSTEM, cmid: Cmid::default(), body: EventBody::Erased };
        let mut dropped = DroppedEvents { room, ..DroppedEvents::default() };
        dropped.append(&[1, 2, 3].map(event).map(Arc::new));
        let times: Vec<u64> = dropped.placeholders().filter_map(|(_, event)| Some(event?.at)).collect();
        assert_eq!(times, [500; 3]);
    }
}
