//! The Apple Push Notification service, over HTTP/2 with provider tokens.

use anyhow::Context;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use parking_lot::Mutex;
use schema::RoomId;
use serde_json::json;

use super::response::Response;
use super::{Failure, Payload, PayloadKind};
use crate::now_ms;
use crate::platform::fault::Fault;

/// APNs refuses a token older than 60 minutes, and a new token more often than every 20.
const TOKEN_LIFETIME_S: u64 = 40 * 60;
/// The token is malformed, or belongs to the other of Apple's two environments. An uninstalled app gets status 410 instead.
const BAD_DEVICE_TOKEN: &str = "BadDeviceToken";

pub struct ApnsConfig {
    pub url: String,
    pub key_id: String,
    pub team_id: String,
    /// The app's bundle id.
    pub topic: String,
}

pub struct Apns {
    client: reqwest::Client,
    config: ApnsConfig,
    key: EncodingKey,
    /// The provider token and when it was issued.
    token: Mutex<Option<(String, u64)>>,
    pub(super) fault: Fault,
}

impl Apns {
    /// `key` is the content of a `.p8` file.
    pub fn new(client: reqwest::Client, config: ApnsConfig, key: &[u8]) -> anyhow::Result<Self> {
        let key = EncodingKey::from_ec_pem(key).context("expected a P-256 key in PKCS#8 PEM format (.p8)")?;
        let apns = Self { client, config, key, token: Mutex::new(None), fault: Fault::default() };
        apns.provider_token(now_ms() / 1000).context("cannot sign with this key")?;
        Ok(apns)
    }

    /// Checks the credentials with a push to a device that does not exist.
    pub async fn probe(&self) -> Result<(), String> {
        let response = self.post(&"0".repeat(64), &Payload::new(PayloadKind::Test, RoomId::default(), 0)).await;
        Failure::of_probe(response.and_then(|response| if response.code == BAD_DEVICE_TOKEN { Ok(()) } else { classify(&response) }))
    }

    pub(super) async fn send(&self, device: &str, payload: &Payload) -> Result<(), Failure> {
        classify(&self.post(device, payload).await?)
    }

    async fn post(&self, device: &str, payload: &Payload) -> Result<Response, Failure> {
        let now = now_ms() / 1000;
        let token = self.provider_token(now).map_err(|_| Failure::temporary("cannot sign the provider token"))?;
        let (push_type, priority, aps) = if payload.kind.is_silent() {
            ("background", "5", json!({ "content-available": 1 }))
        } else {
            ("alert", "10", json!({ "alert": payload.alert(), "sound": "default", "thread-id": payload.room, "mutable-content": 1 }))
        };
        let mut body = payload.ids();
        body["aps"] = aps;
        let request = self
            .client
            .post(format!("{}/3/device/{device}", self.config.url.trim_end_matches('/')))
            .bearer_auth(&token)
            .header("apns-topic", &self.config.topic)
            .header("apns-push-type", push_type)
            .header("apns-priority", priority)
            .header("apns-expiration", now + payload.kind.ttl_s())
            // A push that is repeated after a failover replaces the first one.
            .header("apns-collapse-id", format!("{}-{}", payload.room, payload.seq))
            .json(&body);
        let response = Response::of(request, &[&token, device]).await?;
        if response.code == "ExpiredProviderToken" {
            self.token.lock().take_if(|(cached, _)| *cached == token);
        }
        Ok(response)
    }

    fn provider_token(&self, now: u64) -> jsonwebtoken::errors::Result<String> {
        let mut cached = self.token.lock();
        if let Some((token, _)) = cached.as_ref().filter(|(_, issued)| now < issued + TOKEN_LIFETIME_S) {
            return Ok(token.clone());
        }
        let mut header = Header::new(Algorithm::ES256);
        header.kid = Some(self.config.key_id.clone());
        let token = jsonwebtoken::encode(&header, &json!({ "iss": self.config.team_id, "iat": now }), &self.key)?;
        *cached = Some((token.clone(), now));
        Ok(token)
    }
}

fn classify(response: &Response) -> Result<(), Failure> {
    let reason = response.code.as_str();
    match (response.status, reason) {
        (410, _) => Err(Failure::Gone(response.describe(reason))),
        // Every token gets this response from the wrong environment, so it must not cost the subscription.
        (400, BAD_DEVICE_TOKEN) => {
            Err(Failure::Rejected(response.describe(reason) + "; `push.apns_url` may name another environment than the app was built for"))
        }
        (403, "ExpiredProviderToken") | (400, "IdleTimeout") => Err(Failure::temporary(response.describe(reason))),
        _ => response.classify(reason),
    }
}
