//! Pure. Removes the reasoning that some servers leave at the start of a model's text.

const THINK_START: &str = "<think>";
const THINK_END: &str = "</think>";
/// What starts and ends a reasoning section, for each model family.
const MARKERS: [(&str, &str); 9] = [
    (THINK_START, THINK_END),
    ("<thinking>", "</thinking>"),
    ("<thought>", "</thought>"),
    ("<reasoning>", "</reasoning>"),
    ("<seed:think>", "</seed:think>"),
    ("<|channel>thought", "<channel|>"),
    ("[THINK]", "[/THINK]"),
    ("◁think▷", "◁/think▷"),
    ("<|channel|>analysis", "<|channel|>final<|message|>"),
];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    /// Before the answer, where a section can start.
    #[default]
    Start,
    /// Inside a section, until this marker.
    Reasoning(&'static str),
    Answer,
}

/// Markers within the answer are ordinary text. The result does not depend on how the input is split.
#[derive(Debug, Default)]
pub struct Filter {
    state: State,
    /// Input that may be part of a marker.
    held: String,
    /// Whether a reasoning section has been seen.
    has_section: bool,
    answer: String,
    was_prefilled: bool,
}

impl Filter {
    /// `prefilled`: the prompt ends with `<think>`, so the text starts inside a section.
    pub fn new(prefilled: bool) -> Self {
        Self { state: if prefilled { State::Reasoning(THINK_END) } else { State::Start }, has_section: prefilled, ..Self::default() }
    }

    pub fn push(&mut self, piece: &str) {
        piece.chars().for_each(|c| self.push_char(c));
    }

    /// The text is complete, so what looked like the start of a marker is none.
    pub fn finish(&mut self) {
        if self.state == State::Start {
            self.answer.push_str(&std::mem::take(&mut self.held));
        }
    }

    /// It only grows, except at the moment when `was_prefilled` becomes true.
    pub fn answer(&self) -> &str {
        &self.answer
    }

    /// Whether a section ended that had not visibly started. The answer was restarted there.
    pub(crate) fn was_prefilled(&self) -> bool {
        self.was_prefilled
    }

    fn push_char(&mut self, c: char) {
        match self.state {
            State::Start if self.held.is_empty() && c.is_whitespace() => {}
            State::Start => {
                self.held.push(c);
                if let Some((_, end)) = MARKERS.iter().find(|(start, _)| *start == self.held) {
                    (self.state, self.has_section) = (State::Reasoning(end), true);
                    self.held.clear();
                } else if !MARKERS.iter().any(|(start, _)| start.starts_with(&self.held)) {
                    (self.state, self.answer) = (State::Answer, std::mem::take(&mut self.held));
                }
            }
            State::Reasoning(end) => {
                self.held.push(c);
                while !end.starts_with(&self.held) {
                    self.held.remove(0);
                }
                if self.held == end {
                    self.state = State::Start;
                    self.held.clear();
                }
            }
            State::Answer => {
                self.answer.push(c);
                // An answer about these tags names both, or has this one in quotes or within a sentence.
                let is_end = |before: &str| {
                    let is_inline = before.strip_suffix(' ').is_some_and(|rest| !rest.ends_with(['.', '!', '?', '\n', ' ']));
                    !is_inline && !before.ends_with(['`', '"', '\'']) && !before.contains(THINK_START)
                };
                if !self.has_section && self.answer.strip_suffix(THINK_END).is_some_and(is_end) {
                    *self = Self { has_section: true, was_prefilled: true, ..Self::default() };
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(prefilled: bool, text: &str) -> String {
        let mut filter = Filter::new(prefilled);
        filter.push(text);
        filter.finish();
        filter.answer
    }

    #[test]
    fn leading_sections_are_removed() {
        for (start, end) in MARKERS {
            assert_eq!(answer(false, &format!("\n{start}a <b <{end}{start}more{end}\n\nOslo")), "Oslo");
            assert_eq!(answer(false, &format!("{start}cut off")), "");
        }
        assert_eq!(answer(false, "Hmm.\n</think>\n\nOslo"), "Oslo");
        assert_eq!(answer(false, "Hmm. </think> Oslo"), "Oslo");
        assert_eq!([answer(true, "Hmm </think>Oslo"), answer(true, "Hmm")], ["Oslo", ""]);
    }

    #[test]
    fn an_answer_may_mention_the_markers() {
        for text in ["<th", "<thead>", "[T] is a slice", "Models write <think>this</think>.", "It ends with `</think>`."] {
            assert_eq!(answer(false, text), text);
        }
    }
}
