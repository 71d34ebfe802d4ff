//! Room subscriptions between nodes. The owner sends a room's events to the subscribed nodes, which broadcast them to their connections.
//! `remote_state.rs` decides how each peer message is handled.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster::NodeId;
use cluster::recovery::Work;
use schema::peer::{PeerMessage, UserFilter};
use schema::server::Online;
use schema::timing::Backoff;
use schema::{ConnectionId, Event, RoomId, ServerEvent, SlotId, limits};
use tokio::sync::Notify;
use tokio::sync::futures::OwnedNotified;

use super::join::PendingJoin;
use super::muting::Muting;
use super::remote_state::{EventsAction, RemoteSubscriptions, ViewAction};
use super::{Entry, Outgoing, Shard, Subscribers, shards_of};
use crate::history::{Confirmation, Reader, View};
use crate::routing::{FRAME_BYTES, Peers};
use crate::telemetry::metrics::metrics;
use crate::telemetry::trace::Tracer;

/// How long a join waits for the owner.
const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(3);
/// Attempts to read a room's undelivered events, and the delay between them.
const CATCH_UP_ATTEMPTS: usize = 10;
const CATCH_UP_RETRY_DELAY: Duration = Duration::from_millis(100);
/// Limit of the backoff between attempts to read a slot's room heads.
const HEADS_RETRY_DELAY_MAX: Duration = Duration::from_secs(1);

/// A node's request to subscribe to a room: its head (`known`), the request ID (`request_id`) and its cached view.
#[derive(Clone, Debug, Default)]
pub struct SubscribeRequest {
    pub known: Option<u64>,
    pub request_id: u64,
    pub view: Option<View>,
}

/// A room's subscription state between nodes, and the joins that wait on it.
#[derive(Default)]
pub(super) struct RemoteEntry {
    pub subscriptions: RemoteSubscriptions,
    /// Notified when the owner responds, the room becomes local, or the broadcast head moves. Exists only while a join is pending.
    pub progress: Option<Arc<Notify>>,
    pub muting: Muting,
    /// The latest request that was sent as `Subscribe`.
    pub sent_request: u64,
}

impl RemoteEntry {
    /// The caller must hold a `PendingJoin` of the room while it waits.
    pub fn next_progress(&mut self) -> OwnedNotified {
        self.progress.get_or_insert_default().clone().notified_owned()
    }
}

/// Sends applied events to remote subscribers, in frames of bounded size that are encoded once.
pub(super) fn send_events((peers, tracer): (&Peers, &Tracer), room: RoomId, subscribers: &[NodeId], events: &[&Arc<Event>]) {
    if subscribers.is_empty() || events.is_empty() {
        return;
    }
    let mut bytes = 0;
    let frames = events.chunk_by(|_, next| {
        bytes += crate::journal::weight(next);
        let fits = bytes <= FRAME_BYTES;
        bytes = if fits { bytes } else { 0 };
        fits
    });
    for frame in frames {
        let followed = tracer.flags_for(frame.iter().map(|event| event.cmid));
        let message = PeerMessage::Events { room, events: frame.iter().map(|event| (***event).clone()).collect(), followed };
        let message = schema::wire::to_msgpack(&message);
        for node in subscribers {
            peers.send_events(*node, room, message.clone());
        }
    }
    metrics().remote_frames.increment(subscribers.len() as u64);
}

pub(super) fn send_ephemeral(peers: &Peers, room: RoomId, to: &RemoteSubscriptions, event: &ServerEvent, except: Option<ConnectionId>) {
    if matches!(event, ServerEvent::Typing(_)) {
        return peers.broadcast_soon(
            &to.followers_for(UserFilter::default()),
            &PeerMessage::Ephemeral { room, event: event.clone(), except: None },
        );
    }
    let except = except.and_then(|connection| peers.remote_connection(connection));
    for node in to.followers() {
        let except = except.filter(|(connection_node, _)| connection_node == node).map(|(_, connection)| connection);
        peers.send(*node, &PeerMessage::Ephemeral { room, event: event.clone(), except });
    }
}

