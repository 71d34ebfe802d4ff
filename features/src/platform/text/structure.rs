//! Joins adjacent lines into paragraphs and tables, and list items into lists.

use super::formatting::{Token, pair};
use super::{Node, Tag, is_blank, is_space};

pub enum Block<'a> {
    Line(Line<'a>),
    Node(Node),
}

/// A line of text whose delimiters are not paired yet.
pub struct Line<'a> {
    pub number: usize,
    pub text: &'a str,
    pub tokens: Vec<Token<'a>>,
}

type Columns = Vec<Option<&'static str>>;

pub fn join(blocks: Vec<Block>, imported: bool) -> Vec<Node> {
    let mut nodes = Vec::new();
    let mut blocks = blocks.into_iter().peekable();
    while let Some(block) = blocks.next() {
        match block {
            Block::Line(first) => {
                let mut lines = vec![first];
                while let Some(Block::Line(line)) =
                    blocks.next_if(|next| matches!(next, Block::Line(line) if line.number == lines[0].number + lines.len()))
                {
                    lines.push(line);
                }
                join_lines(&lines, imported, &mut nodes);
            }
            Block::Node(item @ Node::Element(Tag::Item(number), _)) => {
                let list = Tag::List { ordered: number.is_some() };
                match nodes.last_mut() {
                    Some(Node::Element(tag, items)) if *tag == list => items.push(item),
                    _ => nodes.push(Node::Element(list, vec![item])),
                }
            }
            Block::Node(node) => nodes.push(node),
        }
    }
    nodes
}

fn join_lines(mut lines: &[Line], imported: bool, nodes: &mut Vec<Node>) {
    while !lines.is_empty() {
        let length = if let Some(columns) = table_columns(lines) {
            let length = lines.iter().take_while(|line| is_row(line)).count();
            let rows = lines[..1].iter().chain(&lines[2..length]).map(|line| row(line, &columns, imported));
            nodes.push(Node::Element(Tag::Table, rows.collect()));
            length
        } else {
            let length = (1..lines.len()).find(|at| table_columns(&lines[*at..]).is_some()).unwrap_or(lines.len());
            let line_break = Token::Node(Node::Text("\n".into()));
            let tokens = lines[..length].iter().flat_map(|line| [&line_break].into_iter().chain(&line.tokens)).skip(1);
            nodes.push(Node::Element(Tag::Paragraph, pair(tokens.cloned(), imported)));
            length
        };
        lines = &lines[length..];
    }
}

/// The alignment of each column, if the lines start with a header and a rule such as `|---|--:|`.
fn table_columns(lines: &[Line]) -> Option<Columns> {
    let [header, rule] = lines.first_chunk().filter(|lines| lines.iter().all(is_row))?;
    let rule = rule.text.trim_matches(is_space);
    let rule = rule.strip_prefix('|').unwrap_or(rule);
    let align = |cell: &str| {
        let cell = regex!("^:?-+:?$").find(cell.trim_matches(is_space))?.as_str();
        Some(cell.ends_with(':').then_some(if cell.starts_with(':') { "center" } else { "right" }))
    };
    let columns: Columns = rule.strip_suffix('|').unwrap_or(rule).split('|').map(align).collect::<Option<_>>()?;
    (columns.len() == cells(header).len()).then_some(columns)
}

fn row(line: &Line, columns: &Columns, imported: bool) -> Node {
    let cell = |(column, tokens): (usize, &[Token])| {
        Node::Element(Tag::Cell(columns.get(column).copied().flatten()), pair(tokens.iter().cloned(), imported))
    };
    Node::Element(Tag::Row, cells(line).into_iter().enumerate().map(cell).collect())
}

fn cells<'a>(line: &'a Line) -> Vec<&'a [Token<'a>]> {
    let is_margin = |cell: &[Token]| cell.iter().all(|token| matches!(token, Token::Node(Node::Text(text)) if is_blank(text)));
    let mut cells: Vec<_> = line.tokens.split(is_pipe).collect();
    cells.pop_if(|last| is_margin(last));
    cells.split_off(usize::from(cells.first().is_some_and(|first| is_margin(first))))
}

fn is_row(line: &Line) -> bool {
    line.tokens.iter().any(is_pipe)
}

fn is_pipe(token: &Token) -> bool {
    matches!(token, Token::Delimiter { text: "|", .. })
}
