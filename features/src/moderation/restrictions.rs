//! Supplies sanctions, blocks and posting limits to the permission decision, from memory.

use std::sync::Arc;

use futures_util::future::{BoxFuture, try_join_all};
use schema::authz::{Action, Block, Denial, Denials, Impact, PostingMode, Restrictions, Right};
use schema::error::{Reason, RequestError};
use schema::record::RequestState;
use schema::rest::{PostingLimits, Sanction, SanctionKind};
use schema::{Cmid, ErrorCode, RoomId, UserId};

use super::SERVER;
use super::blocks::Lists;
use super::enforce::{Enforcer, Scopes, load};
use super::scope::Scope;
use super::scope_items::ends_at;
use crate::now_ms;
use crate::platform::host::access::{Concealed, Explanation, Load, RestrictionSource, Subject};

const LOADS_AT_ONCE: usize = 32;

impl RestrictionSource for Enforcer {
    fn restrictions(&self, subject: &Subject<'_>) -> Result<Restrictions, Load> {
        let is_system = subject.user == UserId::SYSTEM;
        if is_system && subject.added.is_empty() {
            return Ok(Restrictions::default());
        }
        let now = now_ms();
        let scopes = self.scopes_of(subject, now)?;
        self.restrictions_in(&scopes, subject, now)
    }

    fn constraints(&self, subject: &Subject<'_>) -> Result<(Restrictions, Denials), Load> {
        let is_private = subject.action.impact() == Impact::Private;
        if subject.user == UserId::SYSTEM || Right::of(subject.action).is_none() {
            let restrictions = if is_private { Restrictions::default() } else { self.restrictions(subject)? };
            return Ok((restrictions, Denials::default()));
        }
        let now = now_ms();
        let scopes = self.scopes_of(subject, now)?;
        let restrictions = if is_private { Restrictions::default() } else { self.restrictions_in(&scopes, subject, now)? };
        Ok((restrictions, self.room_types.denials(subject.room, &scopes, now)?))
    }

    fn explain(&self, subject: &Subject<'_>, denial: Denial, is_final: bool) -> Explanation {
        let now = now_ms();
        let scopes = self.scopes_of(subject, now).unwrap_or_default();
        let fixed = denial.message().to_owned();
        let (cause, message, wait_ms) = match denial {
            Denial::Sanctioned(kind) => {
                let sanction = sanction(&scopes, subject, now);
                let message = match &sanction {
                    Some(sanction) if !sanction.reason.is_empty() => format!("{fixed}: {}", sanction.reason),
                    _ => fixed,
                };
                let cause = if kind == SanctionKind::Ban { "ban" } else { "timeout" };
                (cause, message, sanction.and_then(|sanction| Some(sanction.until? - now)))
            }
            Denial::SlowMode => {
                let wait_ms = limits(&scopes, subject.room, subject.user).map_or(0, |limits| self.wait_ms(subject, &limits, now)).max(1);
                ("slow_mode", Reason::SlowMode.message_with_wait(wait_ms.div_ceil(1000)), Some(wait_ms))
            }
            Denial::AnnouncementOnly => ("announcement_only", fixed, None),
            Denial::TargetBanned => ("ban", fixed, None),
            _ => ("block", fixed, None),
        };
        // Only commands are counted, because features also ask in order to show what a user may do.
        if is_final && subject.cmid.is_some() {
            super::telemetry::refused(cause).increment(1);
        }
        Explanation { message, retry_after_ms: wait_ms.map(|ms| u32::try_from(ms).unwrap_or(u32::MAX)) }
    }

    fn refuse(&self, subject: &Subject<'_>, denial: Denial, is_final: bool) -> RequestError {
        if matches!(denial, Denial::Sanctioned(_)) && self.scopes_of(subject, now_ms()).is_ok_and(|scopes| is_suspended(&scopes)) {
            return Reason::Suspended.into();
        }
        self.explain(subject, denial, is_final).into_error(denial)
    }

    fn concealed(&self, user: UserId, viewer: UserId) -> Option<Concealed> {
        let lists = self.blocks.lists.peek_or_load(user.0)?;
        Some(if lists.blocks(viewer) { Concealed::Everything } else { Concealed::Rooms(lists.unaccepted().collect()) })
    }

    fn load_concealed(&self, users: &[UserId]) -> Option<Load> {
        self.lists_of(users, now_ms()).err()
    }

    fn has_open_presence(&self) -> bool {
        self.tenants.has_open_presence
    }

    fn is_presence_open(&self, user: UserId, viewer: UserId) -> Option<bool> {
        // The system user stands for an API key, which may be limited to a tenant.
        if !self.tenants.has_open_presence || viewer == UserId::SYSTEM {
            return Some(false);
        }
        let lists = self.blocks.lists.peek_or_load(user.0)?;
        Some(lists.has_open_presence && !lists.blocks(viewer) && self.blocks.lists.peek_or_load(viewer.0)?.has_open_presence)
    }

    fn conceals_rooms(&self) -> bool {
        self.settings.cache.peek_or_load(SERVER.0).is_none_or(|server| server.message_requests)
    }

    fn hides_online_count(&self, room: RoomId) -> Option<bool> {
        // Without message requests only a block hides a member, and only in the direct room.
        if !room.is_direct() && !self.settings.cache.peek_or_load(SERVER.0)?.message_requests {
            return Some(false);
        }
        self.blocks.hidden.peek_or_load(room.0).map(|is_hidden| *is_hidden)
    }

