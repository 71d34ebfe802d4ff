//! The issuers whose JWTs can be exchanged for access tokens.

use jsonwebtoken::DecodingKey;
use schema::ErrorCode;
use serde_json::Value;

use super::key_set::KeySet;
use super::remote::Remote;
use super::settings::{IssuerSettings, JwtSettings};
use super::verify::{AuthenticatedUser, Expected, invalid, malformed};
use crate::{Error, PushDays};

const MEMBER_CLAIM: &str = "hubbub_workspace_member";
const PUSH_CLAIM: &str = "hubbub_push_days";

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

    /// Fails while the latest request for a key set did.
    pub fn check(&self) -> Result<(), String> {
        self.0.iter().try_for_each(|issuer| issuer.key_set.check())
    }

    pub async fn probe(client: reqwest::Client, jwks_url: &str) -> Result<(), String> {
        let is_empty = Remote::<KeySet>::new(client).probe(jwks_url, "").await?.is_empty();
        if is_empty {
            Err("jwks_url lists no signing key; if the issuer uses a shared secret, set `secret` instead".to_owned())
        } else {
            Ok(())
        }
    }

    /// Returns the user, and the value of the issuer's workspace claim if it has one.
    ///
    /// Several entries may name one issuer, for example while its secret is rotated. Any of them can accept the token.
    pub async fn identify(&self, token: &str) -> Result<(AuthenticatedUser, Option<String>), Error> {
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
                Ok(claims) => return Ok((issuer.user(&claims)?, issuer.workspace(&claims)?)),
                // This entry verified the token, so its reason is the relevant one.
                Err(error) if error.code() == ErrorCode::Forbidden => first_error = Some(error),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(first_error.unwrap_or_else(|| invalid("`iss` is not a configured issuer")))
    }
}

/// Some providers can issue custom claims only as text.
fn push_days(claim: &Value) -> Result<Option<PushDays>, Error> {
    if claim.is_null() {
        return Ok(None);
    }
    let days = claim.as_u64().or_else(|| claim.as_str()?.parse().ok());
    days.and_then(PushDays::new).map(Some).ok_or_else(|| invalid(&format!("`{PUSH_CLAIM}` {}", PushDays::RULE)))
}

impl Issuer {
    fn user(&self, claims: &Value) -> Result<AuthenticatedUser, Error> {
        let IssuerSettings { issuer, claims: rules, keep_email, .. } = &self.settings;
        let mut authenticated = AuthenticatedUser::of(issuer, rules, claims, rules.verified_email(claims).filter(|_| *keep_email))?;
        authenticated.workspace_member = self.workspace_member(claims)?;
        authenticated.push_days = push_days(&claims[PUSH_CLAIM])?;
        Ok(authenticated)
    }

    /// Some providers can issue custom claims only as text.
    fn workspace_member(&self, claims: &Value) -> Result<Option<bool>, Error> {
        match &claims[MEMBER_CLAIM] {
            _ if self.settings.workspace_claim.is_empty() => Ok(None),
            Value::Null => Ok(None),
            Value::Bool(is_member) => Ok(Some(*is_member)),
            Value::String(text) if text == "true" || text == "false" => Ok(Some(text == "true")),
            _ => Err(invalid(&format!("`{MEMBER_CLAIM}` must be true or false"))),
        }
    }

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
        let expected = Expected { issuer, audience, tenant: None };
        let claims = if jwks_url.is_empty() {
            expected.verify(token, &self.keys)
        } else {
            expected.verify_remote(token, &self.key_set, jwks_url).await
        }?;
        self.settings.claims.admit(&claims).map_err(|reason| Error::refused(ErrorCode::Forbidden, reason))?;
        Ok(claims)
    }
}
