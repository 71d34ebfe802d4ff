//! The e-mail that invites an imported author to claim their account, and the record of its delivery.

use std::future::ready;

use schema::UserId;
use schema::error::RequestError;
use schema::record::{EmailOwner, Extended, ImportedAuthor, User, VerifiedEmail};
use schema::rest::PasswordResetCode;
use serde::{Deserialize, Serialize};
use store::{Expect, RecordsExt};

use super::Notifier;
use super::email::new_code;
use super::outbox::Mail;
use super::purpose::Purpose;
use crate::mail::SendError;
use crate::platform::rows;

pub(crate) type StoredAuthor = Extended<ImportedAuthor, ClaimDelivery>;

/// The state of an author's invitation. With neither field set, it was sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimDelivery {
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub queued: bool,
    /// Why the last attempt failed, unless the mail server only deferred it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl ClaimDelivery {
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
        Ok(rows::get::<StoredAuthor>(&self.host, ImportedAuthor::key_of(user)).await?.as_ref().and_then(queued_expiry))
    }

    /// Stores the result of an attempt, if the mail is an author's current invitation.
    pub(super) async fn record_claim(&self, mail: &Mail, failed: Option<&SendError>) -> Result<(), RequestError> {
        if mail.purpose != Purpose::Claim {
            return Ok(());
        }
        let change = |stored: Option<StoredAuthor>| {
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

fn queued_expiry(author: &StoredAuthor) -> Option<u64> {
    author.record.mailed.filter(|_| author.extra.queued).map(|(_, expires_at)| expires_at)
}

fn after_attempt(mut author: StoredAuthor, failed: Option<&SendError>) -> StoredAuthor {
    let error = failed.filter(|failed| !matches!(failed, SendError::Deferred)).map(|failed| failed.to_error().message);
    author.extra = ClaimDelivery { queued: failed.is_some_and(SendError::is_temporary), error };
    if matches!(failed, Some(SendError::Refused(_))) {
        // The next run invites the author again.
        author.record.mailed = None;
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
        let record = ImportedAuthor { user: UserId::SYSTEM, email: None, mailed: Some((crate::derive_cmid(&[b"code".as_slice()]), 7)) };
        let queued = StoredAuthor { record: record.clone(), extra: ClaimDelivery { queued: true, error: None } };
        assert_eq!(ImportedAuthor::decode_row(&queued.encode_row()).unwrap(), record, "as the released type reads it");
        let after = |failed: Option<SendError>| {
            let author = StoredAuthor::decode_row(&after_attempt(queued.clone(), failed.as_ref()).encode_row()).unwrap();
            (queued_expiry(&author), author.record.mailed.is_some(), author.extra.error.is_some(), author.extra.problem().is_some())
        };
        assert_eq!(after(None), (None, true, false, false));
        assert_eq!(after(Some(SendError::Deferred)), (Some(7), true, false, true));
        assert_eq!(after(Some(SendError::Unreachable)), (Some(7), true, true, true));
        assert_eq!(after(Some(SendError::Refused(ErrorCode::BadRequest.into()))), (None, false, true, true));
    }
}
