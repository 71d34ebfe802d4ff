//! The search query parser, tokenizer and highlighter: they accept any text, and a snippet is always an excerpt.

use features::search::{Position, Query, normalize};

use super::super::mutate::InputFormat;
use super::Target;

const PIECES: &[&str] = &["\"", "*", "from:", "before:", "on:9999", "<@", "\u{301}", "½", "한", "++"];
pub const QUERY: Target = Target { name: "search_query", format: InputFormat::Text(PIECES), seeds, feed };

fn seeds() -> Vec<Vec<u8>> {
    let mention = format!("{} <@{}> c++", "long text ".repeat(45), schema::UserId::SYSTEM);
    vec!["\"crème brû*\" in:#dev after:2024-02-29 has:file 東京 max_pool_size".into(), mention.into_bytes()]
}

fn feed(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    assert!(!normalize(&text).contains("  "), "no token is empty");
    let last_word = text.rsplit(' ').next().unwrap_or_default();
    for input in [&*text, last_word] {
        let snippet: String = Query::parse(input, "Asia/Tokyo", 0).snippet(&text).into_iter().map(|(part, _)| part).collect();
        assert!(text.contains(snippet.trim_matches('…')));
    }
    if let Some(position) = Position::from_cursor(&text) {
        assert_eq!(Position::from_cursor(&position.to_cursor()), Some(position));
    }
}
