//! The room policy: applies sanctions, blocks, posting limits and rules to each new event, in that order.

use std::sync::Arc;

use futures_util::future::try_join_all;
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use schema::rest::{AuditActor, ModerationRule, PostingLimits, PutSanction, RuleAction, Sanction, SanctionKind};
use schema::{Cmid, Event, EventBody, RoomId, RoomKind, UserId};

use super::flags::{Flag, Flags};
use super::restrictions::{ANNOUNCEMENT_ONLY, BLOCKED, BLOCKING, describe};
use super::rules::{History, Post};
use super::scope::Scope;
use super::{Blocks, SERVER, Settings};
use crate::audit::Audit;
use crate::host::moderation::{Candidate, Denial, Policy, Review};
use crate::{Error, Host, now_ms};

const SENDERS_TRACKED: usize = 50_000;

/// An error ends the review with that result.
type Check<T = ()> = Result<T, Review>;
type Scopes = [Option<(RoomId, Arc<Scope>)>; 2];

pub struct Enforcer {
    host: Host,
    settings: Settings,
    blocks: Blocks,
    audit: Audit,
    flags: Flags,
    /// The time and id of each user's last post in a channel with slow mode.
    last_posts: Cache<(RoomId, UserId), (u64, Cmid)>,
    /// By scope and sender, where the scope has flood rules.
    histories: Cache<(RoomId, UserId), Arc<Mutex<History>>>,
}

impl Policy for Enforcer {
    fn review(&self, candidate: &Candidate<'_>) -> Review {
        if is_exempt(candidate.event) || !self.host.is_upgraded() {
            return Review::Allow;
        }
        // An event's own time can run ahead of the clock in a busy room.
        self.check(candidate, now_ms()).err().unwrap_or(Review::Allow)
    }
}

/// The server's own events, imported history, and a user withdrawing.
fn is_exempt(event: &Event) -> bool {
    match &event.body {
        _ if event.user == UserId::SYSTEM => true,
        EventBody::Message(message) => message.origin.is_some(),
        EventBody::React { on: false, .. } => true,
        body => body.removed() == Some(event.user),
    }
}

impl Enforcer {
    pub fn new(host: Host, settings: Settings, blocks: Blocks, audit: Audit, flags: Flags) -> Self {
        Self { host, settings, blocks, audit, flags, last_posts: Cache::new(SENDERS_TRACKED), histories: Cache::new(SENDERS_TRACKED) }
    }

    fn check(&self, candidate: &Candidate<'_>, now: u64) -> Check {
        let Candidate { event, room, .. } = *candidate;
        let workspace = match &event.body {
            EventBody::Created { settings, .. } => settings.workspace,
            _ if room.kind == Some(RoomKind::Workspace) => Some(event.room),
            _ => room.settings.workspace,
        };
        let scopes: Scopes = [self.scope(workspace, now)?, self.scope(Some(SERVER), now)?];
        for (_, scope) in scopes.iter().flatten().filter(|(_, scope)| !scope.sanctions.is_empty()) {
            check_sanctions(candidate, scope, now)?;
        }
        self.check_blocks(candidate, now)?;
        let limits = scopes[0].as_ref().and_then(|(_, scope)| scope.limits.get(&event.room)).filter(|_| event.body.is_message());
        // The assistant only answers posts that have passed the limits themselves.
        let limits = limits.filter(|_| event.user != UserId::ASSISTANT);
        if let Some(limits) = limits {
            self.check_limits(candidate, limits, now)?;
        }
        if let Some(post) = Post::of(event, now) {
            self.check_rules(candidate, &post, &scopes)?;
        }
        if limits.is_some() {
            self.last_posts.insert((event.room, event.user), (now, event.cmid));
        }
        Ok(())
    }

    fn scope(&self, id: Option<RoomId>, now: u64) -> Check<Option<(RoomId, Arc<Scope>)>> {
        let Some(id) = id else { return Ok(None) };
        if let Some(scope) = self.settings.cache.peek(id.0, now) {
            return Ok(Some((id, scope)));
        }
        let cache = self.settings.cache.clone();
        Err(wait(async move { cache.get(id.0).await.map(drop) }))
    }

