//! Firebase Cloud Messaging, HTTP v1, authenticated as a service account (RFC 7523).

use std::time::Duration;

use anyhow::{Context, anyhow};
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use schema::RoomId;
use serde::Deserialize;
use serde_json::{Value, json};

use super::response::Response;
use super::{Failure, Payload, PayloadKind};
use crate::now_ms;
use crate::outbound::AccessToken;
use crate::platform::fault::Fault;

const SCOPE: &str = "https://www.googleapis.com/auth/firebase.messaging";
/// The wait after a quota error that has no `Retry-After`.
const QUOTA_DELAY: Duration = Duration::from_secs(60);
/// The wait after any other error without `Retry-After`.
const RETRY_DELAY: Duration = Duration::from_secs(10);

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
    token: AccessToken,
    pub(super) fault: Fault,
}

impl Fcm {
    /// `credentials` is the JSON key file of a service account.
    pub fn new(client: reqwest::Client, base_url: &str, credentials: &[u8]) -> anyhow::Result<Self> {
        // The parser's message could quote the key.
        let account: ServiceAccount = serde_json::from_slice(credentials)
            .map_err(|_| anyhow!("expected a service account's JSON key with project_id, client_email, private_key and token_uri"))?;
        let key = EncodingKey::from_rsa_pem(account.private_key.as_bytes()).context("`private_key` is not an RSA key in PEM format")?;
        let url = format!("{}/v1/projects/{}/messages:send", base_url.trim_end_matches('/'), account.project_id);
        Ok(Self { client, url, account, key, token: AccessToken::default(), fault: Fault::default() })
    }

    /// Checks the credentials with a push to a device that does not exist.
    pub async fn probe(&self) -> Result<(), String> {
        Failure::of_probe(self.send(&"0".repeat(64), &Payload::new(PayloadKind::Test, RoomId::default(), 0)).await)
    }

    pub(super) async fn send(&self, device: &str, payload: &Payload) -> Result<(), Failure> {
        let token = self.token.get(&[], || self.token_request()).await.map_err(Failure::temporary)?;
        let request = self.client.post(&self.url).bearer_auth(&token).json(&message(device, payload));
        let mut response = Response::of(request, &[&token, device, &payload.alert().to_string()]).await?;
        response.retry_after.get_or_insert(if response.status == 429 { QUOTA_DELAY } else { RETRY_DELAY });
        let error = &response.body["error"];
        let code = error["details"].as_array().and_then(|details| details.iter().find_map(|detail| detail["errorCode"].as_str()));
        // A malformed message has the same code as a malformed token, and must not cost the subscription.
        let blames_token = error["message"].as_str().is_some_and(|message| message.contains("registration token"));
        match code {
            Some(code @ "UNREGISTERED") => Err(Failure::Gone(response.describe(code))),
            Some(code @ "INVALID_ARGUMENT") if blames_token => Err(Failure::Gone(response.describe(code))),
            None if response.status == 401 => {
                self.token.discard(&token).await;
                Err(Failure::temporary(response.describe("UNAUTHENTICATED")))
            }
            _ => response.classify(code.or(error["status"].as_str()).unwrap_or_default()),
        }
    }

    fn token_request(&self) -> Result<reqwest::RequestBuilder, String> {
        let account = &self.account;
        let now = now_ms() / 1000;
        let claims = json!({ "iss": account.client_email, "scope": SCOPE, "aud": account.token_uri, "iat": now, "exp": now + 3600 });
        let assertion = jsonwebtoken::encode(&Header::new(Algorithm::RS256), &claims, &self.key)
            .map_err(|_| "cannot sign with the service account's key")?;
        let form = [("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"), ("assertion", assertion.as_str())];
        Ok(self.client.post(&account.token_uri).form(&form))
    }
}

fn message(device: &str, payload: &Payload) -> Value {
    let mut message = json!({
        "token": device,
        "data": as_data(payload.ids(), payload),
        "android": { "ttl": format!("{}s", payload.kind.ttl_s()) },
    });
    if payload.kind.is_silent() {
        message["apns"] = json!({ "headers": { "apns-priority": "5" }, "payload": { "aps": { "content-available": 1 } } });
    } else {
        message["android"]["priority"] = json!("HIGH");
        message["apns"] = json!({ "payload": { "aps": { "sound": "default", "thread-id": payload.room, "mutable-content": 1 } } });
        if payload.data_only {
            // FCM keeps one waiting notification message per app, but up to 100 data messages that have no collapse key.
            message["android"]["data"] = as_data(json!(payload), payload);
            // iOS rations pushes without an alert.
            message["apns"]["payload"]["aps"]["alert"] = payload.alert();
        } else {
            message["notification"] = payload.alert();
            message["android"]["notification"] = json!({ "tag": payload.tag(), "default_sound": true });
        }
    }
    let headers = &mut message["apns"]["headers"];
    headers["apns-push-type"] = json!(if payload.kind.is_silent() { "background" } else { "alert" });
    headers["apns-expiration"] = json!((now_ms() / 1000 + payload.kind.ttl_s()).to_string());
    headers["apns-collapse-id"] = json!(format!("{}-{}", payload.room, payload.seq));
    json!({ "message": message })
}

/// FCM accepts only strings in `data`.
fn as_data(mut fields: Value, payload: &Payload) -> Value {
    fields["seq"] = json!(payload.seq.to_string());
    fields
}
