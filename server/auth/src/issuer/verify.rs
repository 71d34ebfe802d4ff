//! Verifies another system's JWT. The key determines the allowed algorithms, whatever the token's header says.

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{AlgorithmFamily, DecodingKey, Validation};
use schema::ErrorCode;
use serde_json::Value;

use super::key_set::KeySet;
use super::remote::{LEEWAY, Remote};
use super::rules::{ClaimRules, other_display};
use crate::{Error, ExternalUser};

/// What a token must claim. With an empty audience, it must have no `aud`.
#[derive(Clone, Copy)]
pub struct Expected<'a> {
    pub issuer: &'a str,
    pub audience: &'a str,
    /// Set for a multi-tenant issuer.
    pub tenant: Option<&'a str>,
}

impl Expected<'_> {
    /// Reloads the key set if the token may be signed by a key that is newer than the cached set.
    pub(crate) async fn verify_remote(self, token: &str, remote: &Remote<KeySet>, url: &str) -> Result<Value, Error> {
        let header = jsonwebtoken::decode_header(token).map_err(|_| malformed())?;
        let keys = remote.get(url).await?.matching(header.kid.as_deref(), self.tenant);
        if let Some(claims) = self.try_keys(token, &keys)? {
            return Ok(claims);
        }
        let is_known_key = header.kid.is_some() && !keys.is_empty();
        if is_known_key || header.alg.family() == AlgorithmFamily::Hmac {
            return Err(wrong_signature());
        }
        let keys = remote.reload(url).await?.matching(header.kid.as_deref(), self.tenant);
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
                ErrorKind::ExpiredSignature => Error::refused(ErrorCode::TokenExpired, "the token has expired; get a new one".into()),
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
        validation.leeway = LEEWAY.as_secs();
        validation.set_issuer(&[self.issuer]);
        validation.set_required_spec_claims(&["exp", "iss"]);
        if !self.audience.is_empty() {
            validation.set_audience(&[self.audience]);
            validation.required_spec_claims.insert("aud".to_owned());
        }
        validation
    }
}

/// A user whom an issuer has authenticated, and whom its rules admit.
pub struct AuthenticatedUser {
    pub user: ExternalUser,
    /// The verified address, if it is to be stored with a new account.
    pub email: Option<String>,
    /// For a new account only, because the user may be able to edit these claims.
    other_display: Option<String>,
    expires_at_s: u64,
    pub(super) workspace_member: Option<bool>,
    pub(super) push_days: Option<crate::PushDays>,
    pub(super) claiming_email: Option<String>,
}

impl AuthenticatedUser {
    /// Many applications send their numeric user id as `sub`.
    pub(super) fn of(issuer: &str, rules: &ClaimRules, claims: &Value, email: Option<String>) -> Result<Self, Error> {
        let subject = match &claims["sub"] {
            Value::String(subject) if !subject.is_empty() => subject.clone(),
            Value::Number(subject) if !subject.is_f64() => subject.to_string(),
            _ => return Err(invalid("`sub` is missing or has the wrong type")),
        };
        let user = ExternalUser { issuer: issuer.to_owned(), subject, name: rules.username(claims), display: rules.display(claims) };
        // RFC 7519, 2: a date may have a fraction.
        let expires_at_s = claims["exp"].as_f64().map_or(0, |exp| exp as u64);
        Ok(Self {
            user,
            email,
            other_display: other_display(claims),
            expires_at_s,
            workspace_member: None,
            push_days: None,
            claiming_email: None,
        })
    }

    /// The token's `exp`, or 0 if the issuer sent none.
    pub fn expires_at_s(&self) -> u64 {
        self.expires_at_s
    }

    /// Whether the user is to be a member of their tenant's workspace, if the token says so.
    pub fn workspace_member(&self) -> Option<bool> {
        self.workspace_member
    }

    /// How long the device's pushes outlast this exchange, if the token says so.
    pub fn push_days(&self) -> Option<crate::PushDays> {
        self.push_days
    }

    /// The address, if it is proved well enough to claim an imported account.
    pub fn claiming_email(&self) -> Option<&str> {
        self.claiming_email.as_deref()
    }

    pub fn for_new_account(&self) -> ExternalUser {
        ExternalUser { display: self.user.display.clone().or_else(|| self.other_display.clone()), ..self.user.clone() }
    }
}

pub fn invalid(reason: &str) -> Error {
    Error::refused(ErrorCode::Unauthenticated, format!("invalid token: {reason}"))
}

pub fn malformed() -> Error {
    invalid("expected a JWT that is signed with a supported algorithm")
}

fn wrong_signature() -> Error {
    invalid("the signature matches none of the issuer's keys")
}
