//! Narrows a search for people to a set of users of any size: a room's members, or a tenant's outside users.
//!
//! The set and the search index are read in turns, until either ends or enough users match. The work therefore follows the smaller of
//! the two: a rare name is found through the index, and a common one through the set.

use std::collections::HashSet;

use features::tenants::Tenants;
use hubbub_auth::{UserOrder, UserQuery};
use schema::record::User;
use schema::{RoomId, UserId, limits};

use super::{Http, Problem};

/// The users of the set that are read in one turn.
const PAGE: usize = 1_000;
/// What a turn without users costs, in reads of single rows. A page of a tenant may hold no outside user.
const TURN_COST_MIN: usize = PAGE / 8;
/// The index is read again, twice as far, whenever the cost of the turns has doubled up to this number.
const INDEXED_MAX: usize = 16 * PAGE;

#[derive(Clone, Copy)]
pub(super) enum People<'a> {
    /// Reading them fails with `not_found` unless `caller` is a member.
    Members {
        room: RoomId,
        caller: UserId,
    },
    OutsideUsers {
        tenants: &'a Tenants,
        workspace: RoomId,
    },
}

impl People<'_> {
    /// Users of the set that include its matches for `text`: all of those, or at least `limit`. Pass them to [`best_matches`].
    pub(super) async fn candidates(self, http: &Http, text: &str, limit: usize) -> Result<HashSet<UserId>, Problem> {
        let mut found = HashSet::new();
        let mut examined = HashSet::new();
        let mut after = None;
        let mut cost = 0;
        let mut indexed_count = 0;
        loop {
            let (users, next) = self.page(http, after).await?;
            if next.is_none() {
                found.extend(users);
                break;
            }
            cost += users.len().max(TURN_COST_MIN);
            if (2 * indexed_count..=INDEXED_MAX).contains(&cost) {
                indexed_count = cost;
                let mut indexed = http.0.auth.accounts.indexed_candidates(text, indexed_count).await?;
                indexed.users.retain(|user| examined.insert(*user));
                for batch in indexed.users.chunks(limits::PAGE_MAX) {
                    add_matches(http, text, self.among(http, batch).await?, limit, &mut found).await?;
                    if found.len() >= limit {
                        return Ok(found);
                    }
                }
                if indexed.is_complete {
                    break;
                }
            }
            add_matches(http, text, users, limit, &mut found).await?;
            if found.len() >= limit {
                break;
            }
            after = next;
        }
        Ok(found)
    }

    /// Some of the set's users, and the `after` of the next ones.
    async fn page(self, http: &Http, after: Option<UserId>) -> Result<(Vec<UserId>, Option<UserId>), Problem> {
        match self {
            Self::Members { room, caller } => {
                let members = http.0.node.members(caller, room, after, PAGE).await?;
                let next = members.get(PAGE - 1).map(|last| last.user);
                Ok((members.into_iter().map(|member| member.user).collect(), next))
            }
            Self::OutsideUsers { tenants, workspace } => Ok(tenants.outside_users(workspace, after, PAGE).await?),
        }
    }

    /// Those of `users` who are in the set.
    async fn among(self, http: &Http, users: &[UserId]) -> Result<Vec<UserId>, Problem> {
        match self {
            Self::Members { room, caller } => {
                Ok(http.0.node.members_among(caller, room, users).await?.into_iter().map(|member| member.user).collect())
            }
            Self::OutsideUsers { tenants, workspace } => Ok(tenants.outside_users_among(workspace, users).await?),
        }
    }
}

/// The best match first. Without `among`, all users are searched.
pub(super) async fn best_matches(http: &Http, text: &str, among: Option<HashSet<UserId>>, limit: usize) -> Result<Vec<User>, Problem> {
    Ok(http.0.auth.accounts.search(UserQuery { text: text.to_owned(), among, order: UserOrder::Relevance, limit }).await?)
}

async fn add_matches(http: &Http, text: &str, users: Vec<UserId>, limit: usize, found: &mut HashSet<UserId>) -> Result<(), Problem> {
    let matches = best_matches(http, text, Some(HashSet::from_iter(users)), limit).await?;
    found.extend(matches.into_iter().map(|user| user.id));
    Ok(())
}
