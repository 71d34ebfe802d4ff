//! Reads and changes a scope's rules, sanctions and posting limits.

use std::cmp::Reverse;
use std::sync::Arc;

use schema::authz::Action;
use schema::error::RequestError;
use schema::id::RuleId;
use schema::limits::REASON_BYTES_MAX;
use schema::record::{ModerationItem, ModerationRow, Record, SanctionedIn};
use schema::rest::{
    ModerationRule, PostingLimits, PostingStatus, PutSanction, Sanction, SanctionKind, ServerSettings, UpdateServerSettings,
};
use schema::{ErrorCode, RoomId, RoomKind, UserId};
use store::{Expect, RecordsExt};
use uuid::Uuid;

use super::SERVER;
use super::rules::{RuleSet, SCOPE_BYTES_MAX, TIMEOUT_SECONDS_MAX};
use super::scope::Scopes;
use super::scope_items::{ends_at, is_limiting};
use crate::platform::cache::Cache;
use crate::platform::rows;
use crate::tenants::Tenants;
use crate::{Host, now_ms};

const SLOW_MODE_SECONDS_MAX: u32 = 6 * 3600;
/// Tells clients to read their posting status again.
pub(super) const SIGNAL: &str = "posting";

#[derive(Clone)]
pub struct Settings {
    host: Host,
    pub(super) cache: Arc<Cache<Scopes>>,
}

impl Settings {
    pub(super) fn new(host: Host) -> Self {
        Self { cache: Cache::new(host.clone(), Scopes::default()), host }
    }

    pub async fn server(&self) -> Result<ServerSettings, RequestError> {
        Ok(rows::load(&self.host, ServerSettings::default()).await?)
    }

    pub async fn update_server(&self, update: UpdateServerSettings) -> Result<ServerSettings, RequestError> {
        let change = |settings: &mut ServerSettings| {
            settings.message_requests = update.message_requests.unwrap_or(settings.message_requests);
            settings.signup = update.signup.or(settings.signup);
            // The policy is now an administrator's choice, and no longer a copy of the configuration.
            settings.signup_locked &= update.signup.is_none();
            settings.require_two_factor = update.require_two_factor.unwrap_or(settings.require_two_factor);
            settings.require_recent_sign_in = update.require_recent_sign_in.unwrap_or(settings.require_recent_sign_in);
        };
        let (_, settings) = rows::edit(&self.host, ServerSettings::default(), change).await?;
        self.cache.invalidate(SERVER.0);
        Ok(settings)
    }

    /// From the node's cache.
    pub(crate) async fn is_suspended(&self, workspace: RoomId) -> Result<bool, RequestError> {
        Ok(self.cache.get(workspace.0).await?.is_suspended)
    }

    /// Must follow a tenant's suspension or resumption.
    pub(crate) fn reload(&self, workspace: RoomId) {
        self.cache.invalidate(workspace.0);
    }

    pub async fn rules(&self, scope: RoomId) -> Result<Vec<ModerationRule>, RequestError> {
        Ok(rules_of(self.host.records().fetch::<ModerationRow>(ModerationRow::rules_key(scope)).await?.map(|(row, _)| row)))
    }

    /// Adds the rules, replacing those with the same id. Returns them with their ids.
    pub async fn save_rules(&self, scope: RoomId, mut saved: Vec<ModerationRule>) -> Result<Vec<ModerationRule>, RequestError> {
        for rule in &mut saved {
            rule.id.get_or_insert_with(|| RuleId(Uuid::now_v7()));
        }
        let change = |row: Option<ModerationRow>| {
            let stored = rules_of(row);
            let mut rules = stored.clone();
            for rule in saved.iter().cloned() {
                match rules.iter().position(|old| old.id == rule.id) {
                    Some(index) => rules[index] = rule,
                    None => rules.push(rule),
                }
            }
            async move {
                // A scope that was saved before it had a limit can still be edited, but cannot grow.
                let stored_bytes = RuleSet::compile_in_background(stored, usize::MAX).await.map_or(0, |stored| stored.compiled_bytes());
                RuleSet::compile_in_background(rules.clone(), stored_bytes.max(SCOPE_BYTES_MAX)).await?;
                Ok::<_, RequestError>((Some(ModerationRow { scope, item: ModerationItem::Rules(rules) }), ()))
            }
        };
        rows::transact(self.host.records(), ModerationRow::rules_key(scope), change).await?;
        self.cache.invalidate(scope.0);
        Ok(saved)
    }

