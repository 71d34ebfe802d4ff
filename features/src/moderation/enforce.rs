//! The room policy: applies consent and content rules to each event that the permission decision has allowed.

use std::sync::Arc;

use parking_lot::Mutex;
use quick_cache::sync::Cache;
use schema::authz::Action;
use schema::error::{Reason, RequestError};
use schema::record::{RequestState, TenancyKind};
use schema::rest::{AuditActor, ModerationRule, PutSanction, RuleAction, SanctionKind};
use schema::{Cmid, ErrorCode, Event, EventBody, RoomId, RoomKind, UserId};
use uuid::Uuid;

use super::admission::{Addition, Admission};
use super::flags::{Flag, Flags};
use super::restrictions::{limits, remaining_ms};
use super::room_types::RoomTypes;
use super::rules::{History, Post};
use super::scope::Scope;
use super::{Blocks, Reported, SERVER, Settings};
use crate::audit::Audit;
use crate::platform::host::access::{Candidate, Load, Policy, Ruling, Subject};
use crate::tenants::Tenants;
use crate::{Host, now_ms};

const SENDERS_TRACKED: usize = 50_000;

/// An error ends the review with that result.
pub type Check = Result<(), Ruling>;
/// The room's workspace or tenant, if any, and the server.
pub(crate) type Scopes = [Option<(RoomId, Arc<Scope>)>; 2];

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Edited {
    Text,
    Custom,
}

pub struct Enforcer {
    pub(super) settings: Settings,
    pub(super) blocks: Blocks,
    pub(super) room_types: RoomTypes,
    admission: Arc<Admission>,
    audit: Audit,
    flags: Flags,
    pub(super) tenants: Tenants,
    /// The time and id of each user's last post in a room with slow mode.
    pub(super) last_posts: Cache<(RoomId, UserId), (u64, Cmid)>,
    /// The same for viewers' edits. Text and custom data are apart, because one request can change both.
    last_edits: Cache<(RoomId, UserId, Edited), (u64, Cmid)>,
    /// By scope and sender, where the scope has flood rules.
    histories: Cache<(RoomId, UserId), Arc<Mutex<History>>>,
}

impl Policy for Enforcer {
    fn review(&self, candidate: &Candidate<'_>) -> Ruling {
        let is_imported = matches!(&candidate.event.body, EventBody::Message(message) if message.origin.is_some());
        if is_imported || candidate.event.user == UserId::SYSTEM {
            return Ruling::Allow;
        }
        // An event's own time can run ahead of the clock in a busy room.
        self.check(candidate, now_ms()).err().unwrap_or(Ruling::Allow)
    }
}

impl Enforcer {
    pub fn new(host: Host, settings: Settings, blocks: Blocks, audit: Audit, flags: Flags, tenants: Tenants) -> Self {
        let admission = Arc::new(Admission::new(blocks.clone(), tenants.clone()));
        let last_posts = Cache::new(SENDERS_TRACKED);
        Self {
            room_types: RoomTypes::new(host, settings.clone()),
            settings,
            blocks,
            admission,
            audit,
            flags,
            tenants,
            last_posts,
            last_edits: Cache::new(SENDERS_TRACKED),
            histories: Cache::new(SENDERS_TRACKED),
        }
    }

    fn check(&self, candidate: &Candidate<'_>, now: u64) -> Check {
        let Candidate { event, room, .. } = *candidate;
        let workspace = match room.kind {
            Some(RoomKind::Group | RoomKind::Direct) => self.tenant(TenancyKind::Room, event.room.0).map_err(Ruling::Wait)?,
            _ => room.settings.workspace,
        };
        let scopes = self.scopes(workspace, now).map_err(Ruling::Wait)?;
        let needs_consent = scopes[1].as_ref().is_some_and(|(_, server)| server.message_requests);
        let is_viewer = room.access.admits_signed_in() && room.members.role(event.user).is_none();
        let added = |workspace, users, creates| Addition { sender: event.user, room: event.room, workspace, users, creates };
        match &event.body {
            EventBody::Created { kind, settings, members, .. } => {
                // Rooms of the server API and of imports have derived ids. A refused room must cause no request and no flag.
                let is_from_client = event.room.is_client_generated() || event.room.is_direct();
                let check_names = |flags| if is_from_client { self.check_names(candidate, settings, flags, now) } else { Ok(()) };
                check_names(false)?;
                let users = members.iter().map(|member| member.user).filter(|user| *user != event.user).collect();
                self.admit(added(settings.workspace, users, Some(*kind)), needs_consent)?;
                check_names(true)?;
            }
            EventBody::Settings(settings) => self.check_names(candidate, settings, true, now)?,
            EventBody::Member { user, role: Some(_), .. } if *user != event.user && room.members.role(*user).is_none() => {
                self.admit(added(room.settings.workspace, vec![*user], None), needs_consent)?;
            }
            EventBody::Member { user, role: None, .. } if *user == event.user && needs_consent => {
                self.answer_request(event.room, event.user, RequestState::Declined, now)?;
            }
            EventBody::Member { .. } => {}
            _ if is_viewer => self.admit_viewer(workspace, event.user)?,
            _ => {}
        }
        let paced_edit = if is_viewer { self.pace_edit(event, &scopes, candidate.is_provisional, now)? } else { None };
        if let Some(post) = Post::of(event, now) {
            // A reply accepts a request, also from a client that knows nothing about requests.
            if needs_consent || room.kind == Some(RoomKind::Direct) {
                self.answer_request(event.room, event.user, RequestState::Accepted, now)?;
            }
            self.check_rules(&post, &scopes, candidate.is_provisional, Some(event.seq))?;
        } else if let EventBody::React { emoji, on: true, .. } = &event.body {
            self.check_rules(&Post::other(event.room, event.user, event.cmid, emoji), &scopes, candidate.is_provisional, None)?;
        }
        if event.body.is_message() && limits(&scopes, event.room, event.user).is_some() {
            self.last_posts.insert((event.room, event.user), (now, event.cmid));
        }
        if let Some(edited) = paced_edit {
            self.last_edits.insert((event.room, event.user, edited), (now, event.cmid));
        }
        Ok(())
    }

