//! What a queued e-mail is for, which decides its priority and whether it is still worth sending.

use schema::error::RequestError;
use schema::record::{Granted, Invite, InviteLink, PasswordReset};
use schema::{InviteId, RoomId, UserId};
use serde::{Deserialize, Serialize};

use super::Notifier;
use super::outbox::Mail;
use crate::mail::Priority;
use crate::platform::{credentials, rows};

/// A stored format.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Purpose {
    Notice,
    Verification,
    Reset,
    /// Without a workspace, an invitation to sign up.
    Invitation {
        workspace: Option<RoomId>,
        id: InviteId,
    },
    Claim,
}

impl Purpose {
    pub fn priority(self) -> Priority {
        if matches!(self, Self::Claim | Self::Invitation { .. }) { Priority::Bulk } else { Priority::Urgent }
    }
}

impl Notifier {
    /// Whether the account remains, and the mail's link is neither used, replaced nor revoked.
    pub(super) async fn is_current(&self, mail: &Mail) -> Result<bool, RequestError> {
        if self.host.is_erased(mail.user).await? || (mail.purpose != Purpose::Notice && self.host.is_disabled(mail.user).await?) {
            return Ok(false);
        }
        Ok(self.link_expiry(mail.user, mail.purpose).await? == Some(mail.expires_at))
    }

    /// The expiry of the link that now serves the purpose, if there is one.
    pub(super) async fn link_expiry(&self, user: UserId, purpose: Purpose) -> Result<Option<u64>, RequestError> {
        let host = &self.host;
        Ok(match purpose {
            Purpose::Notice => Some(u64::MAX),
            Purpose::Verification => self.account(user).await?.pending_email.map(|pending| pending.expires_at),
            Purpose::Reset => {
                let Some(reset) = rows::get::<Granted<PasswordReset>>(host, PasswordReset::key_of(user)).await? else { return Ok(None) };
                let Some(grant) = reset.grant else { return Ok(Some(reset.record.expires_at)) };
                credentials::is_valid(host.records(), &grant).await?.then_some(reset.record.expires_at)
            }
            Purpose::Invitation { workspace: Some(workspace), id } => {
                let link = rows::get::<InviteLink>(host, InviteLink::key_of(workspace, id)).await?;
                link.filter(|link| !link.is_used_up()).map(|link| link.expires_at)
            }
            Purpose::Invitation { workspace: None, id } => {
                let invite = rows::get::<Invite>(host, Invite::key_of(id)).await?;
                invite.filter(|invite| invite.uses < invite.uses_max).map(|invite| invite.expires_at)
            }
            Purpose::Claim => self.queued_claim_expiry(user).await?,
        })
    }
}
