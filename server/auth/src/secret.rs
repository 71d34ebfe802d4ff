//! Random 256-bit secrets in text form, and the hashes that are stored in their place.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use sha2::{Digest, Sha256};
use uuid::Uuid;

use crate::Error;

/// Returns a random secret of 43 characters.
pub fn generate() -> Result<String, Error> {
    Ok(URL_SAFE_NO_PAD.encode(salt()?))
}

/// A URL-safe secret that starts with the id under which its hash is stored.
pub(crate) fn generate_scoped(prefix: &str, scope: Uuid) -> Result<String, Error> {
    Ok(format!("{prefix}{}", URL_SAFE_NO_PAD.encode([scope.as_bytes().as_slice(), &salt()?].concat())))
}

/// Returns the id in a secret from `generate_scoped`.
pub fn scope_of(prefix: &str, secret: &str) -> Option<Uuid> {
    URL_SAFE_NO_PAD.decode(secret.strip_prefix(prefix)?).ok()?.first_chunk().copied().map(Uuid::from_bytes)
}

/// Derives a secret deterministically from a token and a salt.
pub fn derive(token: &str, salt: &[u8; 32]) -> String {
    let hash = Sha256::new_with_prefix(b"hubbub refresh successor").chain_update(salt).chain_update(token);
    URL_SAFE_NO_PAD.encode(hash.finalize())
}

/// 32 random bytes.
pub fn salt() -> Result<[u8; 32], Error> {
    let mut bytes = [0; 32];
    aws_lc_rs::rand::fill(&mut bytes).map_err(|_| Error::Internal("random number generator failed"))?;
    Ok(bytes)
}

/// The hash is unsalted, because 256 random bits cannot be guessed.
pub fn hash(secret: impl AsRef<[u8]>) -> [u8; 32] {
    Sha256::digest(secret).into()
}
