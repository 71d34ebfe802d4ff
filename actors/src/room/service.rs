//! Routes requests to rooms, waking them or forwarding to their owner as needed.

use std::sync::{Arc, OnceLock, Weak};

use cluster::Ring;
use schema::RoomId;

use crate::config::Config;
use crate::delivery::subscribers::Subscribers;
use crate::history::Reader;
use crate::journal::SlotMessage;
use crate::limits::admission::Admission;
use crate::room::forward::Forwards;
use crate::room::policy::Policy;
use crate::room::{Request, RoomMessage};
use crate::routing::directory::{Directory, Told};
use crate::routing::{Peers, Router};
use crate::session::Sessions;

/// This node's rooms. Each room actor holds one pointer to it.
pub struct Rooms {
    pub config: Arc<Config>,
    pub ring: Arc<Ring>,
    pub peers: Arc<Peers>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub router: Arc<Router>,
    pub sessions: Arc<Sessions>,
    pub directory: Directory<RoomId, RoomMessage>,
    pub forwards: Forwards,
    pub admission: Admission,
    /// Weak, because the policy holds the node.
    pub policy: OnceLock<Weak<dyn Policy>>,
}

impl Rooms {
    pub fn tell_room(&self, room: RoomId, message: RoomMessage) {
        if self.directory.tell(room, message) == Told::Wake {
            let _ = self.router.slot(self.reader.slot(room)).cast(SlotMessage::WakeRoom(room));
        }
    }
    /// What people here want of a room, in their order, wherever the room is.
    pub fn requests(&self, room: RoomId, requests: Vec<Request>) {
        if requests.is_empty() {
            return;
        }
        match self.reader.owner(room) {
            None => self.requests_here(room, requests),
            Some(_) => self.forwards.take(self, room, requests),
        }
    }
    /// The same of a room that is ours.
    pub fn requests_here(&self, room: RoomId, requests: Vec<Request>) {
        self.tell_room(room, RoomMessage::Requests(requests));
    }
    /// What waits for a room that somebody else has now.
    pub fn give_back(&self, room: RoomId) {
        let requests: Vec<Request> = self.directory.lost(room).into_iter().flat_map(RoomMessage::moved).collect();
        self.requests(room, requests);
    }
}
