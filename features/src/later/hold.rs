//! Holds a scheduled message while the tenant of its author or of its room is suspended.

use schema::error::RequestError;
use schema::record::RoomTombstone;
use schema::{RoomId, UserId};

use crate::Host;
use crate::tenants::{self, Tenants};

const RECHECK_MIN_MS: u64 = 5_000;
const RECHECK_MAX_MS: u64 = 15 * 60_000;

/// Errors: `Forbidden` if a suspension locks the author out permanently.
pub async fn is_held(host: &Host, author: UserId, room: RoomId) -> Result<bool, RequestError> {
    let tenants = Tenants::new(host.clone());
    if let Some(workspace) = tenants.of_user(author).await?
        && tenants.locks_out(author).await?
    {
        return if can_resume(host, workspace).await? { Ok(true) } else { Err(tenants::suspension_error()) };
    }
    let Some(workspace) = tenants.of_room(room).await? else { return Ok(false) };
    Ok(tenants::state_of(host, workspace).await?.suspended && can_resume(host, workspace).await?)
}

/// Whether a suspension of the room's tenant could end.
pub(crate) async fn can_reopen(host: &Host, room: RoomId) -> Result<bool, RequestError> {
    let Some(workspace) = Tenants::new(host.clone()).of_room(room).await? else { return Ok(false) };
    can_resume(host, workspace).await
}

async fn can_resume(host: &Host, workspace: RoomId) -> Result<bool, RequestError> {
    let is_erased = tenants::state_of(host, workspace).await?.erasure.is_some();
    Ok(!is_erased && host.records().get(RoomTombstone::key_of(workspace)).await?.is_none())
}

/// The delay grows with the suspension, so that a long one costs few jobs.
pub(crate) fn recheck_after_ms(overdue_ms: u64) -> u64 {
    (overdue_ms / 4).clamp(RECHECK_MIN_MS, RECHECK_MAX_MS)
}
