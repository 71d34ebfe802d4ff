//! LiveKit's access tokens and room service. Each call has its own LiveKit room, so a token is useless for later calls.

use std::time::Duration;

use jsonwebtoken::{EncodingKey, Header};
use reqwest::Client;
use schema::error::{Reason, RequestError};
use schema::id::{CallId, PeerId};
use schema::rest::MediaAccess;
use schema::{ErrorCode, UserId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::now_ms;
use crate::outbound::{Refusal, describe};
use crate::platform::fault::Fault;

/// The hosts that `livekit-client` treats as LiveKit Cloud.
const CLOUD_DOMAINS: [&str; 2] = [".livekit.cloud", ".livekit.run"];
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// LiveKit renews the token of a connected client.
const TOKEN_LIFETIME_S: u64 = 120;
/// An encoder reconnects with the token that the presenter pasted into it.
const ENCODER_TOKEN_LIFETIME_S: u64 = 12 * 3600;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Seat {
    Speaker,
    Encoder,
    Viewer,
}

/// A connection to a call. Its JSON form is the LiveKit participant identity.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Identity {
    pub user: UserId,
    pub peer: PeerId,
    pub seat: Seat,
}

pub struct LiveKit {
    client: Client,
    url: String,
    api_url: String,
    key: String,
    secret: String,
    fault: Fault,
}

impl LiveKit {
    /// Clients connect to `url`, and this node to `api_url`. Both may have a WebSocket or an HTTP scheme.
    pub fn new(client: Client, url: &str, api_url: &str, key: &str, secret: &str) -> Self {
        Self {
            client,
            url: http_url(url),
            api_url: http_url(api_url),
            key: key.to_owned(),
            secret: secret.to_owned(),
            fault: Fault::default(),
        }
    }

    pub(super) fn origins(&self) -> Vec<String> {
        client_origins(&self.url)
    }

    pub(super) fn access(&self, call: CallId, identity: Identity) -> Result<MediaAccess, RequestError> {
        let grant = json!({
            "room": call,
            "roomJoin": true,
            "canPublish": identity.seat != Seat::Viewer,
            "canSubscribe": identity.seat != Seat::Encoder,
            "canPublishData": false,
            "hidden": identity.seat == Seat::Viewer,
        });
        let (url, lifetime_s) = match identity.seat {
            Seat::Encoder => (format!("{}/whip/v1", self.url), ENCODER_TOKEN_LIFETIME_S),
            Seat::Speaker | Seat::Viewer => (self.url.replacen("http", "ws", 1), TOKEN_LIFETIME_S),
        };
        Ok(MediaAccess { url, token: self.sign(&json!(identity).to_string(), &grant, lifetime_s)? })
    }

    /// Creates, inspects and deletes the room of a call that does not exist. `Ok(Some(_))` is a warning.
    pub async fn check(&self) -> Result<Option<String>, String> {
        let call = CallId(Uuid::new_v4());
        self.request("CreateRoom", call, json!({ "name": call })).await?;
        let listed = self.request("ListParticipants", call, json!({ "room": call })).await;
        let deleted = self.request("DeleteRoom", call, json!({ "room": call })).await;
        listed?;
        Ok(deleted.err().map(|reason| format!("cannot delete the room {call}: {reason}")))
    }

    /// Fails if the last request for a call did.
    pub fn health_check(&self) -> impl Fn() -> Result<(), String> + use<> {
        self.fault.health_check()
    }

    /// Succeeds if the room exists already.
    pub(super) async fn create_room(&self, call: CallId) -> Result<(), RequestError> {
        self.send("CreateRoom", call, json!({ "name": call })).await.map(drop)
    }

    pub(super) async fn delete_room(&self, call: CallId) -> Result<(), RequestError> {
        self.send("DeleteRoom", call, json!({ "room": call })).await.map(drop)
    }

