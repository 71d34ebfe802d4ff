//! A tenant's stored state. These reads bypass every cache, and do not depend on the node that owns the workspace.

use schema::error::{Reason, RequestError};
use schema::record::{RoomTombstone, TenancyKind, TenantState, User};
use schema::{RoomId, UserId};
use store::RecordsExt;

use super::Tenants;
use crate::Host;
use crate::platform::rows;

pub(crate) async fn state_of(host: &Host, workspace: RoomId) -> Result<TenantState, store::Error> {
    rows::load(host, TenantState::initial(workspace)).await
}

/// The tombstone covers a workspace that was deleted under an earlier release, which stored no state.
pub(crate) async fn is_suspended(host: &Host, workspace: RoomId) -> Result<bool, store::Error> {
    Ok(state_of(host, workspace).await?.suspended || host.records().get(RoomTombstone::key_of(workspace)).await?.is_some())
}

pub(crate) fn suspension_error() -> RequestError {
    Reason::Suspended.into()
}

impl Tenants {
    /// Whether the user's tenant is suspended. An API key can suspend a tenant, so that never locks an administrator out.
    pub async fn locks_out(&self, user: UserId) -> Result<bool, store::Error> {
        let Some(workspace) = self.cached(TenancyKind::User, user.0).await? else { return Ok(false) };
        if !is_suspended(&self.host, workspace).await? {
            return Ok(false);
        }
        Ok(self.host.records().fetch::<User>(User::key_of(user)).await?.is_none_or(|(account, _)| !account.admin))
    }
}
