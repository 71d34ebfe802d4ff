//! A tenant's users who stay outside its workspace. Each costs a flag in their own row, and no event, member or frame of the workspace.
//!
//! Their contacts are the workspace's staff: the members who are neither guests nor customers.

use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::record::{Record, Tenancy, TenancyKind, TenantEntry};
use schema::{Role, RoomId, UserId};
use store::{Range, RecordsExt};

use super::Tenants;
use crate::platform::rows;

fn entry(workspace: RoomId, user: UserId) -> TenantEntry {
    let tenancy = Tenancy { kind: TenancyKind::User, id: user.0, workspace };
    tenancy.into()
}

impl Tenants {
    /// Stores `is_member`, if given, and returns whether the user stays outside. `Some(false)` also removes a member.
    ///
    /// `workspace` must be the user's tenant.
    pub async fn place_outside(&self, workspace: RoomId, user: UserId, is_member: Option<bool>) -> Result<bool, RequestError> {
        let Some(is_member) = is_member else { return Ok(self.is_outside(workspace, user).await?) };
        rows::edit(&self.host, entry(workspace, user), move |row: &mut TenantEntry| row.outside = !is_member).await?;
        if !is_member && self.host.role(workspace, user).await?.is_some() {
            self.host.submit_if_present(workspace, RoomCommand::Kick { user }).await?;
        }
        Ok(!is_member)
    }

    pub(super) async fn is_outside(&self, workspace: RoomId, user: UserId) -> Result<bool, store::Error> {
        Ok(rows::load(&self.host, entry(workspace, user)).await?.outside)
    }

    /// Whether the user may find and contact the workspace's outside users. For a tenant's user, only the tenant counts.
    pub async fn is_staff(&self, workspace: RoomId, user: UserId) -> Result<bool, RequestError> {
        if self.of_user(user).await?.is_some_and(|own| own != workspace) {
            return Ok(false);
        }
        let role = self.host.role(workspace, user).await?;
        Ok(role >= Some(Role::Member) && !self.host.without_hidden(user, vec![workspace]).await?.is_empty())
    }

    /// Whether `user` is an outside user of a workspace in which `staff` is staff.
    pub(super) async fn serves(&self, staff: UserId, user: UserId) -> Result<bool, RequestError> {
        let Some(workspace) = self.of_user(user).await? else { return Ok(false) };
        Ok(self.is_staff(workspace, staff).await? && self.is_outside(workspace, user).await?)
    }

    /// The outside users among the tenant's next `limit` users, and the `after` of the following page, if there may be one.
    pub async fn outside_users(
        &self,
        workspace: RoomId,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<(Vec<UserId>, Option<UserId>), RequestError> {
        let last = entry(workspace, after.unwrap_or_default()).key();
        let from = [&last.sort[..], &[0]].concat();
        let entries = self.host.records().list::<TenantEntry>(Range::all(last, limit).from(from)).await?;
        let next = entries.last().filter(|_| entries.len() == limit).map(|(row, _)| UserId(row.id));
        Ok((outside_users(entries.into_iter().map(|(row, _)| row)), next))
    }

    /// Those of `users` who are outside users of the workspace.
    pub async fn outside_users_among(&self, workspace: RoomId, users: &[UserId]) -> Result<Vec<UserId>, RequestError> {
        let keys = users.iter().map(|user| entry(workspace, *user).key()).collect();
        let entries = rows::get_all::<TenantEntry>(&self.host, keys).await?;
        Ok(outside_users(entries.into_iter().flatten()))
    }
}

fn outside_users(entries: impl Iterator<Item = TenantEntry>) -> Vec<UserId> {
    entries.filter(|row| row.outside).map(|row| UserId(row.id)).collect()
}
