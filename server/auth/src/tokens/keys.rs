//! Stored signing keys. The first is created at start-up, a command or a restore rotates them, and each is deleted once all its
//! tokens have expired.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use schema::ErrorCode;
use schema::record::{Installation, Restored, SigningKey};
use schema::rest::{JsonWebKey, JsonWebKeySet};
use store::{Expect, Put, Range, Records, RecordsExt};

use super::token::Keyring;
use super::{Tokens, token};
use crate::Error;

/// Far more than needed, because rotating faster than tokens expire is pointless.
const KEYS_MAX: usize = 64;
/// How long a retired key still verifies tokens.
const RETIRED_MS: u64 = (token::LIFE_S + token::LEEWAY_S + 60) * 1000;

pub(super) async fn load_or_create(records: &dyn Records, issuer: &str, now: u64) -> Result<Keyring, Error> {
    let mut keys = load(records, now).await?;
    if keys.iter().all(|key| key.retired_at.is_some()) {
        let key = token::generate_key(now)?;
        put(records, &key, Expect::Absent).await?;
        keys.push(key);
    }
    Keyring::new(&keys, issuer)
}

/// Loads the keys, except those retired so long ago that all their tokens have expired.
pub(crate) async fn load(records: &dyn Records, now: u64) -> Result<Vec<SigningKey>, Error> {
    let rows = records.list::<SigningKey>(Range::all(SigningKey::partition(), KEYS_MAX)).await?;
    let is_needed = |key: &SigningKey| key.retired_at.is_none_or(|at| now <= at + RETIRED_MS);
    Ok(rows.into_iter().map(|(key, _)| key).filter(is_needed).collect())
}

async fn put(records: &dyn Records, key: &SigningKey, expect: Expect) -> Result<(), Error> {
    match records.store(key, expect).await? {
        Put::Done { .. } => Ok(()),
        Put::Conflict { .. } => Err(Error::Retry),
    }
}

/// The key is the newest even if another clock was ahead.
fn generate_newest(old: &[(SigningKey, u64)], now: u64) -> Result<SigningKey, Error> {
    let newest = old.iter().map(|(key, _)| key.created_at).max().unwrap_or(0);
    token::generate_key(now.max(newest + 1))
}

impl Tokens {
    /// Creates a new signing key and returns its `kid`. The old keys verify until their tokens have expired.
    pub async fn rotate_keys(&self) -> Result<String, Error> {
        // Expired keys must not count against the limit, and without a running node nothing else deletes them.
        self.reload_keys().await?;
        let now = self.env.now();
        let old = self.env.records().list::<SigningKey>(Range::all(SigningKey::partition(), KEYS_MAX)).await?;
        if old.len() >= KEYS_MAX - 1 {
            return Err(Error::refused(ErrorCode::Busy, "there are too many signing keys; retry when the oldest have expired".into()));
        }
        // Stored first, so that a crash leaves two signing keys rather than none.
        let key = generate_newest(&old, now)?;
        put(self.env.records(), &key, Expect::Absent).await?;
        for (old, version) in old {
            if old.retired_at.is_none_or(|at| at > now) {
                put(self.env.records(), &SigningKey { retired_at: Some(now), ..old }, Expect::Version(version)).await?;
            }
        }
        self.reload_keys().await?;
        Ok(key.kid)
    }

    /// Gives restored data a signing key of its own, once, because the original installation may still accept the keys in the backup.
    ///
    /// It must run before anything is signed. Nodes may run it concurrently, and all end up with the same key.
    pub async fn replace_inherited_keys(&self) -> Result<(), Error> {
        if self.env.records().get(Restored::key_of()).await?.is_none() {
            return Ok(());
        }
        let installation = self.env.records().fetch::<Installation>(Installation::key_of()).await?;
        let (installation, _) = installation.ok_or(Error::Internal("the installation record is missing"))?;
        let (_, random_half) = installation.id.0.as_u64_pair();
        let kid = format!("{random_half:016x}");
        // The key itself is no proof, because a later rotation deletes it.
        let marker = format!("!own-key-{kid}");
        if !self.env.has_marker(&marker).await? {
            self.add_own_key(kid).await?;
            self.env.set_marker(&marker).await?;
        }
        self.load_keys().await
    }

    /// A write conflicts only if another node or an interrupted start has made the same change.
    async fn add_own_key(&self, kid: String) -> Result<(), Error> {
        self.reload_keys().await?;
        let now = self.env.now();
        let mut old = self.env.records().list::<SigningKey>(Range::all(SigningKey::partition(), KEYS_MAX)).await?;
        old.retain(|(key, _)| key.kid != kid);
        if old.len() >= KEYS_MAX {
            return Err(Error::refused(ErrorCode::Busy, "the backup has too many signing keys; retry when its oldest have expired".into()));
        }
        self.env.records().store(&SigningKey { kid, ..generate_newest(&old, now)? }, Expect::Absent).await?;
        // Unlike a rotation on request, a restore must not end the viewer tokens from before it.
        let retired_at = Some(now + u64::from(Self::VIEWER_TOKEN_MAX_S) * 1000);
        for (key, version) in old.into_iter().filter(|(key, _)| key.retired_at.is_none()) {
            self.env.records().store(&SigningKey { retired_at, ..key }, Expect::Version(version)).await?;
        }
        Ok(())
    }

    /// The public keys (RFC 8037). They are read from the store, so a rotation on another node shows at once.
    pub async fn public_keys(&self) -> Result<JsonWebKeySet, Error> {
        let mut keys = Vec::new();
        for key in load(self.env.records(), self.env.now()).await? {
            let pair = Ed25519KeyPair::from_pkcs8(&key.pkcs8).map_err(|_| Error::Internal("a signing key cannot be read"))?;
            let x = URL_SAFE_NO_PAD.encode(pair.public_key());
            keys.push(JsonWebKey { kty: "OKP".into(), crv: "Ed25519".into(), alg: "EdDSA".into(), r#use: "sig".into(), kid: key.kid, x });
        }
        Ok(JsonWebKeySet { keys })
    }

    /// The id of the current signing key.
    pub fn kid(&self) -> String {
        self.keys.load().kid().to_owned()
    }

    async fn load_keys(&self) -> Result<(), Error> {
        self.keys.store(load_or_create(self.env.records(), &self.config.issuer, self.env.now()).await?.into());
        Ok(())
    }

    /// Loads the changes made by other nodes or commands, and deletes expired keys.
    pub(super) async fn reload_keys(&self) -> Result<(), Error> {
        self.load_keys().await?;
        let now = self.env.expiry_time();
        for (key, _) in self.env.records().list::<SigningKey>(Range::all(SigningKey::partition(), KEYS_MAX)).await? {
            if key.retired_at.is_some_and(|at| now > at + RETIRED_MS) {
                self.env.records().delete(SigningKey::key_of(&key.kid)).await?;
            }
        }
        Ok(())
    }
}
