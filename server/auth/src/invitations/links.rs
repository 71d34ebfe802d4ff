//! Stores workspace invitation links and counts their uses. Callers check workspace permissions and add the members.

use std::sync::Arc;

use features::platform::credentials::code_grant;
use features::platform::lifecycle::{BoxFuture, RoomData};
use features::platform::rows;
use schema::record::{Basis, Ceiling, Grant, Granted, InviteLink, Issuer, Record};
use schema::rest::{CreateWorkspaceInvite, SignUpMode};
use schema::{InviteId, Role, RoomId, UserId};
use store::{Expect, Put, Range, RecordsExt};

use super::Invitations;
use super::codes::{DAY_MS, check_limits, id_of};
use crate::{Error, clean_label, secret};

const PREFIX: &str = "hw_";
/// Stored links per workspace.
const LINKS_MAX: usize = 500;

/// Whether the code belongs to a workspace link, as opposed to a sign-up invitation.
pub fn is_link_code(code: &str) -> bool {
    code.trim().starts_with(PREFIX)
}

impl Invitations {
    /// Returns the link and its code. `ceiling` is that of the creator's session. Errors: `Invalid`.
    pub async fn create_link(
        &self,
        ceiling: Ceiling,
        by: UserId,
        workspace: RoomId,
        request: CreateWorkspaceInvite,
    ) -> Result<(InviteLink, String), Error> {
        let CreateWorkspaceInvite { uses, days, role, channels, note } = request;
        check_limits(uses, days)?;
        let links = self.links(workspace).await?;
        if links.len() >= LINKS_MAX {
            let full = || Error::Invalid(format!("the limit of {LINKS_MAX} invitation links is reached; revoke some first"));
            let oldest_used_up = links.iter().rfind(|link| link.is_used_up()).ok_or_else(full)?;
            self.delete_link(oldest_used_up).await?;
        }
        let code = secret::generate_scoped(PREFIX, workspace.0)?;
        let code_hash = secret::hash(&code);
        let created_at = self.env.now();
        let link = InviteLink {
            workspace,
            id: id_of(&code_hash),
            code_hash,
            role: role.unwrap_or(Role::Member),
            channels,
            note: clean_label(&note),
            created_by: by,
            created_at,
            expires_at: created_at + u64::from(days) * DAY_MS,
            uses_max: uses,
            used_by: Vec::new(),
        };
        let stored = Granted::with_grant(link, Grant { ceiling, ..code_grant(None, Issuer::User(self.accounts.basis(by).await?)) });
        match self.env.put(&stored, Expect::Absent).await? {
            Put::Done { .. } => Ok((stored.record, code)),
            Put::Conflict { .. } => Err(Error::Retry),
        }
    }

    /// Returns the links newest first, and deletes expired ones. Used-up links stay, so that their users can retry.
    pub async fn links(&self, workspace: RoomId) -> Result<Vec<InviteLink>, Error> {
        let range = Range::all(InviteLink::key_of(workspace, InviteId::default()), 2 * LINKS_MAX);
        let mut links = Vec::new();
        for (link, _) in self.env.records().list::<InviteLink>(range).await? {
            if self.env.now() > link.expires_at {
                self.delete_link(&link).await?;
            } else {
                links.push(link);
            }
        }
        links.sort_by_key(|link| std::cmp::Reverse(link.created_at));
        Ok(links)
    }

    /// Errors: `NotFound`, also for an expired link.
    pub async fn link(&self, workspace: RoomId, id: InviteId) -> Result<InviteLink, Error> {
        let row = self.env.records().fetch::<InviteLink>(InviteLink::key_of(workspace, id)).await?;
        row.map(|(link, _)| link).filter(|link| self.env.now() <= link.expires_at).ok_or(Error::NotFound)
    }

    /// Errors: `NotFound`, also for an expired link.
    pub async fn link_by_code(&self, code: &str) -> Result<InviteLink, Error> {
        let code = code.trim();
        let workspace = secret::scope_of(PREFIX, code).map(RoomId).ok_or(Error::NotFound)?;
        let code_hash = secret::hash(code);
        let link = self.link(workspace, id_of(&code_hash)).await?;
        if link.code_hash == code_hash { Ok(link) } else { Err(Error::NotFound) }
    }

    /// Whether the creator is enabled, and has not changed their password since.
    pub async fn is_link_valid(&self, link: &InviteLink) -> Result<bool, Error> {
        self.accounts.is_valid(&self.link_grant(link).await?).await
    }

    async fn link_grant(&self, link: &InviteLink) -> Result<Grant, Error> {
        let stored = self.env.records().fetch::<Granted<InviteLink>>(link.key()).await?.and_then(|(stored, _)| stored.grant);
        Ok(stored.unwrap_or(code_grant(None, Issuer::User(Basis { user: link.created_by, epoch: link.created_at }))))
    }

    pub async fn delete_link(&self, link: &InviteLink) -> Result<(), Error> {
        Ok(self.env.records().delete(link.key()).await?)
    }

    /// Counts one use, at most once per user. Errors: `NotFound` if the link is revoked or used up.
    pub async fn use_link(&self, link: &InviteLink, user: UserId) -> Result<(), Error> {
        let add_user = |stored: Option<Granted<InviteLink>>| match stored {
            Some(link) if link.record.used_by.contains(&user) => Ok(link),
            Some(mut link) if !link.record.is_used_up() => {
                link.record.used_by.push(user);
                Ok(link)
            }
            _ => Err(Error::NotFound),
        };
        self.env.update(link.key(), add_user).await.map(drop)
    }

    /// Returns the use of a user who was refused. Errors: `NotFound` if the link is revoked.
    pub async fn release_link(&self, link: &InviteLink, user: UserId) -> Result<(), Error> {
        let remove_user = |stored: Option<Granted<InviteLink>>| {
            let mut link = stored.ok_or(Error::NotFound)?;
            link.record.used_by.retain(|other| *other != user);
            Ok(link)
        };
        self.env.update(link.key(), remove_user).await.map(drop)
    }

    /// Any user can create a workspace, so where sign-up is by invitation only an administrator's link creates accounts.
    pub async fn link_allows_signup(&self, link: &InviteLink) -> Result<bool, Error> {
        match self.signup_mode().await? {
            SignUpMode::Open => Ok(true),
            SignUpMode::Invite => {
                Ok(self.accounts.may_administer(link.created_by).await? && self.link_grant(link).await?.ceiling == Ceiling::Full)
            }
            SignUpMode::Closed => Ok(false),
        }
    }
}

/// Removes the links of a deleted workspace or an erased user, with their notes.
pub struct LinkData(pub Arc<Invitations>);

impl LinkData {
    async fn delete(&self, workspace: RoomId, creator: Option<UserId>) -> anyhow::Result<()> {
        let matches = |link: &InviteLink| creator.is_none_or(|user| user == link.created_by);
        Ok(rows::delete_where(self.0.env.records(), InviteLink::key_of(workspace, InviteId::default()), matches).await?)
    }
}

impl RoomData for LinkData {
    fn purge(&self, room: RoomId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(self.delete(room, None))
    }

    fn erase_author(&self, room: RoomId, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(self.delete(room, Some(user)))
    }
}
