//! Location data in the script tags of Flash videos, whose values are in AMF0.

use super::{Scanner, Span, after, big_endian, embedded, names_location, within};

const SCRIPT_TAG: u8 = 18;
/// Metadata precedes the first frames, and visiting every tag would read the whole file.
const TAGS_CHECKED: usize = 64;
const DEPTH_MAX: usize = 16;

const NUMBER: u64 = 0;
const BOOLEAN: u64 = 1;
const STRING: u64 = 2;
const OBJECT: u64 = 3;
const NULL: u64 = 5;
const UNDEFINED: u64 = 6;
const REFERENCE: u64 = 7;
const MAP: u64 = 8;
const OBJECT_END: u64 = 9;
const ARRAY: u64 = 10;
const DATE: u64 = 11;
const LONG_STRING: u64 = 12;

pub fn file(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    let header_bytes = scanner.number(&mut after(&whole, 5), 4)?;
    let mut rest = after(&whole, header_bytes);
    for _ in 0..TAGS_CHECKED {
        // The previous tag's size comes first.
        let header = scanner.take(&mut rest, 15)?;
        let mut body = within(&rest, 0, big_endian(&header[5..8]));
        rest.start = body.end;
        if header[4] == SCRIPT_TAG {
            embedded::sweep(scanner, &body);
            while value(scanner, &mut body, false, 0).is_some() {}
        }
    }
    Some(())
}

/// Advances `rest` past one value, and blanks the numbers and strings that belong to a location.
fn value(scanner: &mut Scanner<'_>, rest: &mut Span, is_location: bool, depth: usize) -> Option<()> {
    let kind = scanner.number(rest, 1).filter(|_| depth < DEPTH_MAX)?;
    let (length, blank) = match kind {
        NULL | UNDEFINED => return Some(()),
        BOOLEAN => (1, 0),
        REFERENCE => (2, 0),
        NUMBER => (8, 0),
        DATE => (10, 0),
        STRING => (scanner.number(rest, 2)?, b' '),
        LONG_STRING => (scanner.number(rest, 4)?, b' '),
        ARRAY => return (0..scanner.number(rest, 4)?).try_for_each(|_| value(scanner, rest, is_location, depth + 1)),
        OBJECT => return properties(scanner, rest, is_location, depth),
        MAP => {
            // Writers do not keep the count accurate.
            *rest = after(rest, 4);
            return properties(scanner, rest, is_location, depth);
        }
        _ => return None,
    };
    if is_location {
        scanner.fill(within(rest, 0, length), blank);
    }
    *rest = after(rest, length);
    Some(())
}

fn properties(scanner: &mut Scanner<'_>, rest: &mut Span, is_location: bool, depth: usize) -> Option<()> {
    loop {
        let name_bytes = scanner.number(rest, 2)?;
        let name = scanner.take(rest, name_bytes)?;
        if name.is_empty() {
            return (scanner.number(rest, 1)? == OBJECT_END).then_some(());
        }
        value(scanner, rest, is_location || names_location(&name), depth + 1)?;
    }
}
