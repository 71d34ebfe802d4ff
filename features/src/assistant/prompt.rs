//! Pure. Fits a conversation into a token budget.

use serde::Serialize;

/// Covers a line's separator and the chat template's markers.
const LINE_TOKENS: usize = 5;

/// One message of a room, as the model sees it.
pub struct Line {
    pub seq: u64,
    /// `None` for the assistant's side of a dialogue.
    pub author: Option<String>,
    pub text: String,
}

/// Everything that a prompt can contain.
pub struct Context {
    pub system: String,
    /// Oldest first.
    pub history: Vec<Line>,
    /// Best first.
    pub sources: Vec<Line>,
    /// The question, or the request to summarize. It is never shortened.
    pub request: String,
}

#[derive(Serialize)]
pub struct ChatMessage {
    role: &'static str,
    content: String,
}

#[derive(Default)]
pub struct Prompt {
    pub messages: Vec<ChatMessage>,
    pub tokens: usize,
    /// The seqs of the included sources.
    pub sources: Vec<u64>,
    /// The number of included history lines.
    pub history: usize,
    /// Whether it has no user's text.
    pub is_public: bool,
}

/// In thirds of a token. The model's tokenizer is unknown, so this errs on the high side for ordinary text.
fn weight(c: char) -> usize {
    if c.is_ascii() { 1 } else { 3 }
}

pub(crate) fn estimate_tokens(text: &str) -> usize {
    text.chars().map(weight).sum::<usize>().div_ceil(3)
}

impl Line {
    fn render(&self, tokens_max: usize) -> String {
        let mut rendered = self.author.as_ref().map_or_else(String::new, |author| format!("{author}: "));
        let mut used = 0;
        for c in self.text.chars() {
            used += weight(c);
            if used > tokens_max * 3 {
                rendered.push('…');
                break;
            }
            rendered.push(c);
        }
        rendered
    }
}

impl Context {
    pub(crate) fn required_tokens(&self) -> usize {
        cost(&self.system) + cost(&self.request)
    }

    /// Sources get up to half of what the instructions and the request leave, and the newest history gets the rest.
    /// `None` if the instructions and the request alone exceed the budget.
    pub fn prompt(&self, budget: usize) -> Option<Prompt> {
        let mut prompt = Prompt::default();
        let spare = budget.checked_sub(self.required_tokens())?;
        let mut sources = String::new();
        for (index, line) in self.sources.iter().enumerate() {
            let heading = if index == 0 { "Earlier messages that may be relevant:" } else { sources.as_str() };
            let extended = format!("{heading}\n[{}] {}", index + 1, line.render(spare / 4));
            if cost(&extended) > spare / 2 {
                break;
            }
            sources = extended;
            prompt.sources.push(line.seq);
        }
        let mut remaining = spare.saturating_sub(cost(&sources));
        let mut history = Vec::new();
        for line in self.history.iter().rev() {
            let text = line.render(spare / 3);
            let Some(rest) = remaining.checked_sub(cost(&text)) else { break };
            remaining = rest;
            history.push((if line.author.is_some() { "user" } else { "assistant" }, text));
        }
        prompt.push("system", &self.system);
        // Some chat templates require that the roles alternate, starting with the user.
        for (role, text) in history.into_iter().rev().skip_while(|(role, _)| *role == "assistant") {
            prompt.push(role, &text);
            prompt.history += 1;
        }
        if !sources.is_empty() {
            prompt.push("user", &sources);
        }
        prompt.push("user", &self.request);
        Some(prompt)
    }
}

fn cost(text: &str) -> usize {
    estimate_tokens(text) + LINE_TOKENS
}

impl Prompt {
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.messages.iter().map(|message| message.content.as_str())
    }

    /// About how many history lines the model saw, if its reported usage shows that the server cut the prompt silently.
    pub(crate) fn history_read(&self, usage: Option<(u64, u64)>) -> Option<usize> {
        // No tokenizer needs less than one token for a word, or for three CJK characters. No context window is below 1,024 tokens.
        let least = |text: &str| text.split_whitespace().count() + text.chars().filter(|c| *c >= '\u{2e80}').count() / 3;
        let read = usize::try_from(usage?.0).ok()?;
        (1024..self.texts().map(least).sum()).contains(&read).then(|| (self.history * read / self.tokens).min(self.history))
    }

    fn push(&mut self, role: &'static str, text: &str) {
        self.tokens += cost(text);
        match self.messages.last_mut() {
            Some(last) if last.role == role => last.content.extend(["\n\n", text]),
            _ => self.messages.push(ChatMessage { role, content: text.to_owned() }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fewer_reported_tokens_than_words_show_a_cut_prompt() {
        let history = (0..100).map(|seq| Line { seq, author: Some("Ann".into()), text: "word ".repeat(60) }).collect();
        let prompt = Context { system: String::new(), history, sources: Vec::new(), request: String::new() }.prompt(12_000).unwrap();
        assert_eq!([0, 4_096, 6_500].map(|read| prompt.history_read(Some((read, 0)))), [None, Some(38), None]);
    }
}
