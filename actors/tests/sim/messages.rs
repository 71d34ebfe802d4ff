//! The messages between clients, nodes, slots and rooms.

use std::sync::Arc;

use actors::journal::core::Input;
use actors::room::Outcome;
use cluster::NodeId;
use schema::client::{RequestHeader, RoomCommand};
use schema::{Cmid, ErrorCode, Event, RoomId, UserId};

use crate::sim::tasks::Task;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester {
    Client(usize),
    /// The entry node that forwarded the request, and its token for it.
    Node(NodeId, u64),
}

#[derive(Clone, Debug)]
pub struct Request {
    pub requester: Requester,
    pub user: UserId,
    pub header: RequestHeader,
    pub command: RoomCommand,
}

#[derive(Debug)]
pub struct Response {
    pub requester: Requester,
    pub room: RoomId,
    pub cmid: Cmid,
    pub outcome: Outcome,
}

impl Response {
    pub fn refusal(request: &Request, code: ErrorCode) -> Self {
        let Request { requester, header, .. } = request;
        Self { requester: *requester, room: header.room, cmid: header.cmid, outcome: Outcome::Refused(code.into()) }
    }
}

/// What a node's step leaves for the simulation to perform.
#[derive(Default)]
pub struct StepOutput {
    pub tasks: Vec<Task>,
    pub responses: Vec<Response>,
    /// Local clients' requests for rooms that have moved.
    pub rerouted: Vec<Request>,
}

impl StepOutput {
    /// Returns a request for a moved room to its entry node, which resends it to the new owner.
    pub fn reroute(&mut self, request: &Request) {
        match request.requester {
            Requester::Client(_) => self.rerouted.push(request.clone()),
            Requester::Node(..) => self.responses.push(Response::refusal(request, ErrorCode::Unavailable)),
        }
    }
}

pub enum SlotMail {
    Step {
        activation: u16,
        input: Input,
    },
    Submit {
        activation: u16,
        incarnation: u64,
        event: Arc<Event>,
    },
    Projected(u64),
    /// The gap after this batch has passed.
    GapEnded(uuid::Uuid),
    Restart {
        activation: u16,
    },
    /// A request arrived for a passive room.
    Activate(RoomId),
    /// The slot has another owner or grant.
    TableChanged {
        previous_owner: NodeId,
    },
    RoomFailed {
        room: RoomId,
        incarnation: u64,
    },
}
