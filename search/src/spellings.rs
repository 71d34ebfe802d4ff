//! The other ways in which a message may write a word of a query.

use crate::analysis::HYPHENS;
use crate::pattern::Pattern;

/// Arabic letters, and the Persian ones that look the same.
const LOOKALIKES: [[&str; 2]; 2] = [["\u{643}", "\u{6A9}"], ["\u{64A}", "\u{6CC}"]];
/// Looks like the Persian yeh at the end of a word. It is another letter than the Arabic yeh, so it is replaced only by the Persian one.
const ALEF_MAKSURA: char = '\u{649}';
/// The first of the ASCII, Arabic and Persian digits.
const ZEROS: [u32; 3] = [0x30, 0x660, 0x6F0];

/// A word outside quotes.
pub fn word(text: &str) -> Pattern {
    if has_operator(text) { Pattern::exact(text) } else { Pattern::loose(text) }
}

/// For a word outside quotes: `email` for `e-mail`, and a version with or without letters around it.
pub fn variants(text: &str) -> Vec<Pattern> {
    let typed = word(text);
    if typed.has_symbols() || typed.phrase.length() < 2 {
        return Vec::new();
    }
    let joined = text.contains(HYPHENS).then(|| Pattern::loose(&text.replace(HYPHENS, "")));
    let joined = joined.filter(|joined| joined.phrase.length() == 1 && text.starts_with(char::is_alphabetic));
    let version = text.strip_prefix(['v', 'V']).filter(|rest| rest.split_once('.').is_some_and(|(major, _)| is_number(major)));
    // The dots are required, or `v1.2` would find "1, 2".
    let version = version.map(|rest| Pattern::exact(rest.trim_end_matches(|c: char| !c.is_alphanumeric())));
    joined.into_iter().chain(version).chain(typed.into_embedded_numbers()).collect()
}

/// The other spellings of `text` on Arabic and Persian keyboards, some of which mix the two alphabets.
pub(crate) fn lookalikes(text: &str) -> Vec<String> {
    let mut all = vec![text.to_owned()];
    for [arabic, persian] in LOOKALIKES {
        all = all.iter().flat_map(|spelling| [spelling.replace(persian, arabic), spelling.replace(arabic, persian)]).collect();
        all.dedup();
    }
    if text.contains(ALEF_MAKSURA) {
        let persian = LOOKALIKES.iter().fold(text.to_owned(), |spelling, &[arabic, persian]| spelling.replace(arabic, persian));
        all.push(persian.replace(ALEF_MAKSURA, "\u{6CC}"));
    }
    let is_digit = |c: char| digit_value(c).is_some();
    if text.starts_with(is_digit) && text.ends_with(is_digit) && !text.contains(char::is_alphabetic) {
        all.extend(ZEROS.map(|zero| with_digits(text, zero)));
    }
    all.retain(|spelling| spelling != text);
    all
}

fn digit_value(c: char) -> Option<u32> {
    ZEROS.iter().find_map(|zero| u32::from(c).checked_sub(*zero).filter(|value| *value < 10))
}

fn with_digits(text: &str, zero: u32) -> String {
    text.chars().map(|c| digit_value(c).and_then(|value| char::from_u32(zero + value)).unwrap_or(c)).collect()
}

pub(crate) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether a word starts or ends with symbols that are not the punctuation of a sentence: `c++`, `c#`, `some->`, `--force`.
fn has_operator(text: &str) -> bool {
    let is_symbol = |c: &char| "+-<>=&|:$%^".contains(*c);
    text.ends_with('#') || text.chars().take_while(is_symbol).count() > 1 || text.chars().rev().take_while(is_symbol).count() > 1
}
