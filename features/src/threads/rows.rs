//! Reads and updates rows that count as empty while they do not exist.

use schema::record::{FollowedThreadsRow, Record, SavedMessagesRow, ThreadFollowersRow, ThreadRow};
use schema::{RoomId, UserId};
use store::{Error, Expect, Put, RecordsExt};

use crate::Host;

const ATTEMPTS_MAX: usize = 64;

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

/// The stored row with the key of `empty`, or else `empty`.
pub async fn load<R: Record>(host: &Host, empty: R) -> Result<R, Error> {
    let stored = host.records().fetch::<R>(empty.key()).await?;
    Ok(stored.map_or(empty, |(row, _)| row))
}

/// Applies `change` by compare-and-set, and returns the resulting row.
pub async fn update<R: Record + Clone + PartialEq>(host: &Host, empty: R, change: impl Fn(&mut R) + Send) -> Result<R, Error> {
    for _ in 0..ATTEMPTS_MAX {
        let (before, expect) = match host.records().fetch::<R>(empty.key()).await? {
            Some((row, version)) => (row, Expect::Version(version)),
            None => (empty.clone(), Expect::Absent),
        };
        let mut row = before.clone();
        change(&mut row);
        if row == before || matches!(host.records().store(&row, expect).await?, Put::Done { .. }) {
            return Ok(row);
        }
    }
    Err(Error::Unknown("too many concurrent updates of one row".into()))
}
