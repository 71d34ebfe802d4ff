//! The authorization code flow with PKCE (RFC 7636), for one provider.
//!
//! The server keeps no state, so any node can finish a flow. The client holds the PKCE verifier and compares `state`. The nonce
//! derives from the verifier and, when linking, from the login that was re-authenticated, so a flow cannot change its purpose.
//! Plain OAuth 2 has no nonce, so the verifier carries the same proof: it is `random.proof.provider`.

use std::sync::Arc;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use features::platform::fault::Fault;
use jsonwebtoken::{AlgorithmFamily, DecodingKey};
use schema::rest::{OidcFlow, OidcGrant, SingleSignOn};
use schema::{ErrorCode, LoginId};
use serde_json::Value;
use tokio::sync::Semaphore;
use url::Url;

use super::discovery::{Metadata, TENANT};
use super::github;
use super::key_set::KeySet;
use super::redeem::{Failure, TokenClient, Tokens};
use super::remote::{Remote, WAITING_MAX, read_json, unavailable};
use super::sso_settings::{OidcSettings, ProviderKind};
use super::verify::{AuthenticatedUser, Expected, invalid, malformed};
use crate::{Error, ExternalUser, secret};

pub struct OidcProvider {
    settings: OidcSettings,
    discovery_url: String,
    client: reqwest::Client,
    tokens: TokenClient,
    nonce_key: hmac::Key,
    metadata: Remote<Metadata>,
    key_set: Remote<KeySet>,
    in_flight: Semaphore,
    fault: Fault,
}

impl OidcProvider {
    /// `secret` must be the same on all nodes.
    pub fn new(settings: OidcSettings, client: &reqwest::Client, secret: &[u8]) -> Self {
        Self {
            tokens: TokenClient::new(client.clone(), settings.client_id.clone(), settings.client_secret.clone()),
            discovery_url: if settings.discovery_url.is_empty() {
                Metadata::standard_url(&settings)
            } else {
                settings.discovery_url.clone()
            },
            settings,
            client: client.clone(),
            nonce_key: hmac::Key::new(hmac::HMAC_SHA256, secret),
            metadata: Remote::new(client.clone()),
            key_set: Remote::new(client.clone()),
            in_flight: Semaphore::new(WAITING_MAX),
            fault: Fault::default(),
        }
    }

    pub fn creates_users(&self) -> bool {
        self.settings.create_users != super::CreateUsers::No
    }

    pub fn is_issuer(&self, issuer: &str) -> bool {
        self.settings.is_issuer(issuer)
    }

    pub fn describe(&self) -> SingleSignOn {
        SingleSignOn { name: self.settings.name.clone(), issuer: self.settings.issuer.clone(), only: self.settings.only }
    }

    pub(super) fn tag(&self) -> String {
        URL_SAFE_NO_PAD.encode(&secret::hash(self.settings.issuer.trim_end_matches('/'))[..6])
    }

    pub(super) fn check(&self) -> Result<(), String> {
        self.metadata
            .check()
            .and(self.key_set.check())
            .and(self.fault.check())
            .map_err(|reason| format!("{}: {reason}", self.settings.name))
    }

