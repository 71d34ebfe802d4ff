//! Searches for users among those that the caller may find.

use std::cmp::Reverse;
use std::collections::HashSet;

use features::tenants::{Permission, Tenants};
use futures_util::future::join_all;
use hubbub_auth::Identity;
use schema::error::RequestError;
use schema::record::User;
use schema::rest::DirectoryScope;
use schema::server::RoomState;
use schema::{ErrorCode, RoomId, RoomKind, UserId, limits};

use super::people_search::{People, best_matches};
use super::{Http, Problem};

const MEMBERS_PAGE: usize = 1_000;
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
        users.extend(Box::pin(People::Members { room: workspace, caller }.candidates(http, text, limit)).await?);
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
    let kinds: &[RoomKind] = if is_confined { &[RoomKind::Workspace] } else { &[RoomKind::Workspace, RoomKind::Group, RoomKind::Direct] };
    let rooms = http.0.node.listed_rooms_of_kinds(caller, kinds).await?;
    for room in &rooms {
        if room.kind == RoomKind::Workspace {
            users.extend(Box::pin(workspace_candidates(http, caller, room.room, text, limit)).await?);
        }
    }
    if !is_confined {
        add_participants(http, caller, &rooms, &mut users).await?;
    }
    best_matches(http, text, Some(users), limit).await
}

fn ids(users: &[User]) -> Vec<UserId> {
    users.iter().map(|user| user.id).collect()
}

async fn unlisted(tenants: Option<&Tenants>, users: &[UserId]) -> Result<Vec<UserId>, Problem> {
    let Some(tenants) = tenants else { return Ok(Vec::new()) };
    Ok(Box::pin(tenants.unlisted(users)).await.map_err(RequestError::from)?)
}

/// The candidates among the workspace's members and, if the caller is staff, among its tenant's outside users.
async fn workspace_candidates(
    http: &Http,
    caller: UserId,
    workspace: RoomId,
    text: &str,
    limit: usize,
) -> Result<HashSet<UserId>, Problem> {
    let members = People::Members { room: workspace, caller };
    let mut users = match members.candidates(http, text, limit).await {
        // The room list may still name a workspace that the caller has just left.
        Err(problem) if problem.code == ErrorCode::NotFound => return Ok(HashSet::new()),
        found => found?,
    };
    if let Some(tenants) = http.enabled::<Tenants>()
        && tenants.is_staff(workspace, caller).await?
    {
        users.extend(People::OutsideUsers { tenants, workspace }.candidates(http, text, limit).await?);
    }
    Ok(users)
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
