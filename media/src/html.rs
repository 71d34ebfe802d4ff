//! Pure. Reads a page's title, description and image from its Open Graph, Twitter card and standard tags.

use std::collections::HashMap;

use encoding_rs::{Encoding, UTF_8};
use html5gum::{DefaultEmitter, Token, Tokenizer};

const TITLE_CHARS_MAX: usize = 200;
const DESCRIPTION_CHARS_MAX: usize = 400;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Summary {
    pub title: String,
    pub description: String,
    /// As written in the page, so possibly relative.
    pub image: Option<String>,
}

/// `page` may be cut off anywhere. The charset of `content_type` takes precedence over the page's own.
pub fn summarize(page: &[u8], content_type: &str) -> Summary {
    let declared = charset(content_type);
    let mut tags = head_tags(&declared.unwrap_or(UTF_8).decode(page).0);
    let own = tags.get("charset").and_then(|label| Encoding::for_label(label.as_bytes())).or_else(|| charset(tags.get("content-type")?));
    if let Some(encoding) = own.filter(|own| declared.is_none() && *own != UTF_8) {
        tags = head_tags(&encoding.output_encoding().decode(page).0);
    }
    let first = |names: &[&str]| names.iter().filter_map(|name| tags.get(*name)).map(|value| value.trim()).find(|value| !value.is_empty());
    Summary {
        title: one_line(first(&["og:title", "twitter:title", "title"]), TITLE_CHARS_MAX),
        description: one_line(first(&["og:description", "twitter:description", "description"]), DESCRIPTION_CHARS_MAX),
        image: first(&["og:image", "twitter:image"]).map(str::to_owned),
    }
}

fn charset(content_type: &str) -> Option<&'static Encoding> {
    let lower = content_type.to_ascii_lowercase();
    Encoding::for_label(lower.split_once("charset=")?.1.split(';').next()?.trim_matches(['"', '\'', ' ']).as_bytes())
}

/// The first value of each `meta` name, and the title.
fn head_tags(html: &str) -> HashMap<String, String> {
    let mut emitter = DefaultEmitter::default();
    // Keeps tags inside scripts and titles as text.
    emitter.naively_switch_states(true);
    let (mut tags, mut in_title) = (HashMap::new(), false);
    for Ok(token) in Tokenizer::new_with_emitter(html, emitter) {
        let entry = match &token {
            Token::String(text) if in_title => Some(("title".to_owned(), String::from_utf8_lossy(text).into_owned())),
            Token::StartTag(tag) if tag.name.as_slice() == b"meta" => {
                let get = |name: &str| tag.attributes.get(name.as_bytes()).map(|value| String::from_utf8_lossy(value).into_owned());
                let named = ["property", "name", "http-equiv"].into_iter().find_map(get).zip(get("content"));
                named.or_else(|| Some(("charset".to_owned(), get("charset")?)))
            }
            Token::Error(_) => continue,
            _ => None,
        };
        if let Some((name, value)) = entry {
            tags.entry(name.to_ascii_lowercase()).or_insert(value);
        }
        in_title = matches!(&token, Token::StartTag(tag) if tag.name.as_slice() == b"title");
    }
    tags
}

fn one_line(text: Option<&str>, chars_max: usize) -> String {
    let words: Vec<&str> = text.unwrap_or_default().split_whitespace().take(chars_max).collect();
    words.join(" ").chars().filter(|c| !c.is_control()).take(chars_max).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn open_graph_wins_and_scripts_are_ignored() {
        let page = br#"<script>"<meta property='og:title' content='no'>"</script><title>Plain</title>
            <META Property="og:title" content=" Fish &amp;
            chips "><meta name=description content="Tasty"><meta name="twitter:image" content="/a.png"><meta na"#;
        let expected = Summary { title: "Fish & chips".into(), description: "Tasty".into(), image: Some("/a.png".into()) };
        assert_eq!(summarize(page, "text/html"), expected);
    }

    #[test]
    fn the_charset_comes_from_the_header_or_the_page() {
        assert_eq!(summarize(b"<title>Caf\xe9</title>", "text/html; Charset=\"ISO-8859-1\"").title, "Café");
        assert_eq!(summarize(b"<meta charset=latin1><title>Caf\xe9</title>", "text/html").title, "Café");
        assert_eq!(summarize("<meta charset=latin1><title>Café</title>".as_bytes(), "text/html;charset=utf-8").title, "Café");
    }
}
