//! Replaces the location properties of an XMP packet with spaces. Other properties stay: HDR gain maps and motion photos need them.

use std::ops::Range;

use memchr::{memchr, memmem};

use super::scanner::READ_BYTES_MAX;
use super::{Scanner, Span, names_location};

const PLACES: [&[u8]; 6] = [b"City", b"State", b"ProvinceState", b"Country", b"CountryCode", b"CountryName"];

pub(crate) fn packet(scanner: &mut Scanner<'_>, span: Span) -> Option<()> {
    let text = scanner.head(&span, READ_BYTES_MAX)?;
    // A packet that is too long, compressed or in UTF-16 goes as a whole.
    if span.end - span.start > READ_BYTES_MAX || memmem::find(&text, b"xmlns").is_none() {
        scanner.fill(span, b' ');
        return Some(());
    }
    let is_in_name = |byte: &&u8| byte.is_ascii_alphanumeric() || b"_-.".contains(byte);
    let mut done = 0;
    while let Some(colon) = memchr(b':', &text[done..]).map(|index| done + index) {
        let start = colon - text[done..colon].iter().rev().take_while(is_in_name).count();
        done = colon + 1 + text[colon + 1..].iter().take_while(is_in_name).count();
        let prefix = &text[start..colon];
        let name = &text[colon + 1..done];
        if prefix != b"xmlns"
            && (names_location(name) || PLACES.contains(&name))
            && let Some(found) = property(&text, start..done)
        {
            scanner.fill(span.start + found.start as u64..span.start + found.end as u64, b' ');
            done = found.end;
        }
    }
    Some(())
}

/// The element or attribute that has its name at `name`. One that is not closed extends to the end.
fn property(text: &[u8], name: Range<usize>) -> Option<Range<usize>> {
    let past = |from: usize, end: &[u8]| memmem::find(&text[from..], end).map_or(text.len(), |index| from + index + end.len());
    if !text[..name.start].ends_with(b"<") {
        let value = text[name.end..].trim_ascii_start().strip_prefix(b"=")?.trim_ascii_start();
        let quote = value.first().filter(|quote| b"\"'".contains(quote))?;
        return Some(name.start..past(text.len() - value.len() + 1, &[*quote]));
    }
    let mut end = past(name.end, b">");
    if !text[..end].ends_with(b"/>") {
        end = past(end, &[b"</", &text[name.clone()], b">"].concat());
    }
    Some(name.start - 1..end)
}
