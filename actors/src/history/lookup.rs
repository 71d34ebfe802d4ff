//! Finds a user's unprojected membership changes without asking every node.
//!
//! Room owners notify the user's session owner of each change, so the session owner knows which nodes to ask.

use futures_util::future::{join, join_all};
use schema::peer::{PeerRequest, PeerResponse};
use schema::{RoomId, SlotId, UserId};
use tokio::time::timeout;

use super::rooms::{MEMBERSHIPS_TIMEOUT, rooms_in};
use super::{Confirmation, Reader};
use crate::journal::MembershipChange;

impl Reader {
    /// Asks every owner only if the session owner gives no complete answer in time.
    pub(super) async fn lookup_memberships(&self, user: UserId) -> Vec<MembershipChange> {
        match self.routed_memberships(user).await {
            Some(changes) => changes,
            None => self.recent_memberships(user, false).await,
        }
    }

    /// The user's rooms according to the session owner, who may not yet know of a change that was just acknowledged through a third node.
    /// `None` if this node has all slots, or the session owner gives no complete answer in time.
    pub async fn routed_rooms_of(&self, user: UserId) -> Result<Option<Vec<RoomId>>, store::Error> {
        let Some(recent) = self.routed_memberships(user).await else { return Ok(None) };
        let rows = self.room_list_rows(user).await?;
        Ok(Some(rooms_in(&rows, recent)?.into_keys().collect()))
    }

    async fn routed_memberships(&self, user: UserId) -> Option<Vec<MembershipChange>> {
        if !self.has_remote_slots() {
            return None;
        }
        timeout(MEMBERSHIPS_TIMEOUT, self.memberships_via_session_owner(user)).await.ok()?
    }

    /// `None` if this node does not own the session, or a slot did not answer.
    pub(crate) async fn memberships_as_session_owner(&self, user: UserId) -> Option<Vec<MembershipChange>> {
        // A replaced owner receives no notifications, and may not know that it was replaced.
        if self.env.router.session_owner(user).is_some()
            || !self.confirm_ownership(self.env.router.session_slot(user), Confirmation::Recent).await.ok()?
        {
            return None;
        }
        let (changes, is_complete) = self.collect_memberships(user, true).await;
        is_complete.then_some(changes)
    }

    async fn memberships_via_session_owner(&self, user: UserId) -> Option<Vec<MembershipChange>> {
        // The session owner may not yet know of a change that was acknowledged through this node, from its own slots or a remote one.
        let mut changes = self.tails.memberships.for_users([user]).0.pop()?;
        let forwarded = join_all(self.env.peers.forwarded_slots(user).into_iter().map(|slot| self.memberships_in(slot, user)));
        let (notified, forwarded) = join(self.query_session_owner(user), forwarded).await;
        for found in forwarded.into_iter().chain([notified]) {
            changes.extend(found?);
        }
        // The sources overlap, and a repeated join must not follow the leave that ended it.
        changes.sort_unstable_by_key(|(room, _, seq)| (*room, *seq));
        changes.dedup();
        Some(changes)
    }

    async fn query_session_owner(&self, user: UserId) -> Option<Vec<MembershipChange>> {
        let Some(owner) = self.env.router.session_owner(user) else { return self.memberships_as_session_owner(user).await };
        match self.env.peers.rpc(owner, &PeerRequest::RecentMemberships { user }).await? {
            PeerResponse::Memberships { changes, .. } => Some(changes),
            _ => None,
        }
    }

    /// The changes in all tails of the slot's owner. `None` if it does not serve the slot.
    async fn memberships_in(&self, slot: SlotId, user: UserId) -> Option<Vec<MembershipChange>> {
        let (changes, served) = self.memberships_at(self.env.ring.placement(slot).owner, user).await?;
        served.is_none_or(|served| served.contains(slot)).then_some(changes)
    }

    fn has_remote_slots(&self) -> bool {
        self.env.ring.table().slots.iter().any(|slot| slot.owner != self.env.ring.node())
    }
}
