//! Pure. Unicode normalisation for passwords and name search.

use std::borrow::Cow;

use icu_normalizer::properties::CanonicalCombiningClassMapBorrowed;
use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};

pub fn nfc(text: &str) -> Cow<'_, str> {
    ComposingNormalizerBorrowed::new_nfc().normalize(text)
}

/// The distinct forms in which a password may have been hashed. New hashes use NFC; older ones use the form that was typed.
pub(crate) fn password_forms(password: &str) -> Vec<String> {
    let nfd = DecomposingNormalizerBorrowed::new_nfd().normalize(password);
    let mut forms = vec![nfc(password).into_owned()];
    for form in [nfd.into_owned(), password.to_owned()] {
        if !forms.contains(&form) {
            forms.push(form);
        }
    }
    forms
}

/// Removes differences of case, accent and character width.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let classes = CanonicalCombiningClassMapBorrowed::new();
    let decomposed = DecomposingNormalizerBorrowed::new_nfkd().normalize(text);
    let mut folded = String::new();
    for letter in decomposed.chars().filter(|c| classes.get_u8(*c) == 0).flat_map(char::to_lowercase) {
        // These have no Unicode decomposition, but users type the plain form.
        match letter {
            'ß' => folded.push_str("ss"),
            'æ' => folded.push_str("ae"),
            'œ' => folded.push_str("oe"),
            'ø' => folded.push('o'),
            'ł' => folded.push('l'),
            'đ' | 'ð' => folded.push('d'),
            'ħ' => folded.push('h'),
            'ı' => folded.push('i'),
            'ς' => folded.push('σ'),
            '’' => folded.push('\''),
            other => folded.push(other),
        }
    }
    folded
}
