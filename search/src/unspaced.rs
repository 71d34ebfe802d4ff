//! Splits a query in a script without spaces into parts that must all occur.
//!
//! ICU4X takes the longest dictionary word at each position, and that is often wrong in Chinese characters: it reads 服务器重启 as
//! 服务, 器重 and 启. There, each character must occur beside one of its neighbours, and the dictionary only finds the words of one
//! character. ICU4X does not split katakana, so a similar rule applies to it.

use icu_segmenter::WordSegmenter;
use icu_segmenter::options::WordBreakInvariantOptions;

use crate::pattern::Pattern;
use crate::query::Phrase;
use crate::spellings;
use crate::tokenizer::normalize;

/// A message may join the same words with another of these, or with none.
const PARTICLES: [&str; 9] = ["的", "の", "を", "が", "は", "に", "で", "へ", "と"];
/// Optional at the end of a katakana word.
const LONG_VOWEL: &str = "ー";
/// Shorter sequences occur in too many unrelated words.
const KATAKANA_WIDTH: usize = 3;
/// The shortest compound that can start or end with a word of two characters, such as エラーログ.
const KATAKANA_COMPOUND_MIN: usize = 5;

/// One pattern of each list must occur.
type Parts = Vec<Vec<Pattern>>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Script {
    Han,
    Katakana,
    /// Hiragana, Thai, Lao, Burmese, Khmer, or a mixture.
    OtherUnspaced,
    Spaced,
}

impl Script {
    fn of_char(c: char) -> Self {
        match u32::from(c) {
            0x3005 | 0x3400..=0x9FFF | 0xF900..=0xFAFF | 0x20000..=0x3FFFF => Self::Han,
            0x3099..=0x309A | 0x30A1..=0x30FA | 0x30FC..=0x30FF | 0xFF66..=0xFF9F => Self::Katakana,
            0xE00..=0xEFF | 0x1000..=0x109F | 0x1780..=0x17FF | 0x3041..=0x3096 => Self::OtherUnspaced,
            _ => Self::Spaced,
        }
    }

    fn of_word(word: &str) -> Self {
        let common = |left: Self, right: Self| if left == right { left } else { Self::OtherUnspaced };
        word.chars().map(Self::of_char).reduce(common).unwrap_or(Self::Spaced)
    }
}

pub(crate) fn is_unspaced(c: char) -> bool {
    Script::of_char(c) != Script::Spaced
}

/// Consecutive words that are matched together.
struct Run<'a> {
    script: Script,
    words: Vec<&'a str>,
}

/// `None` if the parts would find nothing that the whole text does not.
pub fn split(text: &str) -> Option<Pattern> {
    if !text.contains(is_unspaced) {
        return None;
    }
    let runs = runs(text);
    let mut parts = Parts::new();
    for (index, run) in runs.iter().enumerate() {
        let text = run.words.concat();
        let mut tokens = tokens_of(&text);
        match run.script {
            _ if tokens.is_empty() || PARTICLES.contains(&text.as_str()) => {}
            Script::Han => parts.extend(han_parts(&run.words)),
            Script::Katakana => parts.extend(katakana_parts(&tokens)),
            Script::OtherUnspaced => parts.push(vec![phrase(&tokens)]),
            // A small number belongs to the counter after it, as in 3月.
            Script::Spaced if text.len() <= 2 && spellings::is_number(&text) && index + 1 < runs.len() => {
                tokens.extend(tokens_of(runs[index + 1].words[0]).into_iter().take(1));
                parts.push(vec![phrase(&tokens)]);
            }
            Script::Spaced => parts.push([spellings::word(&text)].into_iter().chain(spellings::variants(&text)).collect()),
        }
    }
    parts.dedup();
    let whole = vec![phrase(&tokens_of(text))];
    (!parts.is_empty() && !parts.contains(&whole)).then(|| Pattern::of_parts(parts))
}

fn runs(text: &str) -> Vec<Run<'_>> {
    let bounds: Vec<usize> = WordSegmenter::new_dictionary(WordBreakInvariantOptions::default()).segment_str(text).collect();
    let mut runs: Vec<Run> = Vec::new();
    for word in bounds.windows(2).filter_map(|pair| text.get(pair[0]..pair[1])) {
        let script = Script::of_word(word);
        // A word that the dictionary lacks comes in single letters.
        let continues = script != Script::OtherUnspaced || word.chars().count() == 1;
        match runs.last_mut() {
            Some(run) if run.script == script && continues => run.words.push(word),
            _ => runs.push(Run { script, words: vec![word] }),
        }
    }
    runs
}

/// Several words of one character in a row are more likely a name, so they do not stand alone. Nor does the last of three characters,
/// which is usually the suffix of a noun that the dictionary lacks, such as 数据库.
fn han_parts(words: &[&str]) -> Parts {
    let mut tokens: Vec<String> = Vec::new();
    let mut is_word: Vec<bool> = Vec::new();
    for word in words {
        tokens.extend(tokens_of(word));
        is_word.resize(tokens.len(), word.chars().count() == 1);
    }
    let stands_alone = |index: usize| is_word[index] && (index == 0 || !is_word[index - 1]) && is_word.get(index + 1) != Some(&true);
    let is_suffix = |index: usize| tokens.len() == 3 && index == 2;
    let width = |index: usize| if stands_alone(index) && !is_suffix(index) { 1 } else { 2 };
    let required = (0..tokens.len()).filter(|index| !(is_word[*index] && PARTICLES.contains(&tokens[*index].as_str())));
    required.map(|index| windows_around(&tokens, index, width(index))).collect()
}

fn katakana_parts(tokens: &[String]) -> Parts {
    let part = |index: usize| {
        let mut windows = windows_around(tokens, index, KATAKANA_WIDTH);
        if tokens.len() >= KATAKANA_COMPOUND_MIN {
            let ends = [0..2, tokens.len() - 2..tokens.len()];
            windows.extend(ends.into_iter().filter(|end| end.contains(&index)).map(|end| phrase(&tokens[end])));
        }
        windows
    };
    (0..tokens.len()).filter(|index| tokens[*index] != LONG_VOWEL).map(part).collect()
}

/// The phrases of `width` tokens that include the one at `index`.
fn windows_around(tokens: &[String], index: usize, width: usize) -> Vec<Pattern> {
    let width = width.min(tokens.len());
    let firsts = (index + 1).saturating_sub(width)..=index.min(tokens.len() - width);
    firsts.map(|first| phrase(&tokens[first..first + width])).collect()
}

fn tokens_of(text: &str) -> Vec<String> {
    normalize(text).split_ascii_whitespace().map(str::to_owned).collect()
}

fn phrase(tokens: &[String]) -> Pattern {
    Pattern::of_phrase(Phrase { tokens: tokens.to_vec(), prefix: None })
}
