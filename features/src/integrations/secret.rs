//! Random secrets. Bearer secrets are stored as hashes; signing secrets are stored as they are, because signing needs them.

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use schema::error::RequestError;
use schema::{ErrorCode, IntegrationId};
use sha2::{Digest, Sha256};
use uuid::Uuid;

const SIGNING_PREFIX: &str = "whsec_";

fn random() -> Result<[u8; 32], RequestError> {
    let mut bytes = [0; 32];
    aws_lc_rs::rand::fill(&mut bytes).map_err(|_| ErrorCode::Internal)?;
    Ok(bytes)
}

pub fn bearer(prefix: &str) -> Result<String, RequestError> {
    Ok(format!("{prefix}{}", URL_SAFE_NO_PAD.encode(random()?)))
}

/// The id and the hash under which a bearer secret is stored.
pub fn identify(secret: &str) -> (IntegrationId, [u8; 32]) {
    let hash: [u8; 32] = Sha256::digest(secret).into();
    (IntegrationId(Uuid::new_v8(std::array::from_fn(|index| hash[index]))), hash)
}

pub fn signing() -> Result<String, RequestError> {
    Ok(format!("{SIGNING_PREFIX}{}", STANDARD.encode(random()?)))
}

/// A symmetric signature of Standard Webhooks 1.0. `None` if the secret is malformed.
pub fn sign(secret: &str, id: &str, timestamp_s: u64, body: &[u8]) -> Option<String> {
    let key = STANDARD.decode(secret.strip_prefix(SIGNING_PREFIX)?).ok()?;
    let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, &key));
    context.update(format!("{id}.{timestamp_s}.").as_bytes());
    context.update(body);
    Some(format!("v1,{}", STANDARD.encode(context.sign())))
}
