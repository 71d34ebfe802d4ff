//! A model's response in progress.

use std::time::Duration;

use reqwest::Response;
use schema::rest::AssistantOutcome as Outcome;
use tokio::time::{Instant, timeout_at};

use super::prompt::{Prompt, estimate_tokens};
use super::reasoning::Filter;
use super::stream::Decoder;
use super::{output, telemetry};
use crate::streams::live::TextSource;

const HELD_BYTES_MAX: usize = 1 << 20;
/// How long to wait for the usage after the text is complete.
const USAGE_WAIT: Duration = Duration::from_secs(1);

/// Dropping it closes the request and counts its tokens.
pub struct Completion {
    response: Response,
    pub decoder: Decoder,
    pub filter: Filter,
    /// Releases no text before `</think>` or the normal end, because it may be unmarked reasoning.
    pub holds_back: bool,
    timeout: Duration,
    last_event: Instant,
    awaiting_text_since: Option<Instant>,
    estimated_usage: (u64, u64),
    /// What `read_ahead` has read, and the result of its last read.
    ahead: Option<(String, Result<(), Outcome>)>,
}

impl Completion {
    pub fn new(response: Response, prompt: &Prompt, filter: Filter, started: Instant, timeout: Duration) -> Self {
        let decoder = Decoder::default();
        let estimated_usage = (prompt.tokens as u64, 0);
        Self {
            response,
            decoder,
            filter,
            holds_back: false,
            timeout,
            last_event: Instant::now(),
            awaiting_text_since: Some(started),
            estimated_usage,
            ahead: None,
        }
    }

    /// Waits for the first text that a user would see, and keeps it for `read_into`. Returns the outcome if there is none.
    pub(crate) async fn read_ahead(&mut self) -> Option<Outcome> {
        let mut text = String::new();
        let mut read = Ok(());
        while text.is_empty() && read.is_ok() {
            read = self.read_into(&mut text).await;
        }
        let outcome = read.err().filter(|_| text.is_empty());
        self.ahead = Some((text, read));
        outcome
    }

    /// The next piece of text, or how the response ended. It is cancel-safe.
    async fn read(&mut self) -> Result<String, Outcome> {
        while self.decoder.text.is_empty() {
            let outcome = self.decoder.outcome;
            let events = self.decoder.events;
            if self.decoder.is_done {
                return Err(outcome.unwrap_or(Outcome::Interrupted));
            }
            let deadline = self.last_event + if outcome.is_some() { USAGE_WAIT } else { self.timeout };
            match timeout_at(deadline, self.response.chunk()).await {
                Ok(Ok(Some(bytes))) => self.decoder.push(&bytes),
                Ok(Ok(None)) => self.decoder.close(),
                Ok(Err(error)) if !error.is_timeout() => self.decoder.close(),
                Ok(Err(_)) | Err(_) => return Err(outcome.unwrap_or(Outcome::Timeout)),
            }
            if self.decoder.events > events {
                self.last_event = Instant::now();
            }
        }
        if let Some(started) = self.awaiting_text_since.take() {
            telemetry::first_token().record(started.elapsed());
        }
        self.estimated_usage.1 += estimate_tokens(&self.decoder.text) as u64;
        Ok(std::mem::take(&mut self.decoder.text))
    }
}

impl Drop for Completion {
    fn drop(&mut self) {
        let (prompt, completion) = self.decoder.usage.unwrap_or(self.estimated_usage);
        telemetry::tokens("prompt").increment(prompt);
        telemetry::tokens("completion").increment(completion);
    }
}

impl TextSource for Completion {
    type End = Outcome;

    async fn read_into(&mut self, text: &mut String) -> Result<(), Outcome> {
        if let Some((first, read)) = self.ahead.take() {
            text.push_str(&first);
            return read;
        }
        let read = self.read().await;
        let mut taken = self.filter.answer().len();
        let was_prefilled = self.filter.was_prefilled();
        match &read {
            Ok(piece) => self.filter.push(piece),
            Err(Outcome::Complete) => self.filter.finish(),
            Err(_) => {}
        }
        if self.filter.was_prefilled() != was_prefilled || self.holds_back && read == Err(Outcome::Complete) {
            text.clear();
            (taken, self.holds_back) = (0, false);
        }
        if self.holds_back {
            return if taken < HELD_BYTES_MAX { read.map(drop) } else { Err(Outcome::Truncated) };
        }
        if output::append(text, &self.filter.answer()[taken..]) { read.map(drop) } else { Err(Outcome::Truncated) }
    }
}
