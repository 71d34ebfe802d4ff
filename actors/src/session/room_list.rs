//! Sends a session's room list to another node, in several responses if it exceeds one frame.

use cluster::NodeId;
use schema::level::Capability;
use schema::peer::{PeerRequest, PeerResponse, SessionRoom};
use schema::{ErrorCode, RoomId, UserId};

use super::Sessions;
use crate::routing::FRAME_BYTES;

/// The usual encoded size of a room, without its draft and mentions. The largest is below twice this, so a part always fits a frame.
const ROOM_BYTES: usize = 128;

impl Sessions {
    /// Returns the user's rooms in ID order, wherever the session is.
    pub(crate) async fn rooms_of(&self, user: UserId) -> Result<Vec<SessionRoom>, ErrorCode> {
        match self.env.router.session_owner(user) {
            None => self.session_rooms(user, None).await,
            Some(owner) => self.fetch_rooms(owner, user, &PeerRequest::Rooms { user }).await.ok_or(ErrorCode::Unavailable),
        }
    }

    /// Like `rooms_of`, for those of `wanted` that the user is in. Its cost does not depend on the user's other rooms.
    pub(crate) async fn rooms_among(&self, user: UserId, mut wanted: Vec<RoomId>) -> Result<Vec<SessionRoom>, ErrorCode> {
        wanted.sort_unstable();
        wanted.dedup();
        let Some(owner) = self.env.router.session_owner(user) else { return self.session_rooms(user, Some(wanted)).await };
        let request = match self.env.ring.supports(Capability::SafeDefaults) && wanted.len() <= FRAME_BYTES / ROOM_BYTES {
            true => PeerRequest::RoomsAmong { user, rooms: wanted.clone() },
            false => PeerRequest::Rooms { user },
        };
        let mut rooms = self.fetch_rooms(owner, user, &request).await.ok_or(ErrorCode::Unavailable)?;
        // The parts after the first have all rooms.
        rooms.retain(|entry| wanted.binary_search(&entry.room).is_ok());
        Ok(rooms)
    }

    /// Sends a request whose response is the user's room list, and fetches the remaining parts. `None` unless all of them arrive.
    pub(crate) async fn fetch_rooms(&self, owner: NodeId, user: UserId, request: &PeerRequest) -> Option<Vec<SessionRoom>> {
        let mut earlier = Vec::new();
        let mut response = self.env.peers.rpc(owner, request).await?;
        while let PeerResponse::RoomsPart { rooms } = response {
            let after = rooms.last()?.room;
            earlier.extend(rooms);
            response = self.env.peers.rpc(owner, &PeerRequest::RoomsAfter { user, after }).await?;
        }
        let PeerResponse::Rooms { mut rooms } = response else { return None };
        rooms.splice(..0, earlier);
        Some(rooms)
    }

    /// Responds with the rooms whose IDs are above `after`, or with as many of them as fit. `rooms` must be in ID order.
    pub(crate) fn rooms_response(&self, mut rooms: Vec<SessionRoom>, after: Option<RoomId>) -> PeerResponse {
        rooms.retain(|entry| after.is_none_or(|after| entry.room > after));
        let mut bytes = 0;
        let first_excess = rooms.iter().position(|entry| {
            bytes += ROOM_BYTES + entry.draft.len() + size_of_val(entry.mentions.as_slice());
            bytes > FRAME_BYTES
        });
        match first_excess {
            Some(count) => {
                rooms.truncate(count);
                PeerResponse::RoomsPart { rooms }
            }
            None => PeerResponse::Rooms { rooms },
        }
    }
}
