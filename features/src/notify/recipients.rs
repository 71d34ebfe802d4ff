//! Loads what a decision needs to know about a page of users.

use std::sync::Arc;

use futures_util::future::join_all;
use schema::UserId;
use schema::client::Status;
use schema::error::RequestError;
use schema::record::{ChosenStatus, Marker};
use schema::rest::NotifyReason;
use store::RecordsExt;

use super::Notifier;
use super::attention::AttentionState;
use super::decide::{Situation, Subject, decide};
use super::devices::is_live;
use super::dispatch::Cause;
use super::plan::{HOLD_MS, Stored};
use super::profiles::Profile;
use super::subscription::Subscription;
use crate::now_ms;
use crate::platform::batches::in_batches;
use crate::server_api::ApiKeys;

/// A new message of this age is taken to be unread by a user who is not active, which saves a read.
const UNREAD_FOR_MS: u64 = 2_000;
const CONCURRENT_USERS: usize = 16;

pub struct Recipient {
    pub profile: Arc<Profile>,
    /// Those of devices that are still signed in.
    pub subscriptions: Vec<Subscription>,
    pub situation: Situation,
    attention: AttentionState,
    /// The profile and the attention were not compared with the store.
    is_cached: bool,
}

impl Recipient {
    fn new(situation: Situation, (profile, attention): (Arc<Profile>, AttentionState), is_cached: bool, keys: &ApiKeys) -> Self {
        let now = now_ms();
        let live = profile.account.devices.iter().filter(|device| is_live(device, &profile.logins, now));
        let subscriptions: Vec<Subscription> =
            live.map(|device| Subscription::new(situation.user, device.clone(), &profile.account, keys)).collect();
        let has_device = !subscriptions.is_empty();
        let situation = Situation { has_device, is_active: has_device && attention.is_active(now), ..situation };
        Self { profile, subscriptions, situation, attention, is_cached }
    }

    /// Whether the user has reported attention for a time after the message.
    pub(crate) fn was_active(&self, subject: &Subject) -> bool {
        subject.at < self.attention.until
    }

    /// Whether the user has reported attention for a time after the message's hold had ended.
    pub(crate) fn has_outlasted_hold(&self, subject: &Subject) -> bool {
        subject.at + HOLD_MS <= self.attention.last_active()
    }

    fn needs_presence(&self) -> bool {
        self.situation.has_device && !self.attention.is_reported(now_ms())
    }

    fn apply_presence(&mut self, status: Option<Status>) {
        let Some(status) = status else { return };
        self.situation.is_connected = status != Status::Offline;
        self.situation.is_active |= self.needs_presence() && status == Status::Online;
    }

    /// Cached state may hold a push, but must not send or refuse one.
    fn needs_read(&self, subject: &Subject) -> bool {
        self.is_cached && decide(subject, &self.profile.account.preferences, &self.situation, now_ms()) != Err(NotifyReason::Active)
    }
}

impl Notifier {
    /// One recipient for each user, in the same order. `has_read` is left to `load_reads`.
    pub(super) async fn recipients(&self, subject: &Subject, users: &[UserId]) -> Result<Vec<Recipient>, RequestError> {
        self.load_recipients(subject, users, false).await
    }

    /// With `may_hold`, nothing is read for a user whose push the cached state holds.
    pub(super) async fn load_recipients(
        &self,
        subject: &Subject,
        users: &[UserId],
        may_hold: bool,
    ) -> Result<Vec<Recipient>, RequestError> {
        let access = self.access(subject, users).await?;
        let loads: Vec<_> = users.iter().zip(access).map(|(user, access)| self.recipient(subject, *user, access, may_hold)).collect();
        let mut recipients = in_batches(CONCURRENT_USERS, loads).await?;
        let needs_presence = subject.mentions_here || recipients.iter().any(Recipient::needs_presence);
        let statuses = if needs_presence { self.host.presence_in(subject.room, users).await } else { Vec::new() };
        let mut reads = Vec::new();
        for (index, recipient) in recipients.iter_mut().enumerate() {
            let status = statuses.get(index).copied();
            recipient.apply_presence(status);
            if recipient.needs_read(subject) {
                reads.push(self.reread_recipient(recipient, status));
            }
        }
        in_batches(CONCURRENT_USERS, reads).await?;
        Ok(recipients)
    }

