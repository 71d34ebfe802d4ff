//! Reads and updates rows that count as empty while they do not exist.

use schema::record::{FollowedThreadsRow, Record, SavedMessagesRow, ThreadFollowersRow, ThreadRow};
use schema::{RoomId, UserId};
use store::Error;

use crate::Host;
pub(super) use crate::platform::rows::list_all;
pub use crate::platform::rows::load;

pub fn thread(room: RoomId, root: u64) -> ThreadRow {
    ThreadRow { room, root, ..ThreadRow::default() }
}

pub fn followers(room: RoomId, root: u64) -> ThreadFollowersRow {
    ThreadFollowersRow { room, root, ..ThreadFollowersRow::default() }
}

pub fn followed(user: UserId) -> FollowedThreadsRow {
    FollowedThreadsRow { user, threads: Vec::new() }
}

pub fn saved(user: UserId) -> SavedMessagesRow {
    SavedMessagesRow { user, messages: Vec::new() }
}

/// Returns the resulting row.
pub async fn update<R: Record + Clone + PartialEq>(host: &Host, empty: R, change: impl Fn(&mut R) + Send) -> Result<R, Error> {
    Ok(crate::platform::rows::edit(host, empty, change).await?.1)
}
