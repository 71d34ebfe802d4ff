//! Finds the workspaces that the core may hide from a customer: a user who is denied the directory.

use schema::record::RoomRow;
use schema::{RoomId, RoomKind, UserId};
use store::Error;
use tokio::time::Instant;

use super::{Permission, Tenants};
use crate::platform::host::empty_if_damaged;
use crate::platform::rows;

const ROWS_PER_CALL: usize = 256;

impl Tenants {
    pub(crate) fn has_customers(&self) -> bool {
        self.policy.ever_denies(Permission::SearchDirectory)
    }

    /// `None` until `is_customer` has loaded the answer.
    pub(crate) fn peek_customer(&self, user: UserId) -> Option<bool> {
        if self.has_customers() { self.host.tenancies.is_customer.get(&user) } else { Some(false) }
    }

    pub(crate) async fn is_customer(&self, user: UserId) -> Result<bool, Error> {
        if let Some(is_customer) = self.peek_customer(user) {
            return Ok(is_customer);
        }
        let read_at = Instant::now();
        let is_customer = self.is_denied(user, Permission::SearchDirectory).await?;
        self.host.tenancies.is_customer.insert(user, is_customer, read_at);
        Ok(is_customer)
    }

    /// The workspaces among `rooms` if the user is a customer, and otherwise none.
    ///
    /// Sessions wait for it. It therefore asks a room's owner, which may be unavailable, only if the room is too new to have a row.
    /// A room whose kind is unreadable counts as a workspace, so it stays hidden.
    pub(crate) async fn customer_workspaces(&self, user: UserId, rooms: Vec<RoomId>) -> Result<Vec<RoomId>, Error> {
        let mut workspaces = Vec::new();
        if !self.is_customer(user).await? {
            return Ok(workspaces);
        }
        let cache = &self.host.tenancies.is_workspace;
        let mut unknown = Vec::new();
        for room in rooms {
            match cache.get(&room) {
                Some(is_workspace) => workspaces.extend(is_workspace.then_some(room)),
                None => unknown.push(room),
            }
        }
        for batch in unknown.chunks(ROWS_PER_CALL) {
            let keys = batch.iter().copied().map(RoomRow::key_of).collect();
            let mut stored = empty_if_damaged(rows::get_all::<RoomRow>(&self.host, keys).await)?.into_iter();
            for &room in batch {
                let kind = match stored.next().flatten() {
                    Some(row) => Some(row.kind),
                    None => match self.host.cached_room(room).await {
                        Err(Error::Corrupt(_)) => {
                            workspaces.push(room);
                            continue;
                        }
                        view => view?.map(|view| view.kind),
                    },
                };
                let Some(kind) = kind else { continue };
                cache.insert(room, kind == RoomKind::Workspace);
                workspaces.extend((kind == RoomKind::Workspace).then_some(room));
            }
        }
        Ok(workspaces)
    }
}
