//! Reads what open rooms need: the policy for viewers, and the names of authors.

use std::collections::BTreeSet;

use schema::access::RoomAccess;
use schema::record::{RoomAccessRow, RoomRow, RoomTombstone, User};
use schema::viewer::Author;
use schema::{Event, EventBody, RoomId, UserId};
use store::records::decode;
use store::{Error, Range, Records};

use super::Reader;

impl Reader {
    /// The room's current policy for viewers. A missing or deleted room is closed.
    pub async fn access(&self, room: RoomId) -> Result<RoomAccess, Error> {
        Ok(self.access_with_seq(room).await?.1)
    }

    /// Like [`Self::access`], with the seq of the event that set it, or 0 if none did.
    pub(crate) async fn access_with_seq(&self, room: RoomId) -> Result<(u64, RoomAccess), Error> {
        let tail = self.tail_outline(room).await?;
        if let Some(changed) = tail.iter().rev().find_map(|event| Some((event.seq, access_after(event)?))) {
            return Ok(changed);
        }
        let rows = self.records.scan(Range::all(RoomRow::key_of(room), 5)).await?;
        if let Some(tombstone) = rows.iter().find(|row| row.key == RoomTombstone::key_of(room)) {
            return Ok((tombstone.stamp, RoomAccess::default()));
        }
        match rows.iter().find(|row| row.key == RoomAccessRow::key_of(room)) {
            Some(row) => Ok((row.stamp, decode::<RoomAccessRow>(row)?.access)),
            None => Ok((0, RoomAccess::default())),
        }
    }

    /// The names of the authors of the messages among `events`.
    pub(crate) async fn authors_of(&self, events: &[Event]) -> Result<Vec<Author>, Error> {
        let users: BTreeSet<UserId> = events.iter().filter(|event| event.body.is_message()).map(|event| event.user).collect();
        read_authors(&*self.records, users).await
    }
}

/// The policy that the event puts in force, if it changes it.
pub(crate) fn access_after(event: &Event) -> Option<RoomAccess> {
    match event.body {
        EventBody::AccessChanged(access) => Some(access),
        EventBody::RoomDeleted { .. } => Some(RoomAccess::default()),
        _ => None,
    }
}

/// Reads display names in one store call. Users without an account are omitted.
pub(crate) async fn read_authors(records: &dyn Records, users: impl IntoIterator<Item = UserId>) -> Result<Vec<Author>, Error> {
    let (system, users): (Vec<UserId>, Vec<UserId>) = users.into_iter().partition(|user| *user == UserId::SYSTEM);
    let system = system.first().map(|user| Author { user: *user, name: UserId::SYSTEM_NAME.to_owned() });
    let ranges: Vec<Range> = users.into_iter().map(|user| Range::one(User::key_of(user))).collect();
    if ranges.is_empty() {
        return Ok(Vec::from_iter(system));
    }
    let author = |user: User| Author { user: user.id, name: if user.display.is_empty() { user.name } else { user.display } };
    records.scan_all(ranges).await?.iter().flatten().map(|row| decode::<User>(row).map(author)).chain(system.map(Ok)).collect()
}
