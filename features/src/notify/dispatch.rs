//! Decides for a page of users, stores what a replay would not repeat, and starts their pushes. Repeating it is harmless.

use std::sync::Arc;

use schema::UserId;
use schema::level::Capability;
use schema::record::{InboxRow, NOTIFY_WEEK_MS, OutcomeRow};
use schema::rest::{ActivityKind, NotifyReason};
use store::records::decode;
use store::{Range, Write};

use super::decide::{Subject, activity, decide, matches_keyword};
use super::plan::{HOLD_MS, Stored, plan};
use super::recipients::Recipient;
use super::send::{Push, delivery_write};
use super::{Notifier, expiry, inbox};
use crate::now_ms;

const ROWS_PER_OUTCOME: usize = 200;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The feed delivers the message for the first time, so it has no stored outcomes.
    NewMessage,
    /// The feed delivers a message that may have been handled before.
    Replay,
    /// The feed delivers an edit.
    Edit,
    /// A user with a held push has left.
    Release,
    /// A job. No cursor protects its pushes.
    FollowUp,
}

#[derive(Default)]
pub(crate) struct Dispatched {
    /// The push is held for at least one user.
    pub is_held: bool,
}

#[derive(Default)]
struct Effects {
    /// The users who get their first outcome for the message.
    notified: Vec<UserId>,
    inbox: Vec<Write>,
    outcomes: Vec<Write>,
    pushes: Vec<Push>,
    checks: Vec<(u64, UserId)>,
    held: Vec<UserId>,
    digests: Vec<UserId>,
    signals: Vec<UserId>,
    /// Whether a room's events can share a time, so that an inbox row needs its event's seq.
    has_equal_times: bool,
}

impl Effects {
    fn add(&mut self, subject: &Subject, recipient: &Recipient, stored: &Stored, cause: Cause, now: u64) {
        let account = &recipient.profile.account;
        let situation = &recipient.situation;
        let user = situation.user;
        let week = subject.at / NOTIFY_WEEK_MS;
        let room = subject.room;
        let seq = subject.seq;
        let (Ok(reason) | Err(reason)) = decide(subject, &account.preferences, situation, now);
        // A mention can name any id, and must not create rows for strangers.
        if stored.reason.is_none() && matches!(reason, NotifyReason::NoAccess | NotifyReason::OwnMessage) {
            return;
        }
        let outcome = OutcomeRow { user, week, room, seq, reason, delivery: None };
        let plan = plan(reason, stored, &recipient.subscriptions, subject.at, now);
        self.held.extend(plan.is_held.then_some(user));
        let has_activity = || activity(subject, situation).is_some() || matches_keyword(subject, &account.preferences.keywords, situation);
        // An ordinary message stores nothing for an active user. `explain` infers that outcome.
        if reason == NotifyReason::Active && stored.reason.is_none() && !has_activity() {
            return;
        }
        // A first attempt is stored with its result.
        let is_first = stored.deliveries.is_empty() && stored.reason.is_none_or(|earlier| earlier == NotifyReason::Active);
        let is_stored = cause == Cause::FollowUp || !is_first || plan.deliveries.is_empty();
        self.notified.extend(stored.reason.is_none().then_some(user));
        if stored.reason != Some(reason) {
            // This outcome would be final, and an edit that adds a mention must still schedule a digest.
            let is_only_keyword = reason == NotifyReason::NoDevice
                && activity(subject, situation).is_none()
                && matches_keyword(subject, &account.preferences.keywords, situation);
            self.outcomes.extend((is_stored && !is_only_keyword).then(|| Write::put(&outcome, now)));
            self.add_activity(subject, recipient);
        }
        self.checks.extend(plan.check_at.filter(|_| is_stored).map(|at| (at, user)));
        for (delivery, subscription) in plan.deliveries {
            self.outcomes.extend(is_stored.then(|| delivery_write(&outcome, &delivery)));
            let hide_preview = account.preferences.hide_previews;
            let push = subscription.map(|subscription| Push { outcome: outcome.clone(), delivery, subscription, hide_preview, is_stored });
            self.pushes.extend(push);
        }
    }

    fn add_activity(&mut self, subject: &Subject, Recipient { profile, situation, .. }: &Recipient) {
        let account = &profile.account;
        let addressed = activity(subject, situation);
        // Released clients know a closed set of kinds, so a keyword match is a mention.
        let keyword = matches_keyword(subject, &account.preferences.keywords, situation).then_some(ActivityKind::Mention);
        let Some(kind) = keyword.or(addressed) else { return };
        let user = situation.user;
        let at = subject.at;
        let event = self.has_equal_times.then_some(subject.seq);
        let row = InboxRow { user, at, kind, room: subject.room, seq: subject.seq, actor: subject.author, emoji: None, event };
        self.inbox.push(Write::put(&row, at));
        if addressed == Some(ActivityKind::Mention) && account.email.is_some() && account.preferences.email_digest {
            self.digests.push(user);
        }
        if inbox::is_in_use(account) {
            self.signals.push(user);
        }
    }
}

