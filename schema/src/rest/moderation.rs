//! Request and response bodies for moderation, the audit log and engagement.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::id::{ReportId, RuleId};
use crate::{RoomId, UserId};

macro_rules! choices {
    ($($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident),* $(,)? })*) => {
        $(
            $(#[$doc])*
            #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
            #[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
            #[serde(rename_all = "snake_case")]
            pub enum $name { $($(#[$variant_doc])* $variant,)* }
        )*
    };
}

choices! {
    /// What a moderation rule looks for.
    RuleKind { Profanity, Words, Patterns, BlockedLinks, AllowedLinks, DuplicateFlood, MentionFlood }
    /// In ascending severity: report the message, refuse it, or refuse it and time out its sender.
    RuleAction { Flag, Block, Timeout }
    /// `low` matches only the most offensive language, `high` also mild swearing.
    RuleSensitivity { Low, Medium, High }
    /// Why a user reports a message.
    ReportCategory { Spam, Harassment, Inappropriate, Other }
    /// How a moderator closes a report. `deleted` also deletes the message, or clears the profile or request.
    ReportOutcome { Dismissed, Handled, Deleted }
    /// A timed-out user can read but not write. A banned user loses access.
    SanctionKind { Timeout, Ban }
}

/// Who performed an audited action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum AuditActor {
    User(UserId),
    /// The id of an API key.
    ApiKey(String),
    /// An operator on the command line.
    Cli,
    /// The server itself, for example a moderation rule.
    System,
}

fn enabled() -> bool {
    true
}

request_bodies! {
    /// A list of moderation rules.
    ModerationRules { rules: Vec<ModerationRule> }
    /// `POST /v1/moderation/{scope}/dry-run`
    DryRunRules {
        room: RoomId,
        /// The rules to test, whether enabled or not. The scope's enabled rules by default.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rules: Option<Vec<ModerationRule>>,
        /// The `before` of the previous response.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<u64>,
    }
    /// `POST /v1/reports`
    CreateReport {
        room: RoomId,
        seq: u64,
        category: ReportCategory,
        /// Send a report about a channel to the server administrators instead of the workspace's moderators.
        #[serde(default)]
        escalate: bool,
        /// In an encrypted room: the text that the reporter chooses to show to moderators. It is kept until the report is resolved.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        revealed: Option<String>,
    }
    /// `POST /v1/reports/{report}/resolve`
    ResolveReport { outcome: ReportOutcome }
    /// `PUT /v1/moderation/{scope}/sanctions/{user}`
    PutSanction {
        kind: SanctionKind,
        /// Required for a timeout: up to 28 days. A ban lasts until it is lifted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        seconds: Option<u32>,
        /// Shown to the user.
        #[serde(default)]
        reason: String,
    }
    /// `POST /v1/rooms/{room}/bulk-delete`: give either `seqs` or `user`.
    BulkDelete {
        /// Up to 200 messages.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        seqs: Vec<u64>,
        /// Delete this user's messages, newest first.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        user: Option<UserId>,
        /// With `user`: only messages from this Unix time in milliseconds on.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        since: Option<u64>,
        /// With `user`: the `before` of the previous response.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reason: Option<String>,
    }
}

response_bodies! {
    /// The posting limits of a channel or group. Moderators are exempt.
    PostingLimits {
        /// Minimum time between one user's messages, up to 6 hours. 0 turns slow mode off.
        #[serde(default)]
        slow_mode_seconds: u32,
        #[serde(default)]
        announcement_only: bool,
    }
    /// An automatic moderation rule. It applies to posts and edits.
    ModerationRule {
        /// Generated if absent. Saving a rule with an existing id replaces that rule.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        id: Option<RuleId>,
        name: String,
        kind: RuleKind,
        action: RuleAction,
        #[serde(default = "enabled")]
        enabled: bool,
        /// Shown to the sender of a refused message. The name is shown if this is empty.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        reason: String,
        /// Words, regular expressions or domains, depending on `kind`. For `profanity`, words to permit.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        values: Vec<String>,
        /// For `profanity`: `medium` by default.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sensitivity: Option<RuleSensitivity>,
        /// Required for floods: the identical messages or mentions allowed within the window, 1 to 100.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<u32>,
        /// Required for floods: 1 to 3600.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        window_seconds: Option<u32>,
        /// Required for the `timeout` action: from 10 seconds to 28 days.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        timeout_seconds: Option<u32>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        exempt_users: Vec<UserId>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        exempt_rooms: Vec<RoomId>,
    }
    /// A post or edit that a rule would have acted on.
    DryRunMatch { seq: u64, user: UserId, text: String, rule_name: String, action: RuleAction }
    /// The result for one stretch of a room's history.
    DryRunResult {
        /// Posts and edits examined.
        scanned: u32,
        blocked: u32,
        flagged: u32,
        /// Up to 20 examples.
        matches: Vec<DryRunMatch>,
        /// Time spent evaluating the rules, in microseconds.
        evaluation_us: u64,
        /// Repeat the request with this value to continue into older history.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<u64>,
    }
    /// A user who reported a message.
    Reporter { user: UserId, category: ReportCategory }
    /// How a report was closed.
    ReportResolution { outcome: ReportOutcome, by: UserId, at: u64 }
    /// All reports of one message to one queue. If `seq` is 0, they are about a message request or a room's name instead, or about the
    /// author's profile if `room` is the nil UUID.
    MessageReport {
        id: ReportId,
        /// Absent in the server's queue.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        workspace: Option<RoomId>,
        room: RoomId,
        seq: u64,
        author: UserId,
        /// The last seq that moderators may read as context.
        context_to: u64,
        created_at: u64,
        /// The first 100.
        reporters: Vec<Reporter>,
        /// The rules that flagged the message.
        rules: Vec<RuleId>,
        /// Absent while the report is open.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        resolution: Option<ReportResolution>,
    }
    /// The id of the report that a message is filed under.
    CreatedReport { id: ReportId }
    /// A page of a report queue.
    MessageReports {
        reports: Vec<MessageReport>,
        /// Open reports in the whole queue.
        open: u32,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
    }
    /// A message near a reported one.
    ContextMessage {
        seq: u64,
        user: UserId,
        at: u64,
        text: String,
        /// The text as first posted, if it was edited.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        original: Option<String>,
        /// Names of attached files.
        files: Vec<String>,
    }
    /// A report with the messages around it.
    ReportContext {
        report: MessageReport,
        room_name: String,
        messages: Vec<ContextMessage>,
        /// Whether the message is encrypted and its `text` comes from the reporters. The server cannot check that text.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        revealed: bool,
        /// The message's text each time it was reported, without repeats. It outlasts edits and deletion, until the report is resolved.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reported: Vec<String>,
    }
    /// A timeout or ban.
    Sanction {
        user: UserId,
        kind: SanctionKind,
        /// Set if the sanction applies to one channel or group only.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        channel: Option<RoomId>,
        reason: String,
        /// The moderator, or the system user for a rule.
        by: UserId,
        at: u64,
        /// Unix time in milliseconds. Absent for a ban.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        until: Option<u64>,
    }
    /// Sanctions in force, newest first.
    Sanctions { sanctions: Vec<Sanction> }
    /// What restricts the caller's posts in a room.
    PostingStatus {
        limits: PostingLimits,
        /// Whether the caller is exempt from `limits`. False if there are none.
        exempt: bool,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sanction: Option<Sanction>,
        /// What the room's type denies the caller.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        denied: Vec<crate::authz::Right>,
        /// The workspace whose rules and sanctions cover the room, and whose moderators get its reports. Absent if only the server's do.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        scope: Option<crate::RoomId>,
    }
    /// The result of one step of a bulk deletion.
    BulkDeleted {
        deleted: u32,
        /// Repeat the request with this value to continue into older history.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<u64>,
    }
    /// The users that the caller has blocked.
    BlockedUsers { users: Vec<UserId> }
    /// One administrative or moderator action.
    AuditEntry {
        /// Unique, and ordered by time.
        id: String,
        at: u64,
        actor: AuditActor,
        /// A REST operation id, `room.*` for a room event, or `cli.*` for a command.
        action: String,
        /// The ids and settings that the action concerned.
        targets: BTreeMap<String, String>,
        /// The HTTP status of a REST call. With 500 or above, the action may or may not have taken effect.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        status: Option<u16>,
    }
    /// Newest first. A filtered page can be short or empty and still have a `cursor`.
    AuditEntries {
        entries: Vec<AuditEntry>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cursor: Option<String>,
        /// The current names of the page's rooms, rules, API keys and webhooks, by id, where the caller may see them. A channel's starts with `#`.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        names: BTreeMap<String, String>,
    }
    /// Activity on one UTC day.
    EngagementDay {
        /// The start of the day, as Unix time in milliseconds.
        at: u64,
        active_users: u64,
        messages: u64,
        /// Files attached to messages.
        media: u64,
    }
    /// Activity in the whole cluster. User counts are estimates.
    EngagementSummary {
        /// The last 30 days, ending today.
        days: Vec<EngagementDay>,
        active_week: u64,
        active_month: u64,
    }
}
