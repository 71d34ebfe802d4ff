//! The OpenID Connect authorization code flow with PKCE (RFC 7636).
//!
//! The server keeps no state, so any node can finish a flow. The client holds the PKCE verifier and compares `state`. The nonce
//! derives from the verifier and, when linking, from the login that was re-authenticated, so a flow cannot change its purpose.

use std::sync::Arc;

use aws_lc_rs::hmac;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use schema::rest::{OidcFlow, OidcGrant};
use schema::{ErrorCode, LoginId};
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::Semaphore;
use url::Url;

use super::remote::{Remote, WAITING_MAX, read_json, unavailable};
use super::settings::{OidcSettings, is_http_url};
use super::verify::{Expected, KeySet, invalid, user_of};
use crate::auth::{Error, ExternalUser, secret};

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub struct OidcProvider {
    settings: OidcSettings,
    client: reqwest::Client,
    nonce_key: hmac::Key,
    metadata: Remote<Metadata>,
    key_set: Remote<KeySet>,
    in_flight: Semaphore,
}

#[derive(Deserialize)]
struct Metadata {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    jwks_uri: String,
    userinfo_endpoint: Option<String>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum TokenResponse {
    Granted { id_token: String, access_token: Option<String> },
    Refused { error: String },
}

impl OidcProvider {
    /// `secret` must be the same on all nodes.
    pub fn new(settings: OidcSettings, client: &reqwest::Client, secret: &[u8]) -> Self {
        Self {
            settings,
            client: client.clone(),
            nonce_key: hmac::Key::new(hmac::HMAC_SHA256, secret),
            metadata: Remote::new(client.clone()),
            key_set: Remote::new(client.clone()),
            in_flight: Semaphore::new(WAITING_MAX),
        }
    }

    pub fn creates_users(&self) -> bool {
        self.settings.create_users
    }

    /// Providers differ in whether their issuer URL ends with a slash.
    pub fn is_issuer(&self, issuer: &str) -> bool {
        issuer.trim_end_matches('/') == self.settings.issuer.trim_end_matches('/')
    }

    /// The provider checks `redirect_uri` against the client's registered URIs. `prompt` makes it ask for credentials again.
    pub async fn start(&self, redirect_uri: &str, prompt: bool, linking: Option<LoginId>) -> Result<OidcFlow, Error> {
        if Url::parse(redirect_uri).is_err() {
            return Err(Error::Rule("`redirect_uri` must be an absolute URL".to_owned()));
        }
        let metadata = self.metadata().await?;
        let (state, verifier) = (secret::generate()?, secret::generate()?);
        let scope =
            self.settings.scopes.iter().filter(|scope| *scope != "openid").fold("openid".to_owned(), |all, scope| all + " " + scope);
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
            url.query_pairs_mut().append_pair("prompt", "login");
        }
        Ok(OidcFlow { url: url.into(), state, verifier })
    }

    /// Redeems the code and validates the ID token (OpenID Connect Core, 3.1.3.7).
    pub async fn finish(&self, grant: &OidcGrant, linking: Option<LoginId>) -> Result<ExternalUser, Error> {
        let _permit = self.in_flight.try_acquire().map_err(|_| Error::Busy)?;
        let metadata = self.metadata().await?;
        let (id_token, access_token) = self.redeem(&metadata, grant).await?;
        let expected = Expected { issuer: &metadata.issuer, audience: &self.settings.client_id };
        let claims = expected.verify_remote(&id_token, &self.key_set, &metadata.jwks_uri).await?;
        if claims["nonce"] != self.nonce(&grant.verifier, linking) {
            return Err(invalid("`nonce` belongs to a different sign-in"));
        }
        if claims["azp"].as_str().is_some_and(|party| party != self.settings.client_id) {
            return Err(invalid("`azp` names a different client"));
        }
        let user = user_of(&metadata.issuer, &claims)?;
        if user.display.is_some() && self.admits(&claims) {
            return Ok(user);
        }
        // Some providers return profile claims only from the UserInfo endpoint.
        let info = self.user_info(&metadata, access_token).await.filter(|info| info["sub"] == claims["sub"]).unwrap_or_default();
        if !self.admits(&claims) && !self.admits(&info) {
            return Err(Error::Forbidden("your account has no verified e-mail address in an allowed domain"));
        }
        let profile = user_of(&metadata.issuer, &info).unwrap_or_default();
        Ok(ExternalUser { name: user.name.or(profile.name), display: user.display.or(profile.display), ..user })
    }

