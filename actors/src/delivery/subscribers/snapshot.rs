//! The frames for viewers of level 5: the snapshot that starts a subscription, and the totals that stand for reaction events.
//!
//! Each frame is built once per node. It travels in the room's batches, so a viewer who misses one gets `behind`.

use std::sync::Arc;
use std::time::Duration;

use schema::snapshot::{OwnReactions, ReactionTotals, ViewerSnapshot};
use schema::viewer::SubscriptionStart;
use schema::{Event, RoomId, ServerEvent, UserId};
use tokio::time::Instant;

use super::audience::{Audience, FRAMES_MAX, NodeInfo, Stream};
use super::reaction_buffer::is_reaction;
use super::{Entry, Outgoing, Subscribers};
use crate::delivery::worker_queue::{EncodedEvent, WorkerCommand};
use crate::history::{View, finish};

/// Totals alone cost each viewer a write, so they go out on every second tick of the relay.
const TOTALS_ONLY_INTERVAL: Duration = Duration::from_millis(400);
/// Before another event they cost only bytes.
const SHARED_INTERVAL: Duration = Duration::from_millis(200);

impl Audience {
    /// Like `subscribed`. A reaction does not outdate the cached frame, because its totals are announced after it.
    pub fn snapshot(&mut self, room: RoomId, view: &View, viewers: u32, after: Option<u64>, node: NodeInfo) -> Option<EncodedEvent> {
        let Stream::Ready(window) = &self.stream else { return None };
        let (start, after) = match after {
            None => (SubscriptionStart::Recent, 0),
            Some(after) if window.can_replay_without_reactions(after) => (SubscriptionStart::Resumed, after),
            Some(_) => (SubscriptionStart::Skipped, 0),
        };
        if let Some(frame) = self.snapshots.get(&(start, after)) {
            return Some(frame.clone());
        }
        let is_resumed = start == SubscriptionStart::Resumed;
        let (events, marks) = if is_resumed { (window.events_without_reactions(after), Vec::new()) } else { window.recent() };
        let from = if is_resumed { after + 1 } else { events.first().map_or(view.head + 1, |event| event.seq) };
        let summary = &window.summary;
        let totals_from = if is_resumed { from.min(window.oldest_message()).max(summary.totals.floor()) } else { from };
        let pins = summary.pins();
        let mut authors = window.authors(&events);
        for author in pins.iter().filter_map(|pin| pin.author.as_ref()) {
            if authors.iter().all(|known| known.user != author.user) {
                authors.push(author.clone());
            }
        }
        let (messages, events) = if is_resumed { (Vec::new(), events) } else { (finish(events, &marks), Vec::new()) };
        let snapshot = ViewerSnapshot {
            room,
            installation: node.installation,
            heartbeat_ms: node.heartbeat_ms,
            settings: (*view.settings).clone(),
            access: self.access.1,
            options: self.options.clone().unwrap_or_default(),
            viewers,
            head: view.head,
            ordinal: view.ordinal,
            start,
            from,
            messages,
            events,
            pins: pins.iter().map(|pin| pin.message.clone()).collect(),
            totals_from,
            totals: summary.totals.list(&summary.covered(totals_from)),
            authors,
        };
        let frame = EncodedEvent::new(ServerEvent::Snapshot(Box::new(snapshot)));
        if self.snapshots.len() >= FRAMES_MAX {
            self.snapshots.clear();
        }
        self.snapshots.insert((start, after), frame.clone());
        Some(frame)
    }

    /// The frame that follows a snapshot, if the user has reacted to any message that it covers.
    pub fn own_reactions(&self, snapshot: &EncodedEvent, user: UserId) -> Option<EncodedEvent> {
        let (Stream::Ready(window), ServerEvent::Snapshot(snapshot)) = (&self.stream, snapshot.event()) else {
            return None;
        };
        let room = snapshot.room;
        let own = window.summary.totals.own(&window.summary.covered(snapshot.totals_from), user);
        (!own.is_empty()).then(|| EncodedEvent::new(ServerEvent::OwnReactions(OwnReactions { room, own })))
    }

    pub(super) fn has_unannounced_reactions(&self) -> bool {
        matches!(&self.stream, Stream::Ready(window) if window.has_unannounced_seqs() || window.summary.totals.has_changes())
    }

    fn are_totals_due(&self, interval: Duration) -> bool {
        self.totals_at.is_none_or(|at| at.elapsed() >= interval)
    }

    /// The frame that takes viewers past the latest reactions, unless it would tell them nothing.
    fn reaction_totals(&mut self, room: RoomId, with_totals: bool) -> Option<ServerEvent> {
        let Stream::Ready(window) = &mut self.stream else { return None };
        let totals = if with_totals { window.summary.totals.take_changes() } else { Vec::new() };
        if totals.is_empty() && !window.has_unannounced_seqs() {
            return None;
        }
        if with_totals {
            self.totals_at = Some(Instant::now());
            window.evict_totals();
        }
        let (from, to) = window.announce_seqs();
        self.snapshots.clear();
        Some(ServerEvent::ReactionTotals(ReactionTotals { room, from, to, totals }))
    }
}

impl Entry {
    /// Must precede the broadcast of `events`, in which no other event may follow a reaction.
    pub(super) fn announce_totals_before(&mut self, room: RoomId, events: &[&Arc<Event>], outgoing: &mut Outgoing) {
        if let Some(audience) = self.audience.as_deref_mut()
            && events.first().is_some_and(|first| !is_reaction(first))
            && let Some(frame) = audience.reaction_totals(room, audience.are_totals_due(SHARED_INTERVAL))
        {
            self.send_to_viewers(room, frame, outgoing);
        }
    }

    /// Called on a tick.
    pub(super) fn announce_totals(&mut self, room: RoomId, outgoing: &mut Outgoing) {
        if let Some(audience) = self.audience.as_deref_mut()
            && audience.are_totals_due(TOTALS_ONLY_INTERVAL)
            && let Some(frame) = audience.reaction_totals(room, true)
        {
            self.send_to_viewers(room, frame, outgoing);
        }
    }

    pub(super) fn send_to_viewers(&self, room: RoomId, frame: ServerEvent, outgoing: &mut Outgoing) {
        let frame = EncodedEvent::new(frame);
        for (worker, _) in &self.workers {
            outgoing.add(*worker, WorkerCommand::Batch { room, events: vec![frame.clone()], removed: None });
        }
    }
}

impl Subscribers {
    /// Asks for a tick if the room has reactions to announce.
    pub(super) fn schedule_totals(&self, room: RoomId, entry: &Entry) {
        if entry.audience.as_deref().is_some_and(Audience::has_unannounced_reactions) {
            self.buffered.request_tick(room);
        }
    }
}
