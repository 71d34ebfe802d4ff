//! Compares emoji regardless of variation selectors, on which keyboards and pickers disagree.

pub fn without_selectors(emoji: &str) -> impl Iterator<Item = char> {
    emoji.chars().filter(|c| !matches!(c, '\u{fe0e}' | '\u{fe0f}'))
}

pub fn same(a: &str, b: &str) -> bool {
    without_selectors(a).eq(without_selectors(b))
}

/// Whether a reaction can spell a word or a number, as a custom emoji's name does. It selects the key of the stored row.
pub fn is_text(reaction: &str) -> bool {
    reaction.chars().any(char::is_alphabetic) || reaction.chars().filter(|c| c.is_numeric()).count() > 1
}
