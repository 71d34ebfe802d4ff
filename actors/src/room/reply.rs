//! The single response that every room request gets, and the permits that the request holds until then.

use std::sync::Arc;
use std::time::Instant;

use cluster::NodeId;
use schema::peer;
use schema::peer::trace::Step;
use schema::server::{Done, Refusal};
use schema::{Cmid, ConnectionId, ErrorCode, RoomId, ServerEvent, rest};
use tokio::sync::oneshot;

use crate::delivery::subscribers::{AddressedResponse, Subscribers};
use crate::error::Refused;
use crate::limits::RETRY_MS;
use crate::limits::admission::Permit;
use crate::room::Outcome;
use crate::room::policy::{DENIED, Denial};
use crate::telemetry::metrics::metrics;

/// Where the response goes.
#[derive(Debug)]
pub enum Reply {
    /// A WebSocket connection on this node, and the client's request ID.
    Connection { connection: ConnectionId, id: u32 },
    /// A caller in this process, such as a REST handler.
    Once(oneshot::Sender<Result<rest::Committed, Refusal>>),
    /// The entry node that forwarded the request, and its token for it.
    Node { node: NodeId, token: u64 },
}

/// Sends a request's response. Dropping it responds `unavailable`: the outcome is unknown, and the client must retry unchanged. For a
/// forwarded request, `unavailable` is sent as `Moved`, and the entry node retries.
pub struct Responder {
    reply: Option<Reply>,
    room: RoomId,
    cmid: Cmid,
    subscribers: Arc<Subscribers>,
    permit: Option<Permit>,
    received_at: Instant,
    denial: Option<Box<Denial>>,
}

impl Responder {
    pub fn new(reply: Reply, room: RoomId, cmid: Cmid, subscribers: Arc<Subscribers>) -> Self {
        Self { reply: Some(reply), room, cmid, subscribers, permit: None, received_at: Instant::now(), denial: None }
    }
    pub fn hold(&mut self, permit: Permit) {
        self.permit = Some(permit);
    }
    /// Whether the request entered at this node, so that no other node has a copy.
    pub fn is_local(&self) -> bool {
        matches!(self.reply, Some(Reply::Connection { .. } | Reply::Once(_)))
    }
    /// Whether the response takes the same path as the room's events, and must precede them.
    pub fn is_ordered_with_events(&self) -> bool {
        matches!(self.reply, Some(Reply::Connection { .. } | Reply::Node { .. }))
    }
    /// Returns the response for a connection or a node. A [`Reply::Once`] caller gets its response immediately instead.
    pub fn into_response(mut self, outcome: Outcome) -> Option<AddressedResponse> {
        self.build_response(outcome, None)
    }
    pub fn refuse(mut self, why: impl Into<Refused>, retry_after_ms: Option<u32>) {
        self.send(Outcome::Refused(why.into()), retry_after_ms);
    }

    /// Like [`Self::into_response`], for an outcome that a remote owner decided.
    pub fn relay(mut self, outcome: peer::Outcome) -> Option<AddressedResponse> {
        let (room, cmid) = (self.room, self.cmid);
        self.permit = None;
        let refused = match &outcome {
            peer::Outcome::Refused(refusal) => Some(refusal.code),
            peer::Outcome::Landed(_) | peer::Outcome::Moved => None,
        };
        self.record_response(refused);
        match (self.reply.take()?, outcome) {
            (Reply::Connection { connection, id }, peer::Outcome::Landed(rest::Committed { room, seq, ordinal, at, .. })) => {
                let done = Done { id, room: Some(room), seq: Some(seq), ordinal: Some(ordinal), at: Some(at) };
                Some(AddressedResponse::Connection(connection, ServerEvent::Ok(done)))
            }
            (Reply::Connection { connection, id }, peer::Outcome::Refused(refusal)) => {
                Some(AddressedResponse::Connection(connection, ServerEvent::Error(Refusal { id, ..refusal })))
            }
            (Reply::Once(sender), peer::Outcome::Landed(committed)) => {
                debug_assert_eq!((committed.room, committed.cmid), (room, cmid));
                let _ = sender.send(Ok(committed));
                None
            }
            (Reply::Once(sender), peer::Outcome::Refused(refusal)) => {
                let _ = sender.send(Err(refusal));
                None
            }
            (reply, outcome) => {
                self.reply = Some(reply);
                debug_assert!(outcome == peer::Outcome::Moved, "only responses to local requests are relayed");
                None
            }
        }
    }

