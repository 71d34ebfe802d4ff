//! Sends requests in which `{name}` stands for an id, and runs the scripts that create those ids.

use std::collections::HashMap;
use std::fmt;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use uuid::Uuid;

use crate::access::TIMEOUT;

/// One pixel, in base64.
const PNG: &str = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAIAAACQd1PeAAAADElEQVR4nGNgYGAAAAAEAAH2FzhVAAAAAElFTkSuQmCC";

#[derive(Clone)]
pub enum Body {
    Empty,
    Json(String),
    Picture,
}

pub struct Request {
    pub method: String,
    pub path: String,
    pub body: Body,
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method, self.path)?;
        if let Body::Json(json) = &self.body { write!(f, " {json}") } else { Ok(()) }
    }
}

pub struct Response {
    status: u16,
    pub text: String,
}

impl Response {
    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// A rate limit would hide the real response.
    pub fn is_refusal(&self) -> bool {
        (400..500).contains(&self.status) && self.status != 429
    }

    pub fn rejects_credential(&self) -> bool {
        matches!(self.status, 401 | 403)
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let json: Value = serde_json::from_str(&self.text).unwrap_or_default();
        write!(f, "{} {:.200}", self.status, json["detail"].as_str().unwrap_or(&self.text))
    }
}

#[derive(Clone)]
pub struct World {
    pub address: SocketAddr,
    client: reqwest::Client,
    values: HashMap<String, String>,
}

impl World {
    pub fn new(address: SocketAddr) -> Self {
        let client = reqwest::Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none()).timeout(TIMEOUT);
        Self { address, client: client.build().unwrap(), values: HashMap::new() }
    }

    /// Whether the request contains an id that a script has captured.
    pub fn is_named_by(&self, request: &Request) -> bool {
        let text = request.to_string();
        self.values.keys().any(|name| text.contains(&format!("{{{name}}}")))
    }

    pub fn value(&self, name: &str) -> &str {
        &self.values[name]
    }

    fn fill(&self, template: &str) -> String {
        let unique = Uuid::now_v7();
        let text = template.replace("{new}", &unique.to_string());
        let text = text.replace("{unique}", &unique.simple().to_string()[16..]);
        let text = text.replace("{tomorrow}", &(features::now_ms() + 86_400_000).to_string());
        self.values.iter().fold(text, |text, (name, value)| text.replace(&format!("{{{name}}}"), value))
    }

    /// The caller `key/user` is an API key that acts as a user.
    pub async fn send(&self, caller: &str, request: &Request) -> Response {
        let url = format!("http://{}{}", self.address, self.fill(&request.path));
        let mut builder = self.client.request(request.method.parse().unwrap(), url);
        let (caller, user) = caller.split_once('/').map_or((caller, None), |(key, user)| (key, Some(user)));
        if caller != "anonymous" {
            builder = builder.bearer_auth(&self.values[&format!("{caller}.token")]);
        }
        if let Some(user) = user {
            builder = builder.header("hubbub-user", &self.values[user]);
        }
        let is_tus = request.path.starts_with("/v1/uploads");
        if is_tus {
            let metadata = format!("room {},filename {}", STANDARD.encode(&self.values["room"]), STANDARD.encode("sample"));
            builder = builder.header("tus-resumable", "1.0.0").header("upload-metadata", metadata);
            builder = builder.header("upload-length", "1000").header("upload-offset", "0");
        }
        builder = match &request.body {
            Body::Empty => builder,
            Body::Json(json) => builder.header("content-type", "application/json").body(self.fill(json)),
            Body::Picture => {
                let content_type = if is_tus { "application/offset+octet-stream" } else { "image/png" };
                builder.header("content-type", content_type).body(STANDARD.decode(PNG).unwrap())
            }
        };
        let response = builder.send().await.unwrap_or_else(|error| panic!("{caller} {request}: {error:?}"));
        let status = response.status().as_u16();
        let location = response.headers().get("location").and_then(|value| value.to_str().ok()?.rsplit('/').next()).map(str::to_owned);
        let text = String::from_utf8_lossy(&response.bytes().await.unwrap()).into_owned();
        // tus returns a new upload's id only in that header.
        Response { status, text: location.map_or(text, |id| serde_json::json!({ "id": id }).to_string()) }
    }

    /// Runs lines of the form `caller,caller METHOD path [body] [=> step step]`. Every request must succeed.
    ///
    /// The step `name=/pointer` captures a value of the response. `+text` and `-text` repeat the request until the text appears or is gone.
    pub async fn run(&mut self, script: &str) {
        for line in script.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let (call, steps) = line.split_once(" => ").unwrap_or((line, ""));
            let words: Vec<&str> = call.splitn(4, ' ').collect();
            let body = match words.get(3) {
                None => Body::Empty,
                Some(&"picture") => Body::Picture,
                Some(json) => Body::Json((*json).to_owned()),
            };
            let request = Request { method: words[1].to_owned(), path: words[2].to_owned(), body };
            for caller in words[0].split(',') {
                let response = self.send_until(caller, &request, steps).await;
                let json: Value = serde_json::from_str(&response.text).unwrap_or_default();
                for (name, pointer) in steps.split(' ').filter_map(|step| step.split_once('=')) {
                    let value = json.pointer(pointer).unwrap_or_else(|| panic!("{line}: no {pointer} in {json}"));
                    self.values.insert(name.to_owned(), value.as_str().map_or_else(|| value.to_string(), str::to_owned));
                }
            }
        }
    }

    async fn send_until(&self, caller: &str, request: &Request, steps: &str) -> Response {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let response = self.send(caller, request).await;
            assert!(response.is_success(), "{caller} {request}: {response}");
            let holds = |step: &str| match step.split_at(1) {
                ("+", text) => response.text.contains(text),
                ("-", text) => !response.text.contains(text),
                _ => true,
            };
            if steps.split_whitespace().all(holds) {
                return response;
            }
            assert!(Instant::now() < deadline, "{caller} {request}: timed out waiting for {steps} in {}", response.text);
            tokio::time::sleep(Duration::from_millis(20)).await; // poll
        }
    }
}
