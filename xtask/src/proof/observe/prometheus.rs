//! Prometheus as the proof asks it: over HTTP/1.0, so that an answer ends with its connection. On the loopback address alone.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

const ANSWERS_WITHIN: Duration = Duration::from_secs(30);

pub struct Prometheus {
    host: String,
}

/// What came of a query.
#[derive(Debug, PartialEq, Eq)]
pub enum Answer {
    Numbers,
    /// Every series is NaN, like a quantile of an empty histogram.
    NoValue,
    /// No series.
    Nothing,
    Error(String),
}

impl Prometheus {
    pub fn new(address: &str) -> Self {
        Self { host: address.trim_start_matches("http://").to_owned() }
    }

    pub fn answers(&self, query: &str) -> Result<Answer> {
        let told = self.ask("query", &[("query", query)])?;
        if told["status"] != "success" {
            return Ok(Answer::Error(told["error"].as_str().unwrap_or("no reason given").to_owned()));
        }
        let result = told["data"]["result"].as_array().context("a result")?;
        if result.is_empty() {
            return Ok(Answer::Nothing);
        }
        let numbers = result.iter().filter_map(|series| series["value"][1].as_str());
        Ok(if numbers.into_iter().any(|number| number != "NaN") { Answer::Numbers } else { Answer::NoValue })
    }

    /// The values of one label in what a query finds.
    pub fn labels(&self, query: &str, label: &str) -> Result<Vec<String>> {
        let told = self.ask("query", &[("query", query)])?;
        ensure!(told["status"] == "success", "{query}: {told}");
        let result = told["data"]["result"].as_array().context("a result")?;
        Ok(result.iter().filter_map(|series| series["metric"][label].as_str().map(str::to_owned)).collect())
    }

    /// The names of all series that this selects.
    pub fn names(&self, selector: &str) -> Result<Vec<String>> {
        let told = self.ask("label/__name__/values", &[("match[]", selector)])?;
        Ok(serde_json::from_value(told["data"].clone())?)
    }

    /// The names of all metrics of which their page does not say what they are.
    pub fn unexplained(&self) -> Result<Vec<String>> {
        let told = self.ask("metadata", &[])?;
        let metrics: BTreeMap<String, Vec<Value>> = serde_json::from_value(told["data"].clone())?;
        let explains = |pages: &[Value]| pages.iter().any(|page| page["help"].as_str().is_some_and(|help| !help.is_empty()));
        Ok(metrics.into_iter().filter(|(_, pages)| !explains(pages)).map(|(name, _)| name).collect())
    }

    fn ask(&self, path: &str, fields: &[(&str, &str)]) -> Result<Value> {
        let fields: Vec<String> = fields.iter().map(|(name, value)| format!("{}={}", escaped(name), escaped(value))).collect();
        let mut stream = TcpStream::connect(&self.host)?;
        stream.set_read_timeout(Some(ANSWERS_WITHIN))?;
        write!(stream, "GET /api/v1/{path}?{} HTTP/1.0\r\nhost: {}\r\n\r\n", fields.join("&"), self.host)?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer)?;
        let (_, body) = answer.split_once("\r\n\r\n").context("Prometheus hung up")?;
        serde_json::from_str(body).with_context(|| format!("Prometheus answered: {body}"))
    }
}

fn escaped(text: &str) -> String {
    text.bytes().map(|byte| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") }).collect()
}
