//! Routes requests to rooms, activating them or forwarding to their owner as needed.

use std::sync::{Arc, OnceLock, Weak};

use schema::client::RoomCommand;
use schema::{ErrorCode, RoomId};

use crate::delivery::subscribers::Subscribers;
use crate::env::NodeEnv;
use crate::history::Reader;
use crate::journal::SlotMessage;
use crate::limits::admission::{Admission, QueueFull};
use crate::limits::full_disk::{FullDisk, is_removal};
use crate::limits::{RETRY_MS, RETRY_NODE_MS, is_sheddable, overloaded_error, weight};
use crate::room::forward::Forwards;
use crate::room::memory::RoomMemory;
use crate::room::policy::Policy;
use crate::room::reply::Responder;
use crate::room::{Request, RoomHandle, RoomMessage};
use crate::routing::directory::{Directory, SendOutcome};
use crate::session::Sessions;
use crate::telemetry::metrics::metrics;

/// This node's rooms. Each room actor holds one pointer to it.
pub struct Rooms {
    pub env: Arc<NodeEnv>,
    pub reader: Reader,
    pub subscribers: Arc<Subscribers>,
    pub sessions: Arc<Sessions>,
    pub(crate) directory: Directory<RoomId, RoomHandle>,
    pub forwards: Forwards,
    pub admission: Admission,
    pub(crate) full_disk: FullDisk,
    pub(crate) memory: RoomMemory,
    /// Weak, because the policy holds the node.
    pub policy: OnceLock<Weak<dyn Policy>>,
}

impl Rooms {
    /// Admission control, on the entry node and on the owner. Gives the responder its permit, or responds `busy` and returns `None`.
    pub(crate) fn admit(&self, room: RoomId, command: &RoomCommand, mut responder: Responder) -> Option<Responder> {
        let is_reaction = matches!(command, RoomCommand::React { .. });
        if is_sheddable(command)
            && let Err(retry_ms) = self.subscribers.admit(room, is_reaction)
        {
            metrics().overload_refusals.increment(1);
            responder.refuse(overloaded_error(), Some(retry_ms));
            return None;
        }
        let slot = self.reader.slot(room);
        let bytes = weight(command);
        // An audience's reactions must not keep the hosts out.
        let permit = if is_reaction && self.subscribers.has_viewers(room) {
            self.admission.try_acquire_spare(room, slot, bytes)
        } else {
            self.admission.try_acquire(room, slot, bytes)
        };
        match permit {
            Ok(permit) => {
                responder.hold(permit);
                Some(responder)
            }
            Err(full) => {
                metrics().busy(full as usize).increment(1);
                responder.refuse(full, Some(if full == QueueFull::Node { RETRY_NODE_MS } else { RETRY_MS }));
                None
            }
        }
    }

    /// Passes `Requests` or `Applied` to the room's local actor. For a passive room, the directory queues the message and the slot actor starts the room.
    pub(crate) fn send_to_room(&self, room: RoomId, message: RoomMessage) {
        if let Some(handle) = self.directory.active(room)
            && let Some(turn) = handle.try_turn()
        {
            return turn.handle(message);
        }
        if self.directory.send(room, message) == SendOutcome::Wake {
            let _ = self.env.router.slot(self.reader.slot(room)).cast(SlotMessage::WakeRoom(room));
        }
    }
    /// Sends local users' requests to the room, in order, wherever it is owned.
    pub(crate) fn route_requests(&self, room: RoomId, requests: Vec<Request>) {
        if requests.is_empty() {
            return;
        }
        match self.reader.owner(room) {
            None => self.submit_local(room, requests),
            Some(_) => self.forwards.forward(self, room, requests),
        }
    }
    /// Sends requests to a room that this node owns.
    pub(crate) fn submit_local(&self, room: RoomId, mut requests: Vec<Request>) {
        if self.full_disk.is_paused() {
            for request in requests.extract_if(.., |request| !is_removal(&request.command)) {
                request.responder.refuse(ErrorCode::ReadOnly, None);
            }
            if requests.is_empty() {
                return;
            }
        }
        requests.iter_mut().for_each(|request| request.responder.start_commit());
        self.send_to_room(room, RoomMessage::Requests(requests));
    }
    /// Reroutes the requests that were queued for a room that has moved.
    pub(crate) fn reroute_queued(&self, room: RoomId) {
        let requests: Vec<Request> = self.directory.remove(room).into_iter().flat_map(RoomMessage::into_local_requests).collect();
        self.route_requests(room, requests);
    }
}
