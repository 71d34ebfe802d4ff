//! Finds the workspaces that two users share. Anyone can choose a colleague's display name, so clients mark those who share none.

use schema::error::RequestError;
use schema::rest::Affiliation;
use schema::{RoomKind, UserId};

use super::Moderation;

/// Each costs a read per user.
const WORKSPACES_MAX: usize = 50;

impl Moderation {
    /// One entry for each of `users`, in the same order.
    pub async fn affiliations(&self, caller: UserId, users: &[UserId]) -> Result<Vec<Affiliation>, RequestError> {
        let host = &self.host;
        let unaccepted = self.blocks.unaccepted_rooms(caller).await?;
        let mut workspaces = host.room_states(caller, RoomKind::Workspace).await?;
        workspaces.retain(|state| !unaccepted.contains(&state.room));
        workspaces.sort_by_key(|state| std::cmp::Reverse(state.members));
        workspaces.truncate(WORKSPACES_MAX);
        let mut found: Vec<_> = users.iter().map(|&user| Affiliation { user, workspaces: Vec::new(), external: false }).collect();
        for workspace in &workspaces {
            let members = host.are_members(workspace.room, users).await?;
            for (entry, is_member) in found.iter_mut().zip(members) {
                entry.workspaces.extend(is_member.then_some(workspace.room));
            }
        }
        for entry in &mut found {
            let is_built_in = [UserId::SYSTEM, UserId::ASSISTANT].contains(&entry.user);
            let shares_none = !workspaces.is_empty() && entry.workspaces.is_empty();
            entry.external = shares_none && !is_built_in && !host.is_bot(entry.user).await? && !host.is_deleted_account(entry.user).await?;
        }
        Ok(found)
    }
}
