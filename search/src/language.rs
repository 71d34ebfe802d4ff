//! Chooses the Snowball stemmers for a text. The script decides, and among languages in Latin script the function words do.

use std::collections::HashMap;
use std::sync::LazyLock;

use foldhash::fast::FixedState;
use frostem::Algorithm::{self, *};

/// A longer text without function words is code or a log.
const GUESS_TOKENS_MAX: usize = 8;
const FUNCTION_WORD_BYTES_MAX: usize = 6;

/// The stemmer, the term that marks a document, letters that suggest the language, and its function words in normalized form.
const LATIN: [(Algorithm, &str, &str, &str); 10] = [
    (English, "", "", "the and is are was to of it that this for with you i we not have has be on in at my but can if what how thanks"),
    (German, "=de", "ßäöü", "der die das den dem und ist sind nicht ein eine einen ich wir sie mit fur auf zu von auch noch bitte wurde"),
    (French, "=fr", "èêçœ", "le la les de des du un une et est sont pas je nous vous pour avec dans que qui sur ce il au merci"),
    (Spanish, "=es", "ñ¿¡", "el la los las de del un una es esta estan son que por para con en pero se muy ya hay lo"),
    (Portuguese, "=pt", "ãõç", "os de da das dos um uma esta estao sao nao que por para em na mas foi voce eu ja"),
    (Italian, "=it", "èòì", "il la le gli di del della un una sono non che con ma ho anche questo nel grazie"),
    (Dutch, "=nl", "", "de het een en zijn niet ik wij je van voor met dat die op ook maar nog naar"),
    (Swedish, "=sv", "åäö", "och att det ar inte jag vi en ett pa som med har av"),
    (Polish, "=pl", "łąężśćń", "nie sie jest sa na ze jak ale czy dla juz tak"),
    (Turkish, "=tr", "ğışçöü", "bir bu icin ile cok degil yok ama daha gibi"),
];

static FUNCTION_WORDS: LazyLock<HashMap<&str, u16, FixedState>> = LazyLock::new(|| {
    let mut languages: HashMap<&str, u16, FixedState> = HashMap::default();
    for (index, (.., words)) in LATIN.iter().enumerate() {
        for word in words.split(' ') {
            *languages.entry(word).or_default() |= 1 << index;
        }
    }
    languages
});

/// A set of languages in Latin script. It omits English, whose stemmer applies to every text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Languages(u16);

impl Languages {
    pub const NONE: Self = Self(0);
    pub(crate) const GERMAN: Self = Self(1 << 1);
    /// A text too short to tell. It gets the German, French and Spanish stemmers, which also remove the endings of related languages.
    pub const UNKNOWN: Self = Self(1 << LATIN.len());
    pub const ALL: Self = Self((Self::UNKNOWN.0 << 1) - 2);

    pub fn detect<'a>(text: &str, tokens: impl Iterator<Item = &'a str>) -> Self {
        let is_ascii = text.is_ascii();
        let mut scores = LATIN.map(|(_, _, letters, _)| usize::from(!is_ascii && letters.chars().any(|letter| text.contains(letter))));
        let mut count = 0;
        for token in tokens {
            count += 1;
            if token.len() <= FUNCTION_WORD_BYTES_MAX
                && let Some(languages) = FUNCTION_WORDS.get(token)
            {
                scores.iter_mut().enumerate().for_each(|(index, score)| *score += usize::from(languages >> index & 1));
            }
        }
        match scores.into_iter().max().unwrap_or(0) {
            0 if count <= GUESS_TOKENS_MAX => Self::UNKNOWN,
            best => Self((1..LATIN.len()).filter(|index| scores[*index] * 3 > best).map(|index| 1 << index).sum()),
        }
    }

    pub(crate) fn overlaps(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }

    pub fn union(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub fn terms(self) -> impl Iterator<Item = &'static str> {
        let terms = LATIN.iter().map(|(_, term, ..)| *term).chain(["=unknown"]);
        terms.enumerate().filter(move |(index, _)| self.0 >> index & 1 == 1).map(|(_, term)| term)
    }

    /// Each stemmer with the member of this set that calls for it.
    pub(crate) fn stemmers(self) -> impl Iterator<Item = (Algorithm, Self)> {
        let known = (1..LATIN.len()).map(|index| (LATIN[index].0, Self(1 << index)));
        let guessed = [German, French, Spanish].map(|algorithm| (algorithm, Self::UNKNOWN));
        known.chain(guessed).filter(move |(_, language)| self.overlaps(*language))
    }
}

/// The stemmers that apply to a word in any text.
pub(crate) fn script_stemmers(word: &str) -> &'static [Algorithm] {
    match word.chars().next().map_or(0, u32::from) {
        0..=0x24F => &[English],
        0x370..=0x3FF => &[Greek],
        0x400..=0x4FF => &[Russian, Ukrainian],
        0x600..=0x6FF => &[Arabic],
        0x900..=0x97F => &[Hindi],
        _ => &[],
    }
}
