//! Prepares the joins of an initial sync with one RPC per owner, which subscribes this node to the rooms that it lacks and returns each
//! room's head, tail and last mention. Simultaneous syncs share that RPC (`shared_joins.rs`).
//!
//! The response is not ordered with the owner's peer messages. A view from it is therefore used only if nothing has arrived for the room
//! since the request: whatever the owner sent after that view then still follows it.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use schema::client::Resume;
use schema::hash::FastMap;
use schema::peer::{JoinedRoom, RoomJoin, SessionRoom};
use schema::{RoomId, SlotId};
use tokio::time::{Instant, timeout, timeout_at};

use super::join::PendingJoin;
use super::shared_joins::request_alone;
use super::{Counter, Subscribers};
use crate::history::{PrefetchedTail, Reader, View, replayed_range};
use crate::routing::{FRAME_BYTES, STALL_SECONDS};

/// Maximum rooms that one sync requests at once.
const ROOMS_MAX: usize = 2_048;
/// How long an owner waits for a slot to be served and confirmed, before it omits the slot's rooms.
const SLOT_TIMEOUT: Duration = Duration::from_secs(2);
/// No release omits a room for lack of time before this.
const LATE_RESPONSE: Duration = Duration::from_secs(1);
/// For how long rooms whose owner has no link wait for a new link or table.
const ROUTE_TIMEOUT: Duration = Duration::from_secs(1);
/// An owner responds with the rooms that are ready this long before the caller's deadline.
const RESPONSE_MARGIN: Duration = Duration::from_secs(1);
const CONCURRENT_SLOTS: usize = 64;
/// The caller reads the last mentions that the owner has not found in this time.
const MENTIONS_TIMEOUT: Duration = Duration::from_millis(500);
const CONCURRENT_MENTIONS: usize = 64;
/// The usual encoded size of a room in a response, and of its view without the name and topic. The largest are below twice these.
const ROOM_BYTES: usize = 48;
const VIEW_BYTES: usize = 192;

/// Must be held until the joins have ended.
pub(crate) struct PreparedJoins<'a> {
    /// Answers from the prefetched tails where it can.
    pub reader: Cow<'a, Reader>,
    omitted: HashMap<(RoomId, NodeId), Omission>,
    _entries: Vec<PendingJoin<'a>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Omission {
    /// The room may be missing, or too large for a batch, so it is worth a request of its own.
    Refused,
    /// The owner ran out of time or lacks the slot, and must not be given more work.
    TimedOut,
    /// The owner has no link, or did not respond.
    Unanswered,
}

