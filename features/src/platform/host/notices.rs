//! Best-effort notices. Receivers must also refetch after a reconnect or a timeout, because a notice can be lost.

use schema::peer::Audience;
use schema::{RoomId, SlotId, UserId};
use tokio::sync::broadcast;

use super::Host;

impl Host {
    /// Sends a signal from the system user, with the nil room, to all connections of the user.
    pub fn signal_user(&self, user: UserId, kind: &str, data: impl Into<String>) {
        self.node.send_notice(Audience::User(user), kind.to_owned(), data.into());
    }

    /// Sends a signal from the system user to the room's connected members.
    pub fn signal_room(&self, room: RoomId, kind: &str, data: impl Into<String>) {
        self.node.send_notice(Audience::Room(room), kind.to_owned(), data.into());
    }

    /// Sends `data` to the topic's subscribers on every node, including this one.
    pub fn broadcast(&self, topic: &str, data: impl Into<String>) {
        self.node.send_notice(Audience::Nodes, topic.to_owned(), data.into());
    }

    /// Sends `data` to the topic's subscribers on the slot's owner.
    pub(crate) fn send_to_slot_owner(&self, slot: SlotId, topic: &str, data: &str) {
        self.node.send_notice_to_owners(&[slot], topic, data);
    }

    /// Sends `data` to the topic's subscribers on the nodes that own these users' sessions.
    pub(crate) fn send_to_session_owners(&self, users: impl IntoIterator<Item = UserId>, topic: &str, data: &str) {
        let slots: Vec<SlotId> = users.into_iter().map(|user| self.node.reader().session_slot(user)).collect();
        self.node.send_notice_to_owners(&slots, topic, data);
    }

    pub fn subscribe(&self, topic: &'static str) -> broadcast::Receiver<String> {
        self.node.subscribe(topic)
    }
}

/// The next notice, skipping any that were lost. `None` once the node has stopped.
pub(crate) async fn next_notice(notices: &mut broadcast::Receiver<String>) -> Option<String> {
    loop {
        match notices.recv().await {
            Err(broadcast::error::RecvError::Lagged(_)) => {}
            received => return received.ok(),
        }
    }
}
