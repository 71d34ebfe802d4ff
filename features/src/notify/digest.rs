//! The e-mail digest of missed mentions. Each interval's mentions get one more interval to be read before they are mailed.

use schema::error::RequestError;
use schema::record::{InboxRow, NotifyAccount, VerifiedEmail};
use schema::rest::ActivityKind;
use schema::{ErrorCode, UserId};

use super::Notifier;
use super::decide::{Situation, Subject, interest};
use super::outbox::GIVE_UP_MS;
use super::tasks::Task;
use super::watermark::Watermark;
use crate::mail::{Block, Email, Permit, SEND_TIMEOUT};
use crate::now_ms;

const LISTED_MAX: usize = 20;
const LEASE_MS: u64 = 2 * SEND_TIMEOUT.as_millis() as u64;

struct Digest {
    account: NotifyAccount,
    email: VerifiedEmail,
    /// Newest first, and not empty.
    missed: Vec<Subject>,
    /// Covers `missed`.
    through: Watermark,
}

impl Notifier {
    pub(super) async fn schedule_digests(&self, users: &[UserId], mentioned_at: u64) -> anyhow::Result<()> {
        let interval = self.config.digest_interval_ms;
        let until = (mentioned_at.max(now_ms()) + 1).next_multiple_of(interval);
        for &user in users {
            if self.config.mailer.is_some() && self.digests.get(&(user, until)).is_none() {
                self.schedule(until + interval, Task::Digest { user, until }).await?;
                self.digests.insert((user, until), ());
            }
        }
        Ok(())
    }

    /// Most mentions are read in time. This runs on all nodes, so that the node that sends mail sees only the rest.
    pub(super) async fn queue_digest(&self, user: UserId, until: u64) -> anyhow::Result<()> {
        if self.digest(user, until).await?.is_none() {
            return Ok(());
        }
        Ok(self.outbox.push_digest(user, until).await?)
    }

    async fn digest(&self, user: UserId, until: u64) -> Result<Option<Digest>, RequestError> {
        let account = self.account(user).await?;
        let is_wanted = account.preferences.email_digest && now_ms() < until + GIVE_UP_MS;
        let Some(email) = account.email.clone().filter(|_| is_wanted) else { return Ok(None) };
        let recovery = crate::platform::credentials::recovery(self.host.records(), user).await?;
        if recovery.suspends(recovery.email) || self.host.is_disabled(user).await? {
            return Ok(None);
        }
        let rows = self.inbox_rows(user, account.digested.max(account.activity_read), until.to_be_bytes().to_vec()).await?;
        let missed = self.missed_mentions(&account, &rows).await?;
        let through = missed.first().map(|newest| Watermark::through(newest.at, &rows));
        Ok(through.map(|through| Digest { account, email, missed, through }))
    }

    pub(super) async fn send_digest(&self, permit: Permit, user: UserId, until: u64) -> anyhow::Result<()> {
        let Some(Digest { account, email, missed, through }) = self.digest(user, until).await? else { return Ok(()) };
        let letter = self.digest_letter(&missed, &email, account.preferences.hide_previews).await?;

        // Each node that saw a mention has scheduled this job.
        let lease = self.update(user, |current| {
            if now_ms() < current.digest_lease
                || Watermark::digested(current) != Watermark::digested(&account)
                || current.email != account.email
            {
                return Err(RequestError::new(ErrorCode::Busy, "another job is sending this digest"));
            }
            current.digest_lease = now_ms() + LEASE_MS;
            Ok(())
        });
        match lease.await {
            Err(error) if error.code == ErrorCode::Busy => return self.schedule(now_ms() + 5_000, Task::Digest { user, until }).await,
            lease => lease?,
        };
        let retry = self.mailer()?.deliver(permit, &email.address, &letter).await.err().filter(|failed| failed.is_temporary());
        let release = self.edit(user, |current| {
            current.digest_lease = 0;
            if retry.is_none() {
                let Watermark { at, ties } = Watermark::digested(current).further(through.clone());
                (current.digested, current.digested_ties) = (at, ties);
            }
        });
        release.await?;
        retry.map_or(Ok(()), |failed| Err(failed.to_job_error()))
    }

    /// Newest first.
    async fn missed_mentions(&self, account: &NotifyAccount, rows: &[InboxRow]) -> Result<Vec<Subject>, RequestError> {
        let user = account.user;
        let mut missed = Vec::new();
        let situation = Situation { user, ..Situation::default() };
        let mailed = Watermark::digested(account);
        let read = Watermark::read(account);
        for row in rows {
            if row.kind == ActivityKind::Mention
                && !mailed.covers(row)
                && !read.covers(row)
                && let Some(subject) = self.resolve(row, &[]).await?
                && interest(&subject, &account.preferences, &situation).is_ok()
                && !self.has_read(&subject, user).await?
            {
                missed.push(subject);
            }
        }
        // A mention from around an upgrade can have two rows.
        missed.dedup_by_key(|subject| (subject.room, subject.seq));
        Ok(missed)
    }

    async fn digest_letter(&self, missed: &[Subject], email: &VerifiedEmail, hide_previews: bool) -> Result<Email, RequestError> {
        let subject = format!("You have {} unread mention{} in Hubbub", missed.len(), if missed.len() == 1 { "" } else { "s" });
        let mut blocks = vec![Block::Text(format!("{subject}."))];
        for message in missed.iter().take(if hide_previews { 0 } else { LISTED_MAX }).rev() {
            let preview = self.preview(message).await?;
            let title = if preview.title.is_empty() { UserId::SYSTEM_NAME } else { preview.title.as_str() };
            blocks.extend([self.link(title, &format!("/r/{}/{}", message.room, message.seq)), Block::Text(preview.text)]);
        }
        let code = &email.unsubscribe_code;
        blocks.extend([self.link("See all activity", "/activity"), self.link("Unsubscribe", &format!("/email/unsubscribe#{code}"))]);
        Ok(Email { subject, blocks, unsubscribe: Some(format!("{}/v1/email/unsubscribe?code={code}", self.config.public_url)) })
    }
}
