//! Pure. Finds the content of an export that a reader left out, so that the summary can count it.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use schema::hash::FastMap;
use serde_json::Value;

use super::json::Sink;
use crate::platform::word_list::continues_word;
use crate::transfer::model::Item;
use crate::transfer::skips;

/// The field names of ids, times and styling in every format. A `*` stands for any start or end.
const METADATA: &[&str] =
    &["type", "ts", "id", "*_id", "*Id", "*_ts", "timestamp*", "color", "style", "thumb*", "icon*", "*_icon", "*_icon_url", "mrkdwn_in"];
/// The fields of a message whose words its readers saw.
const VISIBLE: [&str; 8] = ["text", "pretext", "title", "subject", "description", "body", "content", "comment"];

/// Leaves out what remains of character references.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !matches!(*word, "" | "amp" | "lt" | "gt"))
}

fn words_in<'a>(texts: &[&'a str]) -> FastMap<&'a str, ()> {
    let mut set = FastMap::with_capacity_and_hasher(96, Default::default());
    set.extend(texts.iter().copied().flat_map(words).map(|word| (word, ())));
    set
}

/// The letters and digits of the texts that have a script without spaces. A word of such a text can start anywhere, and formatting can
/// interrupt it.
fn unspaced_letters(texts: &[&str]) -> String {
    let unspaced = texts.iter().filter(|text| text.contains(|c: char| c.is_alphanumeric() && !continues_word(c)));
    unspaced.copied().flat_map(words).collect()
}

/// Whether `text` has every word of `part`.
pub fn covers(text: &str, part: &str) -> bool {
    let known = LazyCell::new(|| words_in(&[text]));
    quotes(text, part) || words(part).all(|word| known.contains_key(word))
}

/// A shortcut for the usual case: a short `text` has `part` verbatim, as whole words.
fn quotes(text: &str, part: &str) -> bool {
    const BYTES_MAX: usize = 4096;
    let part = part.trim_matches(|c: char| !c.is_alphanumeric());
    let is_whole =
        |start: usize| !text[..start].ends_with(char::is_alphanumeric) && !text[start + part.len()..].starts_with(char::is_alphanumeric);
    part.is_empty() || text.len() <= BYTES_MAX && (text.starts_with(part) && is_whole(0) || text.find(part).is_some_and(is_whole))
}

pub fn omitted(reason: &str, example: &str) -> Item {
    Item::Omitted { reason: reason.into(), example: example.into() }
}

/// One kind of object in an export.
pub struct Shape {
    pub name: &'static str,
    /// Top-level fields that the reader always converts.
    pub converted: &'static [&'static str],
    /// Fields at any depth that hold no content, written as in `METADATA`.
    pub metadata: &'static [&'static str],
}

impl Shape {
    /// Reports each other field of `value` that has a word which `kept` lacks.
    pub fn check(&self, value: &Value, kept: &[&str], sink: Sink) -> anyhow::Result<()> {
        let known = LazyCell::new(|| words_in(kept));
        let unspaced = LazyCell::new(|| unspaced_letters(kept));
        let is_kept = |word: &str| known.contains_key(word) || unspaced.contains(word);
        let mut lost = BTreeMap::new();
        let mut visible = None;
        self.visit(value, &mut Vec::new(), &mut |path, text| {
            if !kept.iter().any(|kept| *kept == text || quotes(kept, text)) && !words(text).all(is_kept) {
                lost.entry(path.join(".")).or_insert(text);
                // Converting a token such as `<@U1|ann>` drops words on purpose.
                let mut prose = text.split(['<', '>']).step_by(2).flat_map(words);
                if self.name == "message" && is_visible(path) && !prose.all(is_kept) {
                    visible.get_or_insert(text);
                }
            }
        });
        if let Some(text) = visible {
            sink(omitted(skips::TEXT, text))?;
        }
        lost.into_iter().try_for_each(|(path, text)| sink(omitted(&format!("{}{}{path}`", self.name, skips::FIELD), text)))
    }

    fn visit<'v>(&self, value: &'v Value, path: &mut Vec<&'v str>, each: &mut dyn FnMut(&[&str], &'v str)) {
        match value {
            Value::String(text) => each(path, text),
            Value::Array(values) => values.iter().for_each(|value| self.visit(value, path, each)),
            Value::Object(fields) => {
                for (name, value) in fields.iter().filter(|(_, value)| value.is_string() || value.is_array() || value.is_object()) {
                    let is_converted = path.is_empty() && self.converted.contains(&name.as_str());
                    if !is_converted && !METADATA.iter().chain(self.metadata).any(|pattern| matches(pattern, name)) {
                        path.push(name);
                        self.visit(value, path, each);
                        path.pop();
                    }
                }
            }
            _ => {}
        }
    }
}

/// A file's details and a button's confirmation dialog are not part of the message.
fn is_visible(path: &[&str]) -> bool {
    path.last().is_some_and(|name| VISIBLE.contains(name)) && !path.iter().any(|name| matches!(*name, "file" | "files" | "confirm"))
}

/// One byte rules most patterns out, which matters because every field meets them all.
fn matches(pattern: &str, name: &str) -> bool {
    let name = name.as_bytes();
    match pattern.as_bytes() {
        [b'*', end @ ..] => name.last() == end.last() && name.ends_with(end),
        pattern if pattern.first() != name.first() => false,
        [start @ .., b'*'] => name.starts_with(start),
        pattern => pattern == name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_reported(field: &str, kept: &str) -> bool {
        let shape = Shape { name: "message", converted: &[], metadata: &[] };
        let mut items = Vec::new();
        let mut sink = |item: Item| -> anyhow::Result<()> {
            items.push(item);
            Ok(())
        };
        shape.check(&serde_json::json!({ "blocks": [{ "text": field }] }), &[kept], &mut sink).unwrap();
        !items.is_empty()
    }

    #[test]
    fn text_without_spaces_is_reported_only_if_it_is_missing() {
        let kept = "明日の**会議**はGitHubで共有します。よろしくお願いします";
        for field in ["共有します", "GitHub", "明日の会議は", "お願いします"] {
            assert!(!is_reported(field, kept), "{field}");
        }
        assert!(is_reported("会議は中止します", kept));
        assert!(is_reported("cat", "concat(the café)"));
    }

    #[test]
    fn only_whole_words_cover() {
        for (part, expected) in [("", true), ("concat", true), ("the café!", true), ("café the", true), ("cat", false), ("the caf", false)]
        {
            assert_eq!(covers("concat(the café)", part), expected, "{part}");
        }
    }
}
