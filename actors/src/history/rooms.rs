//! Lists a user's rooms as of all applied events.
//!
//! The room list is a projection and may lag, so it is merged with the membership changes in the slots' tails.

use std::collections::BTreeMap;
use std::time::Duration;

use cluster::NodeId;
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use schema::future::boxed;
use schema::limits::CONNECTED_ROOMS_MAX;
use schema::peer::{PeerRequest, PeerResponse};
use schema::record::RoomListEntry;
use schema::timing::Backoff;
use schema::{Role, RoomId, UserId};
use store::records::decode;
use store::{Range, Records, Row};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use super::Reader;
use crate::journal::{MembershipChange, SlotSet};
use crate::routing::RecentMemberships;

/// Rows per store call, for the tables in which a user has a row per room.
pub const ROOMS_PAGE: usize = 10_000;
const CONCURRENT_ROLE_CHECKS: usize = 64;
/// How long to wait for slots that are between owners. It must be shorter than the RPC timeout of a node that waits for this lookup.
pub(super) const MEMBERSHIPS_TIMEOUT: Duration = Duration::from_secs(1);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), MEMBERSHIPS_TIMEOUT);

impl Reader {
    /// Returns the user's membership changes in the tails of all slots.
    ///
    /// Waits briefly for slots that are between owners. If a slot is taken over later, its new owner notifies the session owners of its
    /// tail. If an owner does not respond, the session owner repeats the lookup when that node is reachable or replaced.
    ///
    /// `is_notified` means that the user's session receives all notifications from now on, so only nodes whose tails already mention the
    /// user need to be asked.
    pub(crate) async fn recent_memberships(&self, user: UserId, is_notified: bool) -> Vec<MembershipChange> {
        self.collect_memberships(user, is_notified).await.0
    }

    /// Also returns whether every slot answered.
    pub(crate) async fn collect_memberships(&self, user: UserId, is_notified: bool) -> (Vec<MembershipChange>, bool) {
        boxed(async move {
            // A node that serves every slot has no other to ask.
            if !self.env.peers.is_clustered()
                && let (mut changes, served) = self.tails.memberships.for_users([user])
                && served.0.iter().map(|slots| slots.count_ones()).sum::<u32>() == u32::from(self.env.ring.slots())
            {
                return (changes.pop().unwrap_or_default(), true);
            }
            let deadline = Instant::now() + MEMBERSHIPS_TIMEOUT;
            let mut recent = Vec::new();
            let mut backoff = BACKOFF;
            let mut missing = self.env.peers.owners.get(&self.env.ring).all_slots.clone();
            loop {
                let owners = self.env.peers.owners.get(&self.env.ring);
                let is_session_owner = owners.table.slots[usize::from(self.env.router.session_slot(user).0)].owner == self.env.ring.node();
                let mut nodes: Vec<NodeId> =
                    owners.slots.iter().filter(|(_, slots)| slots.intersects(&missing)).map(|(node, _)| *node).collect();
                if is_notified && is_session_owner {
                    let tail_users = self.env.peers.tail_users.lock();
                    nodes.retain(|node| {
                        let must_ask = *node == self.env.ring.node() || tail_users.may_have_changes(*node, user, owners.table.version);
                        if !must_ask {
                            missing.remove_all(&owners.slots[node]);
                        }
                        must_ask
                    });
                }
                let calls: Vec<_> = nodes.iter().map(|node| timeout_at(deadline, self.memberships_at(*node, user))).collect();
                let responses = join_all(calls).await;
                let mut silent = Vec::new();
                for (node, response) in nodes.into_iter().zip(responses) {
                    let Ok(Some((changes, served))) = response else {
                        silent.push(node);
                        continue;
                    };
                    recent.extend(changes);
                    missing.remove_all(served.as_ref().unwrap_or(&owners.slots[&node]));
                }
                if missing.is_empty() {
                    return (recent, true);
                }
                let delay = backoff.next_delay();
                if Instant::now() + delay > deadline {
                    if is_session_owner {
                        self.env.peers.notifications.lock().record_incomplete(user, silent);
                    }
                    return (recent, false);
                }
                tokio::time::sleep(delay).await;
            }
        })
        .await
    }

    pub(super) async fn memberships_at(&self, node: NodeId, user: UserId) -> Option<RecentMemberships> {
        if node == self.env.ring.node() {
            let (mut changes, served) = self.tails.memberships.for_users([user]);
            return Some((changes.pop()?, Some(served)));
        }
        let (reply, response) = oneshot::channel();
        if self.env.peers.lookup_batches.lock().add(node, user, reply) {
            let reader = self.clone();
            tokio::spawn(async move { reader.send_batched_lookups(node).await });
        }
        response.await.ok()
    }

    /// Sends the queued lookups to `node` in batches. A caller whose lookup fails or does not fit in the response must retry.
    async fn send_batched_lookups(&self, node: NodeId) {
        loop {
            let Some(mut waiting) = self.env.peers.lookup_batches.lock().next_batch(node) else { return };
            // Callers may have timed out while the node was unresponsive.
            waiting.retain(|(_, reply)| !reply.is_closed());
            if waiting.is_empty() {
                continue;
            }
            let (user, first) = waiting.remove(0);
            let others = waiting.iter().map(|(user, _)| *user).collect();
            self.env.peers.tail_users.lock().on_request(node);
            let response = self.env.peers.rpc(node, &PeerRequest::Memberships { user, others }).await;
            let Some(PeerResponse::Memberships { changes, served, others, changed_users }) = response else { continue };
            if let Some((table, users)) = changed_users.filter(|_| self.env.peers.ledger(node, |ledger, _| ledger.is_receiving())) {
                self.env.peers.tail_users.lock().on_response(node, table, users);
            }
            let served = served.map(SlotSet);
            let replies = waiting.into_iter().map(|(_, reply)| reply).zip(others);
            for (reply, changes) in [(first, changes)].into_iter().chain(replies) {
                // The caller may have timed out.
                let _ = reply.send((changes, served.clone()));
            }
        }
    }

