//! Redeems an authorization code at a provider's token endpoint (RFC 6749, 4.1.3).

use std::sync::atomic::{AtomicBool, Ordering};

use features::outbound::Refusal;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use schema::rest::OidcGrant;
use serde::Deserialize;

use super::discovery::Metadata;
use super::remote::{read_body, send};

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

#[derive(Default, Deserialize)]
pub struct Tokens {
    pub id_token: Option<String>,
    pub access_token: Option<String>,
}

/// Each has the provider's reason.
pub enum Failure {
    /// The code is used, expired or not this flow's.
    Code(String),
    /// The provider does not accept the client's id or secret.
    Client(String),
    Other(String),
}

pub(crate) struct TokenClient {
    http: reqwest::Client,
    id: String,
    secret: String,
    /// Set once the provider has refused the secret in the header and accepted it in the body.
    needs_body: AtomicBool,
}

impl TokenClient {
    pub fn new(http: reqwest::Client, id: String, secret: String) -> Self {
        Self { http, id, secret, needs_body: AtomicBool::new(false) }
    }

    /// Discovery lists the authentication methods of the provider, but not the one that this client is registered for.
    pub async fn redeem(&self, metadata: &Metadata, grant: &OidcGrant) -> Result<Tokens, Failure> {
        let methods = metadata.token_endpoint_auth_methods_supported.as_ref();
        let has_basic = methods.is_none_or(|methods| methods.iter().any(|method| method == "client_secret_basic"));
        let in_header = has_basic && !self.secret.is_empty() && !self.needs_body.load(Ordering::Relaxed);
        let mut result = self.request(&metadata.token_endpoint, grant, in_header).await;
        if in_header && matches!(result, Err(Failure::Client(_))) {
            result = self.request(&metadata.token_endpoint, grant, false).await;
            self.needs_body.store(result.is_ok(), Ordering::Relaxed);
        } else if matches!(result, Err(Failure::Client(_))) {
            self.needs_body.store(false, Ordering::Relaxed);
        }
        result
    }

    async fn request(&self, url: &str, grant: &OidcGrant, in_header: bool) -> Result<Tokens, Failure> {
        let id = self.id.as_str();
        let secret = self.secret.as_str();
        let mut request = self.http.post(url);
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", grant.code.as_str()),
            ("redirect_uri", grant.redirect_uri.as_str()),
            ("code_verifier", grant.verifier.as_str()),
        ];
        if in_header {
            // RFC 6749, 2.3.1.
            request = request.basic_auth(utf8_percent_encode(id, RESERVED), Some(utf8_percent_encode(secret, RESERVED)));
        } else {
            form.extend([("client_id", id), ("client_secret", secret)].into_iter().filter(|(_, value)| !value.is_empty()));
        }
        let response = send(request.form(&form)).await.map_err(Failure::Other)?;
        let status = response.status();
        let body = read_body(response).await.map_err(Failure::Other)?;
        // GitHub reports errors with the status 200.
        match serde_json::from_slice::<Tokens>(&body) {
            Ok(tokens) if tokens.id_token.is_some() || tokens.access_token.is_some() => return Ok(tokens),
            Err(_) if status.is_success() => return Err(Failure::Other("the token response is not JSON".to_owned())),
            _ => {}
        }
        let refusal = Refusal::parse(status.as_u16(), &body, &[secret, &grant.code, &grant.verifier]);
        Err(match (refusal.status, refusal.code.as_str()) {
            (_, "invalid_grant" | "bad_verification_code") => Failure::Code(refusal.to_string()),
            (401, _) | (_, "invalid_client" | "unauthorized_client" | "incorrect_client_credentials") => {
                Failure::Client(format!("{refusal}; check client_id and client_secret"))
            }
            _ => Failure::Other(format!("{refusal}; check the client's type and redirect URI at the provider")),
        })
    }
}