    /// Slow mode gives a viewer one edit per interval besides the post, so a typo can be corrected at once. Returns the timer to start.
    fn pace_edit(&self, event: &Event, scopes: &Scopes, is_provisional: bool, now: u64) -> Result<Option<Edited>, Ruling> {
        let edited = match event.body {
            EventBody::Edit { .. } => Edited::Text,
            EventBody::EditCustom { .. } => Edited::Custom,
            _ => return Ok(None),
        };
        let Some(limits) = limits(scopes, event.room, event.user) else { return Ok(None) };
        let wait_ms = remaining_ms(self.last_edits.get(&(event.room, event.user, edited)), Some(event.cmid), &limits, now);
        if wait_ms == 0 {
            return Ok(Some(edited));
        }
        super::telemetry::refused("slow_mode").increment(u64::from(!is_provisional));
        let message = Reason::SlowMode.message_with_wait(wait_ms.div_ceil(1000));
        let retry_after_ms = Some(u32::try_from(wait_ms).unwrap_or(u32::MAX));
        Err(Ruling::Deny(RequestError { retry_after_ms, ..RequestError::forbidden(Reason::SlowMode, message) }))
    }

    /// A room that is being created has no tenant yet, so its creator's applies.
    pub(super) fn scopes_of(&self, subject: &Subject<'_>, now: u64) -> Result<Scopes, Load> {
        let workspace = match (subject.workspace, subject.action) {
            (Some(workspace), _) => Some(workspace),
            (None, Action::CreateRoom) => self.tenant(TenancyKind::User, subject.user.0)?,
            (None, _) => self.tenant(TenancyKind::Room, subject.room.0)?,
        };
        self.scopes(workspace, now)
    }

    fn tenant(&self, kind: TenancyKind, id: Uuid) -> Result<Option<RoomId>, Load> {
        self.tenants.peek(kind, id).ok_or_else(|| {
            let tenants = self.tenants.clone();
            load(async move { tenants.cached(kind, id).await.map(drop).map_err(RequestError::from) })
        })
    }

    pub(super) fn scopes(&self, workspace: Option<RoomId>, now: u64) -> Result<Scopes, Load> {
        let scope = |id: RoomId| match self.settings.cache.peek(id.0, now) {
            Some(scope) => Ok((id, scope)),
            None => {
                let cache = self.settings.cache.clone();
                Err(load(async move { cache.get(id.0).await.map(drop) }))
            }
        };
        Ok([workspace.map(scope).transpose()?, Some(scope(SERVER)?)])
    }

    fn admit(&self, addition: Addition, needs_consent: bool) -> Check {
        match self.admission.take_verdict(&addition) {
            Some(verdict) => verdict.map_err(Ruling::Deny),
            None => {
                let admission = self.admission.clone();
                Err(wait(async move { admission.screen(addition, needs_consent).await }))
            }
        }
    }

    /// Keeps a tenant's users from writing to an open room of another workspace.
    fn admit_viewer(&self, workspace: Option<RoomId>, user: UserId) -> Check {
        let Some(workspace) = workspace else { return Ok(()) };
        if self.tenant(TenancyKind::User, user.0).map_err(Ruling::Wait)?.is_some_and(|tenant| tenant != workspace) {
            return Err(Ruling::Deny(RequestError::new(ErrorCode::Forbidden, "this room is in another workspace")));
        }
        Ok(())
    }

