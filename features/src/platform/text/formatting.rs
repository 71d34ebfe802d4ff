//! Pairs formatting delimiters. A delimiter without a partner stays in the message as text.

use std::collections::BTreeMap;

use super::{Node, Tag, is_space};

#[derive(Clone)]
pub enum Token<'a> {
    Node(Node),
    /// A run of `*`, `_`, `~` or `|`, or a link's `[` or `](url)`.
    Delimiter {
        text: &'a str,
        opens: bool,
        closes: bool,
    },
}

#[derive(Default)]
struct Pairing<'a> {
    imported: bool,
    output: Vec<Token<'a>>,
    /// The index in `output` of the latest opener of each kind. A kind never nests in itself, which bounds the depth.
    openers: BTreeMap<&'a str, usize>,
    last_content: Option<usize>,
}

pub fn pair<'a>(tokens: impl IntoIterator<Item = Token<'a>>, imported: bool) -> Vec<Node> {
    let mut pairing = Pairing { imported, ..Pairing::default() };
    tokens.into_iter().for_each(|token| pairing.push(token));
    into_nodes(pairing.output)
}

impl<'a> Pairing<'a> {
    fn push(&mut self, token: Token<'a>) {
        match token {
            Token::Delimiter { text, opens, closes } => {
                if closes && self.close(text).is_some() {
                    return;
                }
                if let (true, "***", Some(single), Some(double)) = (closes, text, self.openers.get("*"), self.openers.get("**")) {
                    let inner_first = if single > double { ["*", "**"] } else { ["**", "*"] };
                    return inner_first.into_iter().for_each(|text| self.push(Token::Delimiter { text, opens, closes }));
                }
                if opens && (text == "[" || !self.tags(text).is_empty()) {
                    self.openers.insert(text, self.output.len());
                }
            }
            // ASCII punctuation alone is a glob or an emoticon (`*.*`, `*_*`), not text to format.
            Token::Node(Node::Text(ref text)) if text.chars().all(|c| is_space(c) || c.is_ascii_punctuation()) => {}
            Token::Node(_) => self.last_content = Some(self.output.len()),
        }
        self.output.push(token);
    }

    fn close(&mut self, closer: &str) -> Option<()> {
        let url = closer.strip_prefix("](").and_then(|rest| rest.strip_suffix(')'));
        let from = *self.openers.get(if url.is_some() { "[" } else { closer }).filter(|from| self.last_content >= Some(**from))?;
        self.last_content = Some(from);
        self.openers.retain(|_, index| *index < from);
        let children = into_nodes(self.output.drain(from..).skip(1));
        let nodes = match url {
            Some(url) => vec![Node::Element(Tag::Link(url.to_owned()), without_links(children))],
            None => self.tags(closer).iter().fold(children, |inner, tag| vec![Node::Element(tag.clone(), inner)]),
        };
        self.output.extend(nodes.into_iter().map(Token::Node));
        Some(())
    }

    /// The formatting that a delimiter applies, innermost first.
    fn tags(&self, delimiter: &str) -> &'static [Tag] {
        match (delimiter, self.imported) {
            ("*", false) | ("_", _) => &[Tag::Emphasis],
            ("*", true) | ("**", _) => &[Tag::Strong],
            ("***", _) => &[Tag::Strong, Tag::Emphasis],
            ("~", true) | ("~~", _) => &[Tag::Strikethrough],
            ("||", _) => &[Tag::Spoiler],
            _ => &[],
        }
    }
}

fn into_nodes<'a>(tokens: impl IntoIterator<Item = Token<'a>>) -> Vec<Node> {
    let mut nodes = Vec::new();
    for token in tokens {
        let node = match token {
            Token::Node(node) => node,
            Token::Delimiter { text, .. } => Node::Text(text.to_owned()),
        };
        match (nodes.last_mut(), node) {
            (Some(Node::Text(last)), Node::Text(text)) => last.push_str(&text),
            (_, node) => nodes.push(node),
        }
    }
    nodes
}

fn without_links(nodes: Vec<Node>) -> Vec<Node> {
    let unlink = |node| match node {
        Node::Element(Tag::Link(_), children) => children,
        Node::Element(tag, children) => vec![Node::Element(tag, without_links(children))],
        node => vec![node],
    };
    nodes.into_iter().flat_map(unlink).collect()
}
