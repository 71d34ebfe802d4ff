//! What a batch of new replies means for the followers of their threads.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use futures_util::future::try_join_all;
use schema::mention::Mentions;
use schema::record::{ThreadFollowersRow, ThreadRow, ThreadUpdate};
use schema::{Event, RoomId, UserId};
use store::Error;

use super::following::{add_follower, members_among};
use super::{list, rows};
use crate::Host;

const UPDATES_BUFFERED: usize = 1_000;
const ROWS_AT_ONCE: usize = 64;
/// Events at most this far apart are read as one range, which is cheaper than a read for each.
const GAP_MAX: u64 = 32;

type Events = HashMap<u64, Arc<Event>>;

/// A thread before and after a batch, and its replies in that batch.
pub(super) struct Change {
    pub before: ThreadRow,
    pub after: ThreadRow,
    pub replies: Vec<Arc<Event>>,
}

impl Change {
    /// The earlier event that the other methods need: the root, or the reply before imported ones.
    fn needed_seq(&self) -> Option<u64> {
        let first = self.replies.first()?;
        if self.before.posted == 0 { Some(self.before.root) } else { first.origin().map(|_| self.before.last_seq) }
    }

    /// The users whom the replies involve, each with the seq as of which they follow. Replies involve both users of a direct room.
    fn involved(&self, events: &Events, pair: Option<(UserId, UserId)>) -> Vec<(UserId, u64)> {
        let mentioned = self.replies.iter().filter_map(|reply| Mentions::of(reply)).flat_map(|mentions| mentions.users);
        let root = events.get(&self.before.root).filter(|root| self.before.posted == 0 && root.body.is_message());
        let authors = self.replies.iter().map(|reply| (reply.user, reply.seq));
        let pair = pair.filter(|_| !self.replies.is_empty()).into_iter().flat_map(|(one, other)| [one, other]);
        mentioned.chain(root.map(|root| root.user)).chain(pair).map(|user| (user, 0)).chain(authors).collect()
    }

    /// The seq up to which the replies count as read because they are imported. 0 if they follow a live reply, which may be unread.
    fn imported_through(&self, events: &Events) -> u64 {
        let follows_live = events.get(&self.before.last_seq).is_some_and(|previous| !previous.cmid.is_imported());
        let last = self.replies.iter().take_while(|reply| reply.origin().is_some()).last();
        last.filter(|_| !follows_live).map_or(0, |last| last.seq)
    }

    fn updates(&self, followers: &[UserId], added: &[UserId], events: &Events) -> Vec<ThreadUpdate> {
        let Some(last) = self.replies.last() else { return Vec::new() };
        let ThreadRow { room, root, last_seq: previous, .. } = self.before;
        let imported = self.imported_through(events);
        let update_for = |&user: &UserId| {
            let own = self.replies.iter().rfind(|reply| reply.user == user).map_or(0, |reply| reply.seq).max(imported);
            let is_personal = own > 0 || added.contains(&user);
            ThreadUpdate { user, room, root, last: last.seq, at: last.sent_at(), previous, own, is_personal }
        };
        followers.iter().map(update_for).collect()
    }
}

/// Adds the users whom new replies involve, and moves each thread up in every follower's list. Returns the followers.
pub(super) async fn update_followers(host: &Host, room: RoomId, changes: &[Change]) -> Result<BTreeSet<UserId>, Error> {
    let needed: Vec<u64> = changes.iter().filter_map(Change::needed_seq).collect();
    let events = events_at(host, room, needed).await?;
    let empty: Vec<ThreadFollowersRow> = changes.iter().map(|change| rows::followers(room, change.before.root)).collect();
    let stored = rows::load_all(host, empty).await?;
    let pair = if room.is_direct() { host.cached_room(room).await?.and_then(|view| view.pair) } else { None };
    let involved: Vec<Vec<(UserId, u64)>> = changes.iter().map(|change| change.involved(&events, pair)).collect();
    let mut users: BTreeSet<UserId> = involved.iter().flatten().map(|(user, _)| *user).collect();
    users.extend(stored.iter().flat_map(|row| &row.following));
    // Viewers can reply but cannot follow. Listing them would fill the row, and erasure would not find them there.
    let members = BTreeSet::from_iter(members_among(host, room, &Vec::from_iter(users)).await?);
    let mut all_followers = BTreeSet::new();
    let mut updates = Vec::new();
    let mut joins = Vec::new();
    for ((change, stored), mut involved) in changes.iter().zip(stored).zip(involved) {
        involved.retain(|(user, _)| members.contains(user));
        let mut row = stored.clone();
        add_followers(&mut row, &involved);
        let followers: Vec<UserId> = row.following.iter().copied().filter(|user| members.contains(user)).collect();
        updates.extend(change.updates(&followers, &row.following[stored.following.len()..], &events));
        all_followers.extend(followers);
        if row != stored {
            joins.push((change.before.root, involved));
        }
        if updates.len() >= UPDATES_BUFFERED {
            list::record(host, &std::mem::take(&mut updates)).await?;
        }
    }
    list::record(host, &updates).await?;
    // New followers are stored afterwards, so that a replay still finds them new.
    for chunk in joins.chunks(ROWS_AT_ONCE) {
        let mut edits = Vec::new();
        for (root, involved) in chunk {
            edits.push(rows::update(host, rows::followers(room, *root), move |row| add_followers(row, involved)));
        }
        try_join_all(edits).await?;
    }
    Ok(all_followers)
}

fn add_followers(row: &mut ThreadFollowersRow, involved: &[(UserId, u64)]) {
    for &(user, as_of) in involved {
        add_follower(row, user, as_of);
    }
}

async fn events_at(host: &Host, room: RoomId, mut seqs: Vec<u64>) -> Result<Events, Error> {
    seqs.sort_unstable();
    let ranges: Vec<(u64, u64)> = seqs.chunk_by(|a, b| b - a <= GAP_MAX).map(|run| (run[0], run[run.len() - 1])).collect();
    let mut events = Events::new();
    for (from, to) in ranges {
        for event in host.all_events_unchecked(room, from, to).await? {
            if seqs.binary_search(&event.seq).is_ok() {
                events.insert(event.seq, event);
            }
        }
    }
    Ok(events)
}
