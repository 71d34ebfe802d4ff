//! Sends requests in which `{name}` stands for an id, and runs the scripts that create those ids.

use std::collections::HashMap;
use std::fmt;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use hyper::header::HeaderValue;
use serde_json::Value;
use uuid::Uuid;

use crate::client::{Api, JSON, Target};
use crate::process::Process;

/// Only ends a script that hangs.
const TIMEOUT: Duration = Duration::from_secs(120);
const SIGN_UP: &str =
    r#"anonymous POST /v1/auth/signup {"name": "first", "password": "a long password", "device": "{new}"} => admin.token=/access"#;

/// One pixel, in base64.
const PNG: &str = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAIAAACQd1PeAAAADElEQVR4nGNgYGAAAAAEAAH2FzhVAAAAAElFTkSuQmCC";

#[derive(Clone)]
pub enum Body {
    Empty,
    Json(String),
    Picture,
}

#[derive(Clone)]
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
    /// The length of the body.
    pub bytes: usize,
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
    pub target: Target,
    pub(crate) values: HashMap<String, String>,
}

impl World {
    /// Signs up the caller `admin` on an empty node.
    pub async fn with_admin(node: &Process) -> Result<Self> {
        let mut world = Self { target: node.target(), values: HashMap::new() };
        world.run(SIGN_UP).await?;
        crate::process::output(node.command(&["user", "promote", "first"])).await?;
        Ok(world)
    }

    /// Whether the request contains an id that a script has captured.
    pub fn is_named_by(&self, request: &Request) -> bool {
        let text = request.to_string();
        self.values.keys().any(|name| text.contains(&format!("{{{name}}}")))
    }

    pub fn value(&self, name: &str) -> Result<&str> {
        self.values.get(name).map(String::as_str).with_context(|| format!("no script has captured {name}"))
    }

    pub(crate) fn fill(&self, template: &str) -> String {
        let unique = Uuid::now_v7();
        let value = |name: &str| match name {
            "new" => Some(unique.to_string()),
            "unique" => Some(unique.simple().to_string().split_off(16)),
            "tomorrow" => Some((jiff::Timestamp::now().as_millisecond() + 86_400_000).to_string()),
            _ => self.values.get(name).cloned(),
        };
        let mut parts = template.split('{');
        let start = parts.next().unwrap_or_default().to_owned();
        parts.fold(start, |text, part| match part.split_once('}').and_then(|(name, rest)| Some((value(name)?, rest))) {
            Some((value, rest)) => format!("{text}{value}{rest}"),
            None => format!("{text}{{{part}"),
        })
    }

    /// The caller `key/user` is an API key that acts as a user.
    pub async fn send(&self, caller: &str, request: &Request) -> Result<Response> {
        let (caller, user) = caller.split_once('/').map_or((caller, None), |(key, user)| (key, Some(user)));
        let api = match caller {
            "anonymous" => Api::anonymous(self.target),
            _ => Api::signed_in(self.target, self.value(&format!("{caller}.token"))?),
        };
        let is_tus = request.path.starts_with("/v1/uploads");
        let body = match &request.body {
            Body::Empty => None,
            Body::Json(json) => Some((JSON, Bytes::from(self.fill(json)))),
            Body::Picture => Some((if is_tus { "application/offset+octet-stream" } else { "image/png" }, STANDARD.decode(PNG)?.into())),
        };
        let mut http = api.request(request.method.parse()?, &self.fill(&request.path), body, None)?;
        let headers = http.headers_mut();
        if let Some(user) = user {
            headers.insert("hubbub-user", self.value(user)?.parse()?);
        }
        if is_tus {
            let metadata = format!("room {},filename {}", STANDARD.encode(self.value("room")?), STANDARD.encode("sample"));
            headers.insert("upload-metadata", metadata.parse()?);
            for (name, value) in [("tus-resumable", "1.0.0"), ("upload-length", "1000"), ("upload-offset", "0")] {
                headers.insert(name, HeaderValue::from_static(value));
            }
        }
        let response = tokio::time::timeout(TIMEOUT, api.exchange(http)).await.with_context(|| format!("{caller} {request}"))??;
        // tus returns a new upload's id only in that header.
        let text = match response.headers().get("location").and_then(|value| value.to_str().ok()?.rsplit('/').next()) {
            Some(id) => serde_json::json!({ "id": id }).to_string(),
            None => String::from_utf8_lossy(response.body()).into_owned(),
        };
        Ok(Response { status: response.status().as_u16(), text, bytes: response.body().len() })
    }

    /// Runs lines of the form `caller,caller METHOD path [body] [=> step step]`. Every request must succeed.
    ///
    /// The step `name=/pointer` captures a value of the response. `+text` and `-text` repeat the request until the text appears or is gone.
    pub async fn run(&mut self, script: &str) -> Result<()> {
        for line in script.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let (_, captured) = self.run_line(line).await?;
            self.values.extend(captured);
        }
        Ok(())
    }

    /// Returns the bytes of the responses, and the values that the line captures.
    pub(crate) async fn run_line(&self, line: &str) -> Result<(usize, Vec<(String, String)>)> {
        let (call, steps) = line.split_once(" => ").unwrap_or((line, ""));
        let words: Vec<&str> = call.splitn(4, ' ').collect();
        let [callers, method, path, rest @ ..] = words.as_slice() else { bail!("{line}: expected a caller, a method and a path") };
        let body = match rest.first() {
            None => Body::Empty,
            Some(&"picture") => Body::Picture,
            Some(json) => Body::Json((*json).to_owned()),
        };
        let request = Request { method: (*method).to_owned(), path: (*path).to_owned(), body };
        let mut bytes = 0;
        let mut captured = Vec::new();
        for caller in callers.split(',') {
            let response = self.send_until(caller, &request, steps).await?;
            bytes += response.bytes;
            let json: Value = serde_json::from_str(&response.text).unwrap_or_default();
            for (name, pointer) in steps.split(' ').filter_map(|step| step.split_once('=')) {
                let value = json.pointer(pointer).with_context(|| format!("{line}: no {pointer} in {json}"))?;
                captured.push((name.to_owned(), value.as_str().map_or_else(|| value.to_string(), str::to_owned)));
            }
        }
        Ok((bytes, captured))
    }

    async fn send_until(&self, caller: &str, request: &Request, steps: &str) -> Result<Response> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let response = self.send(caller, request).await?;
            let is_busy = response.status == 503;
            ensure!(response.is_success() || is_busy, "{caller} {request}: {response}");
            let holds = |step: &str| match step.split_at(1) {
                ("+", text) => response.text.contains(text),
                ("-", text) => !response.text.contains(text),
                _ => true,
            };
            if !is_busy && steps.split_whitespace().all(holds) {
                return Ok(response);
            }
            ensure!(Instant::now() < deadline, "{caller} {request}: timed out waiting for {steps} in {}", response.text);
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }
}
