//! Splits a line into text, code, mentions, links, shortcodes and formatting delimiters.

use super::code::{self, Span};
use super::formatting::Token;
use super::{Node, Tag, is_space, unescape_slack};

const MARKS: [char; 4] = ['*', '_', '~', '|'];
const SCHEME: &str = "(?i-u:https?://|mailto:)";
const TARGET: &str = r"\]\((?i-u:https?://|mailto:)(?:[^\s()<>`]|\([^\s()<>`]*\))+\)";
/// White space, quotation marks, dashes, and the scripts that put no space between words.
const BOUNDARY: &str = concat!(
    r#"\s"'—–\p{Pi}\p{Pf}\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\p{sc=Thai}"#,
    r"\u3000-\u303f\u30fc\uff00-\uff65\p{Extended_Pictographic}\ufe0f"
);
/// More than any look-behind pattern can match.
const LOOK_BEHIND_BYTES: usize = 24;

/// The length of a token's source, and the token.
type Found<'a> = Option<(usize, Token<'a>)>;

/// A message, with the facts that would otherwise need a scan for each token.
pub struct Source<'a> {
    pub text: &'a str,
    pub imported: bool,
    code: Vec<Span>,
    may_have_email: bool,
    /// For each of `MARKS`, the offset at which it first starts a word.
    first_openers: [usize; 4],
}

impl<'a> Source<'a> {
    pub fn new(text: &'a str, imported: bool) -> Self {
        let mut first_openers = [usize::MAX; 4];
        for run in regex!(r#"(?:^|[\s(\["'])[*_~|]+"#).find_iter(text) {
            let marks = &run.as_str()[..run.len() - usize::from(text[run.end()..].starts_with(is_space))];
            for (first, _) in first_openers.iter_mut().zip(MARKS).filter(|(_, mark)| marks.contains(*mark)) {
                *first = run.start().min(*first);
            }
        }
        Self { text, imported, code: code::spans(text), may_have_email: regex!(r"(?-u:\w)@").is_match(text), first_openers }
    }

    /// The code that ends after `at`.
    pub(crate) fn code_from(&self, at: usize) -> &[Span] {
        &self.code[self.code.partition_point(|span| span.to <= at)..]
    }

    /// `end` must be the end of the line or the start of a code block, so that no token crosses it.
    pub fn tokens(&self, mut at: usize, end: usize) -> Vec<Token<'a>> {
        let text = |text: &str| (!text.is_empty()).then(|| Token::Node(Node::Text(text.replace('\0', "\u{fffd}"))));
        let mut tokens = Vec::new();
        let mut text_start = at;
        while at < end {
            if let Some((length, token)) = self.token(at) {
                tokens.extend(text(&self.text[text_start..at]).into_iter().chain([token]));
                at += length;
                text_start = at;
            } else {
                at += 1;
            }
        }
        tokens.extend(text(self.text[text_start..end].trim_end_matches([' ', '\t'])));
        tokens
    }

    fn token(&self, at: usize) -> Found<'a> {
        let (before, rest) = self.text.split_at_checked(at)?;
        let follows_word = before.ends_with(|c: char| c.is_ascii_alphanumeric());
        let bracket = |text: &'a str, opens| Some((text.len(), Token::Delimiter { text, opens, closes: !opens }));
        match rest.as_bytes()[0] {
            b'`' => {
                let span = self.code_from(at).first().filter(|span| span.from == at)?;
                found(span.to - at, code::inline(&self.text[at + span.ticks..span.to - span.ticks], self.imported))
            }
            b'&' if self.imported => {
                let reference = regex!("^&(?:amp|lt|gt);").find(rest)?;
                found(reference.len(), Node::Text(unescape_slack(reference.as_str())))
            }
            b'<' if self.imported => slack_token(rest).or_else(|| angle_token(rest)),
            b'<' => angle_token(rest),
            b'[' if regex!(r"^\[(?:[^\[\]\n\r]|\[[^\[\]\n\r]*\])+", TARGET).is_match(rest) => bracket("[", true),
            b']' => bracket(regex!("^", TARGET).find(rest)?.as_str(), false),
            b'*' | b'_' | b'~' | b'|' => Some(delimiter(before, rest)),
            b':' if !follows_word && !before.ends_with(':') => {
                let codes = regex!("^(?::[a-zA-Z0-9_+-]{1,64}:)+").find(rest)?.as_str();
                let continues = rest[codes.len()..].starts_with(|c: char| c.is_ascii_alphanumeric() || c == ':');
                found(codes.len(), Node::Shortcodes(codes.to_owned())).filter(|_| !continues)
            }
            first if first.is_ascii_alphanumeric() && !follows_word => self.bare_url(before, rest).or_else(|| self.email(before, rest)),
            _ => None,
        }
    }

    fn bare_url(&self, before: &str, rest: &str) -> Found<'a> {
        let is_www = rest.starts_with(['w', 'W']);
        if !regex!(r"(?i)^(?:https?://|www\.)[\p{L}\p{N}\[]").is_match(rest) || (is_www && before.ends_with(['.', '/', '@', '-'])) {
            return None;
        }
        let mut depth = 0;
        let ends_url = |c: char| {
            depth += i32::from(matches!(c, '(' | '[')) - i32::from(matches!(c, ')' | ']'));
            depth < 0 || is_space(c) || matches!(c, '<' | '>' | '`' | '"' | '“' | '”' | '\u{3000}'..='\u{3011}' | '\u{ff01}'..='\u{ff1f}')
        };
        // Sentence punctuation is not part of the URL, nor is a delimiter that may close earlier formatting.
        let closes = |c| MARKS.into_iter().zip(self.first_openers).any(|(mark, first)| mark == c && first < before.len());
        let typed = rest[..rest.find(ends_url).unwrap_or(rest.len())].trim_end_matches(|c| ".,;:!?'…".contains(c) || closes(c));
        let label = if self.imported { unescape_slack(typed) } else { typed.to_owned() };
        link(typed.len(), if is_www { format!("http://{label}") } else { label.clone() }, label)
    }

    fn email(&self, before: &str, rest: &str) -> Found<'a> {
        const ADDRESS: &str = r"(?i)^([a-z0-9_.+-]{1,64}@(?:[a-z0-9-]+\.)+[a-z]{2,})(?:$|[^a-z0-9:.-]|[:.-](?:$|[^a-z0-9_/~]))";
        if !self.may_have_email || regex!(r"(?i)[\p{L}/.+-]$").is_match(look_behind(before)) {
            return None;
        }
        let address = regex!(ADDRESS).captures(rest)?.get(1)?.as_str();
        link(address.len(), format!("mailto:{address}"), address.to_owned())
    }
}

