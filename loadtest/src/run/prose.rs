//! Pure. Varied message text, so that indexing and moderation rules do representative work.

use std::sync::LazyLock;

use crate::plan::Random;

/// Roughly in order of frequency.
const VOCABULARY: &str = "the to and you that is for we this have on with can be not but will what just so are if do about now was there \
    think know when get need should would from one all like see time here good thanks yes today after before still maybe again please \
    tomorrow meeting work team look make check sure right back next week new first last call send try find help start done ready \
    lunch review build test release change issue ticket branch deploy server client update report customer invoice budget design \
    draft plan question answer idea problem reason result number window office train ticketing morning evening weekend holiday \
    coffee dinner garden kitchen weather summer winter travel flight hotel photo video music movie book paper letter folder backup \
    network printer laptop battery screen button search filter export import upload download schedule calendar agenda summary \
    contract payment order delivery package address signature approval estimate forecast quarter roadmap feedback survey training \
    interview candidate manager partner supplier warehouse inventory database query index cache latency memory storage cluster \
    migration rollback incident alert dashboard metric timeout version library compiler warning example tutorial chapter diagram \
    yellow green purple orange quiet early late quick slow simple careful urgent optional broken stable public private remote local";

/// The share of words that are joined from two others. They stand in for names and identifiers, and give the index a long tail of terms.
const COMPOUND_SHARE: f64 = 0.1;
const SENTENCE_END_SHARE: f64 = 0.1;

/// Extends `text` to `bytes` with whole words, then with full stops: a truncated word could match a moderation rule.
pub fn fill(text: &mut String, bytes: usize, mut random: Random) {
    static WORDS: LazyLock<Vec<&str>> = LazyLock::new(|| VOCABULARY.split_whitespace().collect());
    let count = WORDS.len() as f64;
    loop {
        let (first, second) = if random.unit() < COMPOUND_SHARE {
            (WORDS[(random.unit() * count) as usize], WORDS[(random.unit() * count) as usize])
        } else {
            // A log-uniform rank approximates Zipf's law.
            (WORDS[count.powf(random.unit()) as usize - 1], "")
        };
        let end = if random.unit() < SENTENCE_END_SHARE { "." } else { "" };
        if text.len() + 1 + first.len() + second.len() + end.len() > bytes {
            break;
        }
        text.extend([" ", first, second, end]);
    }
    text.extend(std::iter::repeat_n('.', bytes.saturating_sub(text.len())));
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn texts_have_the_requested_length_and_many_distinct_words() {
        let mut words = HashSet::new();
        for seed in 0..1_000 {
            let mut text = String::new();
            fill(&mut text, 128, Random::of(seed, 0));
            assert_eq!(text.len(), 128);
            words.extend(text.split([' ', '.']).map(str::to_owned));
        }
        assert!(words.len() > 1_000, "{}", words.len());
    }
}