    /// The provider checks `redirect_uri` against the client's registered URIs. `prompt` makes it ask for credentials again.
    pub async fn start(&self, redirect_uri: &str, prompt: bool, linking: Option<LoginId>) -> Result<OidcFlow, Error> {
        if Url::parse(redirect_uri).is_err() {
            return Err(Error::Invalid("`redirect_uri` must be an absolute URL".to_owned()));
        }
        let metadata = self.metadata().await?;
        let kind = self.settings.kind();
        let state = secret::generate()?;
        let verifier = self.verifier(&secret::generate()?, linking);
        let scope = match kind {
            ProviderKind::Github => github::scope(&self.settings).to_owned(),
            _ => self.settings.scopes.iter().filter(|scope| *scope != "openid").fold("openid".to_owned(), |all, scope| all + " " + scope),
        };
        let mut url = Url::parse(&metadata.authorization_endpoint).map_err(|_| unavailable())?;
        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.settings.client_id)
            .append_pair("redirect_uri", redirect_uri)
            .append_pair("scope", &scope)
            .append_pair("state", &state)
            .append_pair("nonce", &self.nonce(&verifier, linking))
            .append_pair("code_challenge", &URL_SAFE_NO_PAD.encode(secret::hash(&verifier)))
            .append_pair("code_challenge_method", "S256");
        if prompt {
            // These two cannot be made to ask for the password.
            let value = if matches!(kind, ProviderKind::Github | ProviderKind::Google) { "select_account" } else { "login" };
            url.query_pairs_mut().append_pair("prompt", value);
        }
        Ok(OidcFlow { url: url.into(), state, verifier })
    }

    /// Like `identify`, without the address.
    pub async fn finish(&self, grant: &OidcGrant, linking: Option<LoginId>) -> Result<ExternalUser, Error> {
        Ok(self.identify(grant, linking).await?.for_new_account())
    }

    /// Redeems the code, and applies the admission rules to the user's claims.
    pub async fn identify(&self, grant: &OidcGrant, linking: Option<LoginId>) -> Result<AuthenticatedUser, Error> {
        let _permit = self.in_flight.try_acquire().map_err(|_| Error::Busy)?;
        self.check_grant(grant, linking)?;
        let settings = &self.settings;
        let metadata = self.metadata().await?;
        let tokens = self.tokens.redeem(&metadata, grant).await.map_err(|failure| match failure {
            Failure::Code(reason) => {
                tracing::warn!(issuer = settings.issuer, reason, "the identity provider refused a code");
                Error::refused(ErrorCode::Unauthenticated, "the provider refused the code (invalid_grant); sign in again".to_owned())
            }
            Failure::Client(reason) | Failure::Other(reason) => self.misconfigured(&reason),
        })?;
        let claims = if settings.kind() == ProviderKind::Github {
            github::claims(&self.client, settings, &tokens.access_token.unwrap_or_default())
                .await
                .map_err(|reason| self.misconfigured(&reason))?
        } else {
            self.claims(&metadata, tokens, &self.nonce(&grant.verifier, linking)).await?
        };
        self.fault.set(None);
        settings.admit(&claims).map_err(|reason| {
            tracing::warn!(issuer = settings.issuer, reason, "a user was not admitted");
            Error::Forbidden("your account has no access to this server; the server log has the reason")
        })?;
        let mut authenticated = AuthenticatedUser::of(&metadata.issuer, &settings.claims, &claims, settings.verified_email(&claims))?;
        authenticated.claiming_email = settings.claiming_email(&claims);
        if let Some(tenant) = tenant_of(&metadata, &claims) {
            // Subjects are unique only within a tenant.
            authenticated.user.subject = format!("{tenant}/{}", authenticated.user.subject);
            authenticated.user.issuer = settings.issuer.trim_end_matches('/').to_owned();
        }
        Ok(authenticated)
    }

    /// Loads the provider's documents, and redeems a made-up code to see whether it accepts the client.
    pub async fn probe(&self, redirect_uri: &str) -> Result<(), String> {
        let metadata = match Metadata::fixed(&self.settings) {
            Some(metadata) => metadata,
            None => {
                let metadata = self.metadata.probe(&self.discovery_url, ", or set `discovery_url` if the document is elsewhere").await?;
                metadata.check(&self.settings, &self.discovery_url)?;
                self.key_set.probe(&metadata.jwks_uri, "").await?;
                metadata
            }
        };
        let grant = OidcGrant { code: "0".repeat(20), verifier: "0".repeat(43), redirect_uri: redirect_uri.to_owned() };
        match self.tokens.redeem(&metadata, &grant).await {
            Ok(_) | Err(Failure::Code(_)) => Ok(()),
            Err(Failure::Client(reason) | Failure::Other(reason)) => {
                Err(format!("{reason}, and that {redirect_uri} is registered (see node.public_url)"))
            }
        }
    }

    /// A malformed grant must not reach the provider, whose refusal would look like a fault in the set-up.
    fn check_grant(&self, grant: &OidcGrant, linking: Option<LoginId>) -> Result<(), Error> {
        let verifier = grant.verifier.as_str();
        let is_valid = if self.settings.kind() == ProviderKind::Github {
            let expected = self.verifier(verifier.split('.').next().unwrap_or_default(), linking);
            verify_slices_are_equal(expected.as_bytes(), verifier.as_bytes()).is_ok()
        } else {
            (43..=128).contains(&verifier.len()) && verifier.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte))
        };
        if is_valid && !grant.code.trim().is_empty() && Url::parse(&grant.redirect_uri).is_ok() {
            return Ok(());
        }
        Err(Error::refused(ErrorCode::Unauthenticated, "the grant does not belong to this sign-in; sign in again".to_owned()))
    }

    async fn metadata(&self) -> Result<Arc<Metadata>, Error> {
        if let Some(fixed) = Metadata::fixed(&self.settings) {
            return Ok(Arc::new(fixed));
        }
        let metadata = self.metadata.get(&self.discovery_url).await?;
        metadata.check(&self.settings, &self.discovery_url).map_err(|reason| self.misconfigured(&reason))?;
        Ok(metadata)
    }

    /// Validates the ID token (OpenID Connect Core, 3.1.3.7), and adds the claims that some providers return only from UserInfo.
    async fn claims(&self, metadata: &Metadata, tokens: Tokens, nonce: &str) -> Result<Value, Error> {
        let id_token = tokens.id_token.ok_or_else(|| self.misconfigured("the provider sent no ID token; allow the `openid` scope"))?;
        let claims = self.verify(metadata, &id_token).await.map_err(|error| match error.code() {
            ErrorCode::Unauthenticated | ErrorCode::TokenExpired => {
                self.misconfigured(&format!("{error}; check client_id and this node's clock"))
            }
            _ => error,
        })?;
        if claims["nonce"] != nonce {
            tracing::warn!(issuer = self.settings.issuer, "an ID token does not have the `nonce` of its sign-in");
            return Err(invalid("`nonce` belongs to a different sign-in"));
        }
        let settings = &self.settings;
        let rules = &self.settings.claims;
        let has_profile = rules.display(&claims).is_some() && settings.verified_email(&claims).is_some();
        let is_complete = has_profile && *rules == Default::default() && settings.admit(&claims).is_ok();
        let Some((url, token)) = metadata.userinfo_endpoint.as_ref().zip(tokens.access_token).filter(|_| !is_complete) else {
            return Ok(claims);
        };
        let info = read_json::<Value>(self.client.get(url).bearer_auth(&token), &[&token]).await;
        match info
            .and_then(|info| if info["sub"] == claims["sub"] { Ok(info) } else { Err("`sub` differs from the ID token's".to_owned()) })
        {
            Ok(info) => Ok(merge(claims, info)),
            // An excluding rule would pass without the claim.
            Err(reason) if rules.required_claims.iter().any(|rule| rule.contains("!=")) => {
                Err(self.misconfigured(&format!("UserInfo: {reason}")))
            }
            Err(reason) => {
                tracing::warn!(issuer = settings.issuer, reason, "OIDC UserInfo request failed");
                Ok(claims)
            }
        }
    }

    async fn verify(&self, metadata: &Metadata, token: &str) -> Result<Value, Error> {
        let unverified = jsonwebtoken::dangerous::insecure_decode::<Value>(token).map_err(|_| malformed())?;
        let tenant = tenant_of(metadata, &unverified.claims);
        let OidcSettings { client_id, client_secret, .. } = &self.settings;
        let issuer = metadata.issuer.replace(TENANT, tenant.unwrap_or_default());
        // Google may leave out the scheme.
        let bare =
            issuer.split("://").nth(1).filter(|bare| self.settings.kind() == ProviderKind::Google && unverified.claims["iss"] == *bare);
        let expected = Expected { issuer: bare.unwrap_or(&issuer), audience: client_id, tenant };
        // A provider without a signing key uses the client secret (OpenID Connect Core, 10.1). An empty secret is not a valid key.
        let claims = if unverified.header.alg.family() == AlgorithmFamily::Hmac
            && let Ok(key) = DecodingKey::from_secret(client_secret.as_bytes())
        {
            expected.verify(token, &[key])?
        } else {
            expected.verify_remote(token, &self.key_set, &metadata.jwks_uri).await?
        };
        if claims["azp"].as_str().is_some_and(|party| party != client_id) {
            Err(invalid("`azp` names a different client"))
        } else {
            Ok(claims)
        }
    }

    fn misconfigured(&self, reason: &str) -> Error {
        tracing::warn!(issuer = self.settings.issuer, reason, "single sign-on failed");
        self.fault.set(Some(reason));
        unavailable()
    }

    fn verifier(&self, random: &str, linking: Option<LoginId>) -> String {
        format!("{random}.{}.{}", self.nonce(random, linking), self.tag())
    }

    fn nonce(&self, verifier: &str, linking: Option<LoginId>) -> String {
        URL_SAFE_NO_PAD.encode(hmac::sign(&self.nonce_key, format!("{} {verifier}", linking.unwrap_or_default()).as_bytes()))
    }
}

/// `None` unless the issuer serves many tenants.
fn tenant_of<'a>(metadata: &Metadata, claims: &'a Value) -> Option<&'a str> {
    metadata.issuer.contains(TENANT).then(|| claims["tid"].as_str().unwrap_or_default())
}

/// The ID token's claims win. A flag about one address must never apply to another.
fn merge(mut claims: Value, info: Value) -> Value {
    let has_own_address =
        ["email", "email_verified", "xms_edov"].iter().any(|name| !claims[name].is_null()) && claims["email"] != info["email"];
    if let (Some(claims), Value::Object(info)) = (claims.as_object_mut(), info) {
        for (name, value) in info.into_iter().filter(|(name, _)| !(has_own_address && name.starts_with("email"))) {
            claims.entry(name).or_insert(value);
        }
    }
    claims
}
