//! Location data in the attributes of ASF files, which are known as WMV and WMA.

use super::{Scanner, Span, after, cover, embedded, names_location, within};

/// The GUID of the header object.
pub(crate) const SIGNATURE: &[u8] = b"\x30\x26\xb2\x75\x8e\x66\xcf\x11\xa6\xd9\x00\xaa\x00\x62\xce\x6c";
// How the GUIDs of the objects in the header begin.
const HEADER_EXTENSION: &[u8] = b"\xb5\x03\xbf\x5f";
const EXTENDED_CONTENT: &[u8] = b"\x40\xa4\xd0\xd2";
const METADATA: &[u8] = b"\xea\xcb\xf8\xc5";
const METADATA_LIBRARY: &[u8] = b"\x94\x1c\x23\x44";
const OBJECT_HEADER_BYTES: u64 = 24;

pub fn file(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    header(scanner, &whole);
    embedded::sweep(scanner, &whole)
}

fn header(scanner: &mut Scanner<'_>, file: &Span) -> Option<()> {
    let (_, header) = next_object(scanner, &mut file.clone())?;
    let mut rest = after(&header, 6);
    while let Some((id, body)) = next_object(scanner, &mut rest) {
        match &id[..4] {
            // Its children follow like siblings.
            HEADER_EXTENSION => rest.start = after(&body, 22).start,
            EXTENDED_CONTENT => _ = descriptors(scanner, body),
            METADATA | METADATA_LIBRARY => _ = records(scanner, body),
            _ => {}
        }
    }
    Some(())
}

/// Returns the GUID and the body of the object at the start of `rest`, and advances past it.
fn next_object(scanner: &mut Scanner<'_>, rest: &mut Span) -> Option<(Vec<u8>, Span)> {
    let id = scanner.take(rest, 16)?;
    let length = little_endian(scanner, rest, 8)?.checked_sub(OBJECT_HEADER_BYTES)?;
    let body = within(rest, 0, length);
    rest.start = body.end;
    Some((id, body))
}

fn descriptors(scanner: &mut Scanner<'_>, mut rest: Span) -> Option<()> {
    for _ in 0..little_endian(scanner, &mut rest, 2)? {
        let name_bytes = little_endian(scanner, &mut rest, 2)?;
        let name = scanner.take(&mut rest, name_bytes)?;
        // The value's type.
        rest = after(&rest, 2);
        let value_bytes = little_endian(scanner, &mut rest, 2)?;
        attribute(scanner, name, &mut rest, value_bytes);
    }
    Some(())
}

fn records(scanner: &mut Scanner<'_>, mut rest: Span) -> Option<()> {
    for _ in 0..little_endian(scanner, &mut rest, 2)? {
        // The language and the stream precede the name's length, and the value's type follows it.
        rest = after(&rest, 4);
        let name_bytes = little_endian(scanner, &mut rest, 2)?;
        rest = after(&rest, 2);
        let value_bytes = little_endian(scanner, &mut rest, 4)?;
        let name = scanner.take(&mut rest, name_bytes)?;
        attribute(scanner, name, &mut rest, value_bytes);
    }
    Some(())
}

/// Advances `rest` past the value. `name` is in UTF-16.
fn attribute(scanner: &mut Scanner<'_>, mut name: Vec<u8>, rest: &mut Span, value_bytes: u64) {
    let value = within(rest, 0, value_bytes);
    rest.start = value.end;
    name.retain(|byte| *byte != 0);
    if names_location(&name) {
        scanner.fill(value, 0);
    } else if name == b"WM/Picture" {
        cover::picture(scanner, &value);
    }
}

fn little_endian(scanner: &mut Scanner<'_>, rest: &mut Span, length: u64) -> Option<u64> {
    let bytes = scanner.take(rest, length)?;
    Some(bytes.iter().rev().fold(0, |value, byte| (value << 8) | u64::from(*byte)))
}
