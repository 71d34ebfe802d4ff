//! Fetches the facts that a room's decisions need, off the room's hot path.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use schema::record::{DroppedRequests, RequestKey, User};
use schema::{Cmid, Event, RoomId};
use store::{Records, RecordsExt};

use super::core::{Fact, Need};
use crate::history::{Confirmation, Reader};

fn moved_error() -> store::Error {
    store::Error::Unknown("room moved to another node".into())
}

/// How long a lookup for a room that has lost its slot waits for the room to be told that it moved.
const MOVED_WAIT: Duration = Duration::from_secs(2);
const SEARCH_CHUNK_EVENTS: u64 = 500;

pub async fn fetch_fact(reader: &Reader, records: &dyn Records, room: RoomId, need: Need) -> Result<Fact, store::Error> {
    match need {
        Need::WorkspaceMembers { workspace, users } => {
            // A negative result causes a permanent rejection, so it needs a fresh ownership confirmation by the workspace's owner.
            let are_members = reader.are_members(workspace, &users, Confirmation::Recent).await?
                || reader.are_members(workspace, &users, Confirmation::Now).await?;
            Ok(Fact::WorkspaceMembers { workspace, users, are_members })
        }
        // Confirms the grant that the slot is served under. A room of an older grant is told that it moved before it gets this fact.
        Need::Ownership => {
            if !reader.is_confirmed_local(room).await? {
                // The table names another owner. During the wait the room reroutes its requests there, so no client sees this error.
                tokio::time::sleep(MOVED_WAIT).await;
                return Err(moved_error());
            }
            Ok(Fact::Ownership)
        }
        Need::Workspace { workspace, user } => {
            let (access, is_workspace) = reader.workspace(workspace, user).await?;
            Ok(Fact::Workspace { access, is_workspace })
        }
        Need::Target { seq } => {
            let event = reader.events(room, seq, seq).await?.pop();
            let is_silent = event.as_ref().is_some_and(|e| e.is_silent_message());
            let author = event.filter(|e| e.body.is_message()).map(|e| e.user);
            Ok(Fact::Target { seq, author, is_silent })
        }
        Need::Reactions { target, user } => Ok(Fact::Reactions(super::reactions::of_user(reader, records, room, target, user).await?)),
        Need::Accounts { users } => {
            let known = try_join_all(users.iter().map(|user| records.get(User::key_of(*user)))).await?.iter().all(Option::is_some);
            Ok(Fact::Accounts { users, known })
        }
        Need::Search { upto, user, cmid, by_key: true, .. } => {
            // An event whose key row is not projected yet is still in the tail.
            let found = reader.find_in_local_tail(room, cmid).ok_or_else(moved_error)?;
            if found.is_some() {
                return Ok(Fact::Searched { upto, found, prev_found: false });
            }
            let row = records.fetch::<RequestKey>(RequestKey::key_of(room, user, cmid)).await?;
            let found = match row {
                // Below the floor the event is a placeholder, which has only its position.
                Some((RequestKey { seq, at, .. }, _)) => {
                    reader.events(room, seq, seq).await?.pop().map(|event| Arc::new(Event { user, cmid, at, ..Event::clone(&event) }))
                }
                None => None,
            };
            Ok(Fact::Searched { upto, found, prev_found: false })
        }
        Need::Search { from, upto, cmid, prev, .. } => search(reader, room, from, upto, cmid, prev).await,
    }
}

async fn search(reader: &Reader, room: RoomId, from: u64, upto: u64, cmid: Cmid, prev: Option<Cmid>) -> Result<Fact, store::Error> {
    let mut found: Option<Arc<Event>> = None;
    let mut prev_found: bool = false;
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
    // The floor is read last, so that it covers every placeholder above. A room's first event is never dropped.
    let first = from.max(2);
    let floor = reader.floor(room).await?.through;
    if first <= floor.min(upto) && found.as_ref().is_none_or(|event| event.seq <= floor && !event.body.outlives_floor()) {
        let Some(dropped) = reader.dropped_fingerprints(room, first, floor.min(upto)).await? else { return Ok(Fact::BelowFloor) };
        if found.is_some() || dropped.contains(&DroppedRequests::fingerprint(cmid)) {
            return Ok(Fact::BelowFloor);
        }
        prev_found |= prev.is_some_and(|prev| dropped.contains(&DroppedRequests::fingerprint(prev)));
    }
    Ok(Fact::Searched { upto, found, prev_found })
}
