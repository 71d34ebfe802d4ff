//! Pure. Both sides of one room's subscriptions between nodes: the owner's list of subscribers, and a subscriber's state. It tracks only
//! heads, holds no events and sends nothing.
//!
//! Invariant: a subscriber broadcasts a room's events without a gap, or disconnects its clients. If events do not continue its head, it
//! requests them from that head, so a lost peer message loses no data.

use std::num::NonZeroU64;

use cluster::NodeId;
use schema::peer::UserFilter;

#[derive(Debug, Default, PartialEq, Eq)]
struct Followers {
    /// The nodes that subscribe to this room.
    nodes: Vec<NodeId>,
    /// The nodes where no connection displays the room, each with its connected members. A former follower stays until it subscribes again.
    muted: Vec<(NodeId, UserFilter)>,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct RemoteSubscriptions {
    /// Set only on the room's owner.
    followers: Option<Box<Followers>>,
    /// The remote owner that this node subscribes to.
    owner: Option<NodeId>,
    /// The ID of the unconfirmed request; IDs start at 1. A response to an older one does not count, because the owner may have dropped the
    /// subscription since.
    pending_request: Option<NonZeroU64>,
    /// The owner reported that the room does not exist.
    is_missing: bool,
}

/// How to handle events from another node.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum EventsAction {
    /// This node does not subscribe to the sender: unsubscribe.
    Unwanted,
    /// There is a gap: subscribe again from this head.
    Resubscribe(u64),
    /// Broadcast the events.
    Broadcast,
}

/// How to handle the view that confirms a subscription.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ViewAction {
    /// This node does not subscribe to the sender: unsubscribe.
    Unwanted,
    /// The local view is newer: keep it.
    Keep,
    /// The local view is at the same head or absent: use the owner's.
    Replace,
    /// The gap is too large to replay: disconnect the room's clients, so that they reconnect and resume.
    Disconnect,
}

impl RemoteSubscriptions {
    pub fn is_subscribed_to(&self, owner: NodeId) -> bool {
        self.owner == Some(owner)
    }
    pub fn owner(&self) -> Option<NodeId> {
        self.owner
    }

    /// The nodes that subscribe to this room, which this node owns.
    pub(super) fn followers(&self) -> &[NodeId] {
        self.followers.as_ref().map_or(&[], |followers| followers.nodes.as_slice())
    }
    fn muted(&self) -> &[(NodeId, UserFilter)] {
        self.followers.as_ref().map_or(&[], |followers| followers.muted.as_slice())
    }
    pub(super) fn add_follower(&mut self, node: NodeId) {
        let nodes = &mut self.followers.get_or_insert_default().nodes;
        if !nodes.contains(&node) {
            nodes.reserve_exact(1);
            nodes.push(node);
        }
        self.unmute(node);
    }
    pub(super) fn remove_follower(&mut self, node: NodeId) {
        if let Some(followers) = &mut self.followers {
            followers.nodes.retain(|other| *other != node);
        }
    }
    pub(super) fn mute(&mut self, node: NodeId, members: UserFilter) {
        self.unmute(node);
        let muted = &mut self.followers.get_or_insert_default().muted;
        muted.reserve_exact(1);
        muted.push((node, members));
    }
    pub(super) fn unmute(&mut self, node: NodeId) {
        if let Some(followers) = &mut self.followers {
            followers.muted.retain(|(other, _)| *other != node);
        }
    }
    pub(super) fn has_muted(&self, node: NodeId) -> bool {
        self.muted().iter().any(|(other, _)| *other == node)
    }
    /// The followers where a connection may display the room, or belong to one of `users`.
    pub(super) fn followers_for(&self, users: UserFilter) -> Vec<NodeId> {
        let is_excluded = |node: &NodeId| self.muted().iter().any(|(other, members)| other == node && !members.intersects(users));
        self.followers().iter().copied().filter(|node| !is_excluded(node)).collect()
    }

    /// Starts a subscription for a room that has no local view. Returns the ID of the pending request, which is `request_id` if there was
    /// none, or `None` if the owner reported that the room does not exist.
    pub fn subscribe(&mut self, owner: NodeId, request_id: u64) -> Option<u64> {
        if std::mem::take(&mut self.is_missing) {
            return None;
        }
        self.owner = Some(owner);
        self.pending_request = self.pending_request.or(NonZeroU64::new(request_id));
        self.pending_request.map(NonZeroU64::get)
    }

    /// Restarts the subscription with `owner`, where `None` is this node. Returns the node to send the request to.
    pub fn reset(&mut self, owner: Option<NodeId>, request_id: u64) -> Option<NodeId> {
        self.pending_request = owner.and(NonZeroU64::new(request_id));
        self.owner = owner;
        if owner.is_some() {
            self.followers = None;
        }
        owner
    }

    /// The owner and ID of an unconfirmed request. It must be resent, because the owner may have released the room or failed to read it.
    pub fn pending_subscription(&self) -> Option<(NodeId, u64)> {
        self.owner.zip(self.pending_request.map(NonZeroU64::get))
    }