impl PreparedJoins<'_> {
    /// Why the room's current owner has not prepared it, if that node was asked.
    pub(crate) fn omission(&self, room: RoomId) -> Option<Omission> {
        self.omitted.get(&(room, self.reader.owner(room)?)).copied()
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum JoinAttempt {
    /// Omits the slots that are known to be unserved, without a request.
    InitialSync,
    /// Shares no RPC, because its rooms have been unavailable and would delay the others.
    Deferred,
}

/// A subscription that waits for its view.
#[derive(Clone, Copy)]
struct AwaitedView {
    request_id: u64,
    broadcasts: Counter,
}

/// The subscriber's side.
impl Subscribers {
    pub(crate) async fn prepare_joins<'a>(
        &'a self,
        reader: &'a Reader,
        rooms: &[SessionRoom],
        resume: &[Resume],
        attempt: JoinAttempt,
    ) -> PreparedJoins<'a> {
        let is_unserved = |slot| attempt == JoinAttempt::InitialSync && self.peers.jobs.lock().is_unserved(slot);
        let mut tails = FastMap::default();
        let mut omitted = HashMap::new();
        let mut entries = Vec::new();
        let route_deadline = Instant::now() + ROUTE_TIMEOUT;
        // Further rounds are for rooms that have a new owner or a new link. No node is asked twice for a room on one link.
        loop {
            let new_route = self.peers.routes_changed.notified();
            let linked = self.peers.linked_nodes();
            let mut batches: BTreeMap<NodeId, Vec<PendingJoin<'a>>> = BTreeMap::new();
            for room in rooms.iter().map(|entry| entry.room).filter(|room| !tails.contains_key(room)) {
                match reader.owner(room).filter(|owner| !omitted.contains_key(&(room, *owner))) {
                    None => {}
                    Some(owner) if !linked.contains(&owner) => _ = omitted.insert((room, owner), Omission::Unanswered),
                    Some(owner) if is_unserved(reader.slot(room)) => _ = omitted.insert((room, owner), Omission::TimedOut),
                    Some(owner) => batches.entry(owner).or_default().push(self.start_join(room)),
                }
            }
            let has_asked = !batches.is_empty();
            if has_asked {
                let positions: HashMap<RoomId, u64> = resume.iter().map(|position| (position.room, position.seq)).collect();
                let read_ordinals: FastMap<RoomId, u64> = rooms.iter().map(|entry| (entry.room, entry.marker.ordinal)).collect();
                let fetches: Vec<_> = batches
                    .iter()
                    .map(|(owner, joins)| self.prefetch(reader, *owner, joins, &positions, &read_ordinals, attempt))
                    .collect();
                let responses = join_all(fetches).await;
                for ((owner, joins), (fetched, omission)) in batches.into_iter().zip(responses) {
                    tails.extend(fetched);
                    omitted.extend(joins.iter().filter(|join| !tails.contains_key(&join.room)).map(|join| ((join.room, owner), omission)));
                    entries.extend(joins);
                }
            }
            let may_return = |((room, owner), omission): (&(RoomId, NodeId), &Omission)| {
                *omission == Omission::Unanswered
                    && reader.owner(*room) == Some(*owner)
                    && self.peers.unreachable_seconds(*owner) < STALL_SECONDS
            };
            let must_wait = Instant::now() < route_deadline && omitted.iter().any(may_return);
            if must_wait && Box::pin(timeout_at(route_deadline, new_route)).await.is_ok() {
                omitted.retain(|_, omission| *omission != Omission::Unanswered);
            } else if !has_asked {
                let reader = if tails.is_empty() { Cow::Borrowed(reader) } else { Cow::Owned(reader.with_prefetched(tails)) };
                return PreparedJoins { reader, omitted, _entries: entries };
            }
        }
    }

    async fn prefetch(
        &self,
        reader: &Reader,
        owner: NodeId,
        joins: &[PendingJoin<'_>],
        positions: &HashMap<RoomId, u64>,
        read_ordinals: &FastMap<RoomId, u64>,
        attempt: JoinAttempt,
    ) -> (Vec<(RoomId, PrefetchedTail)>, Omission) {
        let started = Instant::now();
        let mut tails = Vec::with_capacity(joins.len());
        let mut done = 0;
        let mut may_share = attempt == JoinAttempt::InitialSync;
        while done < joins.len() {
            let batch = &joins[done..joins.len().min(done + ROOMS_MAX)];
            let mut requested = Vec::with_capacity(batch.len());
            let mut awaited = Vec::with_capacity(batch.len());
            for pending in batch {
                let view = pending.await_view(reader, owner);
                let muted_at = pending.with(|entry| entry.is_muted().then_some(entry.broadcasts));
                let after = positions.get(&pending.room).copied();
                let read_ordinal = read_ordinals.get(&pending.room).copied();
                requested.push(RoomJoin { room: pending.room, subscribe: view.is_some(), unmute: muted_at.is_some(), after, read_ordinal });
                awaited.push((view, muted_at));
            }
            // Rooms that did not fit in a shared response are requested alone, so that every request makes progress.
            let is_shared = std::mem::take(&mut may_share);
            let answers = if is_shared {
                self.shared_joins.request(owner, requested).await
            } else {
                // Boxed, because few syncs get here.
                Box::pin(request_alone(&self.peers, owner, requested)).await
            };
            let Some(rooms) = answers else { return (tails, Omission::Unanswered) };
            if rooms.is_empty() && !is_shared {
                break;
            }
            done += rooms.len();
            for ((pending, (awaited, muted_at)), joined) in batch.iter().zip(awaited).zip(rooms) {
                let Some(JoinedRoom { head, online, tail, view, last_mention }) = joined else { continue };
                if let Some(broadcasts) = muted_at {
                    pending.with(|entry| entry.accept_count(online, broadcasts));
                }
                if let (Some(awaited), Some(view)) = (awaited, view) {
                    pending.accept_view(reader, owner, awaited, View::from(*view));
                }
                let events = tail.into_iter().map(Arc::new).collect();
                tails.push((pending.room, PrefetchedTail { head, after: positions.get(&pending.room).copied(), events, last_mention }));
            }
        }
        (tails, if started.elapsed() < LATE_RESPONSE { Omission::Refused } else { Omission::TimedOut })
    }
}

impl PendingJoin<'_> {
    /// Starts a subscription, unless the room has a view or has moved.
    fn await_view(&self, reader: &Reader, owner: NodeId) -> Option<AwaitedView> {
        self.with(|entry| {
            if entry.view.is_some() || reader.owner(self.room) != Some(owner) {
                return None;
            }
            let remote = entry.remote.get_or_insert_default();
            let request_id = remote.subscriptions.subscribe(owner, self.subscribers.next_request_id())?;
            self.subscribers.start_deadline(self.room, owner);
            Some(AwaitedView { request_id, broadcasts: entry.broadcasts })
        })
    }

    /// If the view is not used, the subscription stays pending and the join requests it again.
    fn accept_view(&self, reader: &Reader, owner: NodeId, awaited: AwaitedView, view: View) {
        self.with(|entry| {
            let is_unchanged = entry.view.is_none() && entry.broadcasts == awaited.broadcasts && reader.owner(self.room) == Some(owner);
            if is_unchanged
                && let Some(remote) = entry.remote.as_deref_mut()
                && remote.subscriptions.pending_subscription() == Some((owner, awaited.request_id))
            {
                remote.subscriptions.on_subscribed(owner, None, view.head, awaited.request_id);
                entry.view = Some(view);
                entry.wake_joins();
            }
        });
    }
}

