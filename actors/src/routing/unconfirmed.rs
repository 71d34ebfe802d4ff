//! Pure. Both ends' records of the changes that a session owner has yet to confirm. `confirmations.rs` has the protocol.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use cluster::NodeId;
use schema::{RoomId, SlotId, UserId};

/// A change of a user's state that was made outside the session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Change {
    /// A join, a change of role or a removal, with the seq of its event.
    Membership { user: UserId, room: RoomId, seq: u64 },
    /// A stored read marker.
    Marker { user: UserId, room: RoomId, seq: u64 },
    /// Asks the session to clear the room's unread flag. It is confirmed once that is stored.
    ClearUnread { user: UserId, room: RoomId },
    /// A write that no message announced, so that the session owner always rereads the user's rows.
    Unannounced { user: UserId },
}

/// On the wire, this bit of the seq keeps a marker apart from a membership change.
const MARKER_FLAG: u64 = 1 << 63;

impl Change {
    pub fn user(self) -> UserId {
        match self {
            Self::Membership { user, .. } | Self::Marker { user, .. } | Self::ClearUnread { user, .. } | Self::Unannounced { user } => user,
        }
    }

    /// The form in `PeerRequest::ConfirmChanges`.
    pub(crate) fn to_wire(self) -> (UserId, RoomId, u64) {
        match self {
            Self::Membership { user, room, seq } => (user, room, seq),
            Self::Marker { user, room, seq } => (user, room, seq | MARKER_FLAG),
            Self::ClearUnread { user, room } => (user, room, u64::MAX),
            Self::Unannounced { user } => (user, RoomId::default(), 0),
        }
    }

    pub(crate) fn from_wire((user, room, seq): (UserId, RoomId, u64)) -> Self {
        match seq {
            0 => Self::Unannounced { user },
            u64::MAX => Self::ClearUnread { user, room },
            MARKER_FLAG.. => Self::Marker { user, room, seq: seq & !MARKER_FLAG },
            _ => Self::Membership { user, room, seq },
        }
    }
}

/// Maximum changes that either end records. Each further one causes a needless reread, but is never missed.
const CHANGES_MAX: usize = 65_536;
const REQUEST_CHANGES_MAX: usize = 4_096;
/// Longer than a change usually stays in a tail.
const RECEIVED_TTL: Duration = Duration::from_secs(120);
/// Covers a repeated request, after its response was lost.
const CONFIRMED_TTL: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct UnconfirmedChanges {
    pub changes: Vec<Change>,
    /// The session slots of the changes that exceeded `CHANGES_MAX`.
    pub slots: BTreeSet<SlotId>,
}

impl UnconfirmedChanges {
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty() && self.slots.is_empty()
    }

    pub fn merge(&mut self, other: Self, slot_of: impl Fn(UserId) -> SlotId) {
        let mut changes = other.changes.into_iter();
        self.changes.extend(changes.by_ref().take(CHANGES_MAX.saturating_sub(self.changes.len())));
        self.slots.extend(changes.map(|change| slot_of(change.user())).chain(other.slots));
    }

    /// Splits the changes by session owner, into parts that fit in a request.
    pub fn into_requests(self, slot_of: impl Fn(UserId) -> SlotId, owner_of: impl Fn(SlotId) -> NodeId) -> Vec<(NodeId, Self)> {
        let mut requests = Vec::new();
        let mut open: BTreeMap<NodeId, Self> = BTreeMap::new();
        for change in self.changes {
            let owner = owner_of(slot_of(change.user()));
            let request = open.entry(owner).or_default();
            if request.changes.len() == REQUEST_CHANGES_MAX {
                requests.push((owner, std::mem::take(request)));
            }
            request.changes.push(change);
        }
        for slot in self.slots {
            open.entry(owner_of(slot)).or_default().slots.insert(slot);
        }
        requests.extend(open);
        requests
    }
}

/// The notifications that this node received from other nodes, with the time at which each is forgotten.
#[derive(Debug, Default)]
pub(crate) struct ReceivedChanges(HashMap<Change, Instant>);

