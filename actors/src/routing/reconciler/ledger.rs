//! Pure. One node's account of its one-way messages to and from a peer. Both sides number the messages by counting them, and the sender
//! remembers the topics of the unacknowledged ones. A new link starts with that list, from which the recipient takes what it missed.
//!
//! Invariant: every topic of a lost message is renewed. A miscount errs towards renewing a topic whose message arrived.

use std::collections::HashSet;

use schema::ServerEvent;
use schema::hash::FastMap;
use schema::peer::{PeerMessage, Position, Topic, TopicChange};

use crate::routing::directory::shrink_if_sparse;

/// This many changes fit in one frame. Beyond that, everything counts as changed.
pub const CHANGES_MAX: usize = 10_000;
/// Less traffic than this is not worth an acknowledgement, although a new link then lists its changes.
const ACKNOWLEDGE_BYTES: usize = 1 << 10;
/// Together with the time to detect an outage, shorter than a session's default idle timeout.
const LONG_OUTAGE_MS: u64 = 6_000;

#[derive(Debug, Default)]
pub struct Ledger {
    /// This node's process.
    process: u64,
    /// The peer's process, once it has begun a link.
    peer: Option<u64>,
    sent: u64,
    /// The number of the last unacknowledged message with each change.
    log: FastMap<TopicChange, u64>,
    received: u64,
    unacknowledged_bytes: usize,
    is_sending: bool,
    is_receiving: bool,
    /// Since when a link has been missing in either direction.
    interrupted_ms: Option<u64>,
    long_outage_until_ms: u64,
    /// When the inbound link ended, while this node still keeps the peer's subscriptions.
    kept_since_ms: Option<u64>,
    /// What to renew once both links are up: this node for an `Update`, the peer for a `Request`.
    due: HashSet<TopicChange>,
}

impl Ledger {
    pub fn new(process: u64) -> Self {
        Self { process, ..Self::default() }
    }

    pub fn is_sending(&self) -> bool {
        self.is_sending
    }

    pub fn is_receiving(&self) -> bool {
        self.is_receiving
    }

    pub fn is_linked(&self) -> bool {
        self.is_sending && self.is_receiving
    }

    /// Whether the peer's subscriptions outlive their link. The peer may have restarted and reused its connection IDs, so nothing must be
    /// sent to its connections.
    pub(crate) fn is_keeping(&self) -> bool {
        self.kept_since_ms.is_some()
    }

    /// Whether the peer's sessions may no longer replay what they sent to this node's connections during an interruption.
    pub(crate) fn is_outage_long(&self, now_ms: u64) -> bool {
        now_ms < self.long_outage_until_ms || self.outage_ms(now_ms) >= LONG_OUTAGE_MS
    }

    /// Counts a message, whether or not the link accepts it. `log` must follow for each of its changes.
    pub(crate) fn count_sent(&mut self) {
        self.sent += 1;
    }

    pub fn log(&mut self, change: TopicChange) {
        if self.log.len() >= CHANGES_MAX {
            self.log_everything();
        }
        self.log.insert(change, self.sent);
    }

    /// Has the peer renew a topic that this node dropped or did not update.
    pub fn invalidate(&mut self, topic: Topic) {
        self.due.insert(TopicChange::Request(topic));
    }

    /// Counts a message other than `Begin`.
    pub(crate) fn count_received(&mut self, bytes: usize) {
        // A message that overtook `Begin` must not stand in for a lost one.
        self.received += u64::from(self.is_receiving);
        self.unacknowledged_bytes = self.unacknowledged_bytes.saturating_add(bytes);
    }

    /// Must be called once a second.
    pub(crate) fn take_acknowledgement(&mut self) -> Option<PeerMessage> {
        let process = self.peer?;
        if !self.is_linked() || self.unacknowledged_bytes < ACKNOWLEDGE_BYTES {
            return None;
        }
        self.unacknowledged_bytes = 0;
        Some(PeerMessage::Received { process, through: self.received })
    }

    pub fn on_acknowledged(&mut self, process: u64, through: u64) {
        if process == self.process {
            self.log.retain(|_, number| *number > through);
            shrink_if_sparse(&mut self.log);
        }
    }

    /// The position for the `Begin` of a new outbound link.
    pub fn position(&self, now_ms: u64) -> Position {
        Position {
            process: self.process,
            sent: self.sent,
            outage_ms: self.outage_ms(now_ms),
            changes: self.log.iter().map(|(change, number)| (*change, *number)).collect(),
        }
    }

    pub(crate) fn on_begin_sent(&mut self) {
        self.is_sending = true;
    }

    pub(crate) fn on_outbound_ended(&mut self, now_ms: u64) {
        self.is_sending = false;
        self.interrupted_ms.get_or_insert(now_ms);
    }

    /// If the peer's subscriptions must be dropped before its next message is handled, returns when their link ended.
    pub(crate) fn on_begin(&mut self, position: Position, now_ms: u64) -> Option<u64> {
        self.is_receiving = true;
        let is_resumed = self.peer.replace(position.process) == Some(position.process);
        if !is_resumed {
            self.received = 0;
            self.due.insert(TopicChange::Update(Topic::Everything));
        }
        let lost = position.changes.into_iter().filter(|(_, number)| *number > self.received);
        self.due.extend(lost.map(|(change, _)| change));
        self.received = position.sent;
        // A node that was paused cannot tell for how long.
        if position.outage_ms >= LONG_OUTAGE_MS {
            self.long_outage_until_ms = now_ms + LONG_OUTAGE_MS;
        }
        let kept_since_ms = self.kept_since_ms.take()?;
        if is_resumed && !self.due.contains(&TopicChange::Request(Topic::Everything)) {
            return None;
        }
        self.invalidate(Topic::Everything);
        Some(kept_since_ms)
    }

