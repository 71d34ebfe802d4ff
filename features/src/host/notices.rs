//! Best-effort notices. Receivers must also refetch after a reconnect or a timeout, because a notice can be lost.

use schema::peer::Audience;
use schema::{RoomId, UserId};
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

    pub fn subscribe(&self, topic: &'static str) -> broadcast::Receiver<String> {
        self.node.subscribe(topic)
    }
}
