//! A user's thread list: one conditional row, and the updates that replies have left beside it with plain writes.
//!
//! Readers apply the updates in memory. The user's own changes merge them into the row and then delete them. A deletion carries the
//! stamp of the update that was read, so it never removes a later one.

use schema::record::{Record, ThreadMarker, ThreadUpdate};
use schema::{RoomId, UserId};
use store::{Error, Range, Write};

use super::{markers, rows};
use crate::Host;

const PAGE: usize = 500;
/// Listing merges the updates once there are more than this.
const UNMERGED_MAX: usize = 100;

/// The user's markers, followed threads first and by activity.
pub async fn load(host: &Host, user: UserId) -> Result<Vec<ThreadMarker>, Error> {
    // Updates are read first, because a merge moves them into the row.
    let updates = updates(host, user).await?;
    if updates.len() > UNMERGED_MAX {
        // A read-only store can still list.
        if let Ok(merged) = merge(host, user, &updates, |_| {}).await {
            return Ok(merged);
        }
    }
    let mut threads = rows::load(host, rows::followed(user)).await?.threads;
    markers::apply(&mut threads, &updates);
    Ok(threads)
}

/// The user's read marker in the thread, or 0.
pub async fn read_seq(host: &Host, user: UserId, room: RoomId, root: u64) -> Result<u64, Error> {
    let key = |is_personal| ThreadUpdate::key_of(user, room, root, is_personal);
    let updates = rows::list_all(host, Range::all(key(false), PAGE).from(key(false).sort).to(Range::one(key(true)).to)).await?;
    let mut threads = rows::load(host, rows::followed(user)).await?.threads;
    markers::apply(&mut threads, &updates);
    Ok(markers::position(&threads, room, root).map_or(0, |index| threads[index].read))
}

pub async fn change(host: &Host, user: UserId, edit: impl Fn(&mut Vec<ThreadMarker>) + Send + Sync) -> Result<(), Error> {
    let updates = updates(host, user).await?;
    merge(host, user, &updates, edit).await.map(drop)
}

/// Marks the user's threads in a room as read up to `head`, except those with the given roots.
pub(crate) async fn mark_room_read(
    host: &Host,
    user: UserId,
    room: RoomId,
    head: u64,
    except: &std::collections::HashSet<u64>,
) -> Result<(), Error> {
    let is_due = |marker: &ThreadMarker| marker.room == room && marker.read < marker.last.min(head) && !except.contains(&marker.root);
    if load(host, user).await?.iter().any(is_due) {
        change(host, user, |markers| markers.iter_mut().filter(|marker| is_due(marker)).for_each(|marker| marker.read = head)).await?;
        host.signal_user(user, "threads", "");
    }
    Ok(())
}

/// Records new replies in their followers' lists.
pub async fn record(host: &Host, updates: &[ThreadUpdate]) -> Result<(), Error> {
    for page in updates.chunks(PAGE) {
        host.records().put_many(page.iter().map(|update| Write::put(update, update.last)).collect()).await?;
    }
    Ok(())
}

pub async fn updates(host: &Host, user: UserId) -> Result<Vec<ThreadUpdate>, Error> {
    rows::list_all(host, Range::all(ThreadUpdate::key_of(user, RoomId::default(), 0, false), PAGE)).await
}

pub(crate) async fn delete_updates(host: &Host, updates: &[ThreadUpdate]) -> Result<(), Error> {
    for page in updates.chunks(PAGE) {
        host.records().put_many(page.iter().map(|update| Write::delete(update.key(), update.last)).collect()).await?;
    }
    Ok(())
}

async fn merge(
    host: &Host,
    user: UserId,
    updates: &[ThreadUpdate],
    edit: impl Fn(&mut Vec<ThreadMarker>) + Send + Sync,
) -> Result<Vec<ThreadMarker>, Error> {
    let merged = rows::update(host, rows::followed(user), |list| {
        markers::apply(&mut list.threads, updates);
        edit(&mut list.threads);
    })
    .await?;
    delete_updates(host, updates).await?;
    Ok(merged.threads)
}
