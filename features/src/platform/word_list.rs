//! Pure. Finds word boundaries, and splits an entry of a word list that is itself a list. `split` must agree with `splitWords` in the web client.

/// The semicolon and the ideographic comma in each width, and the Arabic semicolon.
const SEPARATORS: [char; 5] = [';', '；', '、', '､', '؛'];

/// An entry such as `;)`, `;D` or `tl;dr` stays whole, because its pieces would match far too much.
pub fn split(entry: &str) -> impl Iterator<Item = &str> {
    let is_list = entry.contains(SEPARATORS)
        && !entry.trim_start().starts_with(SEPARATORS)
        && !is_abbreviation(entry.trim())
        && entry.split(SEPARATORS).all(|piece| piece.trim().is_empty() || piece.contains(is_word_part));
    entry.splitn(if is_list { usize::MAX } else { 1 }, SEPARATORS).map(str::trim).filter(|piece| !piece.is_empty())
}

/// Thai, Lao, Burmese, Khmer, Chinese and Japanese have no spaces between words, and Korean attaches its particles.
pub(crate) fn continues_word(c: char) -> bool {
    c.is_alphanumeric() && !matches!(c, '\u{0e00}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{2e80}'..='\u{d7ff}')
}

/// ASCII with one semicolon, which joins a piece of one or two characters to the other without a space.
fn is_abbreviation(entry: &str) -> bool {
    let Some((left, right)) = entry.split_once(';') else { return false };
    let is_joined = right.starts_with(|c: char| c.is_ascii_graphic()) && !right.contains(';');
    entry.is_ascii() && is_joined && left.len().min(right.len()) <= 2
}

fn is_word_part(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '\u{2600}'..='\u{2bff}' | '\u{1f000}'..='\u{1faff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_list_of_words_is_split() {
        assert_eq!(split("spam; free spins*;赌博、詐欺；🎰､x;").collect::<Vec<_>>(), ["spam", "free spins*", "赌博", "詐欺", "🎰", "x"]);
        for (list, count) in [("ab;cd;ef", 3), ("ab; cd", 2), ("ab;", 1), ("spam;scam", 2), ("赌;骗", 2)] {
            assert_eq!(split(list).filter(|piece| !piece.contains(';')).count(), count, "{list}");
        }
        for whole in [";)", ";", "*;*", "a;\u{200b}", "well, well", ";D", ";o;", "; drop", "tl;dr", "don;t", "hey ;P"] {
            assert_eq!(split(whole).collect::<Vec<_>>(), [whole]);
        }
    }
}