impl Notifier {
    pub(super) async fn dispatch(self: &Arc<Self>, subject: &Subject, users: &[UserId], cause: Cause) -> anyhow::Result<Dispatched> {
        let week = subject.at / NOTIFY_WEEK_MS;
        // A silent message needs no outcome, because `explain` derives it.
        if users.is_empty() || subject.silent || week < expiry::oldest_week(now_ms()) {
            return Ok(Dispatched::default());
        }
        // Checked before the outcomes are read, because a push leaves this set once it is stored.
        let users: Vec<UserId> = users.iter().copied().filter(|user| !self.unstored.contains(subject.room, subject.seq, *user)).collect();
        let stored: Vec<Stored> = match cause {
            Cause::Replay | Cause::Edit | Cause::Release | Cause::FollowUp if !users.is_empty() => self.outcomes(subject, &users).await?,
            _ => users.iter().map(|_| Stored::default()).collect(),
        };
        let (users, stored): (Vec<UserId>, Vec<Stored>) = users.into_iter().zip(stored).filter(|(_, stored)| stored.is_open()).unzip();
        if users.is_empty() {
            return Ok(Dispatched::default());
        }
        // Only a push that is held is decided again, so only then may cached state decide.
        let may_hold = matches!(cause, Cause::NewMessage | Cause::Replay) && now_ms() < subject.at + HOLD_MS / 2;
        let mut recipients = self.load_recipients(subject, &users, may_hold).await?;
        for (recipient, stored) in recipients.iter_mut().zip(&stored) {
            match cause {
                // The notice of the user's leaving may have been lost.
                Cause::NewMessage if !recipient.situation.is_active => self.holds.check_at(recipient.situation.user, 0),
                // The end of a hold leaves no record, and must not turn into a push.
                Cause::Replay | Cause::FollowUp if stored.deliveries.is_empty() => {
                    recipient.situation.is_active |= recipient.has_outlasted_hold(subject);
                }
                _ => {}
            }
        }
        self.load_reads(subject, &mut recipients, &stored, cause).await?;
        let mut effects = Effects { has_equal_times: self.host.supports(Capability::SafeDefaults), ..Effects::default() };
        for (recipient, stored) in recipients.iter().zip(&stored) {
            effects.add(subject, recipient, stored, cause, now_ms());
        }
        // A stored outcome makes a replay skip the user, so everything that depends on the replay comes first.
        self.index_for_expiry(week, &effects.notified).await?;
        self.schedule_digests(&effects.digests, subject.at).await?;
        for writes in [effects.inbox, effects.outcomes] {
            if !writes.is_empty() {
                self.host.records().put_many(writes).await?;
            }
        }
        for &user in &effects.held {
            self.follow_attention(user, subject.room);
            let is_in_memory = match cause {
                Cause::NewMessage | Cause::Replay | Cause::Edit => self.holds.add(user, subject),
                Cause::Release => true,
                Cause::FollowUp => false,
            };
            // Without a cursor or without memory, one job decides at the end of the hold.
            effects.checks.extend((!is_in_memory).then_some((subject.at + HOLD_MS, user)));
        }
        self.schedule_follow_up(subject.room, subject.seq, &effects.checks).await?;
        for user in effects.signals {
            self.host.signal_user(user, inbox::SIGNAL, "");
        }
        self.start_pushes(subject, effects.pushes).await?;
        Ok(Dispatched { is_held: !effects.held.is_empty() })
    }

    pub(super) async fn outcomes(&self, subject: &Subject, users: &[UserId]) -> Result<Vec<Stored>, store::Error> {
        let mut ranges = Vec::new();
        for &user in users {
            let key = |seq| OutcomeRow::key_of(user, subject.at / NOTIFY_WEEK_MS, subject.room, seq, "");
            ranges.push(Range::all(key(0), ROWS_PER_OUTCOME).from(key(subject.seq).sort).to(key(subject.seq + 1).sort));
        }
        let mut outcomes = Vec::new();
        for rows in self.host.records().scan_all(ranges).await? {
            let mut stored = Stored::default();
            for row in &rows {
                stored.add(decode(row)?);
            }
            outcomes.push(stored);
        }
        Ok(outcomes)
    }
}