    pub(crate) fn on_inbound_ended(&mut self, now_ms: u64) {
        self.is_receiving = false;
        self.interrupted_ms.get_or_insert(now_ms);
        self.kept_since_ms.get_or_insert(now_ms);
    }

    /// If the peer's subscriptions must be dropped now, returns when their link ended.
    pub fn expire(&mut self, grace_ms: u64, now_ms: u64) -> Option<u64> {
        let kept_since_ms = self.kept_since_ms.take_if(|since_ms| now_ms >= *since_ms + grace_ms)?;
        // Frees the memory of a peer that never returns.
        self.due.retain(|change| matches!(change, TopicChange::Update(_)));
        self.due.shrink_to_fit();
        if !self.log.is_empty() {
            self.log_everything();
        }
        self.invalidate(Topic::Everything);
        Some(kept_since_ms)
    }

    /// Once both links are up, takes the topics that this node must renew, and those that the peer must.
    pub fn take_due(&mut self, now_ms: u64) -> Option<(Vec<Topic>, Vec<Topic>)> {
        if !self.is_linked() {
            return None;
        }
        if self.outage_ms(now_ms) >= LONG_OUTAGE_MS {
            self.long_outage_until_ms = now_ms + LONG_OUTAGE_MS;
        }
        self.interrupted_ms = None;
        let mut own = Vec::new();
        let mut peers = Vec::new();
        for change in std::mem::take(&mut self.due) {
            match change {
                TopicChange::Update(topic) => own.push(topic),
                TopicChange::Request(topic) => peers.push(topic),
            }
        }
        Some((own, peers))
    }

    fn outage_ms(&self, now_ms: u64) -> u64 {
        self.interrupted_ms.map_or(0, |since_ms| now_ms.saturating_sub(since_ms))
    }

    fn log_everything(&mut self) {
        let everything = [TopicChange::Request(Topic::Everything), TopicChange::Update(Topic::Everything)];
        self.log = everything.into_iter().map(|change| (change, self.sent)).collect();
    }
}

/// Visits what must be renewed if the message is lost.
pub(crate) fn changes_of(message: &PeerMessage, visit: &mut dyn FnMut(TopicChange)) {
    use TopicChange::{Request, Update};
    match message {
        PeerMessage::Subscribe { room, .. } | PeerMessage::Unsubscribe { room } => visit(Request(Topic::Room(*room))),
        PeerMessage::Subscribed { room, .. }
        | PeerMessage::NoRoom { room }
        | PeerMessage::Events { room, .. }
        | PeerMessage::Ephemeral { room, event: ServerEvent::Online(_) | ServerEvent::Typing(_), .. } => visit(Update(Topic::Room(*room))),
        // The owner answers the subscriber's share with the total.
        PeerMessage::Ephemeral { room, event: ServerEvent::Viewers(_), .. } => visit(Update(Topic::Viewers(*room))),
        PeerMessage::Online { room, .. } => visit(Request(Topic::Online(*room))),
        PeerMessage::Viewers { room, .. } => visit(Request(Topic::Viewers(*room))),
        PeerMessage::Receipt { room, .. } => visit(Request(Topic::Receipts(*room))),
        PeerMessage::Watch { users } | PeerMessage::Unwatch { users } => users.iter().for_each(|user| visit(Request(Topic::Status(*user)))),
        PeerMessage::Presence { user, .. } => visit(Update(Topic::Status(*user))),
        PeerMessage::ReadMarker { user, .. } | PeerMessage::ClientEvent { user, .. } => visit(Request(Topic::Session(*user))),
        PeerMessage::Detached { user, connection } => visit(Request(Topic::Detached(*user, *connection))),
        PeerMessage::SubscribeConnections { user, .. } | PeerMessage::UnsubscribeConnections { user, .. } => {
            visit(Update(Topic::Session(*user)))
        }
        PeerMessage::Send { connection, .. } => visit(Update(Topic::Connection(*connection))),
        PeerMessage::Batch { messages } => messages.iter().for_each(|message| changes_of(message, visit)),
        PeerMessage::MuteCounts { rooms, .. } => rooms.iter().for_each(|room| visit(Request(Topic::Room(*room)))),
        PeerMessage::UnmuteCounts { room } => visit(Request(Topic::Room(*room))),
        PeerMessage::Renew { topics } => topics.iter().for_each(|topic| visit(Update(*topic))),
        // Their senders keep these, and resend or fail them on a new link.
        PeerMessage::Requests { .. } | PeerMessage::Outcomes { .. } | PeerMessage::Changed { .. } => {}
        // A renewal would not bring these back.
        PeerMessage::Begin { .. }
        | PeerMessage::End {}
        | PeerMessage::Received { .. }
        | PeerMessage::Ephemeral { .. }
        | PeerMessage::RoomHandover { .. }
        | PeerMessage::Typing { .. }
        | PeerMessage::Signal { .. }
        | PeerMessage::Receipts { .. }
        | PeerMessage::ReadCounts { .. }
        | PeerMessage::Revoked { .. }
        | PeerMessage::Notice { .. }
        | PeerMessage::EndViewing { .. } => {}
    }
}
