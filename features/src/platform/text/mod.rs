//! Parses and renders the Markdown dialect of `docs/use/formatting.md`.
//!
//! The parser must produce the same tree as the web client's (`web/sdk/src/markdown`). Both are tested with `vectors.json`.

/// A lazily compiled regular expression in which `\s` means [`is_space`].
macro_rules! regex {
    ($($part:expr),+) => {{
        static REGEX: std::sync::LazyLock<regex::Regex> = std::sync::LazyLock::new(|| {
            regex::Regex::new(&[$($part),+].concat().replace(r"\s", r"[\s\x{feff}--\x{85}]")).expect("a valid pattern")
        });
        &*REGEX
    }};
}

mod blocks;
mod code;
mod formatting;
mod inline;
mod render;
mod split;
mod structure;
#[cfg(test)]
mod tests;

pub use render::{escape_html, html, links, plain};
pub use split::split;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Node {
    Text(String),
    Code(String),
    CodeBlock {
        language: Option<String>,
        code: String,
    },
    /// A user id in lower case.
    Mention(String),
    /// `@here`, `@channel`, or an imported name that has no account.
    Label(String),
    Channel {
        room: String,
        name: String,
    },
    /// Adjacent emoji shortcodes, with their colons.
    Shortcodes(String),
    Divider,
    Element(Tag, Vec<Node>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Tag {
    Paragraph,
    Heading(usize),
    Quote,
    List {
        ordered: bool,
    },
    /// The number as typed; `None` for a bullet.
    Item(Option<u16>),
    Table,
    Row,
    /// The column's CSS `text-align` value.
    Cell(Option<&'static str>),
    Emphasis,
    Strong,
    Strikethrough,
    Spoiler,
    Link(String),
}

/// Parses any text into blocks, less than 80 levels deep. `imported` enables Slack's markup.
pub fn parse(text: &str, imported: bool) -> Vec<Node> {
    blocks::parse(&inline::Source::new(text.strip_prefix('\u{feff}').unwrap_or(text), imported))
}

/// Decodes the three character references that Slack uses.
pub fn unescape_slack(text: &str) -> String {
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// White space as JavaScript defines it.
fn is_space(c: char) -> bool {
    c == '\u{feff}' || (c.is_whitespace() && c != '\u{85}')
}

fn is_blank(text: &str) -> bool {
    text.chars().all(is_space)
}
