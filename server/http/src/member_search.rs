//! Finds a room's members by name, with a limited number of reads however large the room is.

use std::collections::HashSet;

use hubbub_auth::{Identity, UserOrder, UserQuery};
use schema::rest::MemberEntry;
use schema::{ErrorCode, RoomId, UserId, limits};

use super::{Http, Problem, tenants};

const PAGE: usize = 1_000;
/// A room that fills this many pages is searched through the server's best matches instead of its member list.
const PAGES_MAX: usize = 5;

/// The best matches first. Errors: `not_found` if the caller is not a member.
pub(super) async fn find(http: &Http, who: Identity, room: RoomId, text: String, limit: usize) -> Result<Vec<MemberEntry>, Problem> {
    let among = all_members(http, who.user, room).await?;
    let candidates_max = if among.is_some() { limit } else { limits::PAGE_MAX };
    let found = http.0.auth.accounts.search(UserQuery { text, among, order: UserOrder::Relevance, limit: candidates_max }).await?;
    let mut users: Vec<UserId> = found.iter().map(|user| user.id).collect();
    // A match would reveal the name of a user whose profile the caller may not read.
    let visible = tenants::visible(http, who, &users).await?;
    users.retain(|user| visible.contains(user));
    let mut members = http.0.node.members_among(who.user, room, &users).await?;
    members.truncate(limit);
    Ok(members)
}

/// `None` if the room is too large.
async fn all_members(http: &Http, caller: UserId, room: RoomId) -> Result<Option<HashSet<UserId>>, ErrorCode> {
    let view = http.0.node.reader().view(room).await.map_err(store::code_of)?;
    if view.is_some_and(|view| view.members as usize >= PAGES_MAX * PAGE) {
        return Ok(None);
    }
    let mut users = HashSet::new();
    let mut after = None;
    for _ in 0..PAGES_MAX {
        let page = http.0.node.members(caller, room, after, PAGE).await?;
        users.extend(page.iter().map(|member| member.user));
        let Some(last) = page.get(PAGE - 1) else { return Ok(Some(users)) };
        after = Some(last.user);
    }
    Ok(None)
}
