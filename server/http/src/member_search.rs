//! Finds a room's members by name.

use hubbub_auth::Identity;
use schema::rest::MemberEntry;
use schema::{RoomId, UserId};

use super::people_search::{People, best_matches};
use super::{Http, Problem, tenants};

/// The best matches first. Errors: `not_found` if the caller is not a member.
pub(super) async fn find(http: &Http, who: Identity, room: RoomId, text: String, limit: usize) -> Result<Vec<MemberEntry>, Problem> {
    let among = Box::pin(People::Members { room, caller: who.user }.candidates(http, &text, limit)).await?;
    let mut users: Vec<UserId> = best_matches(http, &text, Some(among), limit).await?.iter().map(|user| user.id).collect();
    // A match would reveal the name of a user whose profile the caller may not read.
    let visible = tenants::visible(http, who, &users).await?;
    users.retain(|user| visible.contains(user));
    Ok(http.0.node.members_among(who.user, room, &users).await?)
}
