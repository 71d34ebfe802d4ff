//! Sign-up invitations: codes with a limited number of uses and an expiry time.
//!
//! A code is shown once, and only its hash is stored. Wrong, expired and used-up codes are indistinguishable by response and by timing.

use features::platform::credentials::code_grant;
use features::platform::rows;
use schema::error::Reason;
use schema::record::{Basis, Granted, Invite, Issuer};
use schema::{InviteId, UserId, rest};
use store::{Expect, Put, Range, RecordsExt};

use super::Invitations;
use crate::{Error, clean_label, secret};

/// Maximum number of usable invitations.
const INVITES_MAX: usize = 1_000;
const USES_MAX: u32 = 1_000;
const DAYS_MAX: u32 = 365;
pub(super) const DAY_MS: u64 = 24 * 3600 * 1000;
const PREFIX: &str = "hi_";
const REFUSED: Error = Error::Denied(Reason::InvitationRequired);

impl Invitations {
    /// `by` is an administrator, or `None` for an operator. Errors: `Invalid`.
    pub async fn create_invite(&self, by: Option<UserId>, request: rest::MakeInvite) -> Result<rest::MadeInvite, Error> {
        let rest::MakeInvite { uses, days, note } = request;
        check_limits(uses, days)?;
        if self.usable_invites().await?.len() >= INVITES_MAX {
            return Err(Error::Invalid(format!("the limit of {INVITES_MAX} invitations is reached; revoke some first")));
        }
        let code = format!("{PREFIX}{}", secret::generate()?);
        let code_hash = secret::hash(&code);
        let created_at = self.env.now();
        let id = id_of(&code_hash);
        let expires_at = created_at + u64::from(days) * DAY_MS;
        let note = clean_label(&note);
        let invite = Invite { id, code_hash, note, created_by: by, created_at, expires_at, uses: 0, uses_max: uses };
        let issuer = match by {
            Some(admin) => Issuer::Admin(self.accounts.basis(admin).await?),
            None => Issuer::Server,
        };
        let stored = Granted::with_grant(invite, code_grant(None, issuer));
        match self.env.put(&stored, Expect::Absent).await? {
            Put::Done { .. } => Ok(rest::MadeInvite { code, invite: entry(stored.record) }),
            Put::Conflict { .. } => Err(Error::Retry),
        }
    }

    /// Lists the usable invitations.
    pub async fn invites(&self) -> Result<rest::Invites, Error> {
        Ok(rest::Invites { invites: self.usable_invites().await?.into_iter().map(entry).collect() })
    }

    /// Errors: `NotFound`.
    pub async fn revoke_invite(&self, id: InviteId) -> Result<(), Error> {
        match self.env.records().get(Invite::key_of(id)).await? {
            Some(_) => Ok(self.env.records().delete(Invite::key_of(id)).await?),
            None => Err(Error::NotFound),
        }
    }

    /// Counts one use. Errors: `Forbidden`.
    pub(crate) async fn use_invite(&self, code: Option<&str>) -> Result<InviteId, Error> {
        let code_hash = secret::hash(code.unwrap_or_default());
        let id = id_of(&code_hash);
        let count_use = |stored: Option<Granted<Invite>>| async move {
            let mut invite = stored.filter(|invite| invite.record.code_hash == code_hash).ok_or(REFUSED)?;
            if !self.is_usable(&invite).await? {
                return Err(REFUSED);
            }
            invite.record.uses += 1;
            Ok((Some(invite), id))
        };
        rows::transact(self.env.records(), Invite::key_of(id), count_use).await
    }

    /// Refunds the use of a failed sign-up. A crash before this call loses that use.
    pub(crate) async fn refund_invite(&self, id: InviteId) -> Result<(), Error> {
        let return_use = |mut stored: Option<Granted<Invite>>| {
            stored.iter_mut().for_each(|invite| invite.record.uses = invite.record.uses.saturating_sub(1));
            std::future::ready(Ok((stored, ())))
        };
        rows::transact(self.env.records(), Invite::key_of(id), return_use).await
    }

    async fn is_usable(&self, stored: &Granted<Invite>) -> Result<bool, Error> {
        let Invite { created_by, created_at, expires_at, uses, uses_max, .. } = stored.record;
        let issuer = created_by.map_or(Issuer::Server, |user| Issuer::Admin(Basis { user, epoch: created_at }));
        Ok(self.env.now() <= expires_at
            && uses < uses_max
            && self.accounts.is_valid(&stored.grant.unwrap_or(code_grant(None, issuer))).await?)
    }

    /// Returns the usable invitations and deletes the others.
    async fn usable_invites(&self) -> Result<Vec<Invite>, Error> {
        let mut usable = Vec::new();
        for (invite, _) in self.env.records().list::<Granted<Invite>>(Range::all(Invite::partition(), 2 * INVITES_MAX)).await? {
            if self.is_usable(&invite).await? {
                usable.push(invite.record);
            } else {
                self.env.records().delete(Invite::key_of(invite.record.id)).await?;
            }
        }
        Ok(usable)
    }

    /// Whether the code of a sign-up invitation can still be used.
    pub async fn is_open_invite(&self, code: &str) -> Result<bool, Error> {
        let hash = secret::hash(code);
        match self.env.records().fetch::<Granted<Invite>>(Invite::key_of(id_of(&hash))).await? {
            Some((invite, _)) if invite.record.code_hash == hash => self.is_usable(&invite).await,
            _ => Ok(false),
        }
    }
}

pub(super) fn check_limits(uses: u32, days: u32) -> Result<(), Error> {
    if !(1..=USES_MAX).contains(&uses) {
        return Err(Error::Invalid(format!("`uses` must be between 1 and {USES_MAX}")));
    }
    if !(1..=DAYS_MAX).contains(&days) {
        return Err(Error::Invalid(format!("`days` must be between 1 and {DAYS_MAX}")));
    }
    Ok(())
}

pub(super) fn id_of(code_hash: &[u8; 32]) -> InviteId {
    let mut id = [0; 16];
    id.copy_from_slice(&code_hash[..16]);
    InviteId::from_bytes(id)
}

fn entry(invite: Invite) -> rest::InviteEntry {
    let Invite { id, note, created_at, expires_at, uses, uses_max, .. } = invite;
    rest::InviteEntry { id, note, created_at, expires_at, uses, uses_max }
}
