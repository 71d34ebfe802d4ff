//! Searches for users among those that the caller may find.

use std::cmp::Reverse;
use std::collections::HashSet;

use features::tenants::{Permission, Tenants};
use futures_util::future::join_all;
use hubbub_auth::{Identity, UserOrder, UserQuery};
use schema::error::RequestError;
use schema::record::User;
use schema::rest::DirectoryScope;
use schema::server::RoomState;
use schema::{ErrorCode, RoomId, RoomKind, UserId, limits};

use super::{Http, Problem};

const MEMBERS_PAGE: usize = 1_000;
/// A tenant's further users are found through the server's best matches instead of its list.
const TENANT_USERS_MAX: usize = 1_000;
/// A search for unlisted accounts reads one page of members from this many of the caller's most recently active groups.
const GROUPS_MAX: usize = 100;
const GROUPS_AT_ONCE: usize = 20;

/// The best matches among the users that the caller may find. Errors: `not_found` if the caller is not in `workspace`.
pub async fn search(http: &Http, who: Identity, workspace: Option<RoomId>, text: &str, limit: usize) -> Result<Vec<User>, Problem> {
    let caller = who.user;
    let tenants = http.enabled::<Tenants>();
    let mut users = HashSet::from([caller]);
    let mut is_confined = http.0.directory == DirectoryScope::Workspace;
    if let Some(tenants) = tenants {
        if !tenants.permits(caller, Permission::SearchDirectory).await? {
            return best_matches(http, text, Some(users), limit).await;
        }
        is_confined |= tenants.is_confined(caller).await?;
    }
    if let Some(workspace) = workspace {
        add_members(http, caller, workspace, &mut users).await?;
        return best_matches(http, text, Some(users), limit).await;
    }
    if http.0.auth.tokens.is_admin_session(who).await? {
        return best_matches(http, text, None, limit).await;
    }
    if !is_confined && unlisted(tenants, &[caller]).await?.is_empty() {
        let found = best_matches(http, text, None, limit).await?;
        if unlisted(tenants, &ids(&found)).await?.is_empty() {
            return Ok(found);
        }
        let candidates = ids(&best_matches(http, text, None, limits::PAGE_MAX).await?);
        let hidden = unlisted(tenants, &candidates).await?;
        users.extend(candidates.into_iter().filter(|user| !hidden.contains(user)));
    }
    let rooms = http.0.node.rooms(caller).await?;
    add_workspace_members(http, caller, &rooms, text, &mut users).await?;
    if !is_confined {
        add_participants(http, caller, &rooms, &mut users).await?;
    }
    best_matches(http, text, Some(users), limit).await
}

async fn best_matches(http: &Http, text: &str, among: Option<HashSet<UserId>>, limit: usize) -> Result<Vec<User>, Problem> {
    Ok(http.0.auth.accounts.search(UserQuery { text: text.to_owned(), among, order: UserOrder::Relevance, limit }).await?)
}

fn ids(users: &[User]) -> Vec<UserId> {
    users.iter().map(|user| user.id).collect()
}

async fn unlisted(tenants: Option<&Tenants>, users: &[UserId]) -> Result<Vec<UserId>, Problem> {
    let Some(tenants) = tenants else { return Ok(Vec::new()) };
    Ok(Box::pin(tenants.unlisted(users)).await.map_err(RequestError::from)?)
}

/// Adds the members of the caller's workspaces, and the customers of those in which the caller is staff.
async fn add_workspace_members(
    http: &Http,
    caller: UserId,
    rooms: &[RoomState],
    text: &str,
    users: &mut HashSet<UserId>,
) -> Result<(), Problem> {
    for room in rooms {
        if room.kind == RoomKind::Workspace {
            match add_members(http, caller, room.room, users).await {
                Ok(()) => users.extend(Box::pin(outside_users(http, caller, room.room, text)).await?),
                // The room list may still name a workspace that the caller has just left.
                Err(ErrorCode::NotFound) => {}
                Err(code) => return Err(code.into()),
            }
        }
    }
    Ok(())
}

/// Adds the members of the caller's direct rooms and groups.
async fn add_participants(http: &Http, caller: UserId, rooms: &[RoomState], users: &mut HashSet<UserId>) -> Result<(), ErrorCode> {
    users.extend(rooms.iter().filter_map(|room| room.peer));
    let mut groups: Vec<&RoomState> = rooms.iter().filter(|room| room.kind == RoomKind::Group).collect();
    groups.sort_unstable_by_key(|group| Reverse(group.at));
    groups.truncate(GROUPS_MAX);
    for batch in groups.chunks(GROUPS_AT_ONCE) {
        let reads: Vec<_> = batch.iter().map(|group| http.0.node.members(caller, group.room, None, MEMBERS_PAGE)).collect();
        for page in join_all(reads).await {
            match page {
                Ok(members) => users.extend(members.iter().map(|member| member.user)),
                Err(ErrorCode::NotFound) => {}
                Err(code) => return Err(code),
            }
        }
    }
    Ok(())
}

/// The tenant's users outside the workspace who may match `text`, if the caller is staff. The reads are limited however many there are.
async fn outside_users(http: &Http, caller: UserId, workspace: RoomId, text: &str) -> Result<Vec<UserId>, Problem> {
    let Some(tenants) = http.enabled::<Tenants>() else { return Ok(Vec::new()) };
    if !tenants.is_staff(workspace, caller).await? {
        return Ok(Vec::new());
    }
    let (mut users, has_more) = tenants.first_outside_users(workspace, TENANT_USERS_MAX).await?;
    if has_more {
        let matches = ids(&best_matches(http, text, None, limits::PAGE_MAX).await?);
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