fn delimiter<'a>(before: &str, rest: &'a str) -> (usize, Token<'a>) {
    let (text, after) = rest.split_at(rest.bytes().take_while(|byte| *byte == rest.as_bytes()[0]).count());
    let opens = after.starts_with(|c| !is_space(c) && !matches!(c, ')' | ','))
        && regex!(r"(?:^|(?:^|[\n\r\u2028\u2029])&gt;|[(\[{¿¡„", BOUNDARY, "])[*_~|]{0,8}$").is_match(look_behind(before));
    let closes = before.ends_with(|c| !is_space(c) && !matches!(c, '\\' | '('))
        && regex!(r"^[*_~|]{0,8}(?:$|[)\]},;:!?…،؛؟", BOUNDARY, r"]|\.(?:$|[^\p{L}\p{N}])|-\p{L}{2})").is_match(after);
    (text.len(), Token::Delimiter { text, opens, closes })
}

/// A mention, channel link or URL in angle brackets.
fn angle_token(rest: &str) -> Found<'static> {
    if let Some(token) = regex!("^<@[[:xdigit:]]{8}(?:-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}>").find(rest) {
        found(token.len(), Node::Mention(rest[2..token.len() - 1].to_lowercase()))
    } else if let Some(token) = regex!("^<(@here|@channel)>").captures(rest) {
        found(token[0].len(), Node::Label(token[1].to_owned()))
    } else if let Some(token) = regex!(r"^<#([0-9a-f-]{36})\|([^<>`\n\r]+)>").captures(rest) {
        found(token[0].len(), Node::Channel { room: token[1].to_owned(), name: token[2].to_owned() })
    } else {
        let token = regex!("^<(", SCHEME, r"[^\s<>`]+)>").captures(rest)?;
        link(token[0].len(), token[1].to_owned(), token[1].to_owned())
    }
}

/// Slack's labelled link, or a name that is not one of this server's ids.
fn slack_token(rest: &str) -> Found<'static> {
    if let Some(token) = regex!("^<(", SCHEME, r"[^\s<>`|]+)(?:\|([^<>`\n\r]+))?>").captures(rest) {
        let label = token.get(2).map_or(&token[1], |label| label.as_str());
        return link(token[0].len(), unescape_slack(&token[1]), unescape_slack(label));
    }
    let token = regex!(r"(?i)^<[@#!](?:[a-z0-9_^]+\|@?)?([\p{L}\p{N}][^<>`|\n\r]{0,79})>").captures(rest)?;
    let sign = if rest.starts_with("<#") { '#' } else { '@' };
    found(token[0].len(), Node::Label(format!("{sign}{}", &token[1]))).filter(|_| !regex!("^<.[[:xdigit:]-]{36}[>|]").is_match(rest))
}

fn look_behind(before: &str) -> &str {
    &before[before.floor_char_boundary(before.len().saturating_sub(LOOK_BEHIND_BYTES))..]
}

fn link(length: usize, url: String, label: String) -> Found<'static> {
    found(length, Node::Element(Tag::Link(url), vec![Node::Text(label)]))
}

fn found(length: usize, node: Node) -> Found<'static> {
    Some((length, Token::Node(node)))
}
