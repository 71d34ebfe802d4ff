//! The e-mail that invites an imported author to claim their account, and the record of its delivery.

use std::future::ready;

use schema::UserId;
use schema::error::RequestError;
use schema::record::{EmailOwner, ImportedAuthor, User, VerifiedEmail};
use schema::rest::PasswordResetCode;
use serde::{Deserialize, Serialize};
use store::{Expect, RecordsExt};

use super::Notifier;
use super::email::new_code;
use super::outbox::Mail;
use super::purpose::Purpose;
use crate::mail::SendError;
use crate::platform::rows;

/// The state of an author's invitation. With neither field set, it was sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimDelivery {
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub queued: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl ClaimDelivery {
    pub fn of(author: &ImportedAuthor) -> Self {
        Self { queued: author.queued, error: author.error.clone() }
    }

    /// Why the e-mail has not been sent.
    pub fn problem(&self) -> Option<String> {
        match (&self.error, self.queued) {
            (Some(error), true) => Some(format!("{error}; the e-mail is queued for a retry")),
            (None, true) => Some("the e-mail is queued, and will be sent in its turn".to_owned()),
            (error, false) => error.clone(),
        }
    }
}

impl Notifier {
    /// The author's row must already be marked as queued, with this code.
    pub(crate) async fn queue_claim(&self, user: &User, address: &str, claim: &PasswordResetCode) -> Result<(), RequestError> {
        let text = format!("Your conversations have moved to Hubbub, where you are @{}. The link works once, for seven days.", user.name);
        let letter = self.link_letter("Your Hubbub account is ready", text, "Claim your account", &format!("/reset#{}", claim.code));
        self.queue_mail(self.mail(user.id, Purpose::Claim, claim.expires_at, address, &letter)?).await
    }

    pub(super) async fn queued_claim_expiry(&self, user: UserId) -> Result<Option<u64>, RequestError> {
        Ok(rows::get::<ImportedAuthor>(&self.host, ImportedAuthor::key_of(user)).await?.as_ref().and_then(queued_expiry))
    }

    /// Stores the result of an attempt, if the mail is an author's current invitation.
    pub(super) async fn record_claim(&self, mail: &Mail, failed: Option<&SendError>) -> Result<(), RequestError> {
        if mail.purpose != Purpose::Claim {
            return Ok(());
        }
        let change = |stored: Option<ImportedAuthor>| {
            let current = stored.filter(|author| queued_expiry(author) == Some(mail.expires_at));
            ready(Ok::<_, RequestError>((current.map(|author| after_attempt(author, failed)), ())))
        };
        rows::transact(self.host.records(), ImportedAuthor::key_of(mail.user), change).await
    }

    /// Using the e-mailed link verifies the address. Another account that has verified it stays its owner.
    pub(crate) async fn confirm_claim(&self, user: UserId, address: &str) -> Result<(), RequestError> {
        let stored = self.update(user, |account| {
            account.email.get_or_insert_with(|| VerifiedEmail { address: address.to_owned(), unsubscribe_code: new_code(user, &[]) });
            Ok(())
        });
        if stored.await?.email.is_some_and(|email| email.address == address) {
            self.host.records().store(&EmailOwner { address: address.to_owned(), user }, Expect::Absent).await?;
        }
        Ok(())
    }
}

fn queued_expiry(author: &ImportedAuthor) -> Option<u64> {
    author.mailed.filter(|_| author.queued).map(|(_, expires_at)| expires_at)
}

fn after_attempt(mut author: ImportedAuthor, failed: Option<&SendError>) -> ImportedAuthor {
    author.error = failed.filter(|failed| !matches!(failed, SendError::Deferred)).map(|failed| failed.to_error().message);
    author.queued = failed.is_some_and(SendError::is_temporary);
    if matches!(failed, Some(SendError::Refused(_))) {
        // The next run invites the author again.
        author.mailed = None;
    }
    author
}

#[cfg(test)]
mod tests {
    use schema::ErrorCode;
    use schema::record::Record;

    use super::*;

    #[test]
    fn an_invitation_stays_queued_until_it_is_sent_or_refused() {
        let mailed = Some((crate::derive_cmid(&[b"code".as_slice()]), 7));
        let queued = ImportedAuthor { mailed, queued: true, ..ImportedAuthor::default() };
        let after = |failed: Option<SendError>| {
            let author = ImportedAuthor::decode_row(&after_attempt(queued.clone(), failed.as_ref()).encode_row()).unwrap();
            (queued_expiry(&author), author.mailed.is_some(), author.error.is_some(), ClaimDelivery::of(&author).problem().is_some())
        };
        assert_eq!(after(None), (None, true, false, false));
        assert_eq!(after(Some(SendError::Deferred)), (Some(7), true, false, true));
        assert_eq!(after(Some(SendError::Unreachable)), (Some(7), true, true, true));
        assert_eq!(after(Some(SendError::Refused(ErrorCode::BadRequest.into()))), (None, false, true, true));
    }
}
