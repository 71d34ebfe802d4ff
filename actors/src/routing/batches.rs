//! Collects small peer messages about many rooms or users, so that each node gets one frame instead of one for each.

use std::collections::BTreeMap;

use cluster::NodeId;
use schema::peer::PeerMessage;

use super::Peers;

/// An upper bound of the encoded size of a count, an `Unsubscribe`, a status without its rooms, or a subscription without its view.
const MESSAGE_BYTES_MAX: usize = 128;
const ROOM_ID_BYTES: usize = 18;
/// Without the name and topic.
const VIEW_BYTES_MAX: usize = 384;

/// A message that is sent directly overtakes the collected ones.
#[derive(Default)]
pub(crate) struct MessageBatches(BTreeMap<NodeId, Vec<PeerMessage>>);

impl MessageBatches {
    /// `message` must be of a kind that `MESSAGE_BYTES_MAX` covers.
    pub fn add(&mut self, to: NodeId, message: PeerMessage) {
        self.0.entry(to).or_default().push(message);
    }

    /// Limits each node's messages to `bytes_max`, keeping those with the lowest keys. Returns the others.
    pub(crate) fn take_excess<K: Ord>(&mut self, bytes_max: usize, key: impl Fn(&PeerMessage) -> K) -> Vec<PeerMessage> {
        let mut excess = Vec::new();
        for messages in self.0.values_mut().filter(|messages| messages.iter().map(size_bound).sum::<usize>() > bytes_max) {
            messages.sort_by_cached_key(&key);
            let mut bytes = 0;
            excess.extend(messages.extract_if(.., |message| {
                bytes += size_bound(message);
                bytes > bytes_max
            }));
        }
        excess
    }

    pub fn send(self, peers: &Peers) {
        for (node, messages) in self.0 {
            messages.iter().for_each(|message| _ = peers.send_soon(node, message));
            peers.send_batch(node);
        }
    }
}

fn size_bound(message: &PeerMessage) -> usize {
    match message {
        PeerMessage::Presence { rooms, .. } => MESSAGE_BYTES_MAX + rooms.len() * ROOM_ID_BYTES,
        PeerMessage::Subscribe { view: Some(view), .. } | PeerMessage::Subscribed { view, .. } => {
            MESSAGE_BYTES_MAX + VIEW_BYTES_MAX + view.settings.name.len() + view.settings.topic.len()
        }
        _ => MESSAGE_BYTES_MAX,
    }
}

#[cfg(test)]
mod tests {
    use schema::client::Status;
    use schema::server::Online;
    use schema::viewer::Viewers;
    use schema::wire::to_msgpack;
    use schema::{RoomId, ServerEvent, UserId};

    use super::*;

    fn status(rooms: usize) -> PeerMessage {
        let rooms = vec![RoomId::default(); rooms];
        PeerMessage::Presence { user: UserId::default(), status: Status::Invisible, last_seen: Some(u64::MAX), rooms }
    }

    #[test]
    fn excess_is_taken_per_node_and_by_key() {
        let online = |count| PeerMessage::Online { room: RoomId::default(), count };
        let mut batches = MessageBatches::default();
        [(1, 7), (1, 9), (1, 3), (2, 8), (2, 9)].into_iter().for_each(|(node, count)| batches.add(NodeId(node), online(count)));
        let key = |message: &PeerMessage| if let PeerMessage::Online { count, .. } = message { *count } else { 0 };
        assert_eq!(batches.take_excess(2 * MESSAGE_BYTES_MAX, key), [online(9)]);
        assert_eq!(batches.0[&NodeId(1)], [online(3), online(7)]);
        assert_eq!(batches.0[&NodeId(2)].len(), 2);
    }

    #[test]
    fn batched_messages_are_within_the_size_bound() {
        let (room, count) = (RoomId::default(), u32::MAX);
        let messages = [
            status(0),
            status(1_000),
            PeerMessage::Unsubscribe { room },
            PeerMessage::Online { room, count },
            PeerMessage::Viewers { room, count },
            PeerMessage::Ephemeral { room, event: ServerEvent::Online(Online { room, count }), except: None },
            PeerMessage::Ephemeral { room, event: ServerEvent::Viewers(Viewers { room, count }), except: None },
        ];
        assert!(messages.iter().all(|message| to_msgpack(message).len() <= size_bound(message)));
    }
}