    /// A block closes the direct room in both directions, and stops the blocked user from adding the other to a group.
    fn check_blocks(&self, candidate: &Candidate<'_>, now: u64) -> Check {
        let (room, sender) = (candidate.room, candidate.event.user);
        let mut pairs: Vec<(UserId, UserId)> = match (&candidate.event.body, room.kind) {
            (EventBody::Delete { .. }, _) => return Ok(()),
            (_, Some(RoomKind::Direct)) => room.members.iter().flat_map(|(user, _)| [(sender, user), (user, sender)]).collect(),
            (EventBody::Created { kind: RoomKind::Direct | RoomKind::Group, members, .. }, _) => {
                members.iter().map(|member| (member.user, sender)).collect()
            }
            (EventBody::Member { user, .. }, Some(RoomKind::Group)) if room.members.role(*user).is_none() => vec![(*user, sender)],
            _ => return Ok(()),
        };
        pairs.retain(|&(user, other)| user != other && self.blocks.peek(user, other, now) != Some(false));
        let Some(&(user, other)) = pairs.first() else { return Ok(()) };
        if self.blocks.peek(user, other, now) == Some(true) {
            let message = if user == sender { BLOCKING } else { BLOCKED };
            return Err(deny(candidate, "block", message.to_owned(), None));
        }
        let blocks = self.blocks.clone();
        Err(wait(async move {
            let loads: Vec<_> = pairs.into_iter().map(|(user, other)| blocks.has_blocked(user, other)).collect();
            try_join_all(loads).await.map(drop)
        }))
    }

    fn check_limits(&self, candidate: &Candidate<'_>, limits: &PostingLimits, now: u64) -> Check {
        let event = candidate.event;
        // The same id means that the earlier attempt was admitted but never committed.
        let last = self.last_posts.get(&(event.room, event.user)).filter(|(_, cmid)| *cmid != event.cmid);
        let interval_ms = u64::from(limits.slow_mode_seconds) * 1000;
        let wait_ms = last.map_or(0, |(at, _)| interval_ms.saturating_sub(now.saturating_sub(at)));
        match candidate.is_moderator {
            _ if !limits.announcement_only && wait_ms == 0 => Ok(()),
            Some(true) => Ok(()),
            None => Err(Review::NeedRole),
            Some(false) if limits.announcement_only => Err(deny(candidate, "announcement_only", ANNOUNCEMENT_ONLY.to_owned(), None)),
            Some(false) => Err(deny(candidate, "slow_mode", format!("slow mode is on: wait {} s", wait_ms.div_ceil(1000)), Some(wait_ms))),
        }
    }

    fn check_rules(&self, candidate: &Candidate<'_>, post: &Post<'_>, scopes: &Scopes) -> Check {
        // Otherwise any user could silence the assistant for everyone by making it break a rule.
        let is_accountable = post.user != UserId::ASSISTANT;
        let (mut matched, mut histories) = (Vec::<(RoomId, &ModerationRule)>::new(), Vec::new());
        for (id, scope) in scopes.iter().flatten() {
            let Some(rules) = &scope.rules else { continue };
            let Some(mut hits) = rules.try_scan(post.text) else {
                return Err(wait(rules.clone().scan_in_background(post.text.to_owned())));
            };
            if is_accountable && rules.floods.is_active() {
                let (history, sample) = (self.history(*id, post.user), post.sample());
                rules.floods.scan(&sample, &history.lock(), &mut hits);
                histories.push((rules, history, sample));
            }
            matched.extend(rules.applicable(hits, post).into_iter().map(|rule| (*id, rule)));
        }
        match matched.iter().rev().max_by_key(|(_, rule)| rule.action) {
            Some(&(scope, rule)) if is_accountable && rule.action == RuleAction::Timeout && !candidate.is_provisional => {
                return Err(self.time_out(scope, post.user, rule));
            }
            Some(&(_, rule)) if rule.action != RuleAction::Flag => {
                return Err(deny(candidate, "rule", format!("blocked by a moderation rule: {}", reason_of(rule)), None));
            }
            _ => {}
        }
        for (rules, history, sample) in histories {
            rules.floods.remember(sample, &mut history.lock());
        }
        for group in matched.chunk_by(|a, b| a.0 == b.0) {
            let rules = group.iter().filter_map(|(_, rule)| rule.id).collect();
            self.flags.push(Flag {
                scope: group[0].0,
                rules,
                room: post.room,
                event: candidate.event.seq,
                cmid: post.cmid,
                message: post.seq,
            });
        }
        Ok(())
    }