    /// Leaves out participants with tokens from elsewhere, such as an operator's recorder.
    pub(super) async fn participants(&self, call: CallId) -> Result<Vec<Identity>, RequestError> {
        let response = self.send("ListParticipants", call, json!({ "room": call })).await?;
        let participants = response["participants"].as_array().into_iter().flatten();
        Ok(participants.filter_map(|participant| serde_json::from_str(participant["identity"].as_str()?).ok()).collect())
    }

    pub(super) async fn remove(&self, call: CallId, identity: Identity) -> Result<(), RequestError> {
        self.send("RemoveParticipant", call, json!({ "room": call, "identity": json!(identity).to_string() })).await.map(drop)
    }

    fn sign(&self, subject: &str, grant: &Value, lifetime_s: u64) -> Result<String, RequestError> {
        let claims = json!({ "iss": self.key, "sub": subject, "exp": now_ms() / 1000 + lifetime_s, "video": grant });
        let key = EncodingKey::from_secret(self.secret.as_bytes());
        key.and_then(|key| jsonwebtoken::encode(&Header::default(), &claims, &key)).map_err(|_| ErrorCode::Internal.into())
    }

    async fn send(&self, method: &str, call: CallId, body: Value) -> Result<Value, RequestError> {
        let result = self.request(method, call, body).await;
        self.fault.set(result.as_ref().err().map(|reason| format!("LiveKit failed {method}: {reason}")).as_deref());
        result.map_err(|reason| failure(method, &reason))
    }

    async fn request(&self, method: &str, call: CallId, body: Value) -> Result<Value, String> {
        self.call(method, &json!({ "room": call, "roomCreate": true, "roomAdmin": true }), body).await
    }

    /// A room or participant that is already gone is no error.
    pub(crate) async fn call(&self, method: &str, grant: &Value, body: Value) -> Result<Value, String> {
        let token = self.sign("hubbub", grant, TOKEN_LIFETIME_S).map_err(|error| error.message)?;
        let request = self.client.post(format!("{}/twirp/livekit.RoomService/{method}", self.api_url));
        let response = request.bearer_auth(&token).timeout(REQUEST_TIMEOUT).json(&body).send().await.map_err(|error| describe(&error))?;
        if response.status().is_success() {
            return response.json().await.map_err(|_| "the response is not JSON".to_owned());
        }
        match Refusal::read(response, &[&token]).await {
            refusal if refusal.code == "not_found" => Ok(Value::Null),
            refusal if refusal.status == 401 => Err(format!("calls.livekit_key or calls.livekit_secret was refused ({refusal})")),
            refusal => Err(refusal.to_string()),
        }
    }
}

/// The URL's own origin comes first. LiveKit Cloud also sends clients to regional hosts, such as
/// `project.otokyo1a.production.livekit.cloud`, which no narrower source of a content security policy covers.
fn client_origins(url: &str) -> Vec<String> {
    let Ok(url) = url::Url::parse(url) else { return Vec::new() };
    let cloud = CLOUD_DOMAINS.into_iter().find(|domain| url.host_str().is_some_and(|host| host.ends_with(*domain)));
    let mut origins = vec![url.origin().ascii_serialization()];
    origins.extend(cloud.map(|domain| format!("https://*{domain}")));
    origins
}

fn http_url(url: &str) -> String {
    let url = url.trim_end_matches('/');
    url.strip_prefix("ws").map_or_else(|| url.to_owned(), |rest| format!("http{rest}"))
}

fn failure(method: &str, reason: &str) -> RequestError {
    tracing::warn!(method, reason, "LiveKit request failed");
    Reason::MediaServerUnavailable.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_livekit_cloud_adds_regional_hosts() {
        let origins = |url| client_origins(&http_url(url));
        assert_eq!(origins("wss://acme.livekit.cloud/"), ["https://acme.livekit.cloud", "https://*.livekit.cloud"]);
        assert_eq!(origins("wss://mylivekit.cloud"), ["https://mylivekit.cloud"]);
        assert_eq!(origins("ws://127.0.0.1:7880/media"), ["http://127.0.0.1:7880"]);
    }
}
