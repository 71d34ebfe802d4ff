//! Replays recorded requests and compares the responses with the release's.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use aws_lc_rs::hmac;
use data_encoding::{BASE32_NOPAD, HEXLOWER};
use loadtest::process::Process;
use reqwest::{Certificate, Client, Method};
use schema::UserId;
use serde::Deserialize;
use serde_json::Value;
use sha2::{Digest, Sha256};
use uuid::Uuid;

const TIMEOUT: Duration = Duration::from_secs(30);
/// The longest job removes 257 files, which can take over half a minute on a busy machine.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(120);
/// `SCHEDULED_TEXT` of the recorder.
const OVERDUE_TEXT: &str = "scheduled before the crash";

#[derive(Deserialize)]
pub struct Check {
    /// A user or an API key.
    pub caller: Option<String>,
    method: String,
    path: String,
    body: Option<Value>,
    status: u16,
    response: Value,
    download: Option<Download>,
}

impl Check {
    /// Whether the response shows the user who reported their message, as releases before 0.3.0 did.
    pub fn accuses(&self, user: UserId) -> bool {
        let report = &self.response["report"];
        report["author"] == user.to_string() && report["reporters"].as_array().is_some_and(|reporters| !reporters.is_empty())
    }
}

#[derive(Deserialize)]
struct Download {
    /// The JSON pointer of a signed link in the response.
    pointer: String,
    sha256: String,
}

pub struct Replayer {
    client: Client,
    base: String,
}

impl Replayer {
    pub fn new(node: &Process) -> Self {
        let client = Client::builder().no_proxy().timeout(TIMEOUT).tls_certs_only(Vec::<Certificate>::new()).build().unwrap();
        Self { client, base: format!("http://{}", node.target().node) }
    }

    /// Repeats a GET request until it matches, because indexes and jobs catch up after a start.
    pub async fn replay(&self, check: &Check, bearer: Option<&str>) -> Result<(), String> {
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        loop {
            let result = self.attempt(check, bearer).await;
            if result.is_ok() || check.method != "GET" || Instant::now() > deadline {
                return result.map_err(|error| format!("{} {}: {error}", check.method, check.path));
            }
            tokio::time::sleep(Duration::from_millis(20)).await; // poll
        }
    }

    /// Waits until a restore has held the fixture's overdue scheduled message, if it has one, and sends it as its author would.
    pub async fn send_held_message(&self, bearer: &str) {
        let url = format!("{}/v1/me/scheduled", self.base);
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        loop {
            let text = self.client.get(&url).bearer_auth(bearer).send().await.unwrap().text().await.unwrap();
            let list: Value = serde_json::from_str(&text).unwrap();
            let Some(message) = list["messages"].as_array().unwrap().iter().find(|message| message["text"] == OVERDUE_TEXT) else { return };
            if message["state"] == "failed" {
                let request = self.client.post(format!("{url}/{}/send", message["id"].as_str().unwrap()));
                request.bearer_auth(bearer).send().await.unwrap().error_for_status().unwrap();
                return;
            }
            assert!(Instant::now() < deadline, "the overdue message was not held: {message}");
            tokio::time::sleep(Duration::from_millis(20)).await; // poll
        }
    }

    async fn attempt(&self, check: &Check, bearer: Option<&str>) -> Result<(), String> {
        let method = Method::from_bytes(check.method.as_bytes()).unwrap();
        let mut request = self.client.request(method, format!("{}{}", self.base, check.path));
        request = request.header("hubbub-client", "native").header("idempotency-key", Uuid::now_v7().to_string());
        if let Some(bearer) = bearer {
            request = request.bearer_auth(bearer);
        }
        if let Some(body) = &check.body {
            request = request.json(body);
        }
        let response = request.send().await.unwrap();
        let status = response.status().as_u16();
        let text = response.text().await.unwrap();
        let current: Value = serde_json::from_str(&text).unwrap_or_else(|_| Value::from(text.as_str()));
        if status != check.status || !is_subset(&check.response, &current) {
            return Err(format!("\nrecorded: {} {}\ncurrent:  {status} {current}", check.status, check.response));
        }
        let Some(download) = &check.download else { return Ok(()) };
        let link = current.pointer(&download.pointer).and_then(Value::as_str).ok_or_else(|| format!("no link at {}", download.pointer))?;
        let content = self.client.get(format!("{}{link}", self.base)).send().await.unwrap().bytes().await.unwrap();
        let is_intact = HEXLOWER.encode(&Sha256::digest(&content[..])) == download.sha256;
        if is_intact { Ok(()) } else { Err(format!("the file at {} has changed", download.pointer)) }
    }
}

/// Objects may gain fields. Everything else must be equal.
pub fn is_subset(old: &Value, new: &Value) -> bool {
    match (old, new) {
        (Value::Object(old), Value::Object(new)) => old.iter().all(|(key, old)| new.get(key).is_some_and(|new| is_subset(old, new))),
        (Value::Array(old), Value::Array(new)) => old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_subset(old, new)),
        _ => old == new,
    }
}

/// The current code for a base32 secret (RFC 6238).
pub fn totp(secret: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, &BASE32_NOPAD.decode(secret.as_bytes()).unwrap());
    let step = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() / 30;
    let tag = hmac::sign(&key, &step.to_be_bytes());
    let digest: &[u8] = tag.as_ref();
    let offset = usize::from(digest[19] & 0x0f);
    let number = u32::from_be_bytes(digest[offset..offset + 4].try_into().unwrap()) & 0x7fff_ffff;
    format!("{:06}", number % 1_000_000)
}
