//! A minimal REST client for the demo: JSON over loopback, with one connection per request. It retries on 429 and 503. It needs no TLS or
//! redirects, because it only calls the node that was just started.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use schema::id::DeviceId;
use schema::rest::{LogIn, Tokens};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::talk;

const ATTEMPTS_MAX: usize = 100;
const RESPONSE_BYTES_MAX: u64 = 4 * 1024 * 1024;

pub struct Api {
    host: String,
}

/// A request without its body.
pub struct Request<'a> {
    pub method: &'a str,
    pub path: String,
    /// An access token.
    pub token: &'a str,
    /// The idempotency key.
    pub key: Option<uuid::Uuid>,
}

struct Response {
    status: u16,
    retry_after: Option<Duration>,
    body: String,
}

impl Api {
    pub fn new(address: String) -> Self {
        Self { host: address.trim_start_matches("http://").to_owned() }
    }

    /// Sends a JSON request, retries temporary failures and decodes the response. A refusal is an error with the node's message.
    pub fn call<T: DeserializeOwned>(&self, request: &Request, body: &impl Serialize) -> Result<T> {
        let body = Some(serde_json::to_string(body)?).filter(|body| body != "null").unwrap_or_default();
        self.send(request, "application/json", body.as_bytes())
    }

    /// Like `call`, for a body of any content type.
    pub fn send<T: DeserializeOwned>(&self, request: &Request, content_type: &str, body: &[u8]) -> Result<T> {
        for _ in 0..ATTEMPTS_MAX {
            let response = self.send_once(request, content_type, body).with_context(|| format!("{} {}", request.method, request.path))?;
            match response.status {
                200..=299 => {
                    let text = if response.body.is_empty() { "null" } else { &response.body };
                    return serde_json::from_str(text)
                        .with_context(|| format!("{} {} returned an invalid body: {text}", request.method, request.path));
                }
                429 | 503 => std::thread::sleep(response.retry_after.unwrap_or(Duration::from_secs(1))),
                status => bail!("{} {} was refused ({status}): {}", request.method, request.path, response.body),
            }
        }
        bail!("{} {}: too many retries", request.method, request.path)
    }

    /// Signs in as a demo user, on a new device each time.
    pub fn log_in(&self, name: &str) -> Result<Tokens> {
        let device = DeviceId(uuid::Uuid::now_v7());
        let label = String::new();
        let request = Request { method: "POST", path: "/v1/auth/login".into(), token: "", key: None };
        self.call(&request, &LogIn { name: name.into(), password: talk::PASSWORD.into(), device, label, code: None })
    }

    fn send_once(&self, request: &Request, content_type: &str, body: &[u8]) -> Result<Response> {
        let mut stream = TcpStream::connect(&self.host)?;
        stream.set_read_timeout(Some(Duration::from_secs(30)))?;
        let mut head = format!("{} {} HTTP/1.1\r\nhost: {}\r\nconnection: close\r\n", request.method, request.path, self.host);
        head += &format!("content-type: {content_type}\r\ncontent-length: {}\r\n", body.len());
        if !request.token.is_empty() {
            head += &format!("authorization: Bearer {}\r\n", request.token);
        }
        if let Some(key) = request.key {
            head += &format!("idempotency-key: {key}\r\n");
        }
        stream.write_all(&[head.as_bytes(), b"\r\n", body].concat())?;
        read_response(BufReader::new(stream.take(RESPONSE_BYTES_MAX)))
    }
}

/// Reads the body up to its `Content-Length` or the end of the connection. The node never chunks responses this small.
fn read_response(mut stream: impl BufRead) -> Result<Response> {
    let mut line = String::new();
    stream.read_line(&mut line)?;
    let status = line.split(' ').nth(1).and_then(|status| status.parse().ok()).context("invalid HTTP response")?;
    let mut length = None;
    let mut retry_after = None;
    loop {
        line.clear();
        stream.read_line(&mut line)?;
        let Some((name, value)) = line.trim().split_once(':') else { break };
        match name.to_ascii_lowercase().as_str() {
            "content-length" => length = value.trim().parse::<u64>().ok(),
            "retry-after" => retry_after = value.trim().parse().ok().map(Duration::from_secs),
            "transfer-encoding" => bail!("chunked responses are not supported"),
            _ => {}
        }
    }
    let mut body = String::new();
    stream.take(length.unwrap_or(u64::MAX)).read_to_string(&mut body)?;
    Ok(Response { status, retry_after, body })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_is_read_up_to_its_content_length() {
        let response = read_response(&b"HTTP/1.1 429 Too Many\r\nRetry-After: 2\r\nContent-Length: 2\r\n\r\n{}rest"[..]).unwrap();
        assert_eq!((response.status, response.retry_after, response.body.as_str()), (429, Some(Duration::from_secs(2)), "{}"));
        assert!(read_response(&b"garbage"[..]).is_err());
    }
}
