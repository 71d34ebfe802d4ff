//! Firebase Cloud Messaging, HTTP v1, authenticated as a service account (RFC 7523).

use std::time::Duration;

use anyhow::{Context, anyhow};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::response::Response;
use super::{Failure, Payload};
use crate::now_ms;

const SCOPE: &str = "https://www.googleapis.com/auth/firebase.messaging";
/// The wait after a quota error that has no `Retry-After`.
const QUOTA_DELAY: Duration = Duration::from_secs(60);
/// A failed token request is not repeated for this long.
const FAILURE_CACHE_MS: u64 = 5_000;

#[derive(Deserialize)]
struct ServiceAccount {
    project_id: String,
    client_email: String,
    private_key: String,
    token_uri: String,
}

pub struct Fcm {
    client: reqwest::Client,
    url: String,
    account: ServiceAccount,
    key: EncodingKey,
    /// The result of the last token request, and when to repeat it.
    token: Mutex<Option<(Result<String, Failure>, u64)>>,
}

impl Fcm {
    /// `credentials` is the JSON key file of a service account.
    pub fn new(client: reqwest::Client, base_url: &str, credentials: &[u8]) -> anyhow::Result<Self> {
        // The parser's message could quote the key.
        let account: ServiceAccount = serde_json::from_slice(credentials)
            .map_err(|_| anyhow!("expected a service account's JSON key with project_id, client_email, private_key and token_uri"))?;
        let key = EncodingKey::from_rsa_pem(account.private_key.as_bytes()).context("`private_key` is not an RSA key in PEM format")?;
        let url = format!("{}/v1/projects/{}/messages:send", base_url.trim_end_matches('/'), account.project_id);
        Ok(Self { client, url, account, key, token: Mutex::new(None) })
    }

    pub(super) async fn send(&self, device: &str, payload: &Payload) -> Result<(), Failure> {
        let token = self.access_token().await?;
        let mut response = Response::of(self.client.post(&self.url).bearer_auth(&token).json(&message(device, payload))).await?;
        if response.status == 429 {
            response.retry_after.get_or_insert(QUOTA_DELAY);
        }
        let error = &response.body["error"];
        let code = error["details"].as_array().and_then(|details| details.iter().find_map(|detail| detail["errorCode"].as_str()));
        // A malformed message has the same code as a malformed token, and must not cost the subscription.
        let blames_token = error["message"].as_str().is_some_and(|message| message.contains("registration token"));
        match code {
            Some(code @ "UNREGISTERED") => Err(Failure::Gone(response.describe(code))),
            Some(code @ "INVALID_ARGUMENT") if blames_token => Err(Failure::Gone(response.describe(code))),
            None if response.status == 401 => {
                self.token.lock().await.take_if(|(cached, _)| cached.as_ref() == Ok(&token));
                Err(Failure::temporary(response.describe("UNAUTHENTICATED")))
            }
            _ => response.classify(code.or(error["status"].as_str()).unwrap_or_default()),
        }
    }

    async fn access_token(&self) -> Result<String, Failure> {
        let mut cached = self.token.lock().await;
        if let Some((result, _)) = cached.as_ref().filter(|(_, until)| now_ms() < *until) {
            return result.clone();
        }
        let (result, keep_ms) = match self.request_token().await {
            Ok((token, lifetime)) => (Ok(token), lifetime.as_millis() as u64 * 9 / 10),
            Err(failure) => (Err(failure), FAILURE_CACHE_MS),
        };
        *cached = Some((result.clone(), now_ms() + keep_ms));
        result
    }

    async fn request_token(&self) -> Result<(String, Duration), Failure> {
        let (account, now) = (&self.account, now_ms() / 1000);
        let claims = json!({ "iss": account.client_email, "scope": SCOPE, "aud": account.token_uri, "iat": now, "exp": now + 3600 });
        let assertion = jsonwebtoken::encode(&Header::new(Algorithm::RS256), &claims, &self.key)
            .map_err(|_| Failure::temporary("cannot sign with the service account's key"))?;
        let form = [("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"), ("assertion", assertion.as_str())];
        let response = Response::of(self.client.post(&account.token_uri).form(&form)).await?;
        let Some(token) = response.body["access_token"].as_str() else {
            let detail = format!("access token request: {}", response.describe(response.body["error"].as_str().unwrap_or_default()));
            return Err(Failure::Temporary { detail, after: response.retry_after });
        };
        Ok((token.to_owned(), Duration::from_secs(response.body["expires_in"].as_u64().unwrap_or(3600).min(3600))))
    }
}

fn message(device: &str, payload: &Payload) -> Value {
    // FCM accepts only strings in `data`.
    let mut message = json!({
        "token": device,
        "data": { "type": payload.kind, "room": payload.room, "seq": payload.seq.to_string() },
        "android": { "ttl": format!("{}s", payload.kind.ttl_s()) },
    });
    if payload.kind.is_silent() {
        message["apns"] = json!({ "headers": { "apns-priority": "5" }, "payload": { "aps": { "content-available": 1 } } });
    } else {
        message["notification"] = payload.alert();
        message["android"]["priority"] = json!("HIGH");
        message["android"]["notification"] = json!({ "tag": payload.room });
        message["apns"] = json!({ "payload": { "aps": { "thread-id": payload.room } } });
    }
    json!({ "message": message })
}
