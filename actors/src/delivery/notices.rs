//! Best-effort notices from features to a user's connections, a room's members or all nodes. Nothing is stored or retried.

use schema::level::FeatureLevel;
use schema::peer::{Audience, Word};
use schema::server::Signal;
use schema::{RoomId, ServerEvent, UserId};

use super::Delivery;

impl Delivery {
    pub fn send_notice(&self, to: Audience, kind: String, data: String) {
        let remote: Vec<_> = match to {
            Audience::User(user) => self.router.home(user).into_iter().collect(),
            Audience::Room(room) => self.reader.owner(room).into_iter().collect(),
            Audience::Nodes => self.peers.up(),
        };
        if self.ring.feature_level() >= FeatureLevel::WORKSPACES {
            for node in &remote {
                self.peers.say(*node, &Word::Notice { to, kind: kind.clone(), data: data.clone() });
            }
        }
        if remote.is_empty() || to == Audience::Nodes {
            self.receive_notice(to, kind, data);
        }
    }

    pub fn receive_notice(&self, to: Audience, kind: String, data: String) {
        let signal = |room| ServerEvent::Signal(Signal { room, user: UserId::SYSTEM, kind: kind.clone(), data: data.clone() });
        match to {
            Audience::User(user) => {
                for attachment in self.presence.attachments(user) {
                    self.subscribers.send(attachment.connection, signal(RoomId::default()));
                }
            }
            Audience::Room(room) => self.subscribers.tell(room, signal(room), None),
            Audience::Nodes => self.topics.publish(&kind, data),
        }
    }
}
