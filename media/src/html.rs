//! Pure. Reads a page's title, description and image from its Open Graph, Twitter card and standard tags.

use std::collections::HashMap;

use encoding_rs::{Encoding, UTF_8};
use html5gum::{DefaultEmitter, Token, Tokenizer};

const OEMBED: &str = "application/json+oembed";
const TITLE_CHARS_MAX: usize = 200;
const DESCRIPTION_CHARS_MAX: usize = 400;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Summary {
    pub title: String,
    pub description: String,
    /// As written in the page, so possibly relative.
    pub image: Option<String>,
}

/// Other places that describe a page, as possibly relative URLs.
#[derive(Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Referrals {
    /// The target of an immediate `<meta http-equiv="refresh">`.
    pub refresh: Option<String>,
    pub oembed: Option<String>,
}

/// `page` may be cut off anywhere. The charset of `content_type` takes precedence over the page's own.
pub fn summarize(page: &[u8], content_type: &str) -> Summary {
    inspect(page, content_type).0
}

/// Like `summarize`. A page with an Open Graph or Twitter title has no referrals, because it describes itself.
pub fn inspect(page: &[u8], content_type: &str) -> (Summary, Referrals) {
    let declared = charset(content_type);
    let mut tags = head_tags(&declared.unwrap_or(UTF_8).decode(page).0);
    let own = tags.get("charset").and_then(|label| Encoding::for_label(label.as_bytes())).or_else(|| charset(tags.get("content-type")?));
    if let Some(encoding) = own.filter(|own| declared.is_none() && *own != UTF_8) {
        tags = head_tags(&encoding.output_encoding().decode(page).0);
    }
    let first = |names: &[&str]| names.iter().filter_map(|name| tags.get(*name)).map(|value| value.trim()).find(|value| !value.is_empty());
    let summary = Summary::new(
        first(&["og:title", "twitter:title", "title"]),
        first(&["og:description", "twitter:description", "description"]),
        first(&["og:image", "twitter:image"]),
    );
    if first(&["og:title", "twitter:title"]).is_some() {
        return (summary, Referrals::default());
    }
    (summary, Referrals { refresh: first(&["refresh"]).and_then(refresh_target), oembed: first(&[OEMBED]).map(str::to_owned) })
}

impl Summary {
    /// Shortens the texts like those of a page.
    pub fn new(title: Option<&str>, description: Option<&str>, image: Option<&str>) -> Self {
        Self {
            title: one_line(title, TITLE_CHARS_MAX),
            description: one_line(description, DESCRIPTION_CHARS_MAX),
            image: image.map(str::to_owned),
        }
    }
}

/// Reads `0; url=target`. A longer delay is a reload or a session timeout.
fn refresh_target(content: &str) -> Option<String> {
    let (delay, target) = content.split_once([';', ','])?;
    let named = target.split_once('=').filter(|(name, _)| name.trim().eq_ignore_ascii_case("url"));
    let target = named.map_or(target, |(_, target)| target).trim_matches([' ', '"', '\'']);
    (delay.trim().parse::<f32>().ok()? <= 5.0 && !target.is_empty()).then(|| target.to_owned())
}

fn charset(content_type: &str) -> Option<&'static Encoding> {
    let lower = content_type.to_ascii_lowercase();
    Encoding::for_label(lower.split_once("charset=")?.1.split(';').next()?.trim_matches(['"', '\'', ' ']).as_bytes())
}

/// The first value of each `meta` name, the title and the oEmbed link.
fn head_tags(html: &str) -> HashMap<String, String> {
    let mut emitter = DefaultEmitter::default();
    // Keeps tags inside scripts and titles as text.
    emitter.naively_switch_states(true);
    let mut tags = HashMap::new();
    let mut in_title = false;
    for Ok(token) in Tokenizer::new_with_emitter(html, emitter) {
        let entry = match &token {
            Token::String(text) if in_title => Some(("title".to_owned(), String::from_utf8_lossy(text).into_owned())),
            Token::StartTag(tag) if matches!(tag.name.as_slice(), b"meta" | b"link") => {
                let get = |name: &str| tag.attributes.get(name.as_bytes()).map(|value| String::from_utf8_lossy(value).into_owned());
                let named = ["property", "name", "http-equiv"].into_iter().find_map(get).zip(get("content"));
                match tag.name.as_slice() {
                    b"link" => get("type").filter(|kind| kind == OEMBED).zip(get("href")),
                    _ => named.or_else(|| Some(("charset".to_owned(), get("charset")?))),
                }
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
    fn only_an_immediate_refresh_is_a_redirect() {
        let target = |content: &str| inspect(format!("<meta http-equiv=Refresh content=\"{content}\">").as_bytes(), "").1.refresh;
        for content in ["0;URL='/a?b=c'", "1; url = /a?b=c", "0, /a?b=c"] {
            assert_eq!(target(content).as_deref(), Some("/a?b=c"), "{content}");
        }
        assert_eq!(["0", "900; url=/logout", "0;"].map(target), [None, None, None]);
    }

    #[test]
    fn the_charset_comes_from_the_header_or_the_page() {
        assert_eq!(summarize(b"<title>Caf\xe9</title>", "text/html; Charset=\"ISO-8859-1\"").title, "Café");
        assert_eq!(summarize(b"<meta charset=latin1><title>Caf\xe9</title>", "text/html").title, "Café");
        assert_eq!(summarize("<meta charset=latin1><title>Café</title>".as_bytes(), "text/html;charset=utf-8").title, "Café");
    }
}