    /// Stores the answer first, if the room is one of the user's requests.
    fn answer_request(&self, room: RoomId, user: UserId, answer: RequestState, now: u64) -> Check {
        if self.lists_of(&[user], now).map_err(Ruling::Wait)?[0].state(room).is_none_or(|state| state == answer) {
            return Ok(());
        }
        let blocks = self.blocks.clone();
        Err(wait(async move { blocks.answer(user, room, answer).await }))
    }

    /// A provisional refusal has no side effects. `flag_at` is the seq of the event, if rules may flag the text.
    pub(super) fn check_rules(&self, post: &Post<'_>, scopes: &Scopes, is_provisional: bool, flag_at: Option<u64>) -> Check {
        // Otherwise any user could silence the assistant for everyone by making it break a rule.
        let is_accountable = post.user != UserId::ASSISTANT;
        let mut matched = Vec::<(RoomId, &ModerationRule)>::new();
        let mut histories = Vec::new();
        for (id, scope) in scopes.iter().flatten() {
            let Some(rules) = &scope.rules else { continue };
            let Some(mut hits) = rules.try_scan(post.text) else {
                return Err(wait(rules.clone().scan_in_background(post.text.to_owned())));
            };
            if rules.floods.is_active() && is_accountable && post.seq > 0 {
                let history = self.history(*id, post.user);
                let sample = post.sample();
                rules.floods.scan(&sample, &history.lock(), &mut hits);
                histories.push((rules, history, sample));
            }
            matched.extend(rules.applicable(hits, post).into_iter().map(|rule| (*id, rule)));
        }
        match matched.iter().rev().max_by_key(|(_, rule)| rule.action) {
            Some(&(scope, rule)) if is_accountable && rule.action == RuleAction::Timeout && !is_provisional => {
                return Err(self.time_out(scope, post.user, rule));
            }
            Some(&(_, rule)) if rule.action != RuleAction::Flag => {
                super::telemetry::refused("rule").increment(u64::from(!is_provisional));
                let message = format!("{}: {}", Reason::ModerationRule.message(), reason_of(rule));
                return Err(Ruling::Deny(RequestError::forbidden(Reason::ModerationRule, message)));
            }
            _ => {}
        }
        let flags = flag_at.map(|event| flags_of(post, event, &matched)).unwrap_or_default();
        // A wait repeats the review, so it must precede the side effects.
        flags.iter().try_for_each(|flag| self.flags.require_job(flag)).map_err(Ruling::Wait)?;
        for (rules, history, sample) in histories {
            rules.floods.remember(sample, &mut history.lock());
        }
        flags.into_iter().for_each(|flag| self.flags.push(flag));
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
    fn time_out(&self, scope: RoomId, user: UserId, rule: &ModerationRule) -> Ruling {
        let request = PutSanction { kind: SanctionKind::Timeout, seconds: rule.timeout_seconds, reason: reason_of(rule).to_owned() };
        let settings = self.settings.clone();
        let audit = self.audit.clone();
        let rule = rule.id.unwrap_or_default();
        wait(async move {
            settings.impose(scope, None, user, UserId::SYSTEM, request).await?;
            let scope = if scope == SERVER { "server".to_owned() } else { scope.to_string() };
            let targets = [("scope", scope), ("user", user.to_string()), ("rule", rule.to_string()), ("kind", "timeout".to_owned())];
            audit.record(AuditActor::System, "putSanction", &targets).await;
            Ok(())
        })
    }
}

/// One flag for each scope whose rules have matched.
fn flags_of(post: &Post<'_>, event: u64, matched: &[(RoomId, &ModerationRule)]) -> Vec<Flag> {
    let mut flags = Vec::new();
    for group in matched.chunk_by(|a, b| a.0 == b.0) {
        let rules = group.iter().filter_map(|(_, rule)| rule.id).collect();
        let text = (post.seq == 0).then(|| post.text.to_owned());
        let reported = Reported { scope: group[0].0, room: post.room, seq: post.seq, author: post.user, context_to: 0, text };
        flags.push(Flag { reported, rules, event, cmid: post.cmid, at: now_ms() });
    }
    flags
}

fn reason_of(rule: &ModerationRule) -> &str {
    if rule.reason.is_empty() { &rule.name } else { &rule.reason }
}

pub fn load(work: impl Future<Output = Result<(), RequestError>> + Send + 'static) -> Load {
    Box::pin(async move { work.await.map_err(|error| error.code) })
}

fn wait(work: impl Future<Output = Result<(), RequestError>> + Send + 'static) -> Ruling {
    Ruling::Wait(load(work))
}
