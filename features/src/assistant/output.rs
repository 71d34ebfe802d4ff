//! Pure. Makes model output safe to show, and builds the final message.

use schema::content::{Custom, Thread};
use schema::event::Message;
use schema::limits::TEXT_BYTES_MAX;
use schema::rest::AssistantOutcome as Outcome;
use serde_json::{Map, json};

/// Leaves room for the notice and the sources.
const ANSWER_BYTES_MAX: usize = TEXT_BYTES_MAX - 2048;
const WORD_JOINER: char = '\u{2060}';

/// Appends model output, and returns whether all of it fitted. An invisible character breaks up each mention token, also in code,
/// because what counts as code depends on text that has not arrived yet.
pub fn append(text: &mut String, output: &str) -> bool {
    for c in output.chars().filter(|c| !c.is_control() || matches!(c, '\n' | '\t')) {
        if text.len() >= ANSWER_BYTES_MAX {
            return false;
        }
        if c == '@' && text.ends_with('<') {
            text.push(WORD_JOINER);
        }
        if !(text.is_empty() && c.is_whitespace()) {
            text.push(c);
        }
    }
    true
}

#[derive(Clone, Copy)]
pub(super) struct FinalAnswer<'a> {
    pub question: u64,
    pub thread: Option<Thread>,
    /// Whether the message quotes the question.
    pub is_reply: bool,
    pub text: &'a str,
    pub outcome: Outcome,
    pub sources: &'a [u64],
    /// A seq completes it to the URL of a message.
    pub link_prefix: Option<&'a str>,
}

impl FinalAnswer<'_> {
    /// The text ends with the notice and the sources in English. `custom.assistant` lets a client show them in its own way.
    pub fn message(&self) -> Message {
        let answer = self.text.trim_end();
        let sources = if answer.is_empty() { &[][..] } else { self.sources };
        let links: Vec<String> = sources.iter().enumerate().filter_map(|(index, seq)| self.link(index + 1, *seq)).collect();
        let links = if links.is_empty() { String::new() } else { format!("Sources: {}", links.join(", ")) };
        let parts: Vec<&str> = [answer, notice(self.outcome), links.as_str()].into_iter().filter(|part| !part.is_empty()).collect();
        let details = json!({ "question": self.question, "outcome": self.outcome, "sources": sources, "length": answer.chars().count() });
        Message {
            text: parts.join("\n\n"),
            reply: self.is_reply.then_some(self.question),
            thread: self.thread,
            custom: Custom::new(Map::from_iter([("assistant".to_owned(), details)])).ok(),
            ..Message::default()
        }
    }

    fn link(&self, number: usize, seq: u64) -> Option<String> {
        self.link_prefix.map(|prefix| format!("[{number}]({prefix}{seq})"))
    }
}

fn notice(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Complete => "",
        Outcome::Stopped => "*Stopped.*",
        Outcome::Truncated => "*The answer reached its length limit.*",
        Outcome::Interrupted => "*The connection to the model was lost. Ask again for a complete answer.*",
        Outcome::Timeout => "*The model did not respond in time. Try again.*",
        Outcome::ContextOverflow => "*This is too long for the model. Shorten the question or the room's instructions.*",
        Outcome::ModelRateLimited => "*The model provider's rate limit or quota was reached. Try again later.*",
        Outcome::RateLimited => "*You have reached your hourly limit for the assistant. Try again later.*",
        Outcome::Busy => "*The assistant is busy with other requests. Try again shortly.*",
        Outcome::Blocked => "*A content filter blocked the answer.*",
        Outcome::Failed => "*The model could not answer. If this continues, ask an administrator to check the server log.*",
    }
}
