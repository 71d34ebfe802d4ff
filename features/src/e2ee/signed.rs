//! Pure. Signed key objects as JSON text. The server collects their signatures and verifies none.

use std::collections::BTreeMap;

use schema::ErrorCode;
use schema::error::RequestError;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::check_bytes;

pub const BYTES_MAX: usize = 8 << 10;

#[derive(Serialize, Deserialize)]
struct Signed {
    keys: BTreeMap<String, String>,
    /// By signer, then by signing key.
    #[serde(default)]
    signatures: BTreeMap<String, BTreeMap<String, String>>,
    #[serde(flatten)]
    other: Map<String, Value>,
}

fn parse(field: &str, text: &str) -> Result<Signed, RequestError> {
    check_bytes(field, text, BYTES_MAX)?;
    serde_json::from_str(text)
        .map_err(|_| RequestError::new(ErrorCode::BadRequest, format!("`{field}` must be a JSON object with `keys` and `signatures`")))
}

pub fn check(field: &str, text: &str) -> Result<(), RequestError> {
    parse(field, text).map(drop)
}

/// `stored` with the signatures of `update` added. Errors: `IdConflict` if their keys differ.
pub fn merge(stored: &str, update: &str) -> Result<String, RequestError> {
    let mut merged = parse("keys", stored)?;
    let update = parse("signed", update)?;
    if merged.keys != update.keys {
        return Err(RequestError::new(ErrorCode::IdConflict, "different keys are already published; query them"));
    }
    let before = merged.signatures.clone();
    for (signer, signatures) in update.signatures {
        merged.signatures.entry(signer).or_default().extend(signatures);
    }
    if merged.signatures == before {
        return Ok(stored.to_owned());
    }
    let text = serde_json::to_string(&merged).ok().filter(|text| text.len() <= BYTES_MAX);
    text.ok_or_else(|| RequestError::new(ErrorCode::QuotaExceeded, "this key has too many signatures"))
}
