//! Best-effort notices from features to a user's connections, a room's members or all nodes. Nothing is stored or retried.

use std::collections::BTreeSet;

use schema::peer::{Audience, PeerMessage};
use schema::server::Signal;
use schema::{RoomId, ServerEvent, SlotId, UserId};

use super::Delivery;

impl Delivery {
    pub fn send_notice(&self, to: Audience, kind: String, data: String) {
        let remote: Vec<_> = match to {
            Audience::User(user) => self.env.router.session_owner(user).into_iter().collect(),
            Audience::Room(room) => self.reader.owner(room).into_iter().collect(),
            Audience::Nodes => self.env.peers.reachable_nodes(),
        };
        for node in &remote {
            self.env.peers.send(*node, &PeerMessage::Notice { to, kind: kind.clone(), data: data.clone() });
        }
        if remote.is_empty() || to == Audience::Nodes {
            self.receive_notice(to, kind, data);
        }
    }

    /// Like a notice to all nodes, but only the owners of these slots receive it, once each.
    pub fn send_notice_to_owners(&self, slots: &[SlotId], kind: &str, data: &str) {
        let owners: BTreeSet<_> = slots.iter().map(|slot| self.env.ring.placement(*slot).owner).collect();
        for owner in owners {
            if owner == self.env.ring.node() {
                self.receive_notice(Audience::Nodes, kind.to_owned(), data.to_owned());
            } else {
                self.env.peers.send(owner, &PeerMessage::Notice { to: Audience::Nodes, kind: kind.to_owned(), data: data.to_owned() });
            }
        }
    }

    pub(crate) fn receive_notice(&self, to: Audience, kind: String, data: String) {
        let signal = |room| ServerEvent::Signal(Signal { room, user: UserId::SYSTEM, kind: kind.clone(), data: data.clone() });
        match to {
            Audience::User(user) => {
                for attachment in self.presence.attachments(user) {
                    self.subscribers.send(attachment.connection, signal(RoomId::default()));
                }
            }
            Audience::Room(room) => self.subscribers.broadcast_ephemeral(room, signal(room), None),
            Audience::Nodes => self.topics.publish(&kind, data),
        }
    }
}
