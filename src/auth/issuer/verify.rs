//! Verifies another system's JWT. The key determines the allowed algorithms, whatever the token's header says.

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Header, Validation};
use schema::ErrorCode;
use serde::Deserialize;
use serde_json::Value;

use super::remote::Remote;
use crate::auth::{Error, ExternalUser};

/// A JWK Set (RFC 7517). Entries are parsed one by one, so that an unknown key type does not invalidate the others.
#[derive(Deserialize)]
pub struct KeySet {
    keys: Vec<Value>,
}

impl KeySet {
    /// A published symmetric key is no secret, so it never matches.
    fn matching(&self, header: &Header) -> Vec<DecodingKey> {
        self.keys
            .iter()
            .filter(|key| key["use"] != "enc" && header.kid.as_deref().zip(key["kid"].as_str()).is_none_or(|(wanted, kid)| wanted == kid))
            .filter_map(|key| DecodingKey::from_jwk(&Jwk::deserialize(key).ok()?).ok())
            .filter(|key| key.family() != AlgorithmFamily::Hmac)
            .collect()
    }
}

/// What a token must claim. With an empty audience, it must have no `aud`.
#[derive(Clone, Copy)]
pub struct Expected<'a> {
    pub issuer: &'a str,
    pub audience: &'a str,
}

impl Expected<'_> {
    /// Reloads the key set if the token may be signed by a key that is newer than the cached set.
    pub async fn verify_remote(self, token: &str, remote: &Remote<KeySet>, url: &str) -> Result<Value, Error> {
        let header = jsonwebtoken::decode_header(token).map_err(|_| malformed())?;
        let keys = remote.get(url).await?.matching(&header);
        if let Some(claims) = self.try_keys(token, &keys)? {
            return Ok(claims);
        }
        let is_known_key = header.kid.is_some() && !keys.is_empty();
        if is_known_key || header.alg.family() == AlgorithmFamily::Hmac {
            return Err(wrong_signature());
        }
        let keys = remote.reload(url).await?.matching(&header);
        self.verify(token, &keys)
    }

    pub fn verify(self, token: &str, keys: &[DecodingKey]) -> Result<Value, Error> {
        self.try_keys(token, keys)?.ok_or_else(wrong_signature)
    }

    /// Returns `None` if none of the keys signed the token.
    fn try_keys(self, token: &str, keys: &[DecodingKey]) -> Result<Option<Value>, Error> {
        for key in keys {
            let error = match jsonwebtoken::decode::<Value>(token, key, &self.validation(key)) {
                Ok(data) if data.header.crit.is_some() => return Err(invalid("critical header extensions are not supported")),
                Ok(data) => return Ok(Some(data.claims)),
                Err(error) => error,
            };
            return Err(match error.kind() {
                ErrorKind::ExpiredSignature => Error::Refused(ErrorCode::TokenExpired, "the token has expired; get a new one".into()),
                ErrorKind::ImmatureSignature => invalid("`nbf` is in the future"),
                ErrorKind::InvalidIssuer => invalid("`iss` is not a configured issuer"),
                ErrorKind::InvalidAudience => invalid("`aud` does not match the configured audience"),
                ErrorKind::MissingRequiredClaim(claim) | ErrorKind::InvalidClaimFormat(claim) => {
                    invalid(&format!("`{claim}` is missing or has the wrong type"))
                }
                ErrorKind::Json(_) => malformed(),
                _ => continue,
            });
        }
        Ok(None)
    }

    fn validation(self, key: &DecodingKey) -> Validation {
        let mut validation = Validation::new_for_family(key.family());
        validation.validate_nbf = true;
        validation.leeway = 30;
        validation.set_issuer(&[self.issuer]);
        validation.set_required_spec_claims(&["exp", "iss"]);
        if !self.audience.is_empty() {
            validation.set_audience(&[self.audience]);
            validation.required_spec_claims.insert("aud".to_owned());
        }
        validation
    }
}

/// Reads the standard claims. Many applications send their numeric user id as `sub`.
pub fn user_of(issuer: &str, claims: &Value) -> Result<ExternalUser, Error> {
    let subject = match &claims["sub"] {
        Value::String(subject) if !subject.is_empty() => subject.clone(),
        Value::Number(subject) if !subject.is_f64() => subject.to_string(),
        _ => return Err(invalid("`sub` is missing or has the wrong type")),
    };
    let text = |claim: &str| claims[claim].as_str().map(str::to_owned);
    Ok(ExternalUser {
        issuer: issuer.to_owned(),
        subject,
        name: text("preferred_username").or_else(|| text("nickname")),
        display: text("name"),
    })
}

pub fn invalid(reason: &str) -> Error {
    Error::Refused(ErrorCode::Unauthenticated, format!("invalid token: {reason}"))
}

pub fn malformed() -> Error {
    invalid("expected a JWT that is signed with a supported algorithm")
}

fn wrong_signature() -> Error {
    invalid("the signature matches none of the issuer's keys")
}
