//! The `rpc` service that replaces a draft only if no other device has changed it. Its responses are those of the `draft` request.
//!
//! The condition is on the draft's text, so nothing more is stored.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::client::ClientEvent;
use crate::id::{ConnectionId, UserId};
use crate::wire::{from_msgpack, to_msgpack};

pub const SERVICE: &str = "draft";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplaceDraft {
    pub text: String,
    pub replaces: Precondition,
}

/// The hashes of the drafts that a write may replace. A client lists several while its earlier writes are unconfirmed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Precondition(pub Vec<u32>);

/// `PeerMessage::ClientEvent` with one more field.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Outgoing<'a> {
    #[serde(rename = "said")]
    Draft { user: UserId, connection: ConnectionId, event: &'a ClientEvent, replaces: &'a Precondition },
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Incoming {
    #[serde(rename = "said")]
    Draft { replaces: Precondition },
}

impl Precondition {
    /// Whether `text` may replace `current`. Repeating a write that succeeded is not a conflict.
    pub fn allows(&self, current: &str, text: &str) -> bool {
        current == text || self.0.contains(&hash(current))
    }

    /// The peer message that forwards `event` to the user's session with this precondition.
    pub fn encode_for_peer(&self, user: UserId, connection: ConnectionId, event: &ClientEvent) -> Bytes {
        to_msgpack(&Outgoing::Draft { user, connection, event, replaces: self })
    }

    /// The precondition of an encoded `PeerMessage::ClientEvent`, if it has one.
    pub fn from_peer(bytes: &[u8]) -> Option<Self> {
        let Incoming::Draft { replaces } = from_msgpack(bytes).ok()?;
        Some(replaces)
    }
}

/// The 32-bit FNV-1a hash of the text in UTF-8.
pub fn hash(text: &str) -> u32 {
    text.bytes().fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RoomId;
    use crate::client::Draft;
    use crate::peer::PeerMessage;

    #[test]
    fn hash_is_fnv_1a() {
        assert_eq!(["", "a", "foobar"].map(hash), [0x811c_9dc5, 0xe40c_292c, 0xbf9c_f968]);
    }

    #[test]
    fn only_a_listed_or_identical_draft_is_replaced() {
        let precondition = Precondition(vec![hash(""), hash("mine")]);
        assert_eq!(["", "mine", "new", "theirs"].map(|current| precondition.allows(current, "new")), [true, true, true, false]);
    }

    #[test]
    fn precondition_crosses_the_link_in_a_message_that_released_nodes_decode() {
        let user = UserId::default();
        let connection = ConnectionId { worker: 1, index: 2, generation: 3 };
        let event = ClientEvent::Draft(Draft { id: 4, room: RoomId::default(), text: "new".into() });
        let precondition = Precondition(vec![hash("old")]);
        let bytes = precondition.encode_for_peer(user, connection, &event);
        let released = PeerMessage::ClientEvent { user, connection, event, is_beyond_head: false };
        assert_eq!(PeerMessage::from_msgpack(&bytes).unwrap(), released);
        assert_eq!(Precondition::from_peer(&bytes), Some(precondition));
        assert_eq!(Precondition::from_peer(&to_msgpack(&released)), None);
    }
}
