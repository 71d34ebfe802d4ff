//! The released form of a [`Submission`] and its [`Destination`].

use std::sync::Arc;

use cluster::NodeId;
use schema::client::{RequestHeader, RoomCommand};
use schema::server::Refusal;
use schema::{Cmid, ConnectionId, RoomId, UserId, rest};
use tokio::sync::oneshot;

use crate::delivery::subscribers::Subscribers;
use crate::node::{Node, Submission};
use crate::room::reply::{Destination, Responder};

/// A room request from an authenticated user.
#[derive(Debug)]
pub struct Command {
    pub user: UserId,
    /// The request's header: its ID, its room and its deduplication fields.
    pub order: RequestHeader,
    /// The action to perform.
    pub act: RoomCommand,
    pub reply: Reply,
}

/// Where the response goes.
#[derive(Debug)]
pub enum Reply {
    /// A WebSocket connection on this node, and the client's request ID.
    Connection { connection: ConnectionId, id: u32 },
    /// A caller in this process.
    Once(oneshot::Sender<Result<rest::Committed, Refusal>>),
    /// The entry node that forwarded the request, and its token for it.
    Node { node: NodeId, token: u64 },
}

impl Reply {
    fn into_destination(self) -> Destination {
        match self {
            Self::Connection { connection, id } => Destination::Connection { connection, id },
            Self::Once(sender) => Destination::Once(sender),
            Self::Node { node, token } => Destination::Node { node, token },
        }
    }
}

impl Node {
    /// Never blocks. The command gets exactly one response, which is `busy` under overload or if a queue is full.
    pub fn command(&self, command: Command) {
        self.commands([command]);
    }

    /// Like [`Self::command`], for a batch. The commands of one room reach it in order, as one actor message.
    pub fn commands(&self, commands: impl IntoIterator<Item = Command>) {
        let convert = |Command { user, order, act, reply }| Submission { user, header: order, act, destination: reply.into_destination() };
        self.submit(commands.into_iter().map(convert));
    }
}

impl Responder {
    pub fn new(reply: Reply, room: RoomId, cmid: Cmid, subscribers: Arc<Subscribers>) -> Self {
        Self::to(reply.into_destination(), room, cmid, subscribers)
    }
}
