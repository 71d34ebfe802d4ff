//! Splits a message into quotes, list items, headings, dividers, code blocks and lines of text.

use super::code::{self, Span};
use super::inline::Source;
use super::structure::{Block, Line, join};
use super::{Node, Tag, formatting, is_blank, is_space};

/// Markers further right are text, which bounds the depth of the tree.
const MARKER_COLUMNS: usize = 32;

/// An open quote or list item.
struct Container<'a> {
    tag: Tag,
    /// The white space before the marker, which continuation lines must repeat.
    indent: &'a str,
    marker_width: usize,
    /// The index in `Parser::blocks` of its first child.
    first: usize,
}

struct Parser<'a> {
    source: &'a Source<'a>,
    at: usize,
    line_number: usize,
    line_end: usize,
    containers: Vec<Container<'a>>,
    blocks: Vec<Block<'a>>,
}

pub fn parse(source: &Source) -> Vec<Node> {
    let mut parser = Parser { source, at: 0, line_number: 0, line_end: 0, containers: Vec::new(), blocks: Vec::new() };
    while parser.at < source.text.len() {
        let line_start = parser.at;
        let continued = parser.start_line();
        parser.close_containers(continued);
        while parser.open_container(line_start).is_some() {}
        parser.content();
        parser.end_line();
    }
    parser.close_containers(0);
    join(parser.blocks, source.imported)
}

impl<'a> Parser<'a> {
    fn rest(&self) -> &'a str {
        &self.source.text[self.at..self.line_end]
    }

    /// Skips the prefixes of the open containers, and returns how many of them continue. Inside code, all of them do.
    fn start_line(&mut self) -> usize {
        let text = self.source.text;
        self.line_number += 1;
        self.line_end = text[self.at..].find(['\n', '\r']).map_or(text.len(), |length| self.at + length);
        for (depth, container) in self.containers.iter().enumerate() {
            match self.rest().strip_prefix(container.indent).and_then(|rest| self.continuation(container, rest)) {
                Some(rest) => self.at = self.line_end - rest.len(),
                None if self.source.code_from(self.at).first().is_some_and(|span| span.from < self.at) => {}
                None => return depth,
            }
        }
        self.containers.len()
    }

    fn end_line(&mut self) {
        self.at = self.line_end + if self.source.text[self.line_end..].starts_with("\r\n") { 2 } else { 1 };
    }

    /// The line after the container's prefix.
    fn continuation(&self, container: &Container, line: &'a str) -> Option<&'a str> {
        if container.tag == Tag::Quote {
            let bare = || line.strip_prefix('>').filter(|rest| rest.is_empty() || rest.starts_with(['\u{2028}', '\u{2029}']));
            return self.after_quote_marker(line).or_else(bare);
        }
        let spaces = line.bytes().take(container.marker_width).take_while(|byte| *byte == b' ').count();
        if spaces >= 2 { Some(&line[spaces..]) } else { line.strip_prefix('\t') }
    }

    fn after_quote_marker(&self, line: &'a str) -> Option<&'a str> {
        let escaped = line.strip_prefix("&gt;").filter(|rest| self.source.imported && !rest.starts_with("&gt;") && !rest.starts_with('='));
        escaped.map(|rest| rest.strip_prefix(' ').unwrap_or(rest)).or(line.strip_prefix("> "))
    }

    fn open_container(&mut self, line_start: usize) -> Option<()> {
        let marked = self.rest().trim_start_matches([' ', '\t']);
        let marker_at = Some(self.line_end - marked.len()).filter(|at| at - line_start < MARKER_COLUMNS)?;
        let (tag, rest) = match self.after_quote_marker(marked) {
            Some(rest) => (Tag::Quote, rest),
            None => {
                let marker = regex!(r"^(?:[-*]|[1-9][0-9]{0,2}\.) ").find(marked)?;
                (Tag::Item(marker.as_str().trim_end_matches(['.', ' ']).parse().ok()), &marked[marker.end()..])
            }
        };
        // A marker needs text after it. For a list item, `* * *` is not text.
        let is_text = |c| !is_space(c) && (tag == Tag::Quote || !matches!(c, '*' | '-'));
        rest.chars().take_while(|c| !matches!(c, '\u{2028}' | '\u{2029}')).find(|c| is_text(*c))?;
        let indent = &self.source.text[self.at..marker_at];
        self.containers.push(Container { tag, indent, marker_width: marked.len() - rest.len(), first: self.blocks.len() });
        self.at = self.line_end - rest.len();
        Some(())
    }

    fn close_containers(&mut self, keep: usize) {
        for container in self.containers.drain(keep..).rev() {
            let children = join(self.blocks.split_off(container.first), self.source.imported);
            self.blocks.push(Block::Node(Node::Element(container.tag, children)));
        }
    }

    /// Reads to the end of the line, or of a later one if a code block starts here.
    fn content(&mut self) {
        let mut starts_line = true;
        while self.at < self.line_end {
            let trimmed = self.rest().trim_matches(is_space);
            let is_block = |span: &&Span| span.ticks >= 3 && (span.to > self.line_end || span.to - span.from == trimmed.len());
            let fence = self.source.code_from(self.at).iter().take_while(|span| span.from < self.line_end).find(is_block).copied();
            self.prose(fence.map_or(self.line_end, |span| span.from), starts_line);
            let Some(fence) = fence else { return };
            self.code_block(fence);
            starts_line = false;
        }
    }

    fn prose(&mut self, end: usize, starts_line: bool) {
        let source = self.source;
        let text = &self.source.text[self.at..end];
        if is_blank(text) {
            return;
        }
        let block = if starts_line && text == "---" && self.line_number > 1 && end < source.text.len() {
            Block::Node(Node::Divider)
        } else if starts_line && !source.imported && regex!(r"^#{1,6} +[^\s]").is_match(text) {
            let title = text.trim_start_matches('#');
            let tokens = source.tokens(end - title.trim_start_matches(' ').len(), end);
            Block::Node(Node::Element(Tag::Heading(text.len() - title.len()), formatting::pair(tokens, false)))
        } else {
            let text = if starts_line { text } else { text.trim_start_matches(is_space) };
            Block::Line(Line { number: self.line_number, text, tokens: source.tokens(end - text.len(), end) })
        };
        self.blocks.push(block);
    }

    fn code_block(&mut self, Span { from, to, ticks }: Span) {
        let mut lines = Vec::new();
        self.at = from + ticks;
        while self.line_end < to {
            lines.push(self.rest());
            self.end_line();
            self.start_line();
        }
        lines.push(&self.source.text[self.at..to - ticks]);
        self.at = to;
        self.blocks.push(Block::Node(code::block(lines, self.source.imported)));
    }
}
