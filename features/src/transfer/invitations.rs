//! Invites imported authors to claim their placeholder accounts. An imported address gets no other e-mail until then.

use futures_util::future::{BoxFuture, try_join_all};
use schema::record::{ImportedAuthor, Record};
use schema::rest::{AuthorInvitation, AuthorInvitations, InviteAuthors};
use schema::{Cmid, ErrorCode, UserId};
use store::{Range, RecordsExt};

use super::Transfers;
use super::running::require_level;
use crate::notify::Notifier;
use crate::personal::PersonalData;
use crate::platform::rows;
use crate::{Error, derive_cmid, now_ms};

/// Authors per request. E-mails are slow, and relays allow few connections.
const PAGE_LINKS: usize = 100;
const PAGE_MAILS: usize = 8;

impl Transfers {
    /// `by` is an administrator, or the system user for the operator.
    pub async fn invite(&self, by: UserId, request: &InviteAuthors) -> Result<AuthorInvitations, Error> {
        let host = &self.context.host;
        require_level(host)?;
        if request.send {
            self.notifier()?.mailer()?;
        }
        let (first, limit) = (ImportedAuthor::key_of(request.from.unwrap_or_default()), if request.send { PAGE_MAILS } else { PAGE_LINKS });
        let mut page = host.records().list::<ImportedAuthor>(Range::all(first.clone(), limit + 1).from(first.sort)).await?;
        let next = page.get(limit).map(|(author, _)| author.user);
        page.truncate(limit);
        let invitations: Vec<_> = page.into_iter().map(|(author, _)| self.invite_author(by, request, author)).collect();
        Ok(AuthorInvitations { invitations: try_join_all(invitations).await?.into_iter().flatten().collect(), next })
    }

    async fn invite_author(&self, by: UserId, request: &InviteAuthors, author: ImportedAuthor) -> Result<Option<AuthorInvitation>, Error> {
        let (host, accounts, user) = (&self.context.host, &self.context.accounts, author.user);
        if let Some(workspace) = request.workspace
            && host.role(workspace, user).await?.is_none()
        {
            return Ok(None);
        }
        let is_pending = request.send && author.mailed.is_some_and(|(_, expires_at)| now_ms() < expires_at);
        if is_pending || host.is_disabled(user).await? || !accounts.is_unclaimed(user).await.map_err(unavailable)? {
            return Ok(None);
        }
        let Some(account) = accounts.by_id(user).await.map_err(unavailable)? else { return Ok(None) };
        let (reset, mut mailed) = (accounts.claim_code(by, user).await?, None);
        let mut invitation =
            AuthorInvitation { user, username: account.name.clone(), email: author.email.clone(), code: None, error: None };
        match author.email.as_deref().filter(|_| request.send) {
            None => invitation.code = Some(reset.code),
            Some(address) => match self.notifier()?.send_claim(&account, address, &reset.code).await {
                Ok(()) => mailed = Some((fingerprint(&reset.code), reset.expires_at)),
                Err(error) => invitation.error = Some(error.detail.to_string()),
            },
        }
        if mailed != author.mailed {
            let change = |stored: Option<ImportedAuthor>| Ok(ImportedAuthor { mailed, ..stored.ok_or(ErrorCode::Unavailable)? });
            rows::update(host, author.key(), change).await?;
        }
        Ok(Some(invitation))
    }

    /// Call it after `code` has set the user's password. If the code was sent to the imported address, that becomes the account's.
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

    async fn imported_author(&self, user: UserId) -> Result<Option<ImportedAuthor>, Error> {
        let host = &self.context.host;
        if require_level(host).is_ok() { rows::get(host, ImportedAuthor::key_of(user)).await } else { Ok(None) }
    }

    fn notifier(&self) -> Result<&Notifier, Error> {
        self.notifier.as_deref().ok_or_else(|| Error::new(ErrorCode::Forbidden, "only a running node sends e-mail; start one and retry"))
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

fn unavailable(error: anyhow::Error) -> Error {
    Error::new(ErrorCode::Unavailable, error.to_string())
}
