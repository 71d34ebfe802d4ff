//! The set-up link, with which the operator of a new installation signs up as its first administrator.
//!
//! Its code is an expiry time and an HMAC (RFC 2104) of that time, keyed by a signing key. Every node can therefore verify it, and
//! nothing is stored. It works once, because the claim `FIRST_USER` can be won only once.

use aws_lc_rs::{constant_time, hmac};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schema::record::{SigningKey, Username};
use schema::rest::ServerSettings;
use store::{Expect, Records, RecordsExt};

use super::SignIn;
use crate::accounts::claims::FIRST_USER;
use crate::tokens::keys;
use crate::{Error, secret};

/// How long a set-up code is valid.
pub const SETUP_CODE_MS: u64 = 3_600_000;
pub(super) const REFUSED: Error =
    Error::Forbidden("this set-up link is wrong, expired or already used; take the newest one from the server's log");
const PREFIX: &str = "setup_";
const TAG_BYTES: usize = 16;
const SETUP_CLOSED: &str = "!setup-closed";

pub(super) fn is_setup_code(code: &str) -> bool {
    code.starts_with(PREFIX)
}

fn sign(key: &SigningKey, expires_at: u64) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, &secret::hash([b"hubbub set-up link".as_slice(), &key.pkcs8].concat()));
    let time = expires_at.to_be_bytes();
    let tag = hmac::sign(&key, &time);
    format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode([time.as_slice(), &tag.as_ref()[..TAG_BYTES]].concat()))
}

/// The time that the code claims, whether or not it is authentic.
fn expiry_of(code: &str) -> Option<u64> {
    let bytes = URL_SAFE_NO_PAD.decode(code.strip_prefix(PREFIX)?).ok()?;
    bytes.first_chunk().copied().map(u64::from_be_bytes)
}

/// Gives a new installation the settings that an existing one cannot get without its administrator's consent. It must precede
/// `Auth::start`, which creates the first signing key: its absence is what marks an installation as new.
pub async fn store_initial_settings(records: &dyn Records, now: u64) -> Result<(), Error> {
    if keys::load(records, now).await?.is_empty() {
        let settings = ServerSettings { require_recent_sign_in: true, ..ServerSettings::default() };
        records.store(&settings, Expect::Absent).await?;
    }
    Ok(())
}

impl SignIn {
    /// Whether the installation awaits its first administrator. One with an API key or an issuer does not: it may never get one, and
    /// its log must not offer that role for ever.
    pub async fn is_setup_required(&self) -> Result<bool, Error> {
        Ok(!self.has_issuer() && self.is_setup_pending().await?)
    }

    /// Whether there has been no administrator, API key or user of an issuer.
    pub async fn is_setup_pending(&self) -> Result<bool, Error> {
        if self.env.has_marker(SETUP_CLOSED).await? {
            return Ok(false);
        }
        match self.env.records().fetch::<Username>(Username::key_of(FIRST_USER)).await? {
            // Only an interrupted set-up leaves a claim without a user. An erased account keeps an anonymous row.
            Some((claim, _)) => Ok(self.accounts.user(claim.user).await?.is_none()),
            None => Ok(true),
        }
    }

    /// Permanently invalidates all set-up codes.
    pub async fn close_setup(&self) -> Result<(), Error> {
        if self.env.has_marker(SETUP_CLOSED).await? {
            return Ok(());
        }
        self.env.set_marker(SETUP_CLOSED).await
    }

    /// A new code for a sign-up's `invite`, or `None` unless set-up is required.
    pub async fn setup_code(&self) -> Result<Option<String>, Error> {
        if !self.is_setup_required().await? {
            return Ok(None);
        }
        let now = self.env.now();
        let keys = keys::load(self.env.records(), now).await?;
        let key = keys.iter().find(|key| key.retired_at.is_none()).ok_or(Error::Retry)?;
        Ok(Some(sign(key, now + SETUP_CODE_MS)))
    }

    /// Reads the keys from the store, because nodes that start together each create one. Errors: `Forbidden`.
    pub(super) async fn check_setup_code(&self, code: &str) -> Result<(), Error> {
        let now = self.env.now();
        let expires_at = expiry_of(code).filter(|expires_at| now <= *expires_at).ok_or(REFUSED)?;
        let is_signer =
            |key: &SigningKey| constant_time::verify_slices_are_equal(sign(key, expires_at).as_bytes(), code.as_bytes()).is_ok();
        let is_authentic = keys::load(self.env.records(), now).await?.iter().any(is_signer);
        if is_authentic && self.is_setup_required().await? { Ok(()) } else { Err(REFUSED) }
    }
}
