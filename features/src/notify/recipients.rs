//! Loads what a decision needs to know about a page of users.

use std::sync::Arc;

use futures_util::future::join_all;
use schema::UserId;
use schema::client::Status;
use schema::record::{ChosenStatus, Marker};
use schema::rest::NotifyReason;
use store::RecordsExt;

use super::Notifier;
use super::decide::{Situation, Subject, decide};
use super::devices::is_live;
use super::dispatch::Cause;
use super::plan::Stored;
use super::profiles::Profile;
use super::subscription::Subscription;
use crate::platform::batches::in_batches;
use crate::{Error, now_ms};

/// A new message of this age is taken to be unread by a user who is not active, which saves a read.
const UNREAD_FOR_MS: u64 = 2_000;
/// After this long without an attention report, presence decides whether a user is active.
const REPORTS_TRUSTED_MS: u64 = 24 * 3600 * 1000;
const CONCURRENT_USERS: usize = 16;

pub struct Recipient {
    pub profile: Arc<Profile>,
    /// Those of devices that are still signed in.
    pub subscriptions: Vec<Subscription>,
    pub situation: Situation,
    reports_attention: bool,
    /// The user has reported attention for a time after the message.
    was_active: bool,
}

impl Notifier {
    /// One recipient for each user, in the same order. `has_read` is left to `load_reads`.
    pub(super) async fn recipients(&self, subject: &Subject, users: &[UserId]) -> Result<Vec<Recipient>, Error> {
        let access = self.access(subject, users).await?;
        let loads: Vec<_> = users.iter().zip(access).map(|(user, has_access)| self.recipient(subject, *user, has_access)).collect();
        let mut recipients = in_batches(CONCURRENT_USERS, loads).await?;
        if subject.mentions_here || recipients.iter().any(|recipient| recipient.situation.has_device && !recipient.reports_attention) {
            let statuses = self.host.presence_in(subject.room, users).await;
            for (recipient, status) in recipients.iter_mut().zip(statuses) {
                recipient.situation.is_connected = status != Status::Offline;
                recipient.situation.is_active |= !recipient.reports_attention && status == Status::Online;
            }
        }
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
        for Recipient { situation, was_active, .. } in recipients.iter_mut() {
            if situation.has_device && (!is_recent || situation.is_active || *was_active) {
                loads.push(self.load_marker(subject, situation));
            }
        }
        in_batches(CONCURRENT_USERS, loads).await?;
        self.load_recent_reads(subject, recipients, stored).await;
        Ok(())
    }

    async fn load_marker(&self, subject: &Subject, situation: &mut Situation) -> Result<(), store::Error> {
        situation.has_read = self.has_read(subject, situation.user).await?;
        Ok(())
    }

    /// Sessions store read markers a few seconds late, so a held or retried push asks the session before it starts.
    async fn load_recent_reads(&self, subject: &Subject, recipients: &mut [Recipient], stored: &[Stored]) {
        // A thread's marker is stored at once.
        if subject.thread.is_some_and(|thread| !thread.broadcast) {
            return;
        }
        let now = now_ms();
        let mut lookups = Vec::new();
        for (recipient, stored) in recipients.iter_mut().zip(stored) {
            // Retries during a provider outage must not wake the sessions of offline users.
            let may_have_read = recipient.was_active
                || stored.reason.is_some_and(|reason| reason == NotifyReason::Active || recipient.situation.is_connected);
            if may_have_read && decide(subject, &recipient.profile.account.preferences, &recipient.situation, now).is_ok() {
                lookups.push(self.ask_session(subject, &mut recipient.situation));
            }
        }
        join_all(lookups).await;
    }

    async fn ask_session(&self, subject: &Subject, situation: &mut Situation) {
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

    async fn recipient(&self, subject: &Subject, user: UserId, has_access: bool) -> Result<Recipient, Error> {
        let blocks_author = self.blocks.silences(user, subject.author, subject.room).await?;
        let (profile, attention) = self.profile(user).await?;
        let now = now_ms();
        let active_until = attention.map_or(0, |attention| attention.until);
        let live = profile.account.devices.iter().filter(|device| is_live(device, &profile.logins, now));
        let subscriptions: Vec<Subscription> = live.map(|device| Subscription::new(user, device.clone(), &profile.extra)).collect();
        let mut situation = Situation { user, has_access, blocks_author, has_device: !subscriptions.is_empty(), ..Situation::default() };
        if situation.has_device {
            let chosen = self.host.records().fetch::<ChosenStatus>(ChosenStatus::key_of(user)).await?;
            situation.is_busy = chosen.is_some_and(|(chosen, _)| chosen.status == Status::Busy);
            situation.is_active = now < active_until;
        }
        let reports_attention = now < active_until + REPORTS_TRUSTED_MS;
        let was_active = subject.at < active_until;
        Ok(Recipient { profile, subscriptions, situation, reports_attention, was_active })
    }
}
