//! Users' e-mail addresses, and the e-mails that carry one link: verification, password reset and invitation.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use schema::error::RequestError;
use schema::record::{Basis, Ceiling, EmailOwner, Issuer, PasswordReset, PendingEmail, User, VerifiedEmail};
use schema::rest::{EmailStatus, PasswordResetCode};
use schema::{ErrorCode, InviteId, RoomId, UserId};
use sha2::{Digest, Sha256};
use store::{Expect, RecordsExt};

use super::purpose::Purpose;
use super::{Notifier, preferences};
use crate::mail::{Block, Email, Mailer, parse_address};
use crate::now_ms;
use crate::platform::credentials;

const VERIFY_TIMEOUT_MS: u64 = 24 * 3600 * 1000;
/// Ends the verification code, and then the unsubscribe code, of an address that cannot reset the password.
const NO_RECOVERY: &[u8] = b"n";

impl Notifier {
    /// Errors: `forbidden` if e-mail is not configured.
    pub fn mailer(&self) -> Result<&Mailer, RequestError> {
        self.config
            .mailer
            .as_ref()
            .ok_or_else(|| RequestError::new(ErrorCode::Forbidden, "this server sends no e-mail; an operator can set `mail.smtp_url`"))
    }

    pub async fn email_status(&self, user: UserId) -> Result<EmailStatus, RequestError> {
        let account = self.account(user).await?;
        let pending = account.pending_email.filter(|pending| now_ms() < pending.expires_at);
        let epoch = if pending.is_some() { credentials::basis(self.host.records(), user).await?.epoch } else { 0 };
        let pending = pending.filter(|pending| issued_at(pending) >= epoch);
        Ok(EmailStatus { verified: account.email.map(|email| email.address), pending: pending.map(|pending| pending.address) })
    }

    /// The current address stays in use until the new one is verified. The link ends with `basis`, which the caller must read before it
    /// checks the user's password. Only an address that was added under a `Full` ceiling can reset the password.
    pub async fn send_verification_on(&self, basis: Basis, ceiling: Ceiling, user: &User, address: &str) -> Result<(), RequestError> {
        // Only the code's hash is stored, so its holder cannot change the suffix.
        let mark: &[u8] = if ceiling == Ceiling::Full { &[] } else { NO_RECOVERY };
        let code = new_code(user.id, &[&basis.epoch.to_be_bytes(), mark].concat());
        let address = parse_address(address)?.to_string();
        let pending = PendingEmail { address, code_hash: hash(&code), expires_at: now_ms().max(basis.epoch) + VERIFY_TIMEOUT_MS };
        let stored = self.update(user.id, |account| {
            account.pending_email = Some(pending.clone());
            Ok(())
        });
        stored.await?;
        let text = format!("Confirm this address for the Hubbub account @{}. The link works for 24 hours.", user.name);
        let letter = self.link_letter("Verify your e-mail address", text, "Verify address", &format!("/email/verify#{code}"));
        self.send_mail(self.mail(user.id, Purpose::Verification, pending.expires_at, &pending.address, &letter)?).await
    }

    pub fn account_of_code(code: &str) -> Result<UserId, RequestError> {
        user_of(code)
    }

    pub async fn verify_email(&self, code: &str) -> Result<(), RequestError> {
        let user = user_of(code)?;
        let pending = self.account(user).await?.pending_email;
        let pending =
            pending.filter(|pending| pending.code_hash == hash(code) && now_ms() < pending.expires_at).ok_or_else(unknown_code)?;
        let suffix = suffix_of(code);
        // A code from release 0.2.0 has no suffix.
        let (epoch, mark) =
            suffix.split_first_chunk().map_or((issued_at(&pending), &[][..]), |(epoch, mark)| (u64::from_be_bytes(*epoch), mark));
        let basis = Basis { user, epoch };
        if !credentials::is_valid(self.host.records(), &credentials::code_grant(Some(basis), Issuer::Server)).await? {
            return Err(unknown_code());
        }
        self.release_address(user).await?;
        self.host.records().store(&EmailOwner { address: pending.address.clone(), user }, Expect::Any).await?;
        let verified = self.update(user, |account| {
            let PendingEmail { address, .. } = account.pending_email.take_if(|current| *current == pending).ok_or_else(unknown_code)?;
            account.email = Some(VerifiedEmail { address, unsubscribe_code: new_code(user, mark) });
            Ok(())
        });
        verified.await.map(drop)
    }

    /// Stores an address that an identity provider has verified, unless the account has one. It receives digests, but never identifies
    /// the account or resets its password.
    pub async fn adopt_email(&self, user: UserId, address: &str) -> Result<(), RequestError> {
        let address = parse_address(address)?.to_string();
        let adopted = self.update(user, |account| {
            account.email.get_or_insert_with(|| VerifiedEmail { address: address.clone(), unsubscribe_code: new_code(user, NO_RECOVERY) });
            Ok(())
        });
        adopted.await.map(drop)
    }

    pub async fn remove_email(&self, user: UserId) -> Result<(), RequestError> {
        self.release_address(user).await?;
        let removal = self.update(user, |account| {
            (account.email, account.pending_email) = (None, None);
            Ok(())
        });
        removal.await.map(drop)
    }