    /// Returns those `rooms` whose owner confirms that the user is not a member. Absence from the room list is no proof, because it omits
    /// the tail of a slot that is between owners. Also returns whether every owner was available.
    pub(crate) async fn departed_rooms(&self, user: UserId, rooms: impl IntoIterator<Item = RoomId>) -> (Vec<RoomId>, bool) {
        let checks = stream::iter(rooms).map(async |room| (room, self.visible_role(room, user).await));
        let roles: Vec<_> = checks.buffer_unordered(CONCURRENT_ROLE_CHECKS).collect().await;
        let is_complete = !roles.iter().any(|(_, role)| matches!(role, Err(store::Error::Unknown(_))));
        (roles.into_iter().filter(|(_, role)| matches!(role, Ok(None))).map(|(room, _)| room).collect(), is_complete)
    }

    /// Returns each room's role and the seq that set it. In a stable cluster, its peer messages do not grow with the number of nodes.
    pub async fn rooms_of(&self, user: UserId) -> Result<BTreeMap<RoomId, (Role, u64)>, store::Error> {
        // Tails are read first: a change that leaves a tail between the reads is in the room list by then.
        let recent = self.lookup_memberships(user).await;
        let rows = self.room_list_rows(user).await?;
        rooms_in(&rows, recent)
    }

    /// Asks every owner, and fails if a slot does not answer, because a room that was just joined could then be missing.
    pub async fn all_rooms_of(&self, user: UserId) -> Result<Vec<RoomId>, store::Error> {
        let (recent, is_complete) = self.collect_memberships(user, false).await;
        if !is_complete {
            return Err(store::Error::Unknown("a slot did not report its recent memberships".into()));
        }
        let rows = self.room_list_rows(user).await?;
        Ok(rooms_in(&rows, recent)?.into_keys().collect())
    }

    /// Asks no owner, and so omits the changes that are not projected yet.
    pub async fn stored_rooms(&self, user: UserId) -> Result<Vec<RoomId>, store::Error> {
        let rows = self.room_list_rows(user).await?;
        Ok(rows.iter().filter_map(|row| Some(RoomId::from_bytes(row.key.sort[..].try_into().ok()?))).collect())
    }

    pub(super) async fn room_list_rows(&self, user: UserId) -> Result<Vec<Row>, store::Error> {
        let first_page = self.env.records.scan(room_list(user)).await?;
        with_remaining_rows(&*self.env.records, first_page).await
    }
}

/// Completes the scan of a partition. `rows` is its first page, read with the limit `ROOMS_PAGE`.
pub(crate) async fn with_remaining_rows(records: &dyn Records, mut rows: Vec<Row>) -> Result<Vec<Row>, store::Error> {
    let mut page_len = rows.len();
    while page_len == ROOMS_PAGE {
        let last = &rows[rows.len() - 1].key;
        let range = Range::all(last.clone(), ROOMS_PAGE).from([&last.sort[..], &[0]].concat());
        let page = records.scan(range).await?;
        page_len = page.len();
        rows.extend(page);
    }
    Ok(rows)
}

/// The rooms that a presence message lists. Someone who shares only a room that is left out sees the user as offline.
pub(crate) fn presence_rooms(mut rooms: Vec<RoomId>) -> Vec<RoomId> {
    if rooms.len() > CONNECTED_ROOMS_MAX {
        rooms.sort_by_key(|room| room.is_direct());
        rooms.truncate(CONNECTED_ROOMS_MAX);
        rooms.sort_unstable();
    }
    rooms
}

/// Returns the first page of the user's stored room list, which lacks unprojected changes.
pub fn room_list(user: UserId) -> Range {
    Range::all(RoomListEntry::key_of(user, RoomId::default()), ROOMS_PAGE)
}

/// Merges room list rows with `recent`, which must have been read before the rows. Fails with `Corrupt` if a row cannot be decoded.
pub(crate) fn rooms_in(rows: &[Row], mut recent: Vec<MembershipChange>) -> Result<BTreeMap<RoomId, (Role, u64)>, store::Error> {
    let mut rooms = BTreeMap::new();
    for row in rows {
        let row: RoomListEntry = decode(row)?;
        rooms.insert(row.room, (row.role, row.seq));
    }
    // Several nodes may have reported a room's changes, in any order.
    recent.sort_by_key(|(.., seq)| *seq);
    for (room, role, seq) in recent {
        if rooms.get(&room).is_none_or(|(_, stored_seq)| *stored_seq < seq) {
            match role {
                Some(role) => drop(rooms.insert(room, (role, seq))),
                None => drop(rooms.remove(&room)),
            }
        }
    }
    Ok(rooms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn highest_seq_wins_in_any_order() {
        let room = RoomId::from_bytes([1; 16]);
        let (joined, left, returned) = ((room, Some(Role::Member), 5), (room, None, 6), (room, Some(Role::Guest), 7));
        assert!(rooms_in(&[], vec![left, joined]).unwrap().is_empty());
        assert_eq!(rooms_in(&[], vec![returned, left, joined]).unwrap(), [(room, (Role::Guest, 7))].into());
    }
}
