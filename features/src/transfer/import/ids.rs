//! Pure. Ids derived from the source, so that every run finds what earlier runs created. They are stored data and must never change.

use schema::{Cmid, RoomId, UserId};
use uuid::Uuid;

use crate::derive_cmid;

fn hash(parts: &[&[u8]]) -> Uuid {
    uuid::Builder::from_random_bytes(*derive_cmid(parts).as_bytes()).into_uuid()
}

pub fn workspace(key: &str) -> RoomId {
    RoomId(hash(&[b"import workspace", key.as_bytes()]))
}

pub fn channel(workspace: &str, key: &str) -> RoomId {
    RoomId(hash(&[b"import room", workspace.as_bytes(), key.as_bytes()]))
}

pub fn group(namespace: &str, key: &str) -> RoomId {
    RoomId(hash(&[b"import group", namespace.as_bytes(), key.as_bytes()]))
}

pub fn author(namespace: &str, key: &str) -> UserId {
    UserId(hash(&[b"import author", namespace.as_bytes(), key.as_bytes()]))
}

pub fn message(room: RoomId, key: &str) -> Cmid {
    Cmid::imported(hash(&[b"import message", room.as_bytes(), key.as_bytes()]).into_bytes())
}

/// A further event of a message, such as a reaction.
pub(crate) fn related(message: Cmid, what: &str) -> Cmid {
    Cmid::imported(hash(&[message.as_bytes(), what.as_bytes()]).into_bytes())
}

/// What takes the place of a thread's root that was not imported.
pub(crate) fn stand_in(root: Cmid) -> Cmid {
    related(root, "stand-in")
}

/// A further message with the same identity, counted from 2.
pub(crate) fn occurrence(first: Cmid, number: u32) -> Cmid {
    related(first, &format!("occurrence {number}"))
}

/// The id that release 0.1.0 gave a line.
pub(crate) fn released_line(import: &str, line: u64) -> Cmid {
    Cmid(hash(&[b"import line", import.as_bytes(), &line.to_be_bytes()]))
}

/// The edit of a message that follows its edit with the seq `previous`, or 0.
pub fn edit(message: Cmid, previous: u64) -> Cmid {
    related(message, &format!("edit {previous}"))
}

/// A part of a split message, counted from 0.
pub fn part(message: Cmid, index: usize) -> Cmid {
    related(message, &format!("part {}", index + 1))
}
