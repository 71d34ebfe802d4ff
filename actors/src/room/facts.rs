//! Fetches the facts that a room's decisions need, off the room's hot path.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use schema::record::{RequestKey, User};
use schema::{Cmid, Event, RoomId};
use store::RecordsExt;

use super::core::{Fact, Need};
use crate::history::{Confirmation, Reader};

pub use crate::deprecated::room_facts::*;

fn moved_error() -> store::Error {
    store::Error::Unknown("room moved to another node".into())
}

/// How long a lookup for a room that has lost its slot waits for the room to be told that it moved.
const MOVED_WAIT: Duration = Duration::from_secs(2);
const SEARCH_CHUNK_EVENTS: u64 = 500;

pub async fn fetch_fact(reader: &Reader, room: RoomId, need: Need) -> Result<Fact, store::Error> {
    match need {
        Need::Colleagues { workspace, users } => {
            // A negative result causes a permanent rejection, so it needs a fresh ownership confirmation by the workspace's owner.
            let are = reader.are_members(workspace, &users, Confirmation::Lately).await?
                || reader.are_members(workspace, &users, Confirmation::Now).await?;
            Ok(Fact::Colleagues { workspace, users, are })
        }
        // Confirms the grant that the slot is served under. A room of an older grant is told that it moved before it gets this fact.
        Need::Ours => {
            if !reader.is_confirmed_local(room).await? {
                // The table names another owner. During the wait the room reroutes its requests there, so no client sees this error.
                tokio::time::sleep(MOVED_WAIT).await;
                return Err(moved_error());
            }
            Ok(Fact::Ours)
        }
        Need::Workspace { workspace, user } => {
            let (access, is_workspace) = reader.workspace(workspace, user).await?;
            Ok(Fact::Workspace { access, is_workspace })
        }
        Need::Target { seq } => {
            let event = reader.events(room, seq, seq).await?.pop();
            let author = event.filter(|e| e.body.is_message()).map(|e| e.user);
            Ok(Fact::Target { seq, author })
        }
        Need::Reactions { target, user } => Ok(Fact::Reactions(super::reactions::of_user(reader, room, target, user).await?)),
        Need::People { users } => {
            let known = try_join_all(users.iter().map(|user| reader.records.get(User::key_of(*user)))).await?.iter().all(Option::is_some);
            Ok(Fact::People { users, known })
        }
        Need::Search { upto, user, cmid, by_key: true, .. } => {
            // An event whose key row is not projected yet is still in the tail.
            let found = reader.local_tail(room).ok_or_else(moved_error)?.into_iter().find(|e| e.cmid == cmid);
            if found.is_some() {
                return Ok(Fact::Searched { upto, found, prev_found: false });
            }
            let row = reader.records.fetch::<RequestKey>(RequestKey::key_of(room, user, cmid)).await?;
            let found = match row {
                Some((row, _)) => reader.events(room, row.seq, row.seq).await?.pop(),
                None => None,
            };
            Ok(Fact::Searched { upto, found, prev_found: false })
        }
        Need::Search { from, upto, cmid, prev, .. } => search(reader, room, from, upto, cmid, prev).await,
    }
}

async fn search(reader: &Reader, room: RoomId, from: u64, upto: u64, cmid: Cmid, prev: Option<Cmid>) -> Result<Fact, store::Error> {
    let (mut found, mut prev_found): (Option<Arc<Event>>, bool) = (None, false);
    let mut next = from;
    while next <= upto && found.is_none() {
        let end = upto.min(next + SEARCH_CHUNK_EVENTS - 1);
        for event in reader.events(room, next, end).await? {
            prev_found |= Some(event.cmid) == prev;
            if event.cmid == cmid {
                found = Some(event);
            }
        }
        next = end + 1;
    }
    Ok(Fact::Searched { upto, found, prev_found })
}
