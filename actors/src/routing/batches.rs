//! Collects small peer messages about many rooms, so that each node gets one frame instead of one per room.

use std::collections::BTreeMap;

use cluster::NodeId;
use schema::peer::{ExtraMessage, PeerMessage};

use super::{FRAME_BYTES, Peers};

/// An upper bound of the encoded size of a count or an `Unfollow`.
const MESSAGE_BYTES_MAX: usize = 128;

/// A message that is sent directly overtakes the collected ones.
#[derive(Default)]
pub(crate) struct MessageBatches(BTreeMap<NodeId, Vec<PeerMessage>>);

impl MessageBatches {
    /// `message` must not exceed `MESSAGE_BYTES_MAX`.
    pub fn add(&mut self, to: NodeId, message: PeerMessage) {
        self.0.entry(to).or_default().push(message);
    }

    /// A node that does not understand batches gets the messages one by one.
    pub fn send(self, peers: &Peers, understands_batches: impl Fn(NodeId) -> bool) {
        for (node, messages) in self.0 {
            if messages.len() > 1 && understands_batches(node) {
                for batch in messages.chunks(FRAME_BYTES / MESSAGE_BYTES_MAX) {
                    peers.send_extra(node, &ExtraMessage::Batch { messages: batch.to_vec() });
                }
            } else {
                messages.iter().for_each(|message| _ = peers.send(node, message));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use schema::server::Online;
    use schema::viewer::Viewers;
    use schema::wire::to_msgpack;
    use schema::{RoomId, ServerEvent};

    use super::*;

    #[test]
    fn batched_messages_are_within_the_size_bound() {
        let (room, count) = (RoomId::default(), u32::MAX);
        let messages = [
            PeerMessage::Unfollow { room },
            PeerMessage::Online { room, count },
            PeerMessage::Viewers { room, count },
            PeerMessage::Told { room, event: ServerEvent::Online(Online { room, count }), except: None },
            PeerMessage::Told { room, event: ServerEvent::Viewers(Viewers { room, count }), except: None },
        ];
        assert!(messages.iter().all(|message| to_msgpack(message).len() <= MESSAGE_BYTES_MAX));
    }
}
