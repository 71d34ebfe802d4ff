//! What two nodes exchange on a new link to find out which messages the previous one lost.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::id::{ConnectionId, RoomId, UserId};
use crate::wire::{from_msgpack, to_msgpack};

/// A piece of the state that one node, the subscriber, has registered at another. The subscriber can renew each piece separately.
///
/// A recipient cannot decode a `Position` with an unknown topic, so a new variant needs a feature level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Topic {
    Everything,
    /// All of the subscriber's online and viewer counts.
    Counts,
    /// The subscription to a room.
    Room(RoomId),
    /// The subscriber's share of a room's online count.
    Online(RoomId),
    /// The subscriber's share of a room's viewers.
    Viewers(RoomId),
    /// The watch of a user's status.
    Status(UserId),
    /// A user's attachments and recent read markers.
    Session(UserId),
    /// The same, for the user of one of the subscriber's connections.
    Connection(ConnectionId),
    /// The end of an attachment.
    Detached(UserId, ConnectionId),
    /// The recent receipts that the subscriber has sent for a room.
    Receipts(RoomId),
}

/// A topic, and which side of it a message's sender was on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TopicChange {
    /// From the subscriber to the owner.
    Request(Topic),
    /// From the owner to the subscriber.
    Update(Topic),
}

/// Where the sender stands in its stream of one-way messages to the recipient. It travels in `Begin`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// Identifies the sender's process.
    pub process: u64,
    /// The number of the last message before this `Begin`, on any link. Messages that could not be sent count too.
    pub sent: u64,
    /// For how long the sender has lacked a link to or from the recipient.
    pub outage_ms: u64,
    /// What the unacknowledged messages changed, each with the number of the last such message.
    pub changes: Vec<(TopicChange, u64)>,
}

/// `PeerMessage::Begin` with one more field.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Begin { position: Position },
}

impl Position {
    pub fn into_begin(self) -> Bytes {
        to_msgpack(&Message::Begin { position: self })
    }

    /// The position in an encoded `PeerMessage::Begin`, if it has one.
    pub fn from_begin(bytes: &[u8]) -> Option<Self> {
        let Message::Begin { position } = from_msgpack(bytes).ok()?;
        Some(position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peer::PeerMessage;

    #[test]
    fn begin_is_understood_with_and_without_a_position() {
        let changes = vec![(TopicChange::Update(Topic::Room(RoomId::default())), 4)];
        let position = Position { process: 1, sent: 5, outage_ms: 30, changes };
        let begin = position.clone().into_begin();
        assert_eq!(PeerMessage::from_msgpack(&begin).unwrap(), PeerMessage::Begin { missed: false });
        assert_eq!(Position::from_begin(&begin), Some(position));
        assert_eq!(Position::from_begin(&to_msgpack(&PeerMessage::Begin { missed: true })), None);
    }
}
