//! Looks up the latest activity of many rooms, with one RPC per owner and no store read for a room that its owner has cached.
//!
//! The result only orders and filters lists, so slot ownership is not confirmed with the store.

use std::collections::BTreeMap;

use cluster::NodeId;
use futures_util::future::{join_all, try_join_all};
use schema::RoomId;
use schema::peer::{PeerRequest, PeerResponse};
use schema::record::RoomHead;
use store::memory::{Bounds, Cache};
use store::records::decode;
use store::{Error, Range};

use super::{Reader, empty_if_damaged};

const ROOMS_PER_RPC: usize = 10_000;
const ROOMS_PER_STORE_CALL: usize = 256;
const CONCURRENT_VIEWS: usize = 64;

/// A room's head, its ordinal and the time of its latest event, which for an imported message is the original time.
/// All are 0 for a room that does not exist.
pub(crate) type Activity = (u64, u64, u64);

/// An entry is valid while its head equals the one in the slot's head cache, so a post does not have to update it.
pub(super) struct ActivityCache(Cache<RoomId, Activity>);

impl Default for ActivityCache {
    fn default() -> Self {
        Self(Cache::new(Bounds::LARGE, |_, _| 0))
    }
}

impl Reader {
    /// Returns the activity of each room, in the same order. Fails with `Unknown` if a room's owner is unavailable.
    pub(crate) async fn activity_of(&self, rooms: &[RoomId]) -> Result<Vec<Activity>, Error> {
        let mut by_owner: BTreeMap<Option<NodeId>, Vec<usize>> = BTreeMap::new();
        for (index, room) in rooms.iter().enumerate() {
            by_owner.entry(self.owner(*room)).or_default().push(index);
        }
        let mut batches = Vec::new();
        let mut lookups = Vec::new();
        for (owner, indices) in &by_owner {
            for batch in indices.chunks(ROOMS_PER_RPC) {
                batches.push(batch);
                lookups.push(self.activity_at(*owner, batch.iter().map(|index| rooms[*index]).collect()));
            }
        }
        let results = try_join_all(lookups).await?;
        let mut found = vec![None; rooms.len()];
        for (batch, result) in batches.into_iter().zip(results) {
            batch.iter().zip(result).for_each(|(index, activity)| found[*index] = activity);
        }
        // These rooms are between owners.
        let missing: Vec<usize> = (0..rooms.len()).filter(|index| found[*index].is_none()).collect();
        for batch in missing.chunks(CONCURRENT_VIEWS) {
            let reads: Vec<_> = batch.iter().map(|index| self.cached_view(rooms[*index])).collect();
            let views = join_all(reads).await;
            for (index, view) in batch.iter().zip(views) {
                found[*index] = empty_if_damaged(view)?.map(|view| (view.head, view.ordinal, view.at));
            }
        }
        Ok(found.into_iter().map(Option::unwrap_or_default).collect())
    }

    /// Returns the time of each room's latest event, in the same order, or 0 for a room that does not exist.
    pub async fn last_active(&self, rooms: &[RoomId]) -> Result<Vec<u64>, Error> {
        Ok(self.activity_of(rooms).await?.into_iter().map(|(_, _, at)| at).collect())
    }

    /// The result is empty if a remote owner does not answer.
    async fn activity_at(&self, owner: Option<NodeId>, rooms: Vec<RoomId>) -> Result<Vec<Option<Activity>>, Error> {
        let Some(owner) = owner else { return self.local_activity(&rooms).await };
        match self.env.peers.rpc(owner, &PeerRequest::Activity { rooms }).await {
            Some(PeerResponse::Activity { rooms }) => Ok(rooms),
            _ => Ok(Vec::new()),
        }
    }

    /// Returns the activity of each room, or `None` for a room that this node does not serve.
    pub(crate) async fn local_activity(&self, rooms: &[RoomId]) -> Result<Vec<Option<Activity>>, Error> {
        let mut found = Vec::with_capacity(rooms.len());
        let mut to_load = Vec::new();
        for (index, room) in rooms.iter().copied().enumerate() {
            let slot = self.slot(room);
            let grant = self.env.ring.placement(slot).grant;
            let (head, generation) = self.tails.slot(slot).head(room, grant);
            let mut activity = self.activity.0.get(&room).filter(|(cached_head, ..)| Some(*cached_head) == head);
            if activity.is_none()
                && let Some(tail) = self.local_excerpt(room, &super::owner::NO_MESSAGES)
            {
                activity = tail.last().map(|event| (event.seq, event.ordinal, event.sent_at().min(event.at)));
                match activity {
                    Some(activity) => self.activity.0.insert(room, activity),
                    None => to_load.push((index, room, slot, grant, generation)),
                }
            }
            found.push(activity);
        }
        for batch in to_load.chunks(ROOMS_PER_STORE_CALL) {
            let ranges: Vec<Range> = batch.iter().map(|(_, room, slot, ..)| Range::one(RoomHead::key_of(*slot, *room))).collect();
            // Rooms that are left out here are read one by one, so that an unreadable head affects no other.
            let stored = empty_if_damaged(self.env.records.scan_all(ranges).await)?;
            for ((index, room, slot, grant, generation), rows) in batch.iter().copied().zip(stored) {
                let Ok(row) = rows.first().map(decode::<RoomHead>).transpose() else { continue };
                let activity = row.map_or((0, 0, 0), stored_activity);
                self.tails.slot(slot).cache_head(grant, generation, (room, activity.0));
                self.activity.0.insert(room, activity);
                found[index] = Some(activity);
            }
        }
        Ok(found)
    }
}

fn stored_activity(row: RoomHead) -> Activity {
    let RoomHead { head, ordinal, at, sent_at, .. } = row;
    (head, ordinal, sent_at.map_or(at, |sent_at| sent_at.min(at)))
}
