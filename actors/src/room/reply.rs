//! The single response that every room request gets, and the permits that the request holds until then.

use std::sync::Arc;

use cluster::NodeId;
use schema::error::RequestError;
use schema::peer;
use schema::peer::trace::Step;
use schema::server::Done;
use schema::{Cmid, ConnectionId, ErrorCode, RoomId, ServerEvent, rest};
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::delivery::subscribers::{AddressedResponse, Subscribers};
use crate::limits::RETRY_MS;
use crate::limits::admission::Permit;
use crate::room::Outcome;
use crate::telemetry::metrics::metrics;

/// Where a response goes.
#[derive(Debug)]
pub enum Destination {
    /// A WebSocket connection on this node, and the client's request ID.
    Connection { connection: ConnectionId, id: u32 },
    /// The entry node that forwarded the request, and its token for it.
    Node { node: NodeId, token: u64 },
    /// A caller in this process, such as a REST handler.
    Caller(oneshot::Sender<Result<rest::Committed, RequestError>>),
}

impl Destination {
    /// Returns the response for a connection or a node. A caller in this process gets it immediately instead.
    pub(crate) fn address(self, result: Result<rest::Committed, RequestError>) -> Option<AddressedResponse> {
        match self {
            Self::Connection { connection, id } => {
                let event = match result {
                    Ok(rest::Committed { room, seq, ordinal, at, .. }) => {
                        ServerEvent::Ok(Done { id, room: Some(room), seq: Some(seq), ordinal: Some(ordinal), at: Some(at) })
                    }
                    Err(error) => ServerEvent::Error(error.into_event(id)),
                };
                return Some(AddressedResponse::Connection(connection, event));
            }
            Self::Node { node, token } => {
                let outcome = match result {
                    Ok(committed) => peer::Outcome::Committed(committed),
                    // The entry node still holds the request and resends it.
                    Err(error) if error.code == ErrorCode::Unavailable => peer::Outcome::Moved,
                    Err(error) => peer::Outcome::Refused(error.into_event(0)),
                };
                return Some(AddressedResponse::Node(node, token, outcome));
            }
            // The caller may have stopped waiting.
            Self::Caller(sender) => _ = sender.send(result),
        }
        None
    }
}

/// Sends a request's response. Dropping it responds `unavailable`: the outcome is unknown, and the client must retry unchanged. For a
/// forwarded request, `unavailable` is sent as `Moved`, and the entry node retries.
pub struct Responder {
    /// `None` once the request has its response.
    destination: Option<Destination>,
    room: RoomId,
    cmid: Cmid,
    subscribers: Arc<Subscribers>,
    permit: Option<Permit>,
    /// Whether the request counts towards the backlog of this node's rooms.
    is_committing: bool,
    received_at: Instant,
}

impl Responder {
    pub(crate) fn to(destination: Destination, room: RoomId, cmid: Cmid, subscribers: Arc<Subscribers>) -> Self {
        Self { destination: Some(destination), room, cmid, subscribers, permit: None, is_committing: false, received_at: Instant::now() }
    }
    pub fn hold(&mut self, permit: Permit) {
        self.permit = Some(permit);
    }
    pub(super) fn start_commit(&mut self) {
        if !std::mem::replace(&mut self.is_committing, true) {
            self.subscribers.commit_started();
        }
    }
    fn end_commit(&mut self) {
        if std::mem::take(&mut self.is_committing) {
            self.subscribers.commit_ended(self.received_at.elapsed());
        }
    }
    /// Whether the request entered at this node, so that no other node has a copy.
    pub fn is_local(&self) -> bool {
        !matches!(self.destination, None | Some(Destination::Node { .. }))
    }
    /// Whether the response takes the same path as the room's events, and must precede them.
    pub(crate) fn is_ordered_with_events(&self) -> bool {
        matches!(self.destination, Some(Destination::Connection { .. } | Destination::Node { .. }))
    }
    /// Returns the response for a connection or a node. A caller in this process gets its response immediately instead.
    pub fn into_response(mut self, outcome: Outcome) -> Option<AddressedResponse> {
        self.finish(match outcome {
            Outcome::Committed { seq, ordinal, at } => Ok(rest::Committed { room: self.room, cmid: self.cmid, seq, ordinal, at }),
            Outcome::Refused(error) => Err(error),
        })
    }
    pub fn refuse(mut self, error: impl Into<RequestError>, retry_after_ms: Option<u32>) {
        self.send_error(error.into(), retry_after_ms);
    }

    /// Like [`Self::into_response`], for an outcome that a remote owner decided.
    pub fn relay(mut self, outcome: peer::Outcome) -> Option<AddressedResponse> {
        match outcome {
            peer::Outcome::Committed(committed) => self.finish(Ok(committed)),
            peer::Outcome::Refused(event) => self.finish(Err(event.into())),
            peer::Outcome::Moved => None,
        }
    }

    /// For a moved room, whose next owner decides: responds `Moved` to a forwarded request, and returns a local one for rerouting.
    pub(crate) fn keep_if_local(mut self) -> Option<Self> {
        self.end_commit();
        let Some(Destination::Node { node, token }) = self.destination else { return Some(self) };
        self.destination = None;
        self.subscribers.respond(vec![AddressedResponse::Node(node, token, peer::Outcome::Moved)]);
        None
    }

    fn send_error(&mut self, error: RequestError, retry_after_ms: Option<u32>) {
        let response = self.finish(Err(RequestError { retry_after_ms, ..error }));
        self.subscribers.respond(response.into_iter().collect());
    }

    fn take_destination(&mut self, refused: Option<ErrorCode>) -> Option<Destination> {
        // The permit is released before the response, so that an immediate next request finds room in the queue.
        self.permit = None;
        self.end_commit();
        // A forwarded request is counted by its entry node.
        if self.is_local() {
            metrics().record_request(refused, self.received_at.elapsed());
            self.subscribers.tracer.record_step(self.cmid, Step::Responded { refused });
        }
        self.destination.take()
    }

    fn finish(&mut self, result: Result<rest::Committed, RequestError>) -> Option<AddressedResponse> {
        self.take_destination(result.as_ref().err().map(|error| error.code))?.address(result)
    }
}

impl Drop for Responder {
    fn drop(&mut self) {
        if self.destination.is_some() {
            self.send_error(ErrorCode::Unavailable.into(), Some(RETRY_MS));
        }
    }
}
