//! Checks a backend's request for the direct room of two users.

use schema::error::RequestError;
use schema::rest::EnsureRoom;
use schema::{ErrorCode, RoomId, RoomSettings};

use crate::Host;
use crate::integrations::validate;
use crate::tenants::Tenants;

/// Returns the room's id and its tenant, which is that of its users, as if one of them had opened it. `limit` is the key's tenant.
pub(super) async fn identify(host: &Host, limit: Option<RoomId>, request: &EnsureRoom) -> Result<(RoomId, Option<RoomId>), RequestError> {
    validate::require(request.external_id.is_none(), "field `external_id`: a direct room has none, because its two members identify it")?;
    validate::require(request.owner.is_none(), "field `owner`: a direct room belongs to both of its members")?;
    validate::require(request.settings == RoomSettings::default(), "field `settings`: a direct room has none")?;
    let (one, other) = match request.members[..] {
        [one, other] if one != other => (one, other),
        _ => return Err(RequestError::new(ErrorCode::BadRequest, "field `members`: a direct room needs two different users")),
    };
    let tenants = Tenants::new(host.clone());
    let tenant = match (tenants.of_user(one).await?, tenants.of_user(other).await?) {
        (Some(first), Some(second)) if first != second => {
            return Err(RequestError::new(ErrorCode::Forbidden, "field `members`: these users belong to different tenants"));
        }
        (first, second) => first.or(second),
    };
    let room = RoomId::direct(one, other);
    let exists = host.room(room).await?.is_some();
    // Two members of the workspace may both be the server's users, whose conversation a tenant must not claim.
    if limit.is_some() && (tenant != limit || exists && tenants.of_room(room).await? != limit) {
        return Err(RequestError::new(ErrorCode::NotFound, "field `members`: at least one of the users must belong to this workspace"));
    }
    Ok((room, tenant))
}
