//! Pure. Recognises a list entry that was copied together with the syntax around it, and would therefore match nothing.

const QUOTES: [char; 7] = ['"', '\'', '`', '“', '”', '‘', '’'];

/// Whether the entry has quotes or brackets around it, a line break or a trailing comment. `O'Brien` and `renovate[bot]` are valid.
pub fn has_stray_syntax(entry: &str) -> bool {
    let count = |mark: char| entry.matches(mark).count();
    let is_quoted = entry.starts_with(QUOTES) || !count('"').is_multiple_of(2);
    let is_bracketed = (entry.starts_with('[') && entry.find(']') == Some(entry.len() - 1)) || count('[') != count(']');
    is_quoted || is_bracketed || entry.contains(char::is_control) || entry.contains(" # ")
}
