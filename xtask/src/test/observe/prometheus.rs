//! A minimal Prometheus API client for loopback. It uses HTTP/1.0, so that a response ends with its connection.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

const READ_TIMEOUT: Duration = Duration::from_secs(30);

pub struct Prometheus {
    host: String,
}

#[derive(Debug, PartialEq, Eq)]
pub enum QueryResult {
    Values,
    /// Every series is NaN, like a quantile of an empty histogram.
    NoValue,
    /// No series.
    Empty,
    Error(String),
}

impl Prometheus {
    pub fn new(address: &str) -> Self {
        Self { host: address.trim_start_matches("http://").to_owned() }
    }

    pub fn query(&self, query: &str) -> Result<QueryResult> {
        let response = self.get("query", &[("query", query)])?;
        if response["status"] != "success" {
            return Ok(QueryResult::Error(response["error"].as_str().unwrap_or("no reason given").to_owned()));
        }
        let result = response["data"]["result"].as_array().context("the response has no result")?;
        if result.is_empty() {
            return Ok(QueryResult::Empty);
        }
        let numbers = result.iter().filter_map(|series| series["value"][1].as_str());
        Ok(if numbers.into_iter().any(|number| number != "NaN") { QueryResult::Values } else { QueryResult::NoValue })
    }

    /// Returns the values of one label in a query's result.
    pub fn labels(&self, query: &str, label: &str) -> Result<Vec<String>> {
        let response = self.get("query", &[("query", query)])?;
        ensure!(response["status"] == "success", "{query}: {response}");
        let result = response["data"]["result"].as_array().context("the response has no result")?;
        Ok(result.iter().filter_map(|series| series["metric"][label].as_str().map(str::to_owned)).collect())
    }

    /// Returns the names of all series that match `selector`.
    pub fn names(&self, selector: &str) -> Result<Vec<String>> {
        let response = self.get("label/__name__/values", &[("match[]", selector)])?;
        Ok(serde_json::from_value(response["data"].clone())?)
    }

    pub fn metrics_without_help(&self) -> Result<Vec<String>> {
        let response = self.get("metadata", &[])?;
        let metrics: BTreeMap<String, Vec<Value>> = serde_json::from_value(response["data"].clone())?;
        let has_help = |entries: &[Value]| entries.iter().any(|entry| entry["help"].as_str().is_some_and(|help| !help.is_empty()));
        Ok(metrics.into_iter().filter(|(_, entries)| !has_help(entries)).map(|(name, _)| name).collect())
    }

    fn get(&self, path: &str, fields: &[(&str, &str)]) -> Result<Value> {
        let fields: Vec<String> = fields.iter().map(|(name, value)| format!("{}={}", urlencode(name), urlencode(value))).collect();
        let mut stream = TcpStream::connect(&self.host)?;
        stream.set_read_timeout(Some(READ_TIMEOUT))?;
        write!(stream, "GET /api/v1/{path}?{} HTTP/1.0\r\nhost: {}\r\n\r\n", fields.join("&"), self.host)?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        let (_, body) = response.split_once("\r\n\r\n").context("incomplete response from Prometheus")?;
        serde_json::from_str(body).with_context(|| format!("invalid response from Prometheus: {body}"))
    }
}

fn urlencode(text: &str) -> String {
    text.bytes().map(|byte| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") }).collect()
}
