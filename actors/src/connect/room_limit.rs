//! Fits a user's rooms into what one connection can hold. Direct rooms cannot be left, so they never cause a refusal: the least
//! recently active ones give way.

use std::cmp::Reverse;
use std::collections::HashSet;

use schema::error::RequestError;
use schema::limits::CONNECTED_ROOMS_MAX;
use schema::peer::SessionRoom;
use schema::record::BotRecord;
use schema::{ErrorCode, RoomId, UserId};

use crate::connect::Connector;

/// Returns the rooms to which the connection is not subscribed. A bot is refused instead, because it must miss no event.
pub(crate) async fn excess_rooms(ctx: &Connector, user: UserId, rooms: &[SessionRoom]) -> Result<HashSet<RoomId>, RequestError> {
    if rooms.len() <= CONNECTED_ROOMS_MAX {
        return Ok(HashSet::new());
    }
    let direct: Vec<RoomId> = rooms.iter().map(|entry| entry.room).filter(|room| room.is_direct()).collect();
    let others = rooms.len() - direct.len();
    if others > CONNECTED_ROOMS_MAX || ctx.env.records.get(BotRecord::key_of(&user)).await?.is_some() {
        let count = rooms.len();
        let message =
            format!("this user is in {count} rooms, but a connection supports at most {CONNECTED_ROOMS_MAX}; leave some, or use webhooks");
        return Err(RequestError::new(ErrorCode::TooLong, message));
    }
    let times = ctx.reader.last_active(&direct).await?;
    let mut by_activity: Vec<(u64, RoomId)> = times.into_iter().zip(direct).collect();
    by_activity.sort_unstable_by_key(|position| Reverse(*position));
    Ok(by_activity.into_iter().skip(CONNECTED_ROOMS_MAX - others).map(|(_, room)| room).collect())
}
