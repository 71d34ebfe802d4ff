//! Location data in the tags, attached pictures and subtitles of Matroska and WebM files (RFC 9559).
//!
//! Element ids are unique across levels, so one loop reads the whole tree: it enters an element by continuing at its body.

use std::collections::BTreeSet;

use super::scanner::READ_BYTES_MAX;
use super::tracks::{TEXT_BYTES_MAX, has_coordinates};
use super::{Scanner, Span, after, big_endian, embedded, mentions, names_location, raster, within};

const SEGMENT: u64 = 0x1853_8067;
const TRACKS: u64 = 0x1654_ae6b;
const TRACK_ENTRY: u64 = 0xae;
const TRACK_NUMBER: u64 = 0xd7;
const TRACK_TYPE: u64 = 0x83;
const CLUSTER: u64 = 0x1f43_b675;
const BLOCK_GROUP: u64 = 0xa0;
const BLOCK: u64 = 0xa1;
const SIMPLE_BLOCK: u64 = 0xa3;
const ATTACHMENTS: u64 = 0x1941_a469;
const ATTACHED_FILE: u64 = 0x61a7;
const FILE_DATA: u64 = 0x465c;
const TAGS: u64 = 0x1254_c367;
const TAG: u64 = 0x7373;
const SIMPLE_TAG: u64 = 0x67c8;
const TAG_NAME: u64 = 0x45a3;
const TAG_STRING: u64 = 0x4487;
const TAG_BINARY: u64 = 0x4485;
const CHECKSUM: u64 = 0xbf;
const VOID: u8 = 0xec;

const SUBTITLE_TYPE: &[u8] = &[17];
/// Telemetry starts with the recording, and reading every subtitle would read the whole file.
const CLUSTERS_CHECKED: u64 = 16;
const NAME_BYTES_MAX: u64 = 256;
/// Real files nest a few levels deep, and have a few tracks.
const CHECKSUMS_MAX: usize = 64;
const TRACKS_MAX: usize = 1024;

struct Element {
    id: u64,
    start: u64,
    /// Empty if the size is unknown, as in a live recording. The children then follow like siblings.
    body: Span,
}

#[derive(Default)]
struct Reader {
    /// The start of each checksum that covers the current element, and the end of what it covers.
    checksums: Vec<Span>,
    /// The end of the element that was entered last. A checksum is always a first child.
    parent_end: u64,
    /// The tags before this offset belong to a location.
    location_end: u64,
    subtitle_tracks: BTreeSet<u64>,
    clusters: u64,
    has_telemetry: bool,
}

pub fn file(scanner: &mut Scanner<'_>) -> Option<()> {
    let mut reader = Reader::default();
    let mut rest = scanner.whole();
    while let Some(element) = next_element(scanner, &mut rest) {
        reader.checksums.retain(|covered| covered.end > element.start);
        let fills = scanner.fill_count();
        if reader.visit(scanner, &element) == Some(true) {
            reader.parent_end = element.body.end;
            rest.start = element.body.start;
        }
        if scanner.fill_count() > fills {
            // Checksums are optional, so one that no longer matches becomes padding.
            reader.checksums.drain(..).for_each(|covered| scanner.write(covered.start, &[VOID]));
        }
    }
    Some(())
}

impl Reader {
    /// Returns whether to enter the element.
    fn visit(&mut self, scanner: &mut Scanner<'_>, element: &Element) -> Option<bool> {
        let body = element.body.clone();
        match element.id {
            SEGMENT | TRACKS | BLOCK_GROUP | ATTACHMENTS | ATTACHED_FILE | TAGS | TAG => return Some(true),
            CLUSTER => {
                self.clusters += 1;
                return Some(!self.subtitle_tracks.is_empty() && (self.has_telemetry || self.clusters <= CLUSTERS_CHECKED));
            }
            SIMPLE_TAG => {
                if is_location_tag(scanner, &body) == Some(true) {
                    self.location_end = self.location_end.max(body.end);
                }
                return Some(true);
            }
            CHECKSUM if self.checksums.len() < CHECKSUMS_MAX => self.checksums.push(element.start..self.parent_end),
            TRACK_ENTRY if self.subtitle_tracks.len() < TRACKS_MAX && child(scanner, &body, TRACK_TYPE, 1)? == SUBTITLE_TYPE => {
                self.subtitle_tracks.insert(big_endian(&child(scanner, &body, TRACK_NUMBER, 8)?));
            }
            BLOCK | SIMPLE_BLOCK => self.block(scanner, body)?,
            FILE_DATA => {
                raster::png_chunks(scanner, &body);
                embedded::sweep(scanner, &body)?;
            }
            TAG_NAME if element.start < self.location_end => scanner.fill(body, b'X'),
            TAG_STRING | TAG_BINARY if element.start < self.location_end => scanner.fill(body, 0),
            _ => {}
        }
        Some(false)
    }

    fn block(&mut self, scanner: &mut Scanner<'_>, mut rest: Span) -> Option<()> {
        let (track, _) = variable_integer(scanner, &mut rest)?;
        // The time and the flags precede the text.
        let text = after(&rest, 3);
        if self.subtitle_tracks.contains(&track) && has_coordinates(&scanner.head(&text, TEXT_BYTES_MAX)?) {
            self.has_telemetry = true;
            scanner.fill(text, b' ');
        }
        Some(())
    }
}

/// Converters copy a camera's XMP packet or JSON into a tag of any name.
fn is_location_tag(scanner: &mut Scanner<'_>, tag: &Span) -> Option<bool> {
    let name = child(scanner, tag, TAG_NAME, NAME_BYTES_MAX)?;
    let is_title = name.eq_ignore_ascii_case(b"TITLE");
    Some(names_location(&name) || (!is_title && mentions(&child(scanner, tag, TAG_STRING, READ_BYTES_MAX)?, &[b"latitude"])))
}

/// Up to `limit` bytes of the first child with this id.
fn child(scanner: &mut Scanner<'_>, parent: &Span, id: u64, limit: u64) -> Option<Vec<u8>> {
    let mut rest = parent.clone();
    let found = std::iter::from_fn(|| next_element(scanner, &mut rest)).find(|element| element.id == id)?;
    scanner.head(&found.body, limit)
}

/// Reads the element at the start of `rest` and advances past it.
fn next_element(scanner: &mut Scanner<'_>, rest: &mut Span) -> Option<Element> {
    let start = rest.start;
    let (id, id_bits) = variable_integer(scanner, rest)?;
    let (size, size_bits) = variable_integer(scanner, rest)?;
    let is_unknown = size == (1 << size_bits) - 1;
    let body = within(rest, 0, if is_unknown { 0 } else { size });
    rest.start = body.end;
    Some(Element { id: id | (1 << id_bits), start, body })
}

/// Returns the value without its length marker, and the number of its bits (RFC 8794, section 4).
fn variable_integer(scanner: &mut Scanner<'_>, rest: &mut Span) -> Option<(u64, u64)> {
    let first = scanner.head(rest, 1)?.first().copied().filter(|byte| *byte != 0)?;
    let length = u64::from(first.leading_zeros()) + 1;
    let bits = 7 * length;
    Some((scanner.number(rest, length)? & ((1 << bits) - 1), bits))
}
