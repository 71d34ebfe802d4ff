//! Exports message traces to a collector (OTLP over HTTP) in the background. Traces that cannot be sent are dropped and counted.

use std::time::Duration;

use actors::Node;
use actors::trace::now_us;
use anyhow::Context;
use axum::http::{HeaderName, HeaderValue, Uri, header};
use bytes::Bytes;
use features::outbound::{Refusal, describe, retry_after, unpooled_client};
use metrics::{Counter, counter};
use schema::timing::Backoff;

use super::otlp;
use crate::VERSION;

const EXPORT_INTERVAL: Duration = Duration::from_secs(5);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RETRIES: u32 = 2;
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(2));
const RETRY_AFTER_MAX: Duration = Duration::from_secs(60);
/// A trace is exported at this age, when all nodes have recorded their steps, except for slow readers.
const AGE_US: u64 = 5_000_000;
/// Maximum traces per request.
const TRACES_MAX: usize = 256;

/// An OTLP endpoint and its client.
pub struct Collector {
    traces: Uri,
    headers: Vec<(HeaderName, HeaderValue)>,
    client: reqwest::Client,
}

impl Collector {
    /// `url` is like `OTEL_EXPORTER_OTLP_ENDPOINT`, without the signal's path. `headers` has comma-separated `name=value` pairs.
    pub fn new(url: &str, headers: &str) -> anyhow::Result<Self> {
        let invalid_url = || anyhow::anyhow!("trace.otlp: \"{url}\" is not a collector URL such as \"http://127.0.0.1:4318\"");
        let traces: Uri = format!("{}/v1/traces", url.trim_end_matches('/')).parse().map_err(|_| invalid_url())?;
        anyhow::ensure!(matches!(traces.scheme_str(), Some("http" | "https")) && traces.host().is_some(), invalid_url());
        let header = |pair: &str| {
            let (name, value) = pair.split_once('=')?;
            // As in OTEL_EXPORTER_OTLP_HEADERS, values are percent-encoded.
            let decoded: Vec<u8> = percent_encoding::percent_decode_str(value.trim()).collect();
            let mut value = HeaderValue::from_bytes(&decoded).ok()?;
            value.set_sensitive(true);
            Some((HeaderName::try_from(name.trim()).ok()?, value))
        };
        let pairs = headers.split(',').filter(|pair| !pair.trim().is_empty());
        let headers = pairs.map(header).collect::<Option<Vec<_>>>();
        let headers = headers.context("trace.otlp_secret: expected headers such as \"authorization=Bearer abc,x-scope=chat\"")?;
        Ok(Self { traces, headers, client: unpooled_client() })
    }

    /// Sends a request without spans.
    pub async fn probe(&self) -> Result<(), String> {
        self.send(Bytes::from_static(br#"{"resourceSpans":[]}"#)).await
    }

    /// Retries a lost connection, and the four statuses that OTLP calls retryable.
    async fn send(&self, body: Bytes) -> Result<(), String> {
        let secrets: Vec<&str> = self.headers.iter().filter_map(|(_, value)| value.to_str().ok()).collect();
        let mut delays = BACKOFF.delays(RETRIES);
        loop {
            let request =
                self.client.post(self.traces.to_string()).timeout(REQUEST_TIMEOUT).header(header::CONTENT_TYPE, "application/json");
            let (reason, delay) = match request.headers(self.headers.iter().cloned().collect()).body(body.clone()).send().await {
                Ok(response) if response.status().is_success() => return Ok(()),
                Ok(response) => {
                    let delay = delays.next().filter(|_| matches!(response.status().as_u16(), 429 | 502..=504));
                    let delay = delay.map(|usual| retry_after(response.headers()).unwrap_or(usual).min(RETRY_AFTER_MAX));
                    (format!("the collector returned {}", Refusal::read(response, &secrets).await), delay)
                }
                Err(error) => (describe(&error), delays.next()),
            };
            tokio::time::sleep(delay.ok_or(reason)?).await;
        }
    }
}

/// Returns the `sent` and `lost` counters. They exist even without a collector, because a dashboard distinguishes 0 from no data.
pub fn export_counters() -> [Counter; 2] {
    ["sent", "lost"].map(|outcome| {
        counter!(
            description: "Message traces exported. Rising `lost`: the collector is not responding.",
            "hubbub_trace_exported_total", "outcome" => outcome
        )
    })
}

/// Runs until it is dropped.
pub async fn export(node: Node, collector: Collector) {
    let [sent, lost] = export_counters();
    let mut ticks = tokio::time::interval(EXPORT_INTERVAL);
    let mut was_ok = true;
    loop {
        ticks.tick().await;
        loop {
            let traces = node.take_traces(now_us().saturating_sub(AGE_US), TRACES_MAX);
            if traces.is_empty() {
                break;
            }
            let body = otlp::body(node.id(), VERSION, &traces).to_string();
            let result = collector.send(body.into()).await;
            let is_ok = result.is_ok();
            match result {
                Err(error) if was_ok => {
                    tracing::warn!(collector = %collector.traces, %error, "trace export failed; dropping traces until the collector recovers")
                }
                Ok(()) if !was_ok => tracing::info!(collector = %collector.traces, "trace export resumed"),
                _ => {}
            }
            (if is_ok { &sent } else { &lost }).increment(traces.len() as u64);
            was_ok = is_ok;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn header_values_are_percent_decoded() {
        let collector = Collector::new("http://127.0.0.1:4318", "authorization=Basic%20YQ%3D%3D, x-scope=a+b%2C 100%").unwrap();
        assert_eq!(collector.headers[0].1, "Basic YQ==");
        assert_eq!(collector.headers[1].1, "a+b, 100%");
        assert!(Collector::new("http://127.0.0.1:4318", "x-scope=a%0D%0Ab").is_err());
    }
}
