//! Remembers recent stems on each thread. Most words repeat, and a stemmer allocates for each word that it changes.

use std::cell::RefCell;
use std::hash::BuildHasher;

use foldhash::fast::FixedState;
use frostem::{Algorithm, Stemmer};

use crate::tokenizer::normalize;

/// A word has one possible slot, and replaces what is there.
const SLOTS: usize = 2048;

#[derive(Clone, Default)]
struct Slot {
    algorithm: Option<Algorithm>,
    word: String,
    stem: String,
}

thread_local! {
    static CACHE: RefCell<Vec<Slot>> = RefCell::new(vec![Slot::default(); SLOTS]);
}

/// Calls `read` with the word's normalized stem.
pub(crate) fn with_stem(algorithm: Algorithm, word: &str, read: impl FnOnce(&str)) {
    let index = FixedState::default().hash_one((std::mem::discriminant(&algorithm), word)) as usize % SLOTS;
    // The slot is taken out, so that `read` may stem other words.
    let mut slot = CACHE.with_borrow_mut(|cache| std::mem::take(&mut cache[index]));
    if slot.algorithm != Some(algorithm) || slot.word != word {
        let stem = Stemmer::new(algorithm).stem(word);
        if stem.is_ascii() {
            stem[..].clone_into(&mut slot.stem);
        } else {
            normalize(&stem).trim().clone_into(&mut slot.stem);
        }
        word.clone_into(&mut slot.word);
        slot.algorithm = Some(algorithm);
    }
    read(&slot.stem);
    CACHE.with_borrow_mut(|cache| cache[index] = slot);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_that_share_a_slot_keep_their_own_stems() {
        for word in (0..SLOTS).map(|number| format!("a{number}walking")) {
            for algorithm in [Algorithm::English, Algorithm::German, Algorithm::English] {
                with_stem(algorithm, &word, |stem| assert_eq!(stem, Stemmer::new(algorithm).stem(&word)));
            }
        }
    }
}
