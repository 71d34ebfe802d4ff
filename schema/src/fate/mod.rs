//! What becomes of stored data on erasure, room deletion, retention and export.
//!
//! No match here has a wildcard, so a new table, event kind or event field does not compile until it declares its fate.
#![deny(clippy::wildcard_enum_match_arm)]

mod events;
mod prefixes;
mod tables;

/// A reason to remove data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Removal {
    /// The account of the user who wrote it is deleted.
    Erasure,
    RoomDeletion,
    /// It has exceeded the room's maximum age or timer.
    Retention,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The data does not belong to a user, a room or a message, as the case may be.
    Unrelated,
    /// The rows, or all their text, are removed.
    Removed,
    /// Ids, times and counts remain. They hold no text.
    IdsRemain,
    /// Text is removed, except for what this names.
    Keeps(&'static str),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TableFate {
    /// Whether rows can hold words that a user, moderator or application wrote.
    pub holds_text: bool,
    pub erasure: Fate,
    pub room_deletion: Fate,
    pub retention: Fate,
    /// The entry of the user's data export that has this data, if any.
    pub export: Option<&'static str>,
    /// What bounds the rows that one user can cause.
    pub limit: &'static str,
}
