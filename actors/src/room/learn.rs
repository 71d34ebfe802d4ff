//! Finds out what a room's decision needs to know, off its hot path.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use schema::record::{RequestKey, User};
use schema::{Cmid, Event, RoomId};
use store::RecordsExt;

use super::core::{Fact, Need};
use crate::history::{Reader, Sure};

/// The slot is served elsewhere since.
fn moved() -> store::Error {
    store::Error::Unknown("room moved to another node".into())
}

/// For a room that the table has given away, until it is told so.
const MOVED_WITHIN: Duration = Duration::from_secs(2);
/// Events of one read of a search.
const CHUNK: u64 = 500;

pub async fn learn(reader: &Reader, room: RoomId, need: Need) -> Result<Fact, store::Error> {
    match need {
        Need::Colleagues { workspace, users } => {
            // Refused for good if they are not: whoever has the workspace has to be sure then.
            let are =
                reader.are_members(workspace, &users, Sure::Lately).await? || reader.are_members(workspace, &users, Sure::Now).await?;
            Ok(Fact::Colleagues { workspace, users, are })
        }
        // By the grant that the slot is served by: a room of an older one is told that it has moved before it learns this.
        Need::Ours => {
            if !reader.is_ours_now(room).await? {
                // The table has another owner: what was asked of the room goes there with it, and nobody hears of this.
                tokio::time::sleep(MOVED_WITHIN).await;
                return Err(moved());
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
            // What the key's record does not know yet is in the tail.
            let found = reader.tail_here(room).ok_or_else(moved)?.into_iter().find(|e| e.cmid == cmid);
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
        let end = upto.min(next + CHUNK - 1);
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
