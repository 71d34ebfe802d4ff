//! Pure. The final membership and settings rows that a room's events produce, in whatever order the events are applied.
//!
//! Only final rows may be written again. A database forgets old deletions, so replaying a join would bring a removed member back.

use std::collections::BTreeMap;

use schema::record::{Key, MemberRow, Record, RoomFloor, RoomListEntry, Table};
use schema::{Event, RoomId, UserId};
use store::{Row, Write};

use crate::projector::member;

#[derive(Default)]
pub struct State(BTreeMap<Key, Write>);

impl State {
    pub fn apply(&mut self, event: &Event) {
        let mut writes = Vec::new();
        member::rows(event, &mut writes);
        for write in writes {
            if self.0.get(&write.key).is_none_or(|known| known.stamp < write.stamp) {
                self.0.insert(write.key.clone(), write);
            }
        }
    }

    pub fn get<R: Record>(&self, key: &Key) -> Option<R> {
        R::decode_row(self.0.get(key)?.value.as_ref()?).ok()
    }

    pub fn floor(&self, room: RoomId) -> u64 {
        self.get::<RoomFloor>(&RoomFloor::key_of(room)).map_or(0, |floor| floor.through)
    }

    pub fn members(&self) -> Vec<MemberRow> {
        self.0.keys().filter(|key| key.table == Table::Members).filter_map(|key| self.get(key)).collect()
    }

    /// Whether the stored row comes from an event that was not applied.
    pub fn is_behind(&self, row: &Row) -> bool {
        self.0.get(&row.key).is_none_or(|write| write.stamp < row.stamp)
    }

    /// All rows except the memberships of `users`.
    pub(crate) fn rows_without(&self, room: RoomId, users: &[UserId]) -> Vec<Write> {
        let mut rows = self.0.clone();
        for user in users {
            rows.remove(&MemberRow::key_of(room, *user));
            rows.remove(&RoomListEntry::key_of(*user, room));
        }
        rows.into_values().collect()
    }
}