    pub async fn delete_rule(&self, scope: RoomId, id: RuleId) -> Result<(), RequestError> {
        let change = |row: Option<ModerationRow>| {
            let mut rules = rules_of(row);
            let index = rules.iter().position(|rule| rule.id == Some(id)).ok_or(ErrorCode::NotFound)?;
            rules.remove(index);
            Ok(ModerationRow { scope, item: ModerationItem::Rules(rules) })
        };
        rows::update(&self.host, ModerationRow::rules_key(scope), change).await?;
        self.cache.invalidate(scope.0);
        Ok(())
    }

    /// The sanctions in force, newest first.
    pub async fn sanctions(&self, scope: RoomId) -> Result<Vec<Sanction>, RequestError> {
        let mut sanctions = self.cache.read(scope.0).await?.items.active_sanctions(now_ms());
        sanctions.sort_unstable_by_key(|sanction| Reverse(sanction.at));
        Ok(sanctions)
    }

    pub async fn sanction(&self, scope: RoomId, channel: Option<RoomId>, user: UserId) -> Result<Option<Sanction>, RequestError> {
        let row = self.host.records().fetch::<ModerationRow>(ModerationRow::sanction_key(scope, user, channel)).await?;
        Ok(active_sanction(row.map(|(row, _)| row)))
    }

    /// Checks that the moderator may add a sanction or a posting limit to the room. Only a group can be refused.
    ///
    /// Any user can create a group, and every node keeps the whole server scope in memory. Users can therefore restrict only the groups
    /// that an administrator or an API key has opened.
    pub async fn check_restrictable(&self, room: RoomId, moderator: UserId) -> Result<(), RequestError> {
        if self.host.room(room).await?.ok_or(ErrorCode::NotFound)?.kind != RoomKind::Group {
            return Ok(());
        }
        if moderator != UserId::SYSTEM && !self.host.room_access(room).await?.is_open() {
            return Err(invalid("a group must be open to viewers before it can have posting limits, timeouts or bans"));
        }
        Ok(())
    }

    /// Replaces the user's current sanction, except that a timeout never replaces a ban. A ban also ends the user's subscriptions.
    pub async fn impose(
        &self,
        scope: RoomId,
        channel: Option<RoomId>,
        user: UserId,
        by: UserId,
        request: PutSanction,
    ) -> Result<Sanction, RequestError> {
        let PutSanction { kind, seconds, reason } = request;
        let at = now_ms();
        let until = match (kind, seconds) {
            (SanctionKind::Ban, None) => None,
            (SanctionKind::Ban, Some(_)) => return Err(invalid("a ban lasts until it is lifted; omit `seconds`")),
            (SanctionKind::Timeout, Some(seconds @ 1..=TIMEOUT_SECONDS_MAX)) => Some(at + u64::from(seconds) * 1000),
            (SanctionKind::Timeout, _) => return Err(invalid(format!("a timeout needs `seconds` between 1 and {TIMEOUT_SECONDS_MAX}"))),
        };
        if reason.len() > REASON_BYTES_MAX {
            return Err(invalid(format!("`reason` must have at most {REASON_BYTES_MAX} bytes")));
        }
        let sanction = Sanction { user, kind, channel, reason, by, at, until };
        let change = |row: Option<ModerationRow>| match active_sanction(row) {
            Some(current) if current.kind > kind => Err(invalid("this user is banned; lift the ban first")),
            _ => Ok(ModerationRow { scope, item: ModerationItem::Sanction(sanction.clone()) }),
        };
        self.index_sanction(user, scope).await?;
        let row = rows::update(&self.host, ModerationRow::sanction_key(scope, user, channel), change).await?;
        self.announce(&row).await;
        self.host.signal_user(user, SIGNAL, "");
        // A server ban closes the user's connections instead.
        let room = channel.unwrap_or(scope);
        if kind == SanctionKind::Ban && room != SERVER {
            self.host.end_viewing(user, room);
        }
        Ok(sanction)
    }

    /// Lets an erasure find the user's sanctions. It always checks the server scope.
    pub(super) async fn index_sanction(&self, user: UserId, scope: RoomId) -> Result<(), RequestError> {
        if scope != SERVER {
            self.host.records().store(&SanctionedIn { user, scope }, Expect::Absent).await?;
        }
        Ok(())
    }

    pub async fn lift(&self, scope: RoomId, sanction: Sanction) -> Result<(), RequestError> {
        let user = sanction.user;
        self.store(scope, ModerationItem::Sanction(Sanction { until: Some(0), reason: String::new(), ..sanction })).await?;
        self.host.signal_user(user, SIGNAL, "");
        Ok(())
    }

