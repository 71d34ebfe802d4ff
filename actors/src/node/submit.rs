//! The entry of room requests into a node: admission control, and batching by room.

use std::time::Duration;

use schema::client::{RequestHeader, RoomCommand};
use schema::error::RequestError;
use schema::hash::FastMap;
use schema::rest::Committed;
use schema::{Cmid, RoomId, UserId};
use tokio::sync::oneshot;
use uuid::Uuid;

use super::Node;
use crate::history::canonical_emoji;
use crate::limits::RETRY_NODE_MS;
use crate::limits::shed::Class;
use crate::room::Request;
use crate::room::reply::{Destination, Responder};

/// The error text for an invalid new room ID. The REST handler makes the same check earlier.
pub const NEW_ROOM: &str = "field `room`: must be a new client-generated UUIDv7";

/// An owner that takes longer to report a head is probably being replaced, and the request must not fail for that.
const HEAD_TIMEOUT: Duration = Duration::from_millis(250);

/// A room request from an authenticated user. It holds no permit yet.
#[derive(Debug)]
pub struct Submission {
    pub user: UserId,
    pub header: RequestHeader,
    pub command: RoomCommand,
    pub destination: Destination,
}

impl Submission {
    /// A submission from this process, and its response. The response is `unavailable` if the submission is dropped.
    pub fn new(
        user: UserId,
        header: RequestHeader,
        command: RoomCommand,
    ) -> (Self, impl Future<Output = Result<Committed, RequestError>> + Send) {
        let (sender, receiver) = oneshot::channel();
        let response = async { receiver.await.unwrap_or_else(|_| Err(schema::ErrorCode::Unavailable.into())) };
        (Self { user, header, command, destination: Destination::Caller(sender) }, response)
    }
}

impl Node {
    /// Never blocks. Each submission gets exactly one response, which is `busy` under overload or if a queue is full. The submissions for
    /// one room reach it in order, as one actor message.
    pub fn submit(&self, submissions: impl IntoIterator<Item = Submission>) {
        let submissions = submissions.into_iter();
        let (count, _) = submissions.size_hint();
        let mut rooms: Vec<(RoomId, Vec<Request>)> = Vec::with_capacity(count);
        let mut room_indices: FastMap<RoomId, usize> = FastMap::with_capacity_and_hasher(count, Default::default());
        for request in submissions.filter_map(|submission| self.acquire_permit(submission)) {
            let room = request.header.room;
            let index = match rooms.last() {
                Some((last, _)) if *last == room => rooms.len() - 1,
                _ => *room_indices.entry(room).or_insert(rooms.len()),
            };
            match rooms.get_mut(index) {
                Some((_, requests)) => requests.push(request),
                None => rooms.push((room, vec![request])),
            }
        }
        rooms.into_iter().for_each(|(room, requests)| self.services.rooms.route_requests(room, requests));
    }

    /// Returns the header for a request that its caller cannot retry, so that only this node resends it. Like a socket's request, it names
    /// a head above which any earlier attempt lies, and needs no stored key. Without a usable head, its cmid is a random key.
    pub async fn unkeyed_header(&self, room: RoomId, command: &RoomCommand) -> RequestHeader {
        let head = match command {
            // A room reads neither the head nor a stored key for these.
            RoomCommand::Create { .. } | RoomCommand::Join => Some(0),
            // The retry would come from a non-member, for whom the room searches only a short range.
            RoomCommand::Leave => None,
            _ => self.known_head(room).await,
        };
        let cmid = if head.is_some() { Uuid::now_v7() } else { Uuid::new_v8(rand::random()) };
        RequestHeader { id: 0, room, cmid: Cmid(cmid), after: head.unwrap_or(0), prev: None }
    }

    /// An outdated head is safe, and only lengthens the room's search.
    async fn known_head(&self, room: RoomId) -> Option<u64> {
        if let Some(view) = self.services.subscribers.view(room) {
            return Some(view.head);
        }
        let rooms = [room];
        let lookup = Box::pin(self.reader().activity_of(&rooms));
        let (head, ..) = tokio::time::timeout(HEAD_TIMEOUT, lookup).await.ok()?.ok()?.pop()?;
        Some(head)
    }

    /// Responds to a submission that its caller does not pass to [`Self::submit`].
    pub fn respond(&self, destination: Destination, result: Result<Committed, RequestError>) {
        self.services.subscribers.respond(destination.address(result).into_iter().collect());
    }

    /// Admission control: takes the command's permits, or rejects the command and returns `None`. The room authorises it later.
    fn acquire_permit(&self, submission: Submission) -> Option<Request> {
        let Submission { user, mut header, mut command, destination } = submission;
        if let RoomCommand::React { emoji, .. } | RoomCommand::ImportReaction { emoji, .. } = &mut command
            && let Some(canonical) = canonical_emoji(emoji)
        {
            canonical.clone_into(emoji);
        }
        if let RoomCommand::Create { kind: schema::RoomKind::Direct, members, .. } = &command {
            header.room = match members[..] {
                [one, other] if user == UserId::SYSTEM => RoomId::direct(one, other),
                _ => RoomId::direct(user, members.first().copied().unwrap_or(user)),
            };
        }
        let services = &self.services;
        services.subscribers.tracer.record_received(user, &header);
        let is_client = matches!(destination, Destination::Connection { .. });
        let responder = Responder::to(destination, header.room, header.cmid, services.subscribers.clone());
        if matches!(command, RoomCommand::Create { kind, .. } if kind != schema::RoomKind::Direct)
            && is_client
            && !header.room.is_client_generated()
        {
            responder.refuse(RequestError::bad_request(NEW_ROOM), None);
            return None;
        }
        if is_client && header.cmid.is_link_join() {
            responder.refuse(RequestError::bad_request("field `cmid`: this prefix is reserved for invitation links"), None);
            return None;
        }
        if is_client && header.cmid.is_erasure() {
            responder.refuse(RequestError::bad_request("field `cmid`: this prefix is reserved for the erasure of accounts"), None);
            return None;
        }
        if let Err(reason) = services.shed.check(Class::Send) {
            responder.refuse(reason, Some(RETRY_NODE_MS));
            return None;
        }
        let responder = services.rooms.admit(header.room, &command, responder)?;
        Some(Request { user, header, command, responder })
    }
}
