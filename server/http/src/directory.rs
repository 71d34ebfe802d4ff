//! Decides which users a caller's search may return.

use std::collections::HashSet;

use features::tenants::{Permission, Tenants};
use hubbub_auth::{Identity, UserOrder, UserQuery};
use schema::rest::DirectoryScope;
use schema::{ErrorCode, RoomId, RoomKind, UserId, limits};

use super::{Http, Problem};

const MEMBERS_PAGE: usize = 1_000;
/// A tenant's further users are found through the server's best matches instead of its list.
const TENANT_USERS_MAX: usize = 1_000;

/// The users among whom to search for `text`. `None` means all users. Errors: `not_found` if the caller is not in `workspace`.
pub async fn visible_users(http: &Http, who: Identity, workspace: Option<RoomId>, text: &str) -> Result<Option<HashSet<UserId>>, Problem> {
    let caller = who.user;
    let mut users = HashSet::from([caller]);
    let mut is_confined = http.0.directory == DirectoryScope::Workspace;
    if let Some(tenants) = http.enabled::<Tenants>() {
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
                Ok(()) => users.extend(Box::pin(outside_users(http, caller, room.room, text)).await?),
                // The room list may still name a workspace that the caller has just left.
                Err(ErrorCode::NotFound) => {}
                Err(code) => return Err(code.into()),
            }
        }
    }
    Ok(Some(users))
}

/// The tenant's users outside the workspace who may match `text`, if the caller is staff. The reads are limited however many there are.
async fn outside_users(http: &Http, caller: UserId, workspace: RoomId, text: &str) -> Result<Vec<UserId>, Problem> {
    let Some(tenants) = http.enabled::<Tenants>() else { return Ok(Vec::new()) };
    if !tenants.is_staff(workspace, caller).await? {
        return Ok(Vec::new());
    }
    let (mut users, has_more) = tenants.first_outside_users(workspace, TENANT_USERS_MAX).await?;
    if has_more {
        let query = UserQuery { text: text.to_owned(), among: None, order: UserOrder::Relevance, limit: limits::PAGE_MAX };
        let matches: Vec<UserId> = http.0.auth.search(query).await?.into_iter().map(|user| user.id).collect();
        users.extend(tenants.outside_users_among(workspace, &matches).await?);
    }
    Ok(users)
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