    pub async fn set_limits(&self, channel: RoomId, limits: PostingLimits) -> Result<(), RequestError> {
        let scope = self.scope_of(channel).await?.ok_or_else(|| invalid("only channels and groups have posting limits"))?;
        if limits.slow_mode_seconds > SLOW_MODE_SECONDS_MAX {
            return Err(invalid(format!("`slow_mode_seconds` must be at most {SLOW_MODE_SECONDS_MAX}")));
        }
        // Any group's moderator may turn limits off, which must not write to the server scope unless there are some.
        let is_off = !is_limiting(&limits);
        let row = ModerationRow { scope, item: ModerationItem::Posting { channel, limits } };
        if is_off && scope == SERVER && rows::load(&self.host, row.clone()).await? == row {
            return Ok(());
        }
        self.store(scope, row.item).await?;
        self.host.signal_room(channel, SIGNAL, "");
        Ok(())
    }

    /// Leaves `denied` empty, which the room's type decides.
    pub async fn posting_status(&self, room: RoomId, user: UserId) -> Result<PostingStatus, RequestError> {
        let mut limits = None;
        let mut sanctions = Vec::<Sanction>::new();
        self.host.room(room).await?.ok_or(ErrorCode::NotFound)?;
        let workspace = Tenants::new(self.host.clone()).of_room(room).await?;
        for id in workspace.into_iter().chain([SERVER]) {
            let scope = self.cache.get(id.0).await?;
            limits = limits.or(scope.items.limits(room));
            sanctions.extend(scope.items.sanction(user, room, now_ms()));
        }
        let exempt = limits.is_some() && self.host.authorize(user, room, Action::ReviewModeration).await.is_ok();
        let limits = limits.unwrap_or(PostingLimits { slow_mode_seconds: 0, announcement_only: false });
        Ok(PostingStatus { limits, exempt, sanction: sanctions.into_iter().max_by_key(ends_at), denied: Vec::new(), scope: workspace })
    }

    /// Removes all settings of a deleted workspace, or the sanctions and limits of a deleted channel or group.
    pub(super) async fn remove_room(&self, room: RoomId) -> Result<(), RequestError> {
        let scope = self.scope_of(room).await?.unwrap_or(room);
        let is_about_room = |row: &ModerationRow| match &row.item {
            _ if scope == room => true,
            ModerationItem::Rules(_) => false,
            ModerationItem::Posting { channel, .. } => *channel == room,
            ModerationItem::Sanction(sanction) => sanction.channel == Some(room),
        };
        rows::delete_where(self.host.records(), ModerationRow::rules_key(scope), is_about_room).await?;
        // The cached entries of a deleted group have no effect, and disappear with the next reload.
        if scope != SERVER {
            self.cache.invalidate(scope.0);
        }
        Ok(())
    }

    /// The scope that holds the settings of a channel or group. `None` for any other room.
    async fn scope_of(&self, room: RoomId) -> Result<Option<RoomId>, RequestError> {
        let view = self.host.room(room).await?.ok_or(ErrorCode::NotFound)?;
        Ok(if view.kind == RoomKind::Group { Some(SERVER) } else { view.settings.workspace })
    }

    pub(super) async fn store(&self, scope: RoomId, item: ModerationItem) -> Result<(), RequestError> {
        let row = ModerationRow { scope, item };
        self.host.records().store(&row, Expect::Any).await?;
        self.announce(&row).await;
        Ok(())
    }

    /// Brings every node's cache up to date with a row that was just written. It is read again for its version.
    async fn announce(&self, row: &ModerationRow) {
        let stored = self.host.records().fetch::<ModerationRow>(row.key()).await.ok().flatten();
        let single = stored.filter(|(row, _)| !matches!(row.item, ModerationItem::Rules(_)));
        match single.and_then(|(row, version)| Scopes::change(&row, version)) {
            Some(change) => self.cache.update(change),
            None => self.cache.invalidate(row.scope.0),
        }
    }
}

fn rules_of(row: Option<ModerationRow>) -> Vec<ModerationRule> {
    match row.map(|row| row.item) {
        Some(ModerationItem::Rules(rules)) => rules,
        _ => Vec::new(),
    }
}

pub(super) fn active_sanction(row: Option<ModerationRow>) -> Option<Sanction> {
    match row?.item {
        ModerationItem::Sanction(sanction) if ends_at(&sanction) > now_ms() => Some(sanction),
        _ => None,
    }
}

fn invalid(detail: impl Into<String>) -> RequestError {
    RequestError::new(ErrorCode::BadRequest, detail)
}
