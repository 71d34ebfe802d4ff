//! Web Push requests (RFC 8030) with VAPID authentication (RFC 8292).

use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use quick_cache::sync::Cache;
use reqwest::Method;
use schema::record::PushDevice;
use serde_json::json;
use sha2::{Digest, Sha256};
use url::Url;

use super::response::Response;
use super::{Failure, Payload, PayloadKind, encrypt};
use crate::now_ms;
use crate::outbound::{Outbound, describe_to_user};

/// A token is used for one period and is valid for two. RFC 8292 allows 24 hours.
const TOKEN_PERIOD_S: u64 = 6 * 3600;

pub struct WebPush {
    pub(super) outbound: Outbound,
    key: EncodingKey,
    /// In base64url.
    pub public_key: String,
    contact: String,
    /// `Authorization` values by origin and period.
    tokens: Cache<(String, u64), String>,
}

impl WebPush {
    /// A new VAPID key in PKCS#8.
    pub fn generate_key() -> anyhow::Result<Bytes> {
        let document = EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING)?.to_pkcs8v1()?;
        Ok(Bytes::copy_from_slice(document.as_ref()))
    }

    /// `contact` is a `mailto:` or `https:` URL of the operator.
    pub fn new(outbound: Outbound, pkcs8: &[u8], contact: String) -> anyhow::Result<Self> {
        let pair = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, pkcs8)?;
        let public_key = URL_SAFE_NO_PAD.encode(pair.public_key());
        Ok(Self { outbound, key: EncodingKey::from_ec_der(pkcs8), public_key, contact, tokens: Cache::new(256) })
    }

    pub(super) async fn send(&self, device: &PushDevice, payload: &Payload) -> Result<(), Failure> {
        let body = serde_json::to_vec(payload).ok().and_then(|json| encrypt(&device.p256dh, &device.auth, &json).ok());
        // A newer push replaces an undelivered one of the same room. The secret keeps the service from linking a room's members.
        let topic = Sha256::new_with_prefix(&device.auth).chain_update(payload.room).chain_update(payload.topic()).finalize();
        let request = self.outbound.prepare(Method::POST, &device.address).await;
        let request = request.map_err(|error| {
            if error.code.is_temporary() { Failure::temporary(error.message) } else { Failure::Rejected(error.message) }
        })?;
        let authorization = self.authorization(origin(&device.address))?;
        let request = request
            .header("authorization", &authorization)
            .header("content-encoding", "aes128gcm")
            .header("content-type", "application/octet-stream")
            .header("ttl", payload.kind.ttl_s())
            .header("urgency", if payload.kind == PayloadKind::Clear { "normal" } else { "high" })
            .header("topic", URL_SAFE_NO_PAD.encode(&topic[..24]))
            .body(body.ok_or_else(|| Failure::Rejected("cannot encrypt with the subscription's keys".into()))?);
        let response = request.send().await.map_err(|error| Failure::temporary(describe_to_user(&error)))?;
        let response = Response::read(response, &[&authorization, &device.address]).await;
        // The user chose the endpoint, so they see its error code and no more of its response.
        let detail = || response.describe(&response.code);
        match response.status {
            404 | 410 => Err(Failure::Gone(response.describe(""))),
            // Microsoft's service throttles with this status.
            406 => Err(Failure::Temporary { detail: detail(), after: response.retry_after }),
            403 if response.code == "BadJwtToken" => {
                Err(Failure::Rejected(detail() + "; an operator must set `push.contact` to a real address, and check the server's clock"))
            }
            _ => response.classify(&response.code),
        }
    }

    fn authorization(&self, origin: String) -> Result<String, Failure> {
        let key = (origin, now_ms() / 1000 / TOKEN_PERIOD_S);
        self.tokens.get_or_insert_with(&key, || {
            let claims = json!({ "aud": key.0, "exp": (key.1 + 2) * TOKEN_PERIOD_S, "sub": self.contact });
            let token = jsonwebtoken::encode(&Header::new(Algorithm::ES256), &claims, &self.key);
            token
                .map(|token| format!("vapid t={token}, k={}", self.public_key))
                .map_err(|_| Failure::temporary("cannot sign the VAPID token"))
        })
    }
}

pub(super) fn origin(endpoint: &str) -> String {
    Url::parse(endpoint).map(|url| url.origin().ascii_serialization()).unwrap_or_default()
}

/// Safari revokes a subscription whose pushes show no notification, and Firefox does so after at most 16 between two visits.
pub(crate) fn accepts_silent_push(device: &PushDevice) -> bool {
    !revokes_for_silence(&device.address)
}

fn revokes_for_silence(endpoint: &str) -> bool {
    let origin = origin(endpoint);
    [".push.apple.com", ".push.services.mozilla.com"].iter().any(|service| origin.ends_with(service))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn safari_and_firefox_get_no_silent_pushes() {
        let hosts = ["web.push.apple.com", "updates.push.services.mozilla.com", "fcm.googleapis.com"];
        assert_eq!(hosts.map(|host| revokes_for_silence(&format!("https://{host}/id"))), [true, true, false]);
    }
}
