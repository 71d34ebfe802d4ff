//! Fetches a room's tail from its owner, and confirms slot ownership with the store.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use schema::future::boxed;
use schema::peer::{PeerRequest, PeerResponse};
use schema::timing::Backoff;
use schema::{Cmid, Event, RoomId, SlotId, UserId};
use store::Fenced;
use tokio::time::{Instant, timeout_at};

use super::Reader;
use super::view::last_membership;

/// How long a tail fetch is retried while the room changes owner.
const TAIL_TIMEOUT: Duration = Duration::from_secs(4);
const TAIL_BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_millis(160));
/// How long a node trusts an ownership confirmation. It must be shorter than the staleness that reads are allowed.
const CONFIRMATION_TTL: Duration = Duration::from_secs(3);
/// Lower than any grant's epoch, so a fence with it only queries the current epoch.
const PROBE_EPOCH: u64 = 1;
pub const ALL_MESSAGES: Range<u64> = 0..u64::MAX;
pub(super) const NO_MESSAGES: Range<u64> = 0..0;

/// How recent the store's confirmation of slot ownership must be before the owner responds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Confirmation {
    /// Within `CONFIRMATION_TTL`. Sufficient for reads.
    Recent,
    /// After the request arrived. Required for final responses, which clients do not retry.
    Now,
}

impl Confirmation {
    /// Returns the time after which a confirmation must have been requested, or `None` if any will do.
    fn since(self) -> Option<Instant> {
        match self {
            Self::Recent => Instant::now().checked_sub(CONFIRMATION_TTL),
            Self::Now => Some(Instant::now()),
        }
    }
}

/// A room's unprojected events and where they came from.
pub(super) struct FetchedTail {
    pub tail: Vec<Arc<Event>>,
    pub source: TailSource,
}

#[derive(Clone, Copy)]
pub(super) enum TailSource {
    Local,
    /// The remote owner. `broadcast_head` is `None` if the room has no view there.
    Remote {
        broadcast_head: Option<u64>,
    },
}

/// Where a subscription may start. The local broadcast head must first reach `since`, so that a member gets no event from before joining.
pub(crate) struct JoinPoint {
    pub is_local: bool,
    pub since: u64,
}

impl Reader {
    /// Waits until this node serves the slot; false if it has moved or `timeout` passes. `table` is the version that the caller routed by.
    pub async fn wait_until_served(&self, slot: SlotId, table: u64, timeout: Duration) -> bool {
        self.wait_for_slot(slot, Instant::now() + timeout, || self.is_serving(slot) || self.has_moved(slot, table)).await;
        self.is_serving(slot)
    }

    /// Like `wait_until_served`, and then until the takeover has ended.
    pub(crate) async fn wait_until_caught_up(&self, slot: SlotId, table: u64, timeout: Duration) -> bool {
        self.wait_for_slot(slot, Instant::now() + timeout, || self.is_caught_up(slot) || self.has_moved(slot, table)).await;
        self.is_caught_up(slot)
    }

    /// Whether a caller that routed by this table version has reached the wrong node.
    pub(crate) fn has_moved(&self, slot: SlotId, table: u64) -> bool {
        let local_table = self.env.ring.table();
        local_table.slots[usize::from(slot.0)].owner != self.env.ring.node() && local_table.version >= table
    }

    /// Waits for a condition that depends only on the table and the slot's takeover. Returns false at the deadline.
    pub(crate) async fn wait_for_slot(&self, slot: SlotId, deadline: Instant, is_done: impl Fn() -> bool + Send + Sync) -> bool {
        let wait = async {
            loop {
                let change = self.slot_changed(slot);
                if is_done() {
                    return;
                }
                change.await;
            }
        };
        is_done() || Box::pin(timeout_at(deadline, wait)).await.is_ok()
    }

