//! Reports of messages, profiles and room names. A report holds ids, and its context is read from history. Only `evidence` copies text.

use std::sync::Arc;

use futures_util::future::try_join_all;
use schema::authz::Action;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::future::boxed;
use schema::id::{ReportId, RuleId};
use schema::rest::{
    ContextMessage, CreateReport, CurrentMessage, MessageReport, MessageReports, ReportContext, ReportOutcome, ReportResolution, Reporter,
};
use schema::{ErrorCode, Event, EventBody, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::RecordsExt;

use super::alerts::Alerts;
use super::{SERVER, report_queue};
use crate::e2ee::revealed;
use crate::platform::quota::Quota;
use crate::platform::{forward, rows};
use crate::tenants::Tenants;
use crate::{Host, derive_cmid, now_ms};

const REPORTERS_MAX: usize = 100;
/// On each side of the message.
const CONTEXT_EVENTS: u64 = 20;
const CONTEXT_MESSAGES: usize = 3;

/// What a report is about. With `seq` 0 it is the room's name or a request to join it, or the author's profile if `room` is [`SERVER`].
#[derive(Clone, Serialize, Deserialize)]
pub struct Reported {
    pub scope: RoomId,
    pub room: RoomId,
    pub seq: u64,
    pub author: UserId,
    pub context_to: u64,
    /// The evidence.
    pub text: Option<String>,
}

impl Reported {
    fn id(&self) -> ReportId {
        let part = if self.seq > 0 { self.seq.to_be_bytes().to_vec() } else { self.author.as_bytes().to_vec() };
        ReportId(derive_cmid(&[b"report", self.scope.as_bytes(), self.room.as_bytes(), &part]).0)
    }
}

#[derive(Clone)]
pub struct Reports {
    pub(super) host: Host,
    pub(super) alerts: Arc<Alerts>,
}

impl Reports {
    pub(super) fn new(host: Host) -> Self {
        Self { host, alerts: Arc::default() }
    }

    pub async fn create(&self, user: UserId, request: CreateReport) -> Result<ReportId, RequestError> {
        let CreateReport { room, seq, category, escalate, revealed: text } = request;
        let view = self.host.room(room).await?.ok_or(ErrorCode::NotFound)?;
        let text = text.filter(|text| view.encrypted_since.is_some() && !text.is_empty());
        text.as_deref().map_or(Ok(()), revealed::check)?;
        let scope = match Tenants::new(self.host.clone()).of_room(room).await? {
            // A tenant's groups outlast its workspace, whose queue nobody can read any more.
            Some(workspace) if !escalate && !self.host.is_deleted(workspace).await? => workspace,
            _ => SERVER,
        };
        let id = self.file(self.message(scope, room, seq).await?, Some(&Reporter { user, category }), &[]).await?;
        if let Some(text) = text {
            revealed::add(&self.host, &self.get(id).await?, user, &text).await?;
        }
        Ok(id)
    }

    pub(super) async fn message(&self, scope: RoomId, room: RoomId, seq: u64) -> Result<Reported, RequestError> {
        let head = self.host.room(room).await?.map_or(0, |view| view.head);
        let event = if (1..=head).contains(&seq) { self.host.event_unchecked(room, seq).await? } else { None };
        let author =
            event.filter(|event| event.body.is_message()).ok_or_else(|| RequestError::new(ErrorCode::NotFound, "no such message"))?.user;
        let text = self.text_of(room, seq, author).await?;
        Ok(Reported { scope, room, seq, author, context_to: head.min(seq + CONTEXT_EVENTS), text })
    }

    /// Adds to the existing report, and reopens it if it was resolved.
    pub async fn file(&self, reported: Reported, reporter: Option<&Reporter>, rules: &[RuleId]) -> Result<ReportId, RequestError> {
        boxed(async move {
            let id = reported.id();
            let Reported { scope, room, seq, author, context_to, text } = reported;
            report_queue::check_capacity(&self.host, scope, id, reporter.is_some()).await?;
            if let Some(reporter) = reporter {
                open_reports(scope).claim(&self.host, reporter.user, id.0).await?;
            }
            // An author's own report must not use up the stored versions.
            if let Some(text) = text.filter(|_| reporter.is_none_or(|reporter| reporter.user != author)) {
                self.keep_evidence(id, room, seq, author, text).await?;
            }
            let change = |current: Option<MessageReport>| {
                let mut report = current.unwrap_or_else(|| MessageReport {
                    id,
                    workspace: (scope != SERVER).then_some(scope),
                    room,
                    seq,
                    author,
                    context_to,
                    created_at: now_ms(),
                    reporters: Vec::new(),
                    rules: Vec::new(),
                    resolution: None,
                });
                report.resolution = None;
                report.reporters.retain(|earlier| reporter.is_none_or(|new| new.user != earlier.user));
                report.reporters.extend(reporter.cloned());
                report.reporters.truncate(REPORTERS_MAX);
                report.rules.retain(|rule| !rules.contains(rule));
                report.rules.extend_from_slice(rules);
                Ok(report)
            };
            let report = rows::update(&self.host, MessageReport::key_of(id), change).await?;
            if let Some(omitted) = reporter.filter(|new| report.reporters.iter().all(|listed| listed.user != new.user)) {
                open_reports(scope).release(&self.host, omitted.user, id.0).await?;
            }
            if report_queue::requeue(&self.host, scope, id).await? {
                self.alert(scope, author);
            }
            super::telemetry::reported(if reporter.is_some() { "user" } else { "rule" }).increment(1);
            Ok(id)
        })
        .await
    }

    /// Whether these rules' match at the time `at` has been filed. If so, it completes a filing that stopped before the queue was written.
    pub(super) async fn confirm(&self, reported: &Reported, rules: &[RuleId], at: u64) -> Result<bool, RequestError> {
        let id = reported.id();
        let Some(report) = rows::get::<MessageReport>(&self.host, MessageReport::key_of(id)).await? else { return Ok(false) };
        let is_current = report.resolution.as_ref().is_none_or(|resolution| resolution.at >= at);
        let is_filed = is_current && rules.iter().all(|rule| report.rules.contains(rule));
        if is_filed && report.resolution.is_none() && report_queue::requeue(&self.host, reported.scope, id).await? {
            self.alert(reported.scope, reported.author);
        }
        Ok(is_filed)
    }

    pub async fn get(&self, id: ReportId) -> Result<MessageReport, RequestError> {
        Ok(self.host.records().fetch::<MessageReport>(MessageReport::key_of(id)).await?.ok_or(ErrorCode::NotFound)?.0)
    }

    /// Open reports oldest first, or resolved ones newest first. `cursor` is a queue position.
    pub async fn list(&self, scope: RoomId, resolved: bool, cursor: Option<u64>, limit: usize) -> Result<MessageReports, RequestError> {
        let queue = report_queue::load(&self.host, scope).await?;
        let open = queue.open.len() as u32;
        let remaining: Vec<(u64, ReportId)> = if resolved {
            queue.resolved.into_iter().rev().filter(|(position, _)| *position < cursor.unwrap_or(u64::MAX)).collect()
        } else {
            queue.open.into_iter().filter(|(position, _)| *position > cursor.unwrap_or(0)).collect()
        };
        let cursor = (remaining.len() > limit).then(|| remaining[limit - 1].0.to_string());
        let reads: Vec<_> = remaining.into_iter().take(limit).map(|(_, id)| self.get(id)).collect();
        Ok(MessageReports { reports: try_join_all(reads).await?, open, cursor })
    }

    pub async fn context(&self, report: MessageReport) -> Result<ReportContext, RequestError> {
        let view = self.host.room(report.room).await?.ok_or(ErrorCode::NotFound)?;
        let mut messages = Vec::<ContextMessage>::new();
        let mut from = report.seq.saturating_sub(CONTEXT_EVENTS).max(1);
        while from <= report.context_to {
            let page = self.host.page_between_unchecked(report.room, from, report.context_to).await?;
            let Some(page) = page.filter(|page| page.to >= from) else { break };
            let changes: Vec<&Event> = page.events.iter().chain(&page.marks).collect();
            messages.extend(page.events.iter().filter_map(|event| context_message(event, &changes)));
            from = page.to + 1;
        }
        if let Some(reported) = messages.iter_mut().find(|message| message.seq == report.seq)
            && let Some(original) = self.forwarded(report.room, report.seq).await?
        {
            append_quote(&mut reported.text, &original.text);
            reported.files.extend(original.attachments.into_iter().map(|attachment| attachment.name));
        }
        messages.truncate(messages.partition_point(|message| message.seq <= report.seq) + CONTEXT_MESSAGES);
        let first = messages.partition_point(|message| message.seq < report.seq).saturating_sub(CONTEXT_MESSAGES);
        let context = ReportContext {
            report,
            room_name: view.settings.name.clone(),
            messages: messages.split_off(first),
            revealed: false,
            reported: Vec::new(),
        };
        if view.encrypted_since.is_some() { revealed::restrict(&self.host, context).await } else { Ok(context) }
    }

    /// The original, if the message is a forward whose room may show it.
    pub(super) async fn forwarded(&self, room: RoomId, seq: u64) -> Result<Option<CurrentMessage>, RequestError> {
        let Some((_, original)) = forward::original_of(&self.host, room, seq).await? else { return Ok(None) };
        let is_foreign = Tenants::new(self.host.clone()).separates(original.room, room).await?;
        Ok((!is_foreign).then_some(original))
    }

    pub async fn resolve(&self, report: &MessageReport, by: UserId, outcome: ReportOutcome) -> Result<MessageReport, RequestError> {
        if outcome == ReportOutcome::Deleted && report.seq > 0 {
            self.delete_message(report, by).await?;
        }
        let change = |current: Option<MessageReport>| {
            Ok(MessageReport { resolution: Some(ReportResolution { outcome, by, at: now_ms() }), ..current.ok_or(ErrorCode::NotFound)? })
        };
        let resolved = rows::update(&self.host, MessageReport::key_of(report.id), change).await?;
        report_queue::requeue(&self.host, report.workspace.unwrap_or(SERVER), report.id).await?;
        self.release(&resolved).await?;
        Ok(resolved)
    }

    /// Removes what only an open report needs.
    pub(super) async fn release(&self, report: &MessageReport) -> Result<(), RequestError> {
        self.discard_evidence(report).await?;
        for reporter in &report.reporters {
            open_reports(report.workspace.unwrap_or(SERVER)).release(&self.host, reporter.user, report.id.0).await?;
        }
        revealed::remove(&self.host, report).await
    }

    /// The report as `viewer` may see it: the accused never learns who reported them.
    pub fn seen_by(viewer: UserId, mut report: MessageReport) -> MessageReport {
        if report.author == viewer {
            report.reporters.clear();
        }
        report
    }

    /// The system deletes the message where the queue's moderator lacks the role, for example in a direct room.
    async fn delete_message(&self, report: &MessageReport, moderator: UserId) -> Result<(), RequestError> {
        let cmid = |user: UserId| derive_cmid(&[b"delete reported", report.id.as_bytes(), user.as_bytes()]);
        let deletion = || RoomCommand::Delete { target: report.seq, reason: None };
        match self.host.submit(moderator, report.room, cmid(moderator), deletion()).await {
            Ok(_) => return Ok(()),
            Err(rejected) if rejected.code.is_temporary() => return Err(rejected),
            Err(_) => {}
        }
        let action = Action::DeleteMessage { own: report.author == moderator };
        match self.host.submit_for(moderator, action, report.room, cmid(UserId::SYSTEM), deletion()).await {
            Err(error) if error.code != ErrorCode::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

pub(super) fn append_quote(text: &mut String, quoted: &str) {
    text.extend(quoted.lines().flat_map(|line| ["\n> ", line]));
}

/// Keeps one user from filling a queue.
fn open_reports(scope: RoomId) -> Quota {
    Quota { name: format!("reports {scope}"), max: 100, refusal: "open reports here; wait until moderators have resolved some" }
}

fn context_message(event: &Event, changes: &[&Event]) -> Option<ContextMessage> {
    let EventBody::Message(message) = &event.body else { return None };
    let edits = changes.iter().filter_map(|change| match &change.body {
        EventBody::Edit { target, text, .. } if *target == event.seq => Some((change.seq, text)),
        _ => None,
    });
    let (text, original) = match edits.max() {
        Some((_, edited)) => (edited.clone(), (message.text != *edited).then(|| message.text.clone())),
        None => (message.text.clone(), None),
    };
    let files = message.attachments.iter().map(|attachment| attachment.name.clone()).collect();
    Some(ContextMessage { seq: event.seq, user: event.user, at: event.sent_at(), text, original, files })
}