    async fn metadata(&self) -> Result<Arc<Metadata>, Error> {
        let issuer = self.settings.issuer.trim_end_matches('/');
        let metadata = self.metadata.get(&format!("{issuer}/.well-known/openid-configuration")).await?;
        if !self.is_issuer(&metadata.issuer) || !is_http_url(&metadata.authorization_endpoint) {
            tracing::warn!(reported = %metadata.issuer, "the provider's metadata does not match oidc.issuer or has no authorization URL");
            return Err(unavailable());
        }
        Ok(metadata)
    }

    /// Returns the ID token and the provider's access token.
    async fn redeem(&self, metadata: &Metadata, grant: &OidcGrant) -> Result<(String, Option<String>), Error> {
        let reason = match read_json::<TokenResponse>(self.token_request(metadata, grant)).await {
            Ok(TokenResponse::Granted { id_token, access_token }) => return Ok((id_token, access_token)),
            Ok(TokenResponse::Refused { error }) if error == "invalid_grant" || error == "invalid_request" => {
                return Err(Error::Refused(ErrorCode::Unauthenticated, format!("the provider refused the code ({error}); sign in again")));
            }
            Ok(TokenResponse::Refused { error }) | Err(error) => error,
        };
        tracing::warn!(reason, "OIDC token request failed; check oidc.client_id and oidc.client_secret");
        Err(unavailable())
    }

    fn token_request(&self, metadata: &Metadata, grant: &OidcGrant) -> reqwest::RequestBuilder {
        let (id, secret) = (self.settings.client_id.as_str(), self.settings.client_secret.as_str());
        let mut request = self.client.post(metadata.token_endpoint.as_str());
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", grant.code.as_str()),
            ("redirect_uri", grant.redirect_uri.as_str()),
            ("code_verifier", grant.verifier.as_str()),
        ];
        let methods = metadata.token_endpoint_auth_methods_supported.as_ref();
        if secret.is_empty() {
            form.push(("client_id", id));
        } else if methods.is_none_or(|methods| methods.iter().any(|method| method == "client_secret_basic")) {
            // RFC 6749, 2.3.1.
            request = request.basic_auth(utf8_percent_encode(id, RESERVED), Some(utf8_percent_encode(secret, RESERVED)));
        } else {
            form.extend([("client_id", id), ("client_secret", secret)]);
        }
        request.form(&form)
    }

    async fn user_info(&self, metadata: &Metadata, access_token: Option<String>) -> Option<Value> {
        let request = self.client.get(metadata.userinfo_endpoint.as_deref()?).bearer_auth(access_token?);
        read_json::<Value>(request).await.inspect_err(|reason| tracing::warn!(%reason, "OIDC UserInfo request failed")).ok()
    }

    fn admits(&self, claims: &Value) -> bool {
        let allowed = &self.settings.allowed_domains;
        let is_verified = claims["email_verified"].as_bool() == Some(true) || claims["email_verified"] == "true";
        let domain = claims["email"].as_str().and_then(|address| address.rsplit_once('@')).filter(|_| is_verified);
        allowed.is_empty() || domain.is_some_and(|(_, domain)| allowed.iter().any(|allowed| allowed.eq_ignore_ascii_case(domain)))
    }

    fn nonce(&self, verifier: &str, linking: Option<LoginId>) -> String {
        URL_SAFE_NO_PAD.encode(hmac::sign(&self.nonce_key, format!("{} {verifier}", linking.unwrap_or_default()).as_bytes()))
    }
}
