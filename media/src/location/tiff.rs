//! Location data in TIFF and BigTIFF directories, which are also the format of Exif and of DNG photos.

use std::collections::BTreeSet;

use super::{Scanner, Span, after, big_endian, embedded, within, xmp};
use crate::picture::Header;

const SUBFILE_TYPE: u64 = 254;
const WIDTH: u64 = 256;
const HEIGHT: u64 = 257;
const SUBDIRECTORIES: u64 = 330;
const XMP: u64 = 700;
const IPTC: u64 = 33723;
const EXIF: u64 = 34665;
const GPS: u64 = 34853;
const GPS_TAG_MAX: u64 = 31;
const GPS_VALUE_BYTES_MAX: u64 = 4096;
const DIRECTORIES_MAX: usize = 1 << 18;
/// The codes and names of a place, city, sublocation, state and country.
const IPTC_PLACES: [u8; 7] = [26, 27, 90, 92, 95, 100, 101];

struct Tiff {
    span: Span,
    is_little_endian: bool,
    /// 8 in BigTIFF, otherwise 4.
    offset_bytes: u64,
    first: u64,
}

struct Entry {
    tag: u64,
    /// 0 for an unknown type.
    unit_bytes: u64,
    value: Span,
}

struct Directory {
    span: Span,
    entries: Vec<Entry>,
    next: Option<u64>,
}

pub fn file(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    scanner.image = header(scanner);
    exif(scanner, whole.clone());
    embedded::sweep(scanner, &whole)
}

fn header(scanner: &mut Scanner<'_>) -> Option<Header> {
    let tiff = Tiff::open(scanner, 0..scanner.length)?;
    let entries = tiff.directory(scanner, tiff.first)?.entries;
    let mut value = |tag| {
        let entry = entries.iter().find(|entry| entry.tag == tag)?;
        tiff.number(scanner, &mut entry.value.clone(), entry.unit_bytes)
    };
    // A raw photo starts with its thumbnail.
    let is_thumbnail = value(SUBFILE_TYPE) == Some(1);
    Header::new("image/tiff", value(WIDTH)?, value(HEIGHT)?).filter(|_| !is_thumbnail)
}

/// `span` starts at the TIFF header.
pub fn exif(scanner: &mut Scanner<'_>, span: Span) -> Option<()> {
    let tiff = Tiff::open(scanner, span)?;
    let mut pending = vec![tiff.first];
    let mut seen = BTreeSet::new();
    while let Some(offset) = pending.pop() {
        let Some(directory) = tiff.directory(scanner, offset) else { continue };
        let mut follow = |offset| pending.extend((seen.len() < DIRECTORIES_MAX && seen.insert(offset)).then_some(offset));
        directory.next.into_iter().for_each(&mut follow);
        for Entry { tag, unit_bytes, mut value } in directory.entries {
            let mut pointer = || tiff.number(scanner, &mut value, unit_bytes.max(4));
            match tag {
                SUBDIRECTORIES | EXIF => std::iter::from_fn(pointer).for_each(&mut follow),
                GPS => _ = pointer().and_then(|offset| tiff.empty_gps(scanner, offset)),
                XMP => _ = xmp::packet(scanner, value),
                IPTC => _ = iptc(scanner, value),
                _ => {}
            }
        }
    }
    Some(())
}

/// `span` is a TIFF file whose first directory is the GPS directory.
pub(crate) fn gps_only(scanner: &mut Scanner<'_>, span: Span) -> Option<()> {
    let tiff = Tiff::open(scanner, span)?;
    tiff.empty_gps(scanner, tiff.first)
}

pub(crate) fn iptc(scanner: &mut Scanner<'_>, mut rest: Span) -> Option<()> {
    while let [0x1c, record, dataset] = scanner.take(&mut rest, 3)?[..] {
        let length = scanner.number(&mut rest, 2)?;
        if record == 2 && IPTC_PLACES.contains(&dataset) {
            scanner.fill(within(&rest, 0, length), b' ');
        }
        rest = after(&rest, length);
    }
    Some(())
}

impl Tiff {
    fn open(scanner: &mut Scanner<'_>, span: Span) -> Option<Self> {
        let magic = scanner.head(&span, 4)?;
        let offset_bytes = match &magic[..] {
            b"II*\0" | b"MM\0*" => 4,
            // The raw formats of Olympus and Panasonic.
            b"IIRO" | b"IIRS" | b"MMOR" | b"IIU\0" => 4,
            b"II+\0" | b"MM\0+" => 8,
            _ => return None,
        };
        let tiff = Self { span, is_little_endian: magic[0] == b'I', offset_bytes, first: 0 };
        Some(Self { first: tiff.number(scanner, &mut after(&tiff.span, offset_bytes), offset_bytes)?, ..tiff })
    }

    fn number(&self, scanner: &mut Scanner<'_>, rest: &mut Span, length: u64) -> Option<u64> {
        let mut bytes = scanner.take(rest, length)?;
        if self.is_little_endian {
            bytes.reverse();
        }
        Some(big_endian(&bytes))
    }

    /// `None` if the first entry is invalid: a wrong pointer must not lead to overwritten pixels.
    fn directory(&self, scanner: &mut Scanner<'_>, offset: u64) -> Option<Directory> {
        let mut rest = (offset >= 8).then(|| after(&self.span, offset))?;
        let start = rest.start;
        let count = self.number(scanner, &mut rest, if self.offset_bytes == 8 { 8 } else { 2 })?;
        self.entry(scanner, &mut rest.clone()).filter(|first| first.unit_bytes > 0)?;
        let entries = (0..u16::try_from(count).ok()?).map_while(|_| self.entry(scanner, &mut rest)).collect();
        Some(Directory { span: start..rest.start, entries, next: self.number(scanner, &mut rest, self.offset_bytes) })
    }

    fn entry(&self, scanner: &mut Scanner<'_>, rest: &mut Span) -> Option<Entry> {
        let tag = self.number(scanner, rest, 2)?;
        let unit_bytes = match self.number(scanner, rest, 2)? {
            1 | 2 | 6 | 7 | 129 => 1,
            3 | 8 => 2,
            4 | 9 | 11 | 13 => 4,
            5 | 10 | 12 | 16..=18 => 8,
            _ => 0,
        };
        let length = self.number(scanner, rest, self.offset_bytes)?.saturating_mul(unit_bytes);
        let inline = within(rest, 0, length);
        let offset = self.number(scanner, rest, self.offset_bytes)?;
        Some(Entry { tag, unit_bytes, value: if length <= self.offset_bytes { inline } else { within(&self.span, offset, length) } })
    }

    /// Zeros are a directory without entries.
    fn empty_gps(&self, scanner: &mut Scanner<'_>, offset: u64) -> Option<()> {
        let Directory { span, entries, .. } = self.directory(scanner, offset)?;
        entries.first().filter(|first| first.tag <= GPS_TAG_MAX && entries.len() as u64 <= 2 * GPS_TAG_MAX)?;
        scanner.fill(span, 0);
        for Entry { value, .. } in entries {
            if value.start >= self.span.start + 8 && value.end - value.start <= GPS_VALUE_BYTES_MAX {
                scanner.fill(value, 0);
            }
        }
        Some(())
    }
}