impl ReceivedChanges {
    pub fn record(&mut self, change: Change, now: Instant) {
        if self.0.len() < CHANGES_MAX {
            self.0.insert(change, now + RECEIVED_TTL);
        }
    }

    /// Returns the changes that were not received.
    pub fn confirm(&mut self, changes: &[Change], now: Instant) -> Vec<Change> {
        let mut missed = Vec::new();
        for change in changes {
            match self.0.get_mut(change) {
                Some(expiry) => *expiry = now + CONFIRMED_TTL,
                None => missed.push(*change),
            }
        }
        missed
    }

    pub fn expire(&mut self, now: Instant) {
        self.0.retain(|_, expiry| now < *expiry);
        super::directory::shrink_if_sparse(&mut self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(user: u8, seq: u64) -> Change {
        Change::Membership { user: UserId::from_bytes([user; 16]), room: RoomId::default(), seq }
    }
    fn changes(user: u8, count: usize) -> UnconfirmedChanges {
        UnconfirmedChanges { changes: (0..count as u64).map(|seq| change(user, seq)).collect(), slots: BTreeSet::new() }
    }
    fn slot_of(user: UserId) -> SlotId {
        SlotId(user.as_bytes()[0].into())
    }

    #[test]
    fn each_change_keeps_its_form_on_the_wire() {
        let user = UserId::from_bytes([1; 16]);
        let room = RoomId::from_bytes([2; 16]);
        for (change, wire) in [
            (Change::Membership { user, room, seq: 5 }, (user, room, 5)),
            (Change::Marker { user, room, seq: 5 }, (user, room, (1 << 63) + 5)),
            (Change::ClearUnread { user, room }, (user, room, u64::MAX)),
            (Change::Unannounced { user }, (user, RoomId::default(), 0)),
        ] {
            assert_eq!((change.to_wire(), Change::from_wire(wire)), (wire, change));
        }
    }

    #[test]
    fn changes_beyond_the_limit_are_kept_as_their_slots() {
        let mut unconfirmed = changes(1, CHANGES_MAX - 1);
        unconfirmed.merge(changes(2, 1), slot_of);
        assert!(unconfirmed.slots.is_empty());
        unconfirmed.merge(changes(3, 2), slot_of);
        assert_eq!(unconfirmed.changes.len(), CHANGES_MAX);
        assert_eq!(unconfirmed.slots, BTreeSet::from([SlotId(3)]));
    }

    #[test]
    fn requests_are_split_by_owner_and_size() {
        let mut unconfirmed = changes(1, REQUEST_CHANGES_MAX + 1);
        unconfirmed.merge(changes(2, 3), slot_of);
        unconfirmed.slots.insert(SlotId(3));
        let requests = unconfirmed.into_requests(slot_of, |slot| NodeId(slot.0.into()));
        let sizes: Vec<_> = requests.iter().map(|(node, request)| (node.0, request.changes.len(), request.slots.len())).collect();
        assert_eq!(sizes, [(1, REQUEST_CHANGES_MAX, 0), (1, 1, 0), (2, 3, 0), (3, 0, 1)]);
    }

    #[test]
    fn change_counts_as_missed_unless_it_is_on_record() {
        let (mut received, now) = (ReceivedChanges::default(), Instant::now());
        let (first, second) = (change(1, 5), change(2, 5));
        received.record(first, now);
        assert_eq!(received.confirm(&[first, second], now), [second]);
        received.expire(now + CONFIRMED_TTL / 2);
        assert!(received.confirm(&[first], now).is_empty(), "a repeated request has the same result");
        received.expire(now + CONFIRMED_TTL);
        assert_eq!(received.confirm(&[first], now), [first]);

        changes(1, CHANGES_MAX).changes.into_iter().for_each(|change| received.record(change, now));
        received.record(second, now);
        assert_eq!(received.confirm(&[first, second], now), [second], "the record is full");
    }
}