/// The room owner's side.
impl Subscribers {
    /// Answers `PeerRequest::Join` for as many of the rooms as fit in a frame.
    pub(crate) async fn serve_joins(
        &self,
        reader: &Reader,
        (subscriber, table): (NodeId, u64),
        until: Instant,
        rooms: &[RoomJoin],
    ) -> Vec<Option<JoinedRoom>> {
        // A confirmation that expires while other slots load still serves this request. Its rooms would otherwise cost one RPC each.
        let arrived = Instant::now();
        let entries: Vec<PendingJoin<'_>> = rooms.iter().map(|request| self.start_join(request.room)).collect();
        let mut unready: BTreeMap<SlotId, Vec<&PendingJoin<'_>>> = BTreeMap::new();
        for pending in &entries {
            let slot = reader.slot(pending.room);
            if !reader.is_ownership_confirmed_for(slot, arrived) || !pending.state().has_view {
                unready.entry(slot).or_default().push(pending);
            }
        }
        let loads: Vec<_> = unready.iter().map(|(slot, joins)| load_slot(reader, *slot, table, joins)).collect();
        let _ = timeout_at(until - RESPONSE_MARGIN, stream::iter(loads).buffer_unordered(CONCURRENT_SLOTS).count()).await;

        let mut lookups = Vec::new();
        for (pending, request) in entries.iter().zip(rooms) {
            if let Some(head) = pending.head_if_unread(request)
                && reader.is_ownership_confirmed_for(reader.slot(request.room), arrived)
                && reader.known(request.room).is_none_or(|known| known.last_mention.is_none())
            {
                lookups.push(reader.latest_mention(request.room, head));
            }
        }
        let deadline = (until - RESPONSE_MARGIN).min(Instant::now() + MENTIONS_TIMEOUT);
        let _ = timeout_at(deadline, stream::iter(lookups).buffer_unordered(CONCURRENT_MENTIONS).count()).await;

        let mut response = Vec::with_capacity(rooms.len());
        let mut bytes = 0;
        for (pending, request) in entries.iter().zip(rooms) {
            let joined = pending.serve(reader, subscriber, request, arrived).filter(|joined| weight(joined) <= FRAME_BYTES);
            bytes += joined.as_ref().map_or(0, weight);
            if bytes > FRAME_BYTES {
                break;
            }
            response.push(joined);
        }
        response
    }
}

/// Confirms the slot's ownership and loads its rooms' views. `table` is the caller's table version.
async fn load_slot(reader: &Reader, slot: SlotId, table: u64, joins: &[&PendingJoin<'_>]) -> Result<(), store::Error> {
    let confirmation = async {
        reader.wait_until_caught_up(slot, table, SLOT_TIMEOUT).await;
        reader.ensure_ownership_confirmed(slot).await
    };
    if timeout(SLOT_TIMEOUT, confirmation).await.unwrap_or(Ok(false))? {
        for pending in joins {
            pending.load_view(reader).await?;
        }
    }
    Ok(())
}

impl PendingJoin<'_> {
    fn head_if_unread(&self, request: &RoomJoin) -> Option<u64> {
        let read_ordinal = request.read_ordinal?;
        self.with(|entry| entry.view.as_ref().filter(|view| view.ordinal > read_ordinal).map(|view| view.head))
    }

    fn serve(&self, reader: &Reader, subscriber: NodeId, request: &RoomJoin, arrived: Instant) -> Option<JoinedRoom> {
        if !reader.is_ownership_confirmed_for(reader.slot(self.room), arrived) {
            return None;
        }
        let (head, online, view) = self.with(|entry| {
            let view = entry.view.as_ref()?;
            if let Some(remote) = entry.remote.as_deref_mut().filter(|_| request.unmute) {
                remote.subscriptions.unmute(subscriber);
            }
            if !request.subscribe {
                return Some((view.head, view.online, None));
            }
            entry.remote.get_or_insert_default().subscriptions.add_follower(subscriber);
            Some((view.head, view.online, Some(Box::new(view.clone().into()))))
        })?;
        let tail = reader.local_excerpt(self.room, &replayed_range(request.after, head))?;
        let last_mention = reader.known(self.room).and_then(|known| known.last_mention);
        Some(JoinedRoom { head, online, tail: tail.into_iter().map(Arc::unwrap_or_clone).collect(), view, last_mention })
    }
}

fn weight(joined: &JoinedRoom) -> usize {
    let view = joined.view.as_ref().map_or(0, |view| VIEW_BYTES + view.settings.name.len() + view.settings.topic.len());
    ROOM_BYTES + view + joined.tail.iter().map(crate::journal::weight).sum::<usize>()
}