    fn history(&self, scope: RoomId, user: UserId) -> Arc<Mutex<History>> {
        self.histories.get(&(scope, user)).unwrap_or_else(|| {
            let history = Arc::<Mutex<History>>::default();
            self.histories.insert((scope, user), history.clone());
            history
        })
    }

    /// Stores the timeout before the sender gets an answer. The next review finds it and refuses the message.
    fn time_out(&self, scope: RoomId, user: UserId, rule: &ModerationRule) -> Review {
        let request = PutSanction { kind: SanctionKind::Timeout, seconds: rule.timeout_seconds, reason: reason_of(rule).to_owned() };
        let (settings, audit, rule) = (self.settings.clone(), self.audit.clone(), rule.id.unwrap_or_default());
        wait(async move {
            settings.impose(scope, None, user, UserId::SYSTEM, request).await?;
            let scope = if scope == SERVER { "server".to_owned() } else { scope.to_string() };
            let targets = [("scope", scope), ("user", user.to_string()), ("rule", rule.to_string()), ("kind", "timeout".to_owned())];
            audit.record(AuditActor::System, "putSanction", &targets).await;
            Ok(())
        })
    }
}

fn check_sanctions(candidate: &Candidate<'_>, scope: &Scope, now: u64) -> Check {
    let event = candidate.event;
    let added = match event.body {
        EventBody::Member { user, role: Some(_), .. } if candidate.room.members.role(user).is_none() => Some(user),
        _ => None,
    };
    let is_ban = |sanction: &Sanction| sanction.kind == SanctionKind::Ban;
    // A timed-out user may still join a channel to read it.
    if let Some(sanction) = scope.sanction(event.user, event.room, now).filter(|sanction| is_ban(sanction) || added != Some(event.user)) {
        // Users keep the right to delete their own messages, and only a moderator can be deleting another's.
        if let EventBody::Delete { target, .. } = event.body {
            let is_own = candidate.room.recent(target).is_some_and(|message| message.user == event.user);
            if is_own || !candidate.is_moderator.ok_or(Review::NeedRole)? {
                return Ok(());
            }
        }
        let cause = if is_ban(sanction) { "ban" } else { "timeout" };
        return Err(deny(candidate, cause, describe(sanction), sanction.until.map(|until| until - now)));
    }
    if added.and_then(|user| scope.sanction(user, event.room, now)).is_some_and(is_ban) {
        return Err(deny(candidate, "ban", "this account is banned here".to_owned(), None));
    }
    Ok(())
}

fn reason_of(rule: &ModerationRule) -> &str {
    if rule.reason.is_empty() { &rule.name } else { &rule.reason }
}

/// Clients recognise a denial by the part of `message` before the colon, so that part must not change.
fn deny(candidate: &Candidate<'_>, cause: &'static str, message: String, retry_after_ms: Option<u64>) -> Review {
    if !candidate.is_provisional {
        super::telemetry::refused(cause).increment(1);
    }
    Review::Deny(Denial { message, retry_after_ms: retry_after_ms.map(|ms| u32::try_from(ms).unwrap_or(u32::MAX)) })
}

fn wait(work: impl Future<Output = Result<(), Error>> + Send + 'static) -> Review {
    Review::Wait(Box::pin(async move { work.await.map_err(|error| error.code) }))
}
