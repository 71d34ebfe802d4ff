//! The other forms under which a word is found: its stems, its parts, and its spelling without a hyphen.

use std::borrow::Cow;

use frostem::Algorithm;
use icu_normalizer::ComposingNormalizerBorrowed;

use crate::german;
use crate::language::{Languages, script_stemmers};
use crate::spellings::is_number;
use crate::stem_cache::with_stem;

const WORD_BYTES: std::ops::RangeInclusive<usize> = 4..=64;
/// One more if the language is unknown, because short forms collide most.
const FORM_CHARS_MIN: usize = 3;
/// A word with more changes of case is a key or a hash.
const HUMPS_MAX: usize = 8;
const HUMPS_JOINED_MAX: usize = 3;
/// A word with more runs of letters and of digits is a key or a hash.
const RUNS_MAX: usize = 4;
/// The Arabic and Hebrew articles, alone and after a conjunction or preposition.
const ARTICLES: [&str; 10] = ["ال", "وال", "بال", "فال", "كال", "لل", "ה", "וה", "שה", "מה"];
/// These letters also start many words, so they are not removed from a query.
const PREPOSITIONS: [char; 6] = ['ו', 'ב', 'ל', 'و', 'ب', 'ل'];
/// The Arabic stemmer removes this plural ending only after an article.
const FEMININE_PLURAL: &str = "ات";

fn chars_min(language: Languages) -> usize {
    FORM_CHARS_MIN + usize::from(language == Languages::UNKNOWN)
}

fn emit_stem(algorithm: Algorithm, word: &str, language: Languages, emit: &mut impl FnMut(&str, Languages)) {
    with_stem(algorithm, word, |folded| {
        // Devanagari does not write the inherent vowel, so two letters make a word.
        if (folded.chars().count() >= chars_min(language) || algorithm == Algorithm::Hindi && folded.len() > 3) && !folded.contains(' ') {
            emit(folded, language);
        }
    });
}

/// Calls `emit` with each normalized stem and its language, which is `NONE` if the stem applies to any text.
/// `word` is the source of `token`; stemmers need its accents.
pub fn stems(word: &str, token: &str, languages: Languages, emit: &mut impl FnMut(&str, Languages)) {
    if !WORD_BYTES.contains(&token.len()) || word.len() > 2 * WORD_BYTES.end() || token.bytes().any(|byte| byte < b'a') {
        return;
    }
    let stemmers = script_stemmers(token);
    let mut lower = Cow::from(token);
    if !word.is_ascii() {
        let bare = ARTICLES.iter().find_map(|article| token.strip_prefix(article)).filter(|bare| bare.chars().count() >= FORM_CHARS_MIN);
        bare.inspect(|bare| emit(bare, Languages::NONE));
        let singular = bare.unwrap_or(token).strip_suffix(FEMININE_PLURAL).filter(|rest| rest.chars().count() >= FORM_CHARS_MIN);
        singular.inspect(|singular| emit(singular, Languages::NONE));
        lower = match bare {
            Some(bare) => bare.into(),
            None if stemmers == [Algorithm::Arabic] => token.into(),
            None => ComposingNormalizerBorrowed::new_nfkc().normalize(word).to_lowercase().into(),
        };
    }
    for algorithm in stemmers {
        emit_stem(*algorithm, &lower, Languages::NONE, emit);
    }
    if languages != Languages::NONE && stemmers == [Algorithm::English] {
        for (algorithm, language) in languages.stemmers() {
            emit_stem(algorithm, &lower, language, emit);
            if algorithm == Algorithm::German
                && let Some(infinitive) = german::evident_infinitive(token)
            {
                emit_stem(algorithm, &infinitive, language, emit);
            }
        }
    }
}