    /// `local_head` is the local broadcast head and `first` is the first seq received. `request_id` is used if a new request is needed.
    pub fn on_events(&mut self, sender: NodeId, local_head: Option<u64>, first: Option<u64>, request_id: u64) -> EventsAction {
        if !self.is_subscribed_to(sender) {
            return EventsAction::Unwanted;
        }
        match (local_head, first) {
            (Some(local_head), Some(first)) if first > local_head + 1 => {
                self.pending_request = NonZeroU64::new(request_id);
                EventsAction::Resubscribe(local_head)
            }
            _ => EventsAction::Broadcast,
        }
    }

    /// `request_id` is the request that the owner confirms, or 0 if the owner does not report it.
    pub fn on_subscribed(&mut self, sender: NodeId, local_head: Option<u64>, owner_head: u64, request_id: u64) -> ViewAction {
        if !self.is_subscribed_to(sender) {
            return ViewAction::Unwanted;
        }
        self.pending_request = self.pending_request.filter(|pending| request_id != 0 && request_id != pending.get());
        match local_head {
            Some(local_head) if local_head > owner_head => ViewAction::Keep,
            Some(local_head) if local_head < owner_head => ViewAction::Disconnect,
            _ => ViewAction::Replace,
        }
    }

    /// Returns false if this node does not subscribe to the sender.
    pub fn on_no_room(&mut self, sender: NodeId) -> bool {
        let is_subscribed = self.is_subscribed_to(sender);
        if is_subscribed {
            (self.is_missing, self.pending_request) = (true, None);
        }
        is_subscribed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId(1);
    const B: NodeId = NodeId(2);

    fn subscribed_to(owner: NodeId) -> RemoteSubscriptions {
        let mut state = RemoteSubscriptions::default();
        state.reset(Some(owner), 1);
        state
    }

    #[test]
    fn subscription_is_retried_until_the_owner_confirms_it() {
        let mut state = subscribed_to(A);
        assert_eq!(state.pending_subscription(), Some((A, 1)));
        assert_eq!(state.on_events(A, Some(4), Some(5), 2), EventsAction::Broadcast);
        assert_eq!(state.pending_subscription(), Some((A, 1)), "events do not confirm a request");
        assert_eq!(state.on_subscribed(B, Some(5), 5, 1), ViewAction::Unwanted);
        assert_eq!(state.pending_subscription(), Some((A, 1)));
        assert_eq!(state.on_subscribed(A, Some(5), 5, 1), ViewAction::Replace);
        assert_eq!(state.pending_subscription(), None);
        assert_eq!(state.on_events(A, Some(5), Some(7), 2), EventsAction::Resubscribe(5));
        assert_eq!(state.pending_subscription(), Some((A, 2)), "a gap starts a new request");
        assert!(state.on_no_room(A));
        assert_eq!(state.pending_subscription(), None);
        state.reset(None, 3);
        assert_eq!(state.pending_subscription(), None, "a local room needs no request");
    }

    #[test]
    fn response_to_an_older_request_leaves_the_latest_pending() {
        let mut state = subscribed_to(A);
        state.reset(Some(A), 2);
        assert_eq!(state.on_subscribed(A, Some(5), 5, 1), ViewAction::Replace);
        assert_eq!(state.pending_subscription(), Some((A, 2)), "the owner may have dropped the subscription in between");
        assert_eq!(state.subscribe(A, 3), Some(2), "a second join shares the pending request");
        assert_eq!(state.on_subscribed(A, Some(5), 5, 2), ViewAction::Replace);
        assert_eq!(state.pending_subscription(), None);
        state.reset(Some(A), 4);
        assert_eq!(state.on_subscribed(A, Some(5), 5, 0), ViewAction::Replace);
        assert_eq!(state.pending_subscription(), None, "a response without an ID confirms any request");
    }

    #[test]
    fn subscriber_broadcasts_contiguous_events_and_disconnects_on_a_gap() {
        let mut state = subscribed_to(A);
        assert_eq!(state.on_events(A, Some(4), Some(3), 2), EventsAction::Broadcast, "duplicates are skipped");
        assert_eq!(state.on_events(A, None, Some(9), 2), EventsAction::Broadcast);
        assert_eq!(state.on_events(B, Some(4), Some(5), 2), EventsAction::Unwanted);
        assert_eq!(state.on_subscribed(A, Some(9), 4, 1), ViewAction::Keep);
        assert_eq!(state.on_subscribed(A, Some(4), 9, 1), ViewAction::Disconnect);
        assert_eq!(state.on_subscribed(A, None, 9, 1), ViewAction::Replace);
    }

    #[test]
    fn remote_subscribers_are_retained_until_the_room_moves() {
        let mut state = RemoteSubscriptions::default();
        state.add_follower(B);
        state.reset(None, 3);
        assert_eq!(state.followers(), [B]);
        state.reset(Some(A), 3);
        assert!(state.followers().is_empty());
    }
}