    fn has_customers(&self) -> bool {
        self.tenants.has_customers()
    }

    fn is_customer(&self, user: UserId) -> Result<bool, Load> {
        self.tenants.peek_customer(user).ok_or_else(|| {
            let tenants = self.tenants.clone();
            load(async move { tenants.is_customer(user).await.map(drop).map_err(RequestError::from) })
        })
    }

    fn customer_workspaces(&self, user: UserId, rooms: Vec<RoomId>) -> BoxFuture<'static, Result<Vec<RoomId>, store::Error>> {
        let tenants = self.tenants.clone();
        Box::pin(async move { tenants.customer_workspaces(user, rooms).await })
    }

    fn declined_rooms(&self, user: UserId) -> BoxFuture<'_, Result<Vec<RoomId>, ErrorCode>> {
        Box::pin(async move {
            let lists = self.blocks.lists.get(user.0).await.map_err(|error| error.code)?;
            let declined = lists.requests.iter().filter(|request| request.state == RequestState::Declined && request.room.is_direct());
            Ok(declined.map(|request| request.room).collect())
        })
    }
}

impl Enforcer {
    fn restrictions_in(&self, scopes: &Scopes, subject: &Subject<'_>, now: u64) -> Result<Restrictions, Load> {
        let is_system = subject.user == UserId::SYSTEM;
        let is_banned = |id: RoomId, scope: &Scope, user: UserId| {
            // A server ban disables the account, so a backend that lists it as a member gives it no access.
            if is_system && id == SERVER {
                return scope.items.bans_from_room(user, subject.room, now);
            }
            scope.items.sanction(user, subject.room, now).is_some_and(|sanction| sanction.kind == SanctionKind::Ban)
        };
        let target_banned = scopes.iter().flatten().any(|(id, scope)| subject.added.iter().any(|user| is_banned(*id, scope, *user)));
        if is_system {
            return Ok(Restrictions { target_banned, ..Restrictions::default() });
        }
        let posting = match limits(scopes, subject.room, subject.user) {
            Some(limits) if limits.announcement_only => PostingMode::AnnouncementOnly,
            Some(limits) if self.wait_ms(subject, &limits, now) > 0 => PostingMode::Waiting,
            _ => PostingMode::Open,
        };
        // A suspension refuses what a ban refuses.
        let sanction =
            if is_suspended(scopes) { Some(SanctionKind::Ban) } else { sanction(scopes, subject, now).map(|sanction| sanction.kind) };
        Ok(Restrictions { sanction, block: self.block(subject, now)?, posting, target_banned })
    }

    /// A block closes the direct room in both directions, and stops the blocked user from adding the other to any room.
    fn block(&self, subject: &Subject<'_>, now: u64) -> Result<Option<Block>, Load> {
        let Some(peer) = subject.peer else {
            let is_blocked = self.lists_of(subject.added, now)?.iter().any(|lists| lists.blocks(subject.user));
            return Ok(is_blocked.then_some(Block::ByTarget));
        };
        let lists = self.lists_of(&[subject.user, peer], now)?;
        let is_refused = lists[1].blocks(subject.user) || lists[1].state(subject.room) == Some(RequestState::Declined);
        Ok(if lists[0].blocks(peer) { Some(Block::ByPrincipal) } else { is_refused.then_some(Block::ByTarget) })
    }

    /// The lists of each user, in the same order.
    pub(super) fn lists_of(&self, users: &[UserId], now: u64) -> Result<Vec<Arc<Lists>>, Load> {
        users.iter().map(|user| self.blocks.lists.peek(user.0, now)).collect::<Option<_>>().ok_or_else(|| {
            let cache = self.blocks.lists.clone();
            let users = users.to_vec();
            load(async move {
                for users in users.chunks(LOADS_AT_ONCE) {
                    try_join_all(users.iter().map(|user| cache.get(user.0)).collect::<Vec<_>>()).await?;
                }
                Ok(())
            })
        })
    }

    fn wait_ms(&self, subject: &Subject<'_>, limits: &PostingLimits, now: u64) -> u64 {
        if subject.action != Action::Post {
            return 0;
        }
        remaining_ms(self.last_posts.get(&(subject.room, subject.user)), subject.cmid, limits, now)
    }
}

/// What remains of slow mode's interval after the request with the time and id `last`.
pub(super) fn remaining_ms(last: Option<(u64, Cmid)>, cmid: Option<Cmid>, limits: &PostingLimits, now: u64) -> u64 {
    // The same id means that the earlier attempt was admitted but never committed.
    let last = last.filter(|(_, earlier)| Some(*earlier) != cmid);
    let interval_ms = u64::from(limits.slow_mode_seconds) * 1000;
    last.map_or(0, |(at, _)| interval_ms.saturating_sub(now.saturating_sub(at)))
}

/// The assistant only answers posts that have passed the limits themselves.
pub(super) fn limits(scopes: &Scopes, room: RoomId, user: UserId) -> Option<PostingLimits> {
    scopes.iter().flatten().find_map(|(_, scope)| scope.items.limits(room)).filter(|_| user != UserId::ASSISTANT)
}

fn is_suspended(scopes: &Scopes) -> bool {
    scopes.iter().flatten().any(|(_, scope)| scope.is_suspended)
}

fn sanction(scopes: &Scopes, subject: &Subject<'_>, now: u64) -> Option<Sanction> {
    scopes.iter().flatten().filter_map(|(_, scope)| scope.items.sanction(subject.user, subject.room, now)).max_by_key(ends_at)
}
