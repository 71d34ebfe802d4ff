//! Splits text into tokens without case or accents.
//!
//! Punctuation separates tokens, so `max_pool_size` is a phrase of three. Each emoji, and each character of a script written without
//! spaces, is a token. A change here requires a new index format in each backend.

use std::ops::Range;

use icu_normalizer::DecomposingNormalizerBorrowed;
use uuid::Uuid;

/// Longer tokens are cut, in queries as in documents.
const TOKEN_BYTES_MAX: usize = 128;
const MENTION_BYTES: usize = "<@>".len() + uuid::fmt::Hyphenated::LENGTH;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Separator,
    Letter,
    /// A token by itself.
    Single,
    /// Part of the preceding character.
    Mark,
    /// Dropped without ending the token.
    Accent,
}

fn classify(c: char) -> Class {
    match u32::from(c) {
        0..=0x7F if c.is_ascii_alphanumeric() => Class::Letter,
        0..=0x7F => Class::Separator,
        // Soft hyphen, Latin accents, Hebrew points, Arabic vowel signs and tatweel.
        0xAD | 0x300..=0x36F | 0x591..=0x5BD | 0x5BF | 0x5C1..=0x5C2 | 0x5C7 | 0x640 | 0x64B..=0x65F | 0x670 => Class::Accent,
        // Joiners, variation selectors and skin tones.
        0x200C..=0x200D | 0xFE00..=0xFE0F | 0x1F3FB..=0x1F3FF => Class::Accent,
        // Hangul vowels and finals, and kana voicing marks.
        0x1160..=0x11FF | 0x3099..=0x309A => Class::Mark,
        // Indic scripts, whose viramas are not alphabetic.
        0x900..=0x963 | 0x966..=0xDFF => Class::Letter,
        // Thai, Lao, Burmese, Khmer and emoji.
        0xE00..=0xEFF | 0x1000..=0x109F | 0x1780..=0x17FF | 0x2600..=0x27BF | 0x2B00..=0x2BFF | 0x1F000..=0x1FAFF => Class::Single,
        _ if !c.is_alphanumeric() => Class::Separator,
        // Hangul initials, kana and Han.
        0x1100..=0x115F | 0x3000..=0x9FFF | 0xF900..=0xFAFF | 0x20000..=0x3FFFF => Class::Single,
        _ => Class::Letter,
    }
}

/// Folds the letters that Unicode does not decompose.
fn push_folded(token: &mut String, c: char) {
    match c {
        'ß' => token.push_str("ss"),
        'æ' => token.push_str("ae"),
        'œ' => token.push_str("oe"),
        'ø' => token.push('o'),
        'ł' => token.push('l'),
        'đ' => token.push('d'),
        'ı' => token.push('i'),
        'ς' => token.push('σ'),
        other => token.push(other),
    }
}

struct Splitter<F> {
    token: String,
    span: Range<usize>,
    class: Class,
    emit: F,
}

impl<F: FnMut(&str, Range<usize>)> Splitter<F> {
    fn finish(&mut self) {
        if !self.token.is_empty() {
            (self.emit)(&self.token, self.span.clone());
            self.token.clear();
        }
        self.class = Class::Separator;
    }

    /// The fast path of [`Self::push`] for ASCII letters and digits.
    fn push_ascii(&mut self, letters: &str, start: usize) {
        if self.class != Class::Letter {
            self.finish();
            self.class = Class::Letter;
            self.span.start = start;
        }
        self.span.end = start + letters.len();
        let length = self.token.len();
        self.token.push_str(&letters[..letters.len().min(TOKEN_BYTES_MAX.saturating_sub(length))]);
        self.token[length..].make_ascii_lowercase();
    }

    fn push(&mut self, c: char, start: usize, end: usize) {
        let class = classify(c);
        match class {
            Class::Separator => return self.finish(),
            Class::Accent => {}
            Class::Mark if !self.token.is_empty() => {}
            Class::Letter if self.class == Class::Letter => {}
            Class::Letter | Class::Single | Class::Mark => {
                self.finish();
                (self.class, self.span.start) = (class, start);
            }
        }
        self.span.end = end;
        if class == Class::Accent || self.token.len() >= TOKEN_BYTES_MAX {
            return;
        }
        if c.is_ascii() {
            self.token.push(c.to_ascii_lowercase());
        } else {
            c.to_lowercase().for_each(|lower| push_folded(&mut self.token, lower));
        }
    }
}

