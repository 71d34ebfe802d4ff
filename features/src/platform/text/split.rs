//! Splits text that is too long for one message.

use schema::limits::TEXT_BYTES_MAX;

use super::code;

const FENCE: &str = "```";

/// Returns at least one part. It breaks after a line, or else after a word, and closes and reopens a code block around a break.
pub fn split(text: &str) -> Vec<String> {
    if text.len() <= TEXT_BYTES_MAX {
        return vec![text.to_owned()];
    }
    let blocks: Vec<_> = code::spans(text).into_iter().filter(|span| span.ticks == FENCE.len()).collect();
    let in_block = |at: usize| blocks.iter().any(|span| span.from < at && at < span.to);
    let limit = if blocks.is_empty() { TEXT_BYTES_MAX } else { TEXT_BYTES_MAX - 2 * (FENCE.len() + 1) };
    let mut parts = Vec::new();
    let mut start = 0;
    while start < text.len() {
        let mut end = text.floor_char_boundary(start + limit);
        if end < text.len() {
            let after = |separator: char| text[start..end].rfind(separator).filter(|at| *at > limit / 2).map(|at| start + at + 1);
            end = after('\n').or_else(|| after(' ')).unwrap_or(end);
        }
        let opening = if in_block(start) { "```\n" } else { "" };
        let closing = if in_block(end) { FENCE } else { "" };
        parts.push([opening, &text[start..end], closing].concat());
        start = end;
    }
    parts.retain(|part| !part.trim().is_empty());
    parts.resize(parts.len().max(1), String::new());
    parts
}
