//! Loads what a decision needs to know about a page of users.

use futures_util::future::{join_all, try_join_all};
use schema::UserId;
use schema::client::Status;
use schema::record::{Attention, ChosenStatus, Login, Marker, NotifyAccount};
use schema::rest::NotifyReason;
use store::records::decode;
use store::{Range, RecordsExt};

use super::Notifier;
use super::decide::{Situation, Subject, decide};
use super::devices::is_live;
use super::plan::Stored;
use crate::{Error, now_ms};

/// After this long without an attention report, presence decides whether a user is active.
const REPORTS_TRUSTED_MS: u64 = 24 * 3600 * 1000;
const CONCURRENT_USERS: usize = 16;

pub struct Recipient {
    /// Holds only the devices that are still signed in.
    pub account: NotifyAccount,
    pub situation: Situation,
    reports_attention: bool,
    /// The user has reported attention for a time after the message.
    was_active: bool,
}

impl Notifier {
    /// One recipient for each user, in the same order.
    pub(super) async fn recipients(&self, subject: &Subject, users: &[UserId]) -> Result<Vec<Recipient>, Error> {
        let (accounts, access) = tokio::try_join!(self.accounts(users), self.access(subject, users))?;
        let mut recipients = Vec::new();
        for ((&user, account), has_access) in users.iter().zip(accounts).zip(access) {
            let situation = Situation { user, has_access, ..Situation::default() };
            recipients.push(Recipient { account: account.unwrap_or_default(), situation, reports_attention: false, was_active: false });
        }
        for chunk in recipients.chunks_mut(CONCURRENT_USERS) {
            let loads: Vec<_> = chunk.iter_mut().map(|recipient| self.complete(subject, recipient)).collect();
            try_join_all(loads).await?;
        }
        if subject.mentions_here || recipients.iter().any(|recipient| recipient.situation.has_device && !recipient.reports_attention) {
            let statuses = self.host.presence_in(subject.room, users).await;
            for (recipient, status) in recipients.iter_mut().zip(statuses) {
                recipient.situation.is_connected = status != Status::Offline;
                recipient.situation.is_active |= !recipient.reports_attention && status == Status::Online;
            }
        }
        Ok(recipients)
    }

    /// Sessions store read markers a few seconds late, so a held or retried push asks the session before it starts.
    pub(super) async fn load_recent_reads(&self, subject: &Subject, recipients: &mut [Recipient], stored: &[Stored]) {
        // A thread's marker is stored at once.
        if subject.thread.is_some_and(|thread| !thread.broadcast) {
            return;
        }
        let (now, mut lookups) = (now_ms(), Vec::new());
        for (recipient, stored) in recipients.iter_mut().zip(stored) {
            // Retries during a provider outage must not wake the sessions of offline users.
            let may_have_read = recipient.was_active
                || stored.reason.is_some_and(|reason| reason == NotifyReason::Active || recipient.situation.is_connected);
            if may_have_read && decide(subject, &recipient.account.preferences, &recipient.situation, now).is_ok() {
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
        let in_room = self.host.roles(subject.room, users).await?;
        let in_workspace = match subject.workspace {
            Some(workspace) => self.host.roles(workspace, users).await?,
            None => in_room.clone(),
        };
        Ok(in_room.iter().zip(in_workspace).map(|(room, workspace)| room.is_some() && workspace.is_some()).collect())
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

    async fn complete(&self, subject: &Subject, recipient: &mut Recipient) -> Result<(), Error> {
        let Recipient { account, situation, reports_attention, was_active } = recipient;
        let (user, now) = (situation.user, now_ms());
        situation.blocks_author = self.blocks.silences(user, subject.author, subject.room).await?;
        if account.devices.is_empty() {
            return Ok(());
        }
        let mut ranges = vec![Range::one(Attention::key_of(user)), Range::one(ChosenStatus::key_of(user))];
        ranges.extend(account.devices.iter().map(|device| Range::one(Login::key_of(user, device.login))));
        let (rows, has_read) = tokio::try_join!(self.host.records().scan_all(ranges), self.has_read(subject, user))?;
        let active_until = rows[0].first().map(decode::<Attention>).transpose()?.map_or(0, |attention| attention.until);
        let chosen = rows[1].first().map(decode::<ChosenStatus>).transpose()?;
        let logins = rows[2..].iter().flatten().map(decode::<Login>).collect::<Result<Vec<_>, _>>()?;
        account.devices.retain(|device| is_live(device, &logins, now));
        situation.has_device = !account.devices.is_empty();
        situation.has_read = has_read;
        situation.is_busy = chosen.is_some_and(|chosen| chosen.status == Status::Busy);
        situation.is_active = now < active_until;
        *was_active = subject.at < active_until;
        *reports_attention = now < active_until + REPORTS_TRUSTED_MS;
        Ok(())
    }
}