    pub async fn stop_digest(&self, code: &str) -> Result<(), RequestError> {
        let stopped = self.update(user_of(code)?, |account| {
            account.email.as_ref().filter(|email| hash(&email.unsubscribe_code) == hash(code)).ok_or_else(unknown_code)?;
            account.preferences.email_digest = false;
            Ok(())
        });
        let user = stopped.await?.user;
        self.host.signal_user(user, preferences::SIGNAL, "");
        Ok(())
    }

    /// The account that most recently verified the address.
    pub async fn address_owner(&self, address: &str) -> Result<Option<UserId>, RequestError> {
        Ok(self.host.records().fetch::<EmailOwner>(EmailOwner::key_of(address)).await?.map(|(owner, _)| owner.user))
    }

    /// The verified address, if it may receive reset links.
    pub async fn recovery_address(&self, user: UserId) -> Result<Option<String>, RequestError> {
        Ok(self.account(user).await?.email.filter(|email| suffix_of(&email.unsubscribe_code) != NO_RECOVERY).map(|email| email.address))
    }

    pub async fn queue_password_reset(&self, user: &User, address: &str, reset: &PasswordResetCode) -> Result<(), RequestError> {
        self.queue_mail(self.mail(user.id, Purpose::Reset, reset.expires_at, address, &self.reset_letter(user, &reset.code))?).await
    }

    pub(crate) fn reset_letter(&self, user: &User, code: &str) -> Email {
        let text = format!("A password reset was requested for the Hubbub account @{}. The link works once, for one hour.", user.name);
        self.link_letter("Reset your password", text, "Choose a new password", &format!("/reset#{code}"))
    }

    /// Retries while the link is usable. `workspace` is the id and name of the link's workspace, or `None` for a sign-up invitation.
    pub async fn mail_invitation(
        &self,
        by: &User,
        address: &str,
        workspace: Option<(RoomId, String)>,
        code: &str,
    ) -> Result<(), RequestError> {
        let id = hash(code).first_chunk().copied().map(InviteId::from_bytes).ok_or_else(unknown_code)?;
        let (workspace, name) = workspace.unzip();
        let purpose = Purpose::Invitation { workspace, id };
        let expires_at = self.link_expiry(by.id, purpose).await?.ok_or_else(unknown_code)?;
        self.send_mail(self.mail(by.id, purpose, expires_at, address, &self.invitation_letter(by, name.as_deref(), code))?).await
    }

    pub(crate) fn invitation_letter(&self, by: &User, workspace: Option<&str>, code: &str) -> Email {
        let (place, page) = workspace.map_or(("Hubbub", "signup"), |name| (name, "join"));
        let text = format!("{} (@{}) invited you to join {place}.", by.display, by.name);
        // Any user can choose those names, so they stay out of the subject.
        self.link_letter("You are invited to Hubbub", text, "Accept the invitation", &format!("/{page}#{code}"))
    }

    /// For a letter without a link. It is dropped if e-mail is not configured.
    pub async fn queue_notice(&self, user: UserId, address: &str, letter: &Email) -> Result<(), RequestError> {
        if self.config.mailer.is_none() {
            return Ok(());
        }
        self.queue_mail(self.mail(user, Purpose::Notice, u64::MAX, address, letter)?).await
    }

    /// Removes the verified address from the index, and cancels a reset link that was sent to it.
    pub(super) async fn release_address(&self, user: UserId) -> Result<(), RequestError> {
        let (records, Some(email)) = (self.host.records(), self.account(user).await?.email) else { return Ok(()) };
        if self.address_owner(&email.address).await? == Some(user) {
            records.delete(EmailOwner::key_of(&email.address)).await?;
        }
        let reset = records.fetch::<PasswordReset>(PasswordReset::key_of(user)).await?;
        if reset.is_some_and(|(reset, _)| reset.created_by == UserId::SYSTEM) {
            records.delete(PasswordReset::key_of(user)).await?;
        }
        Ok(())
    }

    pub(super) fn link(&self, label: &str, path: &str) -> Block {
        Block::Link { label: label.to_owned(), url: format!("{}{path}", self.config.public_url) }
    }

    pub(super) fn link_letter(&self, subject: &str, text: String, label: &str, path: &str) -> Email {
        let footer = Block::Text("If you did not expect this e-mail, you can ignore it.".into());
        Email { subject: subject.to_owned(), blocks: vec![Block::Text(text), self.link(label, path), footer], unsubscribe: None }
    }
}

/// The user's id, 160 random bits, and the suffix.
pub(super) fn new_code(user: UserId, suffix: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode([&user.as_bytes()[..], &rand::random::<[u8; 20]>(), suffix].concat())
}

fn suffix_of(code: &str) -> Vec<u8> {
    URL_SAFE_NO_PAD.decode(code).unwrap_or_default().get(36..).unwrap_or_default().to_vec()
}

fn issued_at(pending: &PendingEmail) -> u64 {
    pending.expires_at.saturating_sub(VERIFY_TIMEOUT_MS)
}

fn user_of(code: &str) -> Result<UserId, RequestError> {
    let bytes = URL_SAFE_NO_PAD.decode(code).unwrap_or_default();
    bytes.first_chunk().copied().map(UserId::from_bytes).ok_or_else(unknown_code)
}

fn hash(code: &str) -> Bytes {
    Bytes::copy_from_slice(&Sha256::digest(code))
}

fn unknown_code() -> RequestError {
    RequestError::new(ErrorCode::NotFound, "this link is invalid, used or expired")
}