/// The room owner's side.
impl Subscribers {
    /// Subscribes a node to the room from its current head. Events that the node missed are sent first, unless there are too many.
    pub async fn add_remote_subscriber(
        &self,
        reader: &Reader,
        room: RoomId,
        subscriber: NodeId,
        request: SubscribeRequest,
    ) -> Result<(), store::Error> {
        let pending = self.start_join(room);
        let SubscribeRequest { known, request_id, view: remote_view } = request;
        loop {
            let state = pending.state();
            if !state.has_view {
                let view = match &remote_view {
                    // A room's content at a head never changes, so the subscriber's view saves a read. Only its online count may be stale.
                    Some(view) if reader.head(room, Confirmation::Recent).await? == view.head => Some(View { online: 0, ..view.clone() }),
                    _ => reader.view(room).await?,
                };
                let Some(view) = view else {
                    self.peers.send(subscriber, &PeerMessage::NoRoom { room });
                    return Ok(());
                };
                pending.store_view(view, state.broadcasts);
            }
            let Some(head) = self.view(room).map(|view| view.head) else { continue };
            let missed = match known {
                Some(known) if known < head && head - known <= limits::RESUME_ROOM_EVENTS_MAX => {
                    crate::history::empty_if_damaged(reader.events(room, known + 1, head).await)?
                }
                _ => Vec::new(),
            };
            if pending.confirm_subscription(reader, (subscriber, request_id), head, missed) {
                return Ok(());
            }
        }
    }

    pub fn remove_remote_subscriber(&self, room: RoomId, subscriber: NodeId) {
        let mut shard = self.shard(room).lock();
        if let Some(remote) = shard.get_mut(&room).and_then(|entry| entry.remote.as_mut()) {
            remote.subscriptions.remove_follower(subscriber);
            self.release_if_idle(&mut shard, room);
        }
    }

    /// Removes all subscriptions of a node that has become unreachable.
    pub fn remove_node(&self, node: NodeId) {
        for shard in &self.shards {
            let mut shard = shard.lock();
            let mut rooms: Vec<RoomId> = Vec::new();
            for (room, entry) in shard.iter_mut() {
                if let Some(remote) = entry.remote.as_mut().filter(|remote| remote.subscriptions.followers().contains(&node)) {
                    remote.subscriptions.remove_follower(node);
                    rooms.push(*room);
                }
            }
            rooms.into_iter().for_each(|room| self.release_if_idle(&mut shard, room));
        }
    }
}

impl PendingJoin<'_> {
    /// `missed` ends at `head`. Returns false if the events since `head` have left the tail; the caller must then start over.
    fn confirm_subscription(&self, reader: &Reader, (subscriber, request_id): (NodeId, u64), head: u64, missed: Vec<Arc<Event>>) -> bool {
        let peers = &self.subscribers.peers;
        let room = self.room;
        self.with(|entry| {
            let Some(view) = entry.view.as_ref() else { return false };
            let since: Vec<Arc<Event>> =
                reader.local_tail(room).unwrap_or_default().into_iter().filter(|e| e.seq > head && e.seq <= view.head).collect();
            if since.len() as u64 != view.head - head {
                return false;
            }
            let events: Vec<&Arc<Event>> = missed.iter().chain(&since).collect();
            send_events((peers, &self.subscribers.tracer), room, &[subscriber], &events);
            peers.send(subscriber, &PeerMessage::Subscribed { room, view: view.clone().into(), request_id });
            entry.remote.get_or_insert_default().subscriptions.add_follower(subscriber);
            true
        })
    }

    /// Subscribes at `owner` and waits until it responds or the room moves. False if the room does not exist; `Unknown` after a timeout.
    pub(super) async fn subscribe(&self, reader: &Reader, owner: NodeId) -> Result<bool, store::Error> {
        let room = self.room;
        // `Err` is not a failure, but this function's result. `Ok` holds the notification to wait for.
        let wait = self.with(|entry| {
            // Checked under the lock, so that this node never subscribes to a former owner.
            if entry.view.is_some() || reader.owner(room) != Some(owner) {
                return Err(true);
            }
            let remote = entry.remote.get_or_insert_default();
            let request_id = remote.subscriptions.subscribe(owner, self.subscribers.next_request_id()).ok_or(false)?;
            self.subscribers.start_deadline(room, owner);
            if std::mem::replace(&mut remote.sent_request, request_id) != request_id {
                self.subscribers.peers.send(owner, &PeerMessage::Subscribe { room, known: None, request_id, view: None });
            }
            Ok(remote.next_progress())
        });
        let timed_out = |_| {
            // The next join asks again, because an owner that cannot serve a request does not answer it.
            self.with(|entry| entry.remote.get_or_insert_default().sent_request = 0);
            store::Error::Unknown("the node that owns the room is unreachable".into())
        };
        match wait {
            Ok(responded) => tokio::time::timeout(SUBSCRIBE_TIMEOUT, responded).await.map(|()| true).map_err(timed_out),
            Err(exists) => Ok(exists),
        }
    }
}

