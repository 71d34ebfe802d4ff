//! The released read of a room's tail, which has every message.

use schema::RoomId;
use schema::peer::PeerResponse;

use crate::history::{ALL_MESSAGES, Confirmation, Reader};
use crate::remote::serve_excerpt;

/// Returns a page of the room's tail after seq `after`. `table` is the caller's table version.
pub async fn serve_tail(reader: &Reader, (room, after): (RoomId, u64), table: u64, confirmation: Confirmation) -> PeerResponse {
    serve_excerpt(reader, (room, after), ALL_MESSAGES, table, confirmation).await
}