/// Calls `emit` with the forms of a word in a message, other than its token. A form may repeat.
pub fn forms(word: &str, token: &str, languages: Languages, mut emit: impl FnMut(&str)) {
    let emit = &mut |form: &str, _: Languages| {
        if form != token {
            emit(form);
        }
    };
    for run in runs(token).filter(|run| run.len() > 1 || is_number(run)) {
        emit(run, Languages::NONE);
        stems(run, run, Languages::NONE, emit);
    }
    if !WORD_BYTES.contains(&token.len()) || token.starts_with('<') {
        return;
    }
    stems(word, token, languages, emit);
    let is_german = languages.overlaps(Languages::GERMAN);
    if (is_german || languages == Languages::UNKNOWN)
        && word.starts_with(char::is_lowercase)
        && let Some(infinitive) = german::infinitive(token, is_german)
    {
        emit_stem(Algorithm::German, &infinitive, languages, emit);
    }
    if let Some(rest) = token.strip_prefix(PREPOSITIONS).filter(|rest| rest.chars().count() >= FORM_CHARS_MIN) {
        emit(rest, Languages::NONE);
    }
    if word.is_ascii() && word.bytes().skip(1).any(|byte| byte.is_ascii_uppercase()) {
        identifier_parts(word.as_bytes(), token, emit);
    } else if is_german || languages == Languages::UNKNOWN && word.starts_with(char::is_uppercase) {
        compound_parts(token, chars_min(languages) + 1, emit);
    }
}

/// Calls `emit` with the forms of two tokens that a hyphen joins. Dates and ranges of numbers have none.
pub(crate) fn joined_forms(left: &str, right: &str, mut emit: impl FnMut(&str)) {
    if left.chars().all(char::is_alphabetic) && left.len() + right.len() <= *WORD_BYTES.end() {
        let joined = [left, right].concat();
        emit(&joined);
        stems(&joined, &joined, Languages::NONE, &mut |stem: &str, _: Languages| emit(stem));
    }
}

/// The letters and the numbers of a token that has both: `inc` and `4711`.
pub fn runs(token: &str) -> impl Iterator<Item = &str> {
    let runs = move || token.as_bytes().chunk_by(|left, right| left.is_ascii_digit() == right.is_ascii_digit());
    let has_digits = token.bytes().any(|byte| byte.is_ascii_digit()) && !token.starts_with('<');
    let is_split = has_digits && (2..=RUNS_MAX).contains(&runs().count());
    runs().take(if is_split { RUNS_MAX } else { 0 }).filter_map(|run| std::str::from_utf8(run).ok())
}

/// `getUserName` has the parts `get`, `user`, `name`, `getuser` and `username`.
fn identifier_parts(word: &[u8], token: &str, emit: &mut impl FnMut(&str, Languages)) {
    let ends_acronym = |at: usize| word.get(at + 1).is_some_and(u8::is_ascii_lowercase) && &word[at + 1..] != b"s";
    let starts_hump = |at: &usize| word[*at].is_ascii_uppercase() && (!word[at - 1].is_ascii_uppercase() || ends_acronym(*at));
    let bounds: Vec<usize> = [0].into_iter().chain((1..word.len()).filter(starts_hump)).chain([word.len()]).collect();
    if bounds.len() > HUMPS_MAX + 1 {
        return;
    }
    for (index, start) in bounds.iter().enumerate() {
        for end in bounds[index + 1..].iter().take(HUMPS_JOINED_MAX) {
            emit_stem(Algorithm::English, &token[*start..*end], Languages::NONE, emit);
        }
    }
}

/// Without a dictionary, both sides of every split count as words.
fn compound_parts(token: &str, part_bytes_min: usize, emit: &mut impl FnMut(&str, Languages)) {
    if !token.bytes().all(|byte| byte.is_ascii_lowercase()) {
        return;
    }
    for at in part_bytes_min..=token.len().saturating_sub(part_bytes_min) {
        emit(&token[..at], Languages::GERMAN);
        emit_stem(Algorithm::German, &token[at..], Languages::GERMAN, emit);
    }
}