/// The subscriber's side.
impl Subscribers {
    pub(super) fn next_request_id(&self) -> u64 {
        self.last_request_id.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Handles the owner's confirmation of `request_id`. A former owner's is ignored, because its successor may have broadcast more.
    pub fn handle_subscribed(&self, reader: &Reader, room: RoomId, owner: NodeId, view: View, request_id: u64) {
        let mut shard = self.shard(room).lock();
        // Checked under the lock: when the room becomes local, the catch-up covers only views that are already stored.
        let is_current_owner = reader.owner(room) == Some(owner);
        let action = shard
            .get_mut(&room)
            .filter(|_| is_current_owner)
            .and_then(|entry| Some((entry.on_subscribed(owner, view.head, request_id)?, entry)));
        let Some((action, entry)) = action.filter(|(action, _)| *action != ViewAction::Unwanted) else {
            self.peers.send(owner, &PeerMessage::Unsubscribe { room });
            return shard.get(&room).into_iter().for_each(|entry| entry.wake_joins());
        };
        if action == ViewAction::Disconnect {
            let mut outgoing = Outgoing::default();
            entry.disconnect_all(room, &mut outgoing);
            self.push(outgoing);
        }
        // The count may have changed while the owner was unreachable or being replaced.
        let last_online = entry.view.as_ref().map_or(0, |view| view.online);
        let online = view.online;
        if action != ViewAction::Keep {
            debug_assert!(entry.view.as_ref().is_none_or(|old| old.head <= view.head), "the broadcast head of room {room} fell");
            entry.view = Some(view);
        }
        if online > 0 && online != last_online {
            self.push_ephemeral(entry, room, ServerEvent::Online(Online { room, count: online }), None);
        }
        entry.wake_joins();
    }

    pub fn handle_no_room(&self, room: RoomId, owner: NodeId) {
        let mut shard = self.shard(room).lock();
        let Some(entry) = shard.get_mut(&room) else { return };
        if entry.remote.as_mut().is_some_and(|remote| remote.subscriptions.on_no_room(owner)) {
            entry.wake_joins();
            self.release_if_idle(&mut shard, room);
        }
    }

    /// Broadcasts events from the room's owner, or subscribes again if they do not continue the local head.
    pub fn handle_remote_events(&self, room: RoomId, owner: NodeId, events: Vec<Arc<Event>>) {
        let mut shard = self.shard(room).lock();
        let first = events.first().map(|event| event.seq);
        let request_id = self.next_request_id();
        let action = shard.get_mut(&room).and_then(|entry| entry.on_events(owner, first, request_id)).unwrap_or(EventsAction::Unwanted);
        if matches!(action, EventsAction::Resubscribe(_)) {
            self.start_deadline(room, owner);
        }
        drop(shard);
        match action {
            EventsAction::Unwanted => _ = self.peers.send(owner, &PeerMessage::Unsubscribe { room }),
            EventsAction::Resubscribe(known) => {
                _ = self.peers.send(owner, &PeerMessage::Subscribe { room, known: Some(known), request_id, view: None })
            }
            // One task receives an owner's messages, so no other broadcast of this room can intervene.
            EventsAction::Broadcast => {
                self.broadcast(room, &events);
                self.report_pressure(owner);
            }
        }
    }

    /// Returns those of a local slot's rooms that may have events after their broadcast heads.
    pub(crate) async fn rooms_behind(&self, reader: &Reader, slot: SlotId, mut rooms: Vec<RoomId>) -> Vec<RoomId> {
        let _permit = if rooms.is_empty() { None } else { Some(self.peers.recovery.admit(Work::Takeover, 1).await) };
        let mut backoff = Backoff::new(CATCH_UP_RETRY_DELAY, HEADS_RETRY_DELAY_MAX);
        for _ in 0..CATCH_UP_ATTEMPTS {
            match reader.local_heads(slot, &rooms).await {
                Ok(heads) => {
                    rooms.retain(|room| self.view(*room).is_none_or(|view| heads.get(room).is_none_or(|head| *head > view.head)));
                    break;
                }
                Err(error @ store::Error::Unknown(_)) => tracing::warn!(slot = slot.0, %error, "failed to read room heads; retrying"),
                Err(_) => break,
            }
            tokio::time::sleep(backoff.next_jittered(rand::random())).await;
        }
        rooms
    }

    /// Returns a local room's events after its broadcast head. If they stay unreadable, disconnects the room's clients and returns nothing.
    pub async fn missed_events(&self, reader: &Reader, room: RoomId) -> Vec<Arc<Event>> {
        for _ in 0..CATCH_UP_ATTEMPTS {
            match self.read_missed(reader, room).await {
                Ok(events) => return events,
                // The room has moved, and its new owner sends the events after the local head.
                Err(_) if reader.owner(room).is_some() => return Vec::new(),
                Err(error) => tracing::warn!(%room, %error, "failed to read a room's undelivered events"),
            }
            tokio::time::sleep(CATCH_UP_RETRY_DELAY).await;
        }
        let mut shard = self.shard(room).lock();
        let mut outgoing = Outgoing::default();
        if let Some(entry) = shard.get_mut(&room) {
            entry.disconnect_all(room, &mut outgoing);
        }
        self.push(outgoing);
        Vec::new()
    }
    async fn read_missed(&self, reader: &Reader, room: RoomId) -> Result<Vec<Arc<Event>>, store::Error> {
        let Some(broadcast_head) = self.view(room).map(|view| view.head) else { return Ok(Vec::new()) };
        let head = reader.head(room, Confirmation::Recent).await?;
        if head > broadcast_head { reader.events(room, broadcast_head + 1, head).await } else { Ok(Vec::new()) }
    }

    /// Returns the matching rooms that have a view and subscribers. Drops idle entries, and invalidates views that are being loaded.
    pub fn subscribed_rooms(&self, filter: impl Fn(RoomId) -> bool) -> Vec<RoomId> {
        self.shards.iter().flat_map(|shard| subscribed_rooms(&mut shard.lock(), &filter)).collect()
    }
    pub(crate) fn subscribed_rooms_of(&self, slot: SlotId) -> Vec<RoomId> {
        self.shards[shards_of(slot)].iter().flat_map(|shard| subscribed_rooms(&mut shard.lock(), &|_| true)).collect()
    }
}

fn subscribed_rooms(shard: &mut Shard, filter: &impl Fn(RoomId) -> bool) -> Vec<RoomId> {
    let mut rooms = Vec::new();
    shard.retain(|room, entry| !filter(*room) || !entry.is_idle());
    for (room, entry) in shard.iter_mut().filter(|(room, _)| filter(**room)) {
        match entry.view {
            Some(_) => rooms.push(*room),
            None => entry.broadcasts += 1,
        }
    }
    rooms
}

impl Entry {
    /// Builds a subscription request from the local head.
    pub(super) fn subscribe_message(&self, room: RoomId, request_id: u64) -> PeerMessage {
        PeerMessage::Subscribe { room, known: self.head(), request_id, view: self.view.clone().map(Into::into) }
    }
    pub(super) fn head(&self) -> Option<u64> {
        self.view.as_ref().map(|view| view.head)
    }
    fn on_subscribed(&mut self, sender: NodeId, owner_head: u64, request_id: u64) -> Option<ViewAction> {
        let local_head = self.head();
        Some(self.remote.as_mut()?.subscriptions.on_subscribed(sender, local_head, owner_head, request_id))
    }
    fn on_events(&mut self, sender: NodeId, first: Option<u64>, request_id: u64) -> Option<EventsAction> {
        let local_head = self.head();
        Some(self.remote.as_mut()?.subscriptions.on_events(sender, local_head, first, request_id))
    }
    pub(super) fn wake_joins(&self) {
        if self.pending_joins > 0
            && let Some(progress) = self.remote.as_ref().and_then(|remote| remote.progress.as_ref())
        {
            progress.notify_waiters();
        }
    }
}