    pub(super) async fn load_reads(
        &self,
        subject: &Subject,
        recipients: &mut [Recipient],
        stored: &[Stored],
        cause: Cause,
    ) -> Result<(), store::Error> {
        let is_recent = cause == Cause::NewMessage && now_ms() < subject.at + UNREAD_FOR_MS;
        let mut loads = Vec::new();
        for recipient in recipients.iter_mut() {
            // An active user gets no push, read or not.
            if recipient.situation.has_device && !recipient.situation.is_active && (!is_recent || recipient.was_active(subject)) {
                loads.push(self.load_marker(subject, &mut recipient.situation));
            }
        }
        in_batches(CONCURRENT_USERS, loads).await?;
        self.load_recent_reads(subject, recipients, stored, cause).await;
        Ok(())
    }

    async fn load_marker(&self, subject: &Subject, situation: &mut Situation) -> Result<(), store::Error> {
        situation.has_read = self.has_read(subject, situation.user).await?;
        Ok(())
    }

    /// Sessions store read markers a few seconds late, so a held or retried push asks the session before it starts.
    async fn load_recent_reads(&self, subject: &Subject, recipients: &mut [Recipient], stored: &[Stored], cause: Cause) {
        // A thread's marker is stored at once.
        if subject.thread.is_some_and(|thread| !thread.broadcast) {
            return;
        }
        let now = now_ms();
        let mut lookups = Vec::new();
        for (recipient, stored) in recipients.iter_mut().zip(stored) {
            // Retries during a provider outage must not wake the sessions of offline users.
            let may_have_read = cause == Cause::Release
                || recipient.was_active(subject)
                || stored.reason.is_some_and(|reason| reason == NotifyReason::Active || recipient.situation.is_connected);
            if may_have_read && decide(subject, &recipient.profile.account.preferences, &recipient.situation, now).is_ok() {
                lookups.push(self.query_session(subject, &mut recipient.situation));
            }
        }
        join_all(lookups).await;
    }

    async fn query_session(&self, subject: &Subject, situation: &mut Situation) {
        situation.has_read = self.host.session_read_seq(situation.user, subject.room).await >= Some(subject.seq);
    }

    /// Also checks the workspace, because a removal from it reaches its channels with a delay.
    pub(super) async fn access(&self, subject: &Subject, users: &[UserId]) -> Result<Vec<bool>, store::Error> {
        let in_room = self.host.are_members(subject.room, users).await?;
        let in_workspace = match subject.workspace {
            Some(workspace) => self.host.are_members(workspace, users).await?,
            None => in_room.clone(),
        };
        Ok(in_room.iter().zip(in_workspace).map(|(room, workspace)| *room && workspace).collect())
    }

    pub(super) async fn has_read(&self, subject: &Subject, user: UserId) -> Result<bool, store::Error> {
        if let Some(thread) = subject.thread {
            let in_thread = crate::threads::read_seq(&self.host, user, subject.room, thread.root).await? >= subject.seq;
            if in_thread || !thread.broadcast {
                return Ok(in_thread);
            }
        }
        let marker = self.host.records().fetch::<Marker>(Marker::key_of(user, subject.room)).await?;
        Ok(marker.is_some_and(|(marker, _)| marker.seq >= subject.seq))
    }

    async fn recipient(&self, subject: &Subject, user: UserId, has_access: bool, may_hold: bool) -> Result<Recipient, RequestError> {
        let blocks_author = self.blocks.silences(user, subject.author, subject.room).await?;
        let situation = Situation { user, has_access, blocks_author, ..Situation::default() };
        match self.cached_profile(user).filter(|_| may_hold) {
            Some(cached) => Ok(Recipient::new(situation, cached, true, &self.config.api_keys)),
            None => self.read_recipient(situation).await,
        }
    }

    async fn reread_recipient(&self, recipient: &mut Recipient, status: Option<Status>) -> Result<(), RequestError> {
        *recipient = self.read_recipient(recipient.situation).await?;
        recipient.apply_presence(status);
        Ok(())
    }

    async fn read_recipient(&self, situation: Situation) -> Result<Recipient, RequestError> {
        let mut recipient = Recipient::new(situation, self.profile(situation.user).await?, false, &self.config.api_keys);
        if recipient.situation.has_device {
            recipient.situation.is_busy = self.is_busy(situation.user).await?;
        }
        Ok(recipient)
    }

    pub(super) async fn is_busy(&self, user: UserId) -> Result<bool, store::Error> {
        let chosen = self.host.records().fetch::<ChosenStatus>(ChosenStatus::key_of(user)).await?;
        Ok(chosen.is_some_and(|(chosen, _)| chosen.status == Status::Busy))
    }
}