/// Calls `emit` with each token and its byte range in `text`. A mention is one token, so its digits match no word.
pub(crate) fn tokenize(text: &str, emit: impl FnMut(&str, Range<usize>)) {
    let mut splitter = Splitter { token: String::with_capacity(TOKEN_BYTES_MAX), span: 0..0, class: Class::Separator, emit };
    let mut start = 0;
    while let Some(c) = text[start..].chars().next() {
        let mut end = start + c.len_utf8();
        if c.is_ascii_alphanumeric() {
            end += text.as_bytes()[end..].iter().take_while(|byte| byte.is_ascii_alphanumeric()).count();
            splitter.push_ascii(&text[start..end], start);
        } else if c == '<'
            && let Some(mention) = mention_at(&text[start..])
        {
            end = start + MENTION_BYTES;
            splitter.finish();
            (splitter.emit)(mention, start..end);
        } else if c.is_ascii() {
            splitter.finish();
        } else if !c.is_alphanumeric() {
            splitter.push(c, start, end);
        } else {
            let nfkd = DecomposingNormalizerBorrowed::new_nfkd();
            nfkd.normalize_iter(std::iter::once(c)).for_each(|part| splitter.push(part, start, end));
        }
        start = end;
    }
    splitter.finish();
}

fn mention_at(text: &str) -> Option<&str> {
    let mention = text.get(..MENTION_BYTES)?;
    Uuid::try_parse(mention.strip_prefix("<@")?.strip_suffix('>')?).is_ok().then_some(mention)
}

/// The tokens of `text`, with one space between them and at each end.
pub fn normalize(text: &str) -> String {
    let mut tokens = String::with_capacity(text.len() + 2);
    tokens.push(' ');
    let mut push = |token: &str| {
        tokens.push_str(token);
        tokens.push(' ');
    };
    if text.is_ascii() && !text.contains('<') {
        ascii_words(text, push);
        tokens.make_ascii_lowercase();
    } else {
        tokenize(text, |token, _| push(token));
    }
    tokens
}

/// The fast path of [`tokenize`] for ASCII text without mentions. It leaves the case unchanged.
fn ascii_words(text: &str, mut emit: impl FnMut(&str)) {
    let mut start = 0;
    for word in text.as_bytes().split(|byte| !byte.is_ascii_alphanumeric()) {
        if !word.is_empty() {
            emit(&text[start..start + word.len().min(TOKEN_BYTES_MAX)]);
        }
        start += word.len() + 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_a_word_have_the_same_tokens() {
        let pairs =
            [("CAFÉ", "cafe\u{301}"), ("Straße", "STRASSE"), ("ΟΔΌΣ", "οδος"), ("İstanbul", "istanbul"), ("ＡＢＣ", "abc"), ("ｶﾞ", "ガ")];
        for (left, right) in pairs {
            assert_eq!(normalize(left), normalize(right));
        }
        assert_ne!(normalize("ガ"), normalize("カ"));
    }

    #[test]
    fn the_ascii_fast_path_yields_the_same_tokens() {
        let every_byte: String = (0..128_u8).filter(|byte| *byte != b'<').flat_map(|byte| ['a', char::from(byte)]).collect();
        for text in [String::new(), "  Two,, WORDS2 ".to_owned(), every_byte, "X".repeat(TOKEN_BYTES_MAX + 5) + " y"] {
            // A trailing `<` is a separator that selects the general path.
            assert_eq!(normalize(&text), normalize(&format!("{text}<")));
        }
    }

    #[test]
    fn identifiers_and_unspaced_scripts_are_split_and_mentions_are_not() {
        assert_eq!(normalize("`max_pool_size`=8, Rust™ 用Go写👍🏽"), " max pool size 8 rust 用 go 写 👍 ");
        let mention = format!("<@{}>", Uuid::max());
        assert_eq!(normalize(&format!("a{mention}b <@here>")), format!(" a {mention} b here "));
    }
}