    /// For a moved room, whose next owner decides: responds `Moved` to a forwarded request, and returns a local one for rerouting.
    pub fn keep_if_local(mut self) -> Option<Self> {
        match self.reply.take() {
            Some(Reply::Node { node, token }) => {
                self.subscribers.respond(vec![AddressedResponse::Node(node, token, peer::Outcome::Moved)]);
                None
            }
            reply => {
                self.reply = reply;
                Some(self)
            }
        }
    }

    /// A forwarded request is counted by its entry node.
    fn record_response(&self, refused: Option<ErrorCode>) {
        if self.is_local() {
            metrics().record_request(refused, self.received_at.elapsed());
            self.subscribers.tracer.record_step(self.cmid, Step::Answered { refused });
        }
    }

    /// Supplies the text to send if the outcome is a policy denial.
    pub(super) fn explain(&mut self, denial: Denial) {
        self.denial = Some(Box::new(denial));
    }

    fn refusal(&mut self, refused: Refused, id: u32, retry_after_ms: Option<u32>) -> Refusal {
        match self.denial.take().filter(|_| refused == DENIED) {
            Some(denial) => Refusal { id, code: refused.code, retry_after_ms: denial.retry_after_ms, message: denial.message },
            None => Refusal { retry_after_ms, ..refused.refusal(id) },
        }
    }

    fn send(&mut self, outcome: Outcome, retry_after_ms: Option<u32>) {
        let response = self.build_response(outcome, retry_after_ms);
        self.subscribers.respond(response.into_iter().collect());
    }

    fn build_response(&mut self, outcome: Outcome, retry_after_ms: Option<u32>) -> Option<AddressedResponse> {
        let (room, cmid) = (self.room, self.cmid);
        // The permit is released before the response, so that an immediate next request finds room in the queue.
        self.permit = None;
        let refused = match &outcome {
            Outcome::Refused(refused) => Some(refused.code),
            Outcome::Landed { .. } => None,
        };
        self.record_response(refused);
        match (self.reply.take()?, outcome) {
            (Reply::Connection { connection, id }, Outcome::Landed { seq, ordinal, at }) => {
                let done = Done { id, room: Some(room), seq: Some(seq), ordinal: Some(ordinal), at: Some(at) };
                return Some(AddressedResponse::Connection(connection, ServerEvent::Ok(done)));
            }
            (Reply::Connection { connection, id }, Outcome::Refused(refused)) => {
                return Some(AddressedResponse::Connection(connection, ServerEvent::Error(self.refusal(refused, id, retry_after_ms))));
            }
            (Reply::Node { node, token }, Outcome::Landed { seq, ordinal, at }) => {
                return Some(AddressedResponse::Node(node, token, peer::Outcome::Landed(rest::Committed { room, cmid, seq, ordinal, at })));
            }
            // The entry node still holds the request and resends it.
            (Reply::Node { node, token }, Outcome::Refused(refused)) if refused.code == ErrorCode::Unavailable => {
                return Some(AddressedResponse::Node(node, token, peer::Outcome::Moved));
            }
            (Reply::Node { node, token }, Outcome::Refused(refused)) => {
                let refusal = self.refusal(refused, 0, retry_after_ms);
                return Some(AddressedResponse::Node(node, token, peer::Outcome::Refused(refusal)));
            }
            // The caller may have stopped waiting.
            (Reply::Once(sender), Outcome::Landed { seq, ordinal, at }) => {
                let _ = sender.send(Ok(rest::Committed { room, cmid, seq, ordinal, at }));
            }
            (Reply::Once(sender), Outcome::Refused(refused)) => {
                let _ = sender.send(Err(self.refusal(refused, 0, retry_after_ms)));
            }
        }
        None
    }
}

impl Drop for Responder {
    fn drop(&mut self) {
        self.send(Outcome::Refused(ErrorCode::Unavailable.into()), Some(RETRY_MS));
    }
}
