//! Pure. The encoded messages that wait to be sent to one node in a single frame.

use std::sync::LazyLock;

use bytes::Bytes;
use schema::peer::PeerMessage;
use schema::wire::to_msgpack;

use super::FRAME_BYTES;

/// In MessagePack, starts an array whose length follows as 32 bits.
const ARRAY_32: u8 = 0xdd;
/// The encoding of `PeerMessage::Batch` up to its array.
static PREFIX: LazyLock<Bytes> = LazyLock::new(|| {
    let empty = to_msgpack(&PeerMessage::Batch { messages: Vec::new() });
    empty.slice(..empty.len() - 1)
});

/// Holds encoded messages, so that a message for many nodes is encoded once.
#[derive(Default)]
pub(super) struct Batch {
    messages: Vec<Bytes>,
    bytes: usize,
}

impl Batch {
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    pub fn fits(&self, message: &Bytes) -> bool {
        self.bytes + message.len() <= FRAME_BYTES
    }

    /// `message` must be an encoded `PeerMessage`.
    pub fn push(&mut self, message: Bytes) {
        self.bytes += message.len();
        self.messages.push(message);
    }

    /// Empties the batch and returns its frame. A lone message is its own frame.
    pub fn take(&mut self) -> Option<Bytes> {
        let Self { mut messages, bytes } = std::mem::take(self);
        if messages.len() <= 1 {
            return messages.pop();
        }
        let mut frame = Vec::with_capacity(PREFIX.len() + 5 + bytes);
        frame.extend_from_slice(&PREFIX);
        frame.push(ARRAY_32);
        frame.extend_from_slice(&(messages.len() as u32).to_be_bytes());
        messages.iter().for_each(|message| frame.extend_from_slice(message));
        Some(frame.into())
    }
}

#[cfg(test)]
mod tests {
    use schema::RoomId;
    use schema::wire::from_msgpack;

    use super::*;

    #[test]
    fn frame_decodes_as_the_messages_in_order() {
        let mut batch = Batch::default();
        assert_eq!(batch.take(), None);
        for count in [1, 2, 70_000] {
            let messages: Vec<_> = (0..count).map(|count| PeerMessage::Online { room: RoomId::default(), count }).collect();
            messages.iter().for_each(|message| batch.push(to_msgpack(message)));
            assert_eq!(batch.fits(&Bytes::new()), count < 70_000);
            let frame = batch.take().unwrap();
            if count == 1 {
                assert_eq!(from_msgpack::<PeerMessage>(&frame).unwrap(), messages[0]);
            } else {
                assert_eq!(from_msgpack::<PeerMessage>(&frame).unwrap(), PeerMessage::Batch { messages });
            }
            assert!(batch.is_empty());
        }
    }
}
