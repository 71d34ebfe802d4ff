//! The issuers whose JWTs can be exchanged for access tokens.

use jsonwebtoken::DecodingKey;
use serde_json::Value;

use super::remote::Remote;
use super::settings::{IssuerSettings, JwtSettings};
use super::verify::{Expected, KeySet, invalid, malformed, user_of};
use crate::auth::{Error, ExternalUser};

pub struct JwtIssuers(Vec<Issuer>);

struct Issuer {
    settings: IssuerSettings,
    /// Empty if the keys come from a JWKS URL.
    keys: Vec<DecodingKey>,
    key_set: Remote<KeySet>,
}

impl JwtIssuers {
    /// Makes no request, so a node starts while an issuer is down.
    pub fn new(settings: &JwtSettings, client: &reqwest::Client) -> Self {
        let issuer = |settings: IssuerSettings| Issuer {
            keys: settings.static_keys().unwrap_or_default(),
            key_set: Remote::new(client.clone()),
            settings,
        };
        Self(settings.all().into_iter().map(issuer).collect())
    }

    /// Like `verify_with_workspace`, for issuers without a workspace claim.
    pub async fn verify(&self, token: &str) -> Result<ExternalUser, Error> {
        Ok(self.verify_with_workspace(token).await?.0)
    }

    /// Returns the user, and the value of the issuer's workspace claim if it has one.
    ///
    /// Several entries may name one issuer, for example while its secret is rotated. Any of them can accept the token.
    pub async fn verify_with_workspace(&self, token: &str) -> Result<(ExternalUser, Option<String>), Error> {
        if self.0.is_empty() {
            return Err(invalid("no issuer is configured; set `jwt.issuer` and its key"));
        }
        let token = token.trim();
        let unverified: Value = jsonwebtoken::dangerous::insecure_decode_claims(token).map_err(|_| malformed())?;
        let mut first_error = None;
        for issuer in &self.0 {
            if unverified["iss"] != issuer.settings.issuer {
                continue;
            }
            match issuer.verify(token).await {
                Ok(claims) => return Ok((user_of(&issuer.settings.issuer, &claims)?, issuer.workspace(&claims)?)),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(first_error.unwrap_or_else(|| invalid("`iss` is not a configured issuer")))
    }
}

impl Issuer {
    fn workspace(&self, claims: &Value) -> Result<Option<String>, Error> {
        let claim = &self.settings.workspace_claim;
        match &claims[claim.as_str()] {
            _ if claim.is_empty() => Ok(None),
            Value::String(name) if !name.is_empty() => Ok(Some(name.clone())),
            Value::Number(name) if !name.is_f64() => Ok(Some(name.to_string())),
            _ => Err(invalid(&format!("`{claim}` is missing or has the wrong type"))),
        }
    }

    async fn verify(&self, token: &str) -> Result<Value, Error> {
        let IssuerSettings { issuer, audience, jwks_url, .. } = &self.settings;
        let expected = Expected { issuer, audience };
        if jwks_url.is_empty() { expected.verify(token, &self.keys) } else { expected.verify_remote(token, &self.key_set, jwks_url).await }
    }
}
