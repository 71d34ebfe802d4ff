//! Pure. Chooses the search terms of a question and ranks the messages that they find.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use schema::UserId;

use crate::search::normalize;

const TERMS_MAX: usize = 8;
/// A longer word is searched by its start, which also finds most inflected forms.
const STEM_CHARS: usize = 6;
/// In normalized form, with a space on both sides. In other languages, the ranking discounts common words.
const STOP_WORDS: &str = " about after again all and any anyone are been before but can could did discuss discussed does earlier for from \
    get had has have hello her here hey his how into its just know mention mentioned not our out please remind said say she should some \
    someone tell than thank thanks that the their them then there they this was were what when where which who why will with would you your \
    aber auch auf aus bitte danke das dass dem den der die ein eine einen fur gesagt haben hallo hat ich ist kann kannst mit nicht oder \
    sie sind uber und von wann war warum welche wer wie wir wurde zum zur ماذا متى اين كيف لماذا على الى هذا هذه الذي التي كان ";

/// Normalized prefixes, longest word first.
pub fn terms(question: &str) -> Vec<String> {
    let normalized = normalize(&question.replace(&format!("<@{}>", UserId::ASSISTANT), " "));
    let tokens: Vec<&str> = normalized.split_whitespace().collect();
    let is_keyword = |word: &&str| {
        let is_long_enough = word.chars().count() >= 3 || word.len() >= 6;
        is_long_enough && !STOP_WORDS.contains(&format!(" {word} "))
    };
    let mut words: Vec<&str> = tokens.iter().copied().filter(is_keyword).collect();
    words.sort_by_key(|word| Reverse(word.len()));
    // Scripts without spaces have one token per character, so pairs stand in for their words.
    let is_character = |token: &&str| token.len() == 3 && token.chars().count() == 1;
    let pairs = tokens.windows(2).filter(|pair| pair.iter().all(is_character)).map(|pair| pair.join(" "));
    let mut terms = Vec::new();
    for term in words.into_iter().map(stem).chain(pairs) {
        if terms.len() < TERMS_MAX && !terms.contains(&term) {
            terms.push(term);
        }
    }
    terms
}

fn stem(word: &str) -> String {
    if word.contains(char::is_numeric) {
        return word.to_owned();
    }
    word.strip_suffix('s').filter(|singular| singular.len() > 3).unwrap_or(word).chars().take(STEM_CHARS).collect()
}

/// `matches` has the seqs that each term found. Returns seqs with their scores, best first; a rare term counts more.
pub fn rank(matches: &[Vec<u64>]) -> Vec<(u64, usize)> {
    let mut scores = BTreeMap::<u64, usize>::new();
    for seqs in matches {
        for seq in seqs {
            *scores.entry(*seq).or_default() += 10_000 / (10 + seqs.len());
        }
    }
    let mut ranked: Vec<(u64, usize)> = scores.into_iter().collect();
    ranked.sort_by_key(|&(seq, score)| Reverse((score, seq)));
    ranked
}

/// Whether the text contains at least a quarter of the terms.
pub(crate) fn is_relevant(text: &str, terms: &[String]) -> bool {
    let text = normalize(text);
    terms.iter().filter(|term| text.contains(&format!(" {term}"))).count() * 4 >= terms.len()
}
