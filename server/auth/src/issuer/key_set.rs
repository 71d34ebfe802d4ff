//! An issuer's published keys.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{AlgorithmFamily, DecodingKey};
use serde::Deserialize;
use serde_json::Value;

use super::discovery::TENANT;

#[derive(Deserialize)]
#[serde(try_from = "Document")]
pub(crate) struct KeySet(Vec<Key>);

struct Key {
    id: Option<String>,
    /// Entra restricts some of the keys in its shared set to one tenant.
    issuer: Option<String>,
    key: DecodingKey,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Document {
    /// RFC 7517. Entries are parsed one by one, so that an unknown key type does not invalidate the others.
    Jwks { keys: Vec<Value> },
    /// X.509 certificates by key id, as Firebase publishes them.
    Certificates(BTreeMap<String, String>),
}

impl TryFrom<Document> for KeySet {
    type Error = jsonwebtoken::errors::Error;

    fn try_from(document: Document) -> Result<Self, Self::Error> {
        let certified =
            |(id, pem): (String, String)| Ok(Key { id: Some(id), issuer: None, key: DecodingKey::from_rsa_pem(pem.as_bytes())? });
        match document {
            Document::Jwks { keys } => Ok(Self(keys.iter().filter_map(parse_jwk).collect())),
            Document::Certificates(certificates) => certificates.into_iter().map(certified).collect::<Result<_, _>>().map(Self),
        }
    }
}

impl KeySet {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// `tenant` is the one that a token from a multi-tenant issuer claims.
    pub fn matching(&self, id: Option<&str>, tenant: Option<&str>) -> Vec<DecodingKey> {
        let has_id = |key: &&Key| id.zip(key.id.as_deref()).is_none_or(|(wanted, id)| wanted == id);
        let covers = |issuer: &str, tenant: &str| issuer.split('/').any(|segment| segment == TENANT || segment == tenant);
        let may_sign = |key: &&Key| key.issuer.as_deref().zip(tenant).is_none_or(|(issuer, tenant)| covers(issuer, tenant));
        self.0.iter().filter(has_id).filter(may_sign).map(|key| key.key.clone()).collect()
    }
}

/// Accepts either Base64 alphabet, padding, and the leading zero that Java adds. A published symmetric key is no secret, so it is ignored.
fn parse_jwk(published: &Value) -> Option<Key> {
    let mut jwk = published.clone();
    for name in ["n", "e", "x", "y"] {
        let Some(text) = published[name].as_str() else { continue };
        let bytes = URL_SAFE_NO_PAD.decode(text.trim_end_matches('=').replace('+', "-").replace('/', "_")).ok()?;
        // Coordinates have a fixed, even length.
        let excess = if matches!(name, "n" | "e") { bytes.len() } else { bytes.len() % 2 };
        jwk[name] = URL_SAFE_NO_PAD.encode(&bytes[bytes.iter().take(excess).take_while(|byte| **byte == 0).count()..]).into();
    }
    let key = DecodingKey::from_jwk(&Jwk::deserialize(&jwk).ok()?).ok().filter(|key| key.family() != AlgorithmFamily::Hmac)?;
    let text = |name: &str| jwk[name].as_str().map(str::to_owned);
    (jwk["use"] != "enc").then(|| Key { id: text("kid"), issuer: text("issuer"), key })
}