    /// Completes when a table arrives, or the slot's takeover advances, after this call.
    pub(crate) fn slot_changed(&self, slot: SlotId) -> impl Future<Output = ()> + Send + '_ {
        let table = self.env.ring.changed();
        let takeover = self.tails.slot(slot).progress();
        async move {
            tokio::select! {
                biased;
                () = table => {}
                () = takeover => {}
            }
        }
    }

    /// Returns the room's applied events above the watermark, from its owner. Fails with `Unknown` if the owner is unavailable.
    /// A busy room can have over 100,000 of them, so prefer [`Self::tail_outline`].
    pub async fn tail(&self, room: RoomId) -> Result<Vec<Arc<Event>>, store::Error> {
        Ok(self.fetch_excerpt(room, Confirmation::Recent, ALL_MESSAGES).await?.tail)
    }

    /// Like `tail`, but may omit plain messages (those without mentions) other than the first and the last event.
    pub async fn tail_outline(&self, room: RoomId) -> Result<Vec<Arc<Event>>, store::Error> {
        Ok(self.fetch_tail(room, Confirmation::Recent).await?.tail)
    }

    /// The outline, and the tail's events in `from..=to`.
    pub(super) async fn tail_excerpt(&self, room: RoomId, from: u64, to: u64) -> Result<Vec<Arc<Event>>, store::Error> {
        Ok(self.fetch_excerpt(room, Confirmation::Recent, from..to.saturating_add(1)).await?.tail)
    }

    /// Fetches the tail's outline.
    pub(super) async fn fetch_tail(&self, room: RoomId, confirmation: Confirmation) -> Result<FetchedTail, store::Error> {
        self.fetch_excerpt(room, confirmation, NO_MESSAGES).await
    }

    async fn fetch_excerpt(&self, room: RoomId, confirmation: Confirmation, messages: Range<u64>) -> Result<FetchedTail, store::Error> {
        boxed(async move {
            let slot = self.slot(room);
            let deadline = Instant::now() + TAIL_TIMEOUT;
            let mut backoff = TAIL_BACKOFF;
            loop {
                match self.owner(room) {
                    None if self.is_serving(slot) => {
                        match self.confirm_ownership(slot, confirmation).await? {
                            true => match self.local_excerpt(room, &messages) {
                                Some(tail) => return Ok(FetchedTail { tail, source: TailSource::Local }),
                                None => continue,
                            },
                            // This node was replaced. Wait for the new table.
                            false => tokio::time::sleep(backoff.next_delay()).await,
                        }
                    }
                    // The slot is still being taken over.
                    None => _ = self.wait_for_slot(slot, deadline, || self.is_serving(slot) || !self.env.ring.is_local(slot)).await,
                    Some(owner) => match self.fetch_remote_tail(owner, room, confirmation, &messages).await {
                        Some(fetched) => return Ok(fetched),
                        None => tokio::time::sleep(backoff.next_delay()).await,
                    },
                }
                if Instant::now() >= deadline {
                    return Err(store::Error::Unknown("the node that owns the room is unreachable".into()));
                }
            }
        })
        .await
    }

    /// Returns whether this node owns the room, confirmed after the call. Fails with `Unknown` if ownership cannot be determined.
    pub(crate) async fn is_confirmed_local(&self, room: RoomId) -> Result<bool, store::Error> {
        Ok(matches!(self.fetch_tail(room, Confirmation::Now).await?.source, TailSource::Local))
    }

    /// Returns `None` if the user is not a member as of the applied events. If `is_member` is true, only the tail is checked.
    /// `last_removal` is the seq of the last member removal that this node has broadcast. An older tail cannot prove a membership.
    pub(crate) async fn join_point(
        &self,
        room: RoomId,
        user: UserId,
        is_member: bool,
        last_removal: u64,
    ) -> Result<Option<JoinPoint>, store::Error> {
        let fetched = match self.prefetched_through(room, last_removal).filter(|_| self.owner(room).is_some()) {
            Some(tail) => FetchedTail { tail: tail.events.clone(), source: TailSource::Remote { broadcast_head: Some(tail.head) } },
            None => self.fetch_tail(room, Confirmation::Recent).await?,
        };
        let membership = last_membership(user, &fetched.tail);
        let is_known = is_member && membership.is_none();
        if !is_known && self.role_or_stored(room, user, membership).await?.is_none() {
            return Ok(None);
        }
        let (is_local, since) = match fetched.source {
            TailSource::Local => (true, membership.map_or(0, |(_, seq)| seq)),
            TailSource::Remote { .. } => (false, self.head_of(room, &fetched).await?),
        };
        Ok(Some(JoinPoint { is_local, since }))
    }

    /// Returns whether this node owns the room and has broadcast all events from before its takeover. Does not confirm ownership.
    pub fn is_room_caught_up(&self, room: RoomId) -> bool {
        self.is_caught_up(self.slot(room))
    }
    pub(crate) fn is_caught_up(&self, slot: SlotId) -> bool {
        let placement = self.env.ring.placement(slot);
        placement.owner == self.env.ring.node() && self.tails.slot(slot).is_caught_up(placement.grant)
    }
    /// Returns whether the slot is caught up and its ownership was confirmed recently. Performs no I/O.
    pub(crate) fn is_ownership_confirmed(&self, slot: SlotId) -> bool {
        self.is_ownership_confirmed_for(slot, Instant::now())
    }
    /// Like `is_ownership_confirmed`, for a request that arrived at `arrived`.
    pub(crate) fn is_ownership_confirmed_for(&self, slot: SlotId, arrived: Instant) -> bool {
        let grant = self.env.ring.placement(slot).grant;
        let tail = self.tails.slot(slot);
        let is_confirmed = || tail.is_confirmed(grant, arrived.checked_sub(CONFIRMATION_TTL)) && !tail.is_superseded(grant);
        self.is_caught_up(slot) && (self.journal.is_none() || is_confirmed())
    }
    /// Like `is_ownership_confirmed`, but asks the store if the confirmation has expired.
    pub(crate) async fn ensure_ownership_confirmed(&self, slot: SlotId) -> Result<bool, store::Error> {
        let arrived = Instant::now();
        let is_confirmed = || self.is_ownership_confirmed_for(slot, arrived);
        Ok(is_confirmed() || self.is_caught_up(slot) && self.confirm_ownership(slot, Confirmation::Recent).await? && is_confirmed())
    }

    /// Asks the store whether this node still owns a slot, which may have been reassigned while the node was partitioned or paused. If so,
    /// a later read sees everything acknowledged up to `CONFIRMATION_TTL` ago, or up to the call for `Confirmation::Now`.
    pub(crate) async fn confirm_ownership(&self, slot: SlotId, confirmation: Confirmation) -> Result<bool, store::Error> {
        let (Some(journal), tail, since) = (&self.journal, self.tails.slot(slot), confirmation.since()) else { return Ok(true) };
        let cached_result = || match self.env.ring.placement(slot).grant {
            grant if tail.is_superseded(grant) => Some(false),
            grant => tail.is_confirmed(grant, since).then_some(true),
        };
        if let Some(result) = cached_result() {
            return Ok(result);
        }
        let _guard = tail.lock_confirmation().await;
        if let Some(result) = cached_result() {
            return Ok(result);
        }
        let grant = self.env.ring.placement(slot).grant;
        let requested_at = Instant::now();
        match journal.fence(slot, PROBE_EPOCH).await {
            Ok(Fenced::Stale { epoch }) if epoch >> 16 > grant => {
                tail.mark_superseded(grant);
                Ok(false)
            }
            // A read-only store still serves reads, and no other node can take the slot over meanwhile.
            Ok(Fenced::Stale { .. } | Fenced::Ok { .. }) | Err(store::Error::ReadOnly(_)) => {
                tail.confirm(grant, requested_at);
                Ok(true)
            }
            Err(error) => Err(error),
        }
    }

    async fn fetch_remote_tail(
        &self,
        owner: NodeId,
        room: RoomId,
        confirmation: Confirmation,
        messages: &Range<u64>,
    ) -> Option<FetchedTail> {
        let must_confirm = confirmation == Confirmation::Now;
        let mut tail: Vec<Arc<Event>> = Vec::new();
        loop {
            let after = tail.last().map_or(0, |event| event.seq);
            let request = PeerRequest::TailExcerpt { room, after, must_confirm, messages: (messages.start, messages.end) };
            let PeerResponse::Tail { events, more, head } = self.env.peers.rpc(owner, &request).await? else { return None };
            tail.extend(events.into_iter().map(Arc::new));
            if !more {
                return Some(FetchedTail { tail, source: TailSource::Remote { broadcast_head: head } });
            }
        }
    }

    pub fn is_serving(&self, slot: SlotId) -> bool {
        self.env.ring.is_local(slot) && self.tails.slot(slot).is_open(self.env.ring.placement(slot).grant)
    }

    /// Returns the heads of the slot's rooms that have events above the watermark, or `None` if this node does not serve the slot.
    pub fn unprojected_heads(&self, slot: SlotId) -> Option<Vec<(RoomId, u64)>> {
        self.tails.slot(slot).room_heads(self.env.ring.placement(slot).grant)
    }

    /// Returns the room's tail, or `None` if this node does not serve the room.
    pub fn local_tail(&self, room: RoomId) -> Option<Vec<Arc<Event>>> {
        let slot = self.slot(room);
        self.tails.slot(slot).room_events(room, self.local_grant(slot)?)
    }

    /// Like `local_tail`, for the outline and the events in `messages`.
    pub(crate) fn local_excerpt(&self, room: RoomId, messages: &Range<u64>) -> Option<Vec<Arc<Event>>> {
        let slot = self.slot(room);
        self.tails.slot(slot).room_excerpt(room, self.local_grant(slot)?, messages)
    }

    /// Looks for a request id in the room's tail. Returns `None` if this node does not serve the room.
    pub(crate) fn find_in_local_tail(&self, room: RoomId, cmid: Cmid) -> Option<Option<Arc<Event>>> {
        let slot = self.slot(room);
        self.tails.slot(slot).find_request(room, self.local_grant(slot)?, cmid)
    }

    pub(super) fn local_grant(&self, slot: SlotId) -> Option<u64> {
        let placement = self.env.ring.placement(slot);
        (placement.owner == self.env.ring.node()).then_some(placement.grant)
    }
}
