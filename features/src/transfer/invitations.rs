//! Invites imported authors to claim their placeholder accounts. An imported address gets no other e-mail until then.

use std::time::Duration;

use futures_util::future::{BoxFuture, try_join_all};
use schema::error::RequestError;
use schema::record::{ImportedAuthor, Record};
use schema::rest::{AuthorInvitation, AuthorInvitations, InviteAuthors};
use schema::{Cmid, ErrorCode, UserId};
use store::{Range, RecordsExt};
use tokio::time::Instant;

use super::Transfers;
use crate::notify::{ClaimDelivery, Notifier};
use crate::platform::lifecycle::PersonalData;
use crate::platform::rows;
use crate::{derive_cmid, now_ms};

/// Authors per request. A request waits for its e-mails.
const PAGE_LINKS: usize = 100;
const PAGE_MAILS: usize = 8;
/// Well within the SDK's timeout.
const DELIVERY_WAIT: Duration = Duration::from_secs(10);
/// The part of the wait in which a page's e-mails must start, at the mail server's rate.
const PAGE_TIME: Duration = Duration::from_secs(8);
const DELIVERY_POLL: Duration = Duration::from_millis(250);

impl Transfers {
    /// `by` is an administrator, or the system user for the operator. An e-mail that is still queued after a wait has an `error`.
    pub async fn invite(&self, by: UserId, request: &InviteAuthors) -> Result<AuthorInvitations, RequestError> {
        let deadline = Instant::now() + DELIVERY_WAIT;
        let limit = if request.send { self.notifier()?.mailer()?.bulk_allowance(PAGE_TIME).clamp(1, PAGE_MAILS) } else { PAGE_LINKS };
        let mut page = self.queue_page(by, request, limit).await?;
        let users: Vec<UserId> = page.invitations.iter().filter(|it| it.code.is_none()).map(|it| it.user).collect();
        let mut deliveries = self.deliveries(&users).await?;
        while Instant::now() < deadline && deliveries.iter().any(|delivery| delivery.queued && delivery.error.is_none()) {
            tokio::time::sleep(DELIVERY_POLL).await;
            deliveries = self.deliveries(&users).await?;
        }
        for (invitation, delivery) in page.invitations.iter_mut().filter(|it| it.code.is_none()).zip(deliveries) {
            invitation.error = delivery.problem();
        }
        Ok(page)
    }

    /// The state of each author's e-mail, in the same order. An author who has claimed the account counts as sent.
    pub async fn deliveries(&self, users: &[UserId]) -> Result<Vec<ClaimDelivery>, RequestError> {
        let keys = users.iter().copied().map(ImportedAuthor::key_of).collect();
        let authors = rows::get_all::<ImportedAuthor>(&self.context.host, keys).await?;
        Ok(authors.into_iter().map(|author| author.as_ref().map(ClaimDelivery::of).unwrap_or_default()).collect())
    }

    /// Like [`Self::invite`], without the wait. Each invitation without a `code` is queued.
    pub async fn queue_invitations(&self, by: UserId, request: &InviteAuthors) -> Result<AuthorInvitations, RequestError> {
        self.queue_page(by, request, if request.send { PAGE_MAILS } else { PAGE_LINKS }).await
    }

    async fn queue_page(&self, by: UserId, request: &InviteAuthors, limit: usize) -> Result<AuthorInvitations, RequestError> {
        let host = &self.context.host;
        if request.send {
            self.notifier()?.mailer()?;
        }
        let first = ImportedAuthor::key_of(request.from.unwrap_or_default());
        let mut page = host.records().list::<ImportedAuthor>(Range::all(first.clone(), limit + 1).from(first.sort)).await?;
        let next = page.get(limit).map(|(author, _)| author.user);
        page.truncate(limit);
        let invitations: Vec<_> = page.into_iter().map(|(author, _)| self.invite_author(by, request, author)).collect();
        Ok(AuthorInvitations { invitations: try_join_all(invitations).await?.into_iter().flatten().collect(), next })
    }

    async fn invite_author(
        &self,
        by: UserId,
        request: &InviteAuthors,
        author: ImportedAuthor,
    ) -> Result<Option<AuthorInvitation>, RequestError> {
        let host = &self.context.host;
        let accounts = &self.context.accounts;
        let user = author.user;
        if let Some(workspace) = request.workspace
            && host.role(workspace, user).await?.is_none()
        {
            return Ok(None);
        }
        // An e-mail that is still queued is replaced, because a crash may have come between its mark and its job.
        let is_pending = request.send && !author.queued && author.mailed.is_some_and(|(_, expires_at)| now_ms() < expires_at);
        if is_pending || host.is_disabled(user).await? || !accounts.is_unclaimed(user).await.map_err(unavailable)? {
            return Ok(None);
        }
        let Some(account) = accounts.by_id(user).await.map_err(unavailable)? else { return Ok(None) };
        let claim = accounts.claim_code(by, user).await?;
        let address = author.email.as_deref().filter(|_| request.send);
        let mailed = address.map(|_| (fingerprint(&claim.code), claim.expires_at));
        if mailed != author.mailed {
            let error = (mailed.is_none() && author.queued).then(|| "a newer link replaced the e-mail".to_owned());
            let change = |stored: Option<ImportedAuthor>| -> Result<ImportedAuthor, RequestError> {
                Ok(ImportedAuthor { mailed, queued: mailed.is_some(), error: error.clone(), ..stored.ok_or(ErrorCode::Unavailable)? })
            };
            rows::update(host, author.key(), change).await?;
        }
        if let Some(address) = address {
            self.notifier()?.queue_claim(&account, address, &claim).await?;
        }
        let code = mailed.is_none().then_some(claim.code);
        Ok(Some(AuthorInvitation { user, username: account.name, email: author.email, code, error: None }))
    }

    /// Call it after a claim or a password reset. If the code was sent to the imported address, that becomes the account's.
    pub async fn complete_claim(&self, username: &str, code: &str) -> anyhow::Result<()> {
        let Some(user) = self.context.accounts.by_name(username).await? else { return Ok(()) };
        let Some(author) = self.imported_author(user.id).await? else { return Ok(()) };
        if let Some(address) = &author.email
            && author.mailed.is_some_and(|(sent, _)| sent == fingerprint(code))
        {
            self.notifier()?.confirm_claim(user.id, address).await?;
        }
        Ok(self.context.host.records().delete(author.key()).await?)
    }

    async fn imported_author(&self, user: UserId) -> Result<Option<ImportedAuthor>, RequestError> {
        rows::get(&self.context.host, ImportedAuthor::key_of(user)).await
    }

    fn notifier(&self) -> Result<&Notifier, RequestError> {
        self.notifier
            .as_deref()
            .ok_or_else(|| RequestError::new(ErrorCode::Forbidden, "only a running node sends e-mail; start one and retry"))
    }
}

impl PersonalData for Transfers {
    fn name(&self) -> &'static str {
        "import"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<serde_json::Value>> {
        Box::pin(async move { Ok(serde_json::json!({ "email": self.imported_author(user).await?.and_then(|author| author.email) })) })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            if let Some(author) = self.imported_author(user).await? {
                self.context.host.records().delete(author.key()).await?;
            }
            Ok(())
        })
    }
}

fn fingerprint(code: &str) -> Cmid {
    derive_cmid(&[code.trim().as_bytes()])
}

fn unavailable(error: anyhow::Error) -> RequestError {
    RequestError::new(ErrorCode::Unavailable, error.to_string())
}
