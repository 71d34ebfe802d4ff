//! Location data in JPEG, PNG and WebP files that are too large or too damaged for [`crate::picture::metadata::strip`].

use super::{Scanner, Span, after, big_endian, embedded, tiff, within, xmp};
use crate::picture::Header;
use crate::picture::metadata::{JPEG_EXIF, find_jpeg_marker, is_jpeg_metadata, is_kept_in_png};

/// Enough for the name of a JPEG segment or the keyword of a PNG text.
const LABEL_BYTES: u64 = 80;
const SEARCH_BYTES: u64 = 1 << 20;
/// A private, ancillary chunk type, which decoders skip.
const PNG_PADDING: &[u8] = b"paDd";

pub fn jpeg(scanner: &mut Scanner<'_>) -> Option<()> {
    let mut rest = after(&scanner.whole(), 2);
    jpeg_segments(scanner, &mut rest);
    embedded::sweep(scanner, &rest)
}

/// Advances `rest` to the end of the image, or to the damage.
pub(crate) fn jpeg_segments(scanner: &mut Scanner<'_>, rest: &mut Span) -> Option<()> {
    while let Some(kind) = next_marker(scanner, rest).filter(|kind| !matches!(kind, 0xd8 | 0xd9)) {
        let length = scanner.number(rest, 2)?.checked_sub(2)?;
        let body = within(rest, 0, length);
        let label = scanner.head(&body, LABEL_BYTES)?;
        rest.start = body.end;
        if matches!(kind, 0xc0..=0xc2) {
            scanner.image = Header::new("image/jpeg", big_endian(label.get(3..5)?), big_endian(label.get(1..3)?));
        } else if label.starts_with(JPEG_EXIF) {
            embedded::sweep(scanner, &body);
        } else if is_jpeg_metadata(kind, &label) {
            scanner.fill(body, 0);
        }
    }
    Some(())
}

fn next_marker(scanner: &mut Scanner<'_>, rest: &mut Span) -> Option<u8> {
    let mut length = 2;
    loop {
        let window = scanner.head(rest, length).filter(|window| window.len() >= 2)?;
        if let Some(index) = find_jpeg_marker(&window) {
            rest.start += index as u64 + 2;
            return Some(window[index + 1]);
        }
        rest.start += window.len() as u64 - 1;
        length = SEARCH_BYTES.min(length * 2);
    }
}

pub fn png(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    let (image, rest) = png_chunks(scanner, &whole)?;
    scanner.image = image;
    embedded::sweep(scanner, &rest)
}

/// Returns the image's header and what follows the image. `None` unless `file` is a PNG.
pub(crate) fn png_chunks(scanner: &mut Scanner<'_>, file: &Span) -> Option<(Option<Header>, Span)> {
    scanner.head(file, 4).filter(|magic| magic.starts_with(b"\x89PNG"))?;
    let mut image = None;
    let mut rest = after(file, 8);
    while let Some(header) = scanner.head(&rest, 8).filter(|header| header.len() == 8 && header[4..].iter().all(u8::is_ascii_alphabetic)) {
        let kind = &header[4..];
        let body = within(&rest, 8, big_endian(&header[..4]));
        let label = scanner.head(&body, LABEL_BYTES)?;
        rest = after(&(body.end..rest.end), 4);
        match kind {
            b"IHDR" => image = Header::new("image/png", big_endian(label.get(..4)?), big_endian(label.get(4..8)?)),
            b"IEND" => break,
            _ if kind[0].is_ascii_uppercase() || is_kept_in_png(kind, &label) => {}
            _ => erase_chunk(scanner, body, rest.start)?,
        }
    }
    Some((image, rest))
}

/// The checksum extends to `end`, so a truncated chunk has less of it.
fn erase_chunk(scanner: &mut Scanner<'_>, body: Span, end: u64) -> Option<()> {
    scanner.spend(body.end - body.start)?;
    let mut checksum = crc32fast::Hasher::new();
    let zeros = [0; 4096];
    checksum.update(PNG_PADDING);
    for offset in body.clone().step_by(zeros.len()) {
        checksum.update(&zeros[..zeros.len().min((body.end - offset) as usize)]);
    }
    scanner.write(body.start - 4, PNG_PADDING);
    scanner.write(body.end, &checksum.finalize().to_be_bytes()[..(end - body.end) as usize]);
    scanner.fill(body, 0);
    Some(())
}

pub(crate) fn webp(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    let mut rest = after(&whole, 12);
    while let Some(header) = scanner.take(&mut rest, 8) {
        let length = u64::from(u32::from_le_bytes(header[4..].try_into().ok()?));
        match &header[..4] {
            b"EXIF" => _ = tiff::exif(scanner, within(&rest, 0, length)),
            b"XMP " => _ = xmp::packet(scanner, within(&rest, 0, length)),
            _ => {}
        }
        rest = after(&rest, length + length % 2);
    }
    embedded::sweep(scanner, &whole)
}
