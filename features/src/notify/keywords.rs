//! Pure. Matches a user's keywords as whole words, ignoring case.

use std::borrow::Cow;

use crate::platform::word_list::{self, continues_word};

/// `text` must be in lower case.
pub(crate) fn any_in(keywords: &[String], text: &str) -> bool {
    keywords.iter().flat_map(|entry| word_list::split(entry)).any(|keyword| {
        // It runs for each watcher of each message, and most keywords need no copy.
        let is_lower_case = keyword.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase());
        let keyword = if is_lower_case { Cow::Borrowed(keyword) } else { Cow::Owned(keyword.to_lowercase()) };
        text.match_indices(&*keyword).any(|(start, found)| !joins(&text[..start], found) && !joins(found, &text[start + found.len()..]))
    })
}

fn joins(left: &str, right: &str) -> bool {
    left.ends_with(continues_word) && right.starts_with(continues_word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keywords_match_whole_words_in_any_script() {
        for (keyword, text, expected) in [
            ("Deploy", "we _deploy_, now", true),
            ("deploy", "redeployment", false),
            ("ÜBER", "über alles", true),
            ("ber", "über", false),
            ("c++", "in c++20", true),
            ("on call", "who is on call?", true),
            ("障害", "本番で障害が発生", true),
            ("障害、Deploy; outage", "we deploy", true),
            ("api", "新しいapiです", true),
        ] {
            assert_eq!(any_in(&[keyword.into()], text), expected, "{keyword} in {text}");
        }
    }
}
