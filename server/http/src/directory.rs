//! Decides which users a caller's search may return.

use std::collections::HashSet;

use features::tenants::Permission;
use hubbub_auth::Identity;
use schema::rest::DirectoryScope;
use schema::{ErrorCode, RoomId, RoomKind, UserId};

use super::tenants::tenants_of;
use super::{Http, Problem};

const MEMBERS_PAGE: usize = 1_000;

/// `None` means all users. Errors: `not_found` if the caller is not in `workspace`.
pub async fn visible_users(http: &Http, who: Identity, workspace: Option<RoomId>) -> Result<Option<HashSet<UserId>>, Problem> {
    let caller = who.user;
    let mut users = HashSet::from([caller]);
    let mut is_confined = http.0.directory == DirectoryScope::Workspace;
    if let Some(tenants) = tenants_of(http) {
        if !tenants.permits(caller, Permission::SearchDirectory).await? {
            return Ok(Some(users));
        }
        is_confined |= tenants.is_confined(caller).await?;
    }
    if let Some(workspace) = workspace {
        add_members(http, caller, workspace, &mut users).await?;
        return Ok(Some(users));
    }
    if !is_confined || http.0.auth.is_admin_session(who).await? {
        return Ok(None);
    }
    for room in http.0.node.rooms(caller).await? {
        if room.kind == RoomKind::Workspace {
            match add_members(http, caller, room.room, &mut users).await {
                // The room list may still name a workspace that the caller has just left.
                Ok(()) | Err(ErrorCode::NotFound) => {}
                Err(code) => return Err(code.into()),
            }
        }
    }
    Ok(Some(users))
}

async fn add_members(http: &Http, caller: UserId, workspace: RoomId, users: &mut HashSet<UserId>) -> Result<(), ErrorCode> {
    let mut after = None;
    loop {
        let page = http.0.node.members(caller, workspace, after, MEMBERS_PAGE).await?;
        users.extend(page.iter().map(|member| member.user));
        let Some(last) = page.get(MEMBERS_PAGE - 1) else { return Ok(()) };
        after = Some(last.user);
    }
}
