//! The `[jwt]` configuration section.

use features::tenants::Permission;
use jsonwebtoken::DecodingKey;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Url;

use super::rules::ClaimRules;

/// RFC 7518, 3.2.
const SECRET_BYTES_MIN: usize = 32;

/// The key and what is wrong with it.
pub(super) type Problem = (String, String);

/// The issuer whose JWTs `POST /v1/auth/exchange` accepts. Set one of `jwks_url`, `public_key` and `secret`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct JwtSettings {
    /// The exact `iss` claim. It is part of each user's identity, so changing it creates new users.
    ///
    /// It takes over the users that the server API created without an issuer.
    pub issuer: String,
    /// The required `aud` claim. If empty, tokens must have no `aud`.
    pub audience: String,
    /// URL of the issuer's JWK Set, or of Firebase's certificates. Rotated keys are picked up automatically.
    pub jwks_url: String,
    /// RSA, ECDSA or Ed25519 public keys, as PEM text.
    pub public_key: String,
    /// Shared HMAC secret of at least 32 bytes.
    pub secret: String,
    /// The claim that holds the id or external id of the user's workspace. If set, every token needs it.
    ///
    /// The user belongs to that tenant and joins it. The tenant is part of each user's identity, so setting this creates new users.
    pub workspace_claim: String,
    /// What this issuer's users may not do: `create_rooms`, `invite`, `search_directory`, `edit_profile`, `delete_account`.
    ///
    /// It also applies to the users of the server API, even without `jwt.issuer`.
    #[schemars(with = "Vec<String>")]
    pub deny: Vec<Permission>,
    /// Store a new user's verified address, so that they receive e-mail digests.
    pub keep_email: bool,
    #[serde(flatten)]
    pub claims: ClaimRules,
    /// More issuers, as `[[jwt.issuers]]` tables with the same keys. Not available as a variable.
    pub issuers: Vec<IssuerSettings>,
}

/// One issuer; see `JwtSettings` for the keys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct IssuerSettings {
    pub issuer: String,
    pub audience: String,
    pub jwks_url: String,
    pub public_key: String,
    pub secret: String,
    pub workspace_claim: String,
    #[schemars(with = "Vec<String>")]
    pub deny: Vec<Permission>,
    pub keep_email: bool,
    #[serde(flatten)]
    pub claims: ClaimRules,
}

impl JwtSettings {
    fn primary(&self) -> Option<IssuerSettings> {
        let Self { issuer, audience, jwks_url, public_key, secret, workspace_claim, deny, keep_email, claims, issuers: _ } = self.clone();
        let primary =
            IssuerSettings { issuer, audience, jwks_url, public_key, secret, workspace_claim, keep_email, claims, deny: Vec::new() };
        (primary != IssuerSettings::default()).then_some(IssuerSettings { deny, ..primary })
    }

    pub fn all(&self) -> Vec<IssuerSettings> {
        self.primary().into_iter().chain(self.issuers.iter().cloned()).collect()
    }

    pub fn check(&self) -> Result<(), Problem> {
        if let Some((key, problem)) = self.primary().and_then(|primary| primary.problem()) {
            return Err((format!("jwt.{key}"), problem.to_owned()));
        }
        match self.issuers.iter().zip(1..).find_map(|(issuer, number): (_, usize)| Some((number, issuer.problem()?))) {
            Some((number, (key, problem))) => Err(("jwt.issuers".to_owned(), format!("entry {number}: {key}: {problem}"))),
            None => Ok(()),
        }
    }
}

impl IssuerSettings {
    fn problem(&self) -> Option<(&'static str, &'static str)> {
        let sources = [&self.jwks_url, &self.public_key, &self.secret].into_iter().filter(|source| !source.is_empty()).count();
        let rules = [
            (self.issuer.is_empty(), "issuer", "set it to the `iss` claim of the tokens"),
            (sources != 1, "issuer", "needs exactly one of jwks_url, public_key and secret"),
            (!self.jwks_url.is_empty() && !is_http_url(&self.jwks_url), "jwks_url", "expected an http or https URL"),
            ((1..SECRET_BYTES_MIN).contains(&self.secret.len()), "secret", "must have at least 32 bytes; try `openssl rand -hex 32`"),
            (self.secret.contains("-----BEGIN"), "secret", "this is a PEM key; set public_key instead"),
            (self.static_keys().is_none(), "public_key", "expected PEM text that starts with -----BEGIN PUBLIC KEY-----"),
        ];
        rules.into_iter().find(|(is_broken, ..)| *is_broken).map(|(_, key, problem)| (key, problem)).or(self.claims.problem())
    }

    /// `None` if a key cannot be parsed.
    pub(super) fn static_keys(&self) -> Option<Vec<DecodingKey>> {
        if !self.secret.is_empty() {
            return Some(vec![DecodingKey::from_secret(self.secret.as_bytes()).ok()?]);
        }
        // Environment files often hold PEM on one line, with escaped line breaks.
        let text = self.public_key.replace("\\n", "\n");
        text.split("-----BEGIN").filter(|block| !block.trim().is_empty()).map(|block| parse_pem(&format!("-----BEGIN{block}"))).collect()
    }
}

fn parse_pem(pem: &str) -> Option<DecodingKey> {
    if pem.contains("PRIVATE KEY") {
        return None;
    }
    let pem = pem.as_bytes();
    DecodingKey::from_rsa_pem(pem).or_else(|_| DecodingKey::from_ec_pem(pem)).or_else(|_| DecodingKey::from_ed_pem(pem)).ok()
}

pub(super) fn is_http_url(text: &str) -> bool {
    Url::parse(text).is_ok_and(|url| matches!(url.scheme(), "http" | "https"))
}
