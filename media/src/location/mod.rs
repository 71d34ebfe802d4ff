//! Finds location data in photos, videos and audio of any size, and describes how to overwrite it.
//!
//! Nothing moves, so every offset in the file stays valid and only the affected blocks need rewriting. A parser returns `None` where
//! its structure is damaged, and its caller continues with the next structure.

mod asf;
mod audio;
mod boxes;
mod cover;
mod embedded;
mod flv;
mod heif;
mod jpeg_xl;
mod matroska;
mod movie;
mod patches;
mod raster;
mod raw;
mod scanner;
mod tiff;
mod tracks;
mod xmp;

use std::io;
use std::ops::Range;

pub use patches::Patches;
use scanner::Scanner;

use crate::picture::Header;

type Span = Range<u64>;

#[derive(Debug, thiserror::Error)]
pub enum ScanError {
    #[error(transparent)]
    Read(#[from] io::Error),
    #[error("the file's metadata is too complex to remove its location; share it in an archive or through the room's folder")]
    TooComplex,
}

#[derive(Default)]
pub struct Findings {
    pub patches: Patches,
    /// Set if the file is an image.
    pub image: Option<Header>,
}

/// Whether [`scan`] knows the format of a file that starts with these [`crate::sniff::HEAD_BYTES`].
pub fn is_supported(head: &[u8]) -> bool {
    parser(head).is_some()
}

/// `read` must return exactly the requested bytes of a file of `length` bytes.
pub fn scan(length: u64, read: &mut dyn FnMut(Range<u64>) -> io::Result<Vec<u8>>) -> Result<Findings, ScanError> {
    let mut scanner = Scanner::new(length, read);
    if let Some(parse) = scanner.head(&(0..length), crate::sniff::HEAD_BYTES).and_then(|head| parser(&head)) {
        parse(&mut scanner);
    }
    scanner.finish()
}

fn parser(head: &[u8]) -> Option<fn(&mut Scanner<'_>) -> Option<()>> {
    Some(match (crate::sniff::content_type(head, ""), head.get(..4)?, head.get(4..8)?) {
        (Some("image/jpeg"), ..) => raster::jpeg,
        (Some("image/png"), ..) => raster::png,
        (Some("image/webp"), ..) => raster::webp,
        (_, b"II*\0" | b"MM\0*" | b"II+\0" | b"MM\0+", _) => tiff::file,
        (_, b"IIRO" | b"IIRS" | b"MMOR" | b"IIU\0", _) => raw::tiff_variant,
        _ if head.starts_with(b"FUJIFILMCCD-RAW") => raw::fujifilm,
        _ if head[4..].starts_with(b"ftypcrx ") => raw::canon,
        (_, b"\0\0\0\x0c", b"JXL ") => jpeg_xl::file,
        (Some("video/webm"), ..) => matroska::file,
        (Some("audio/ogg"), ..) => audio::ogg,
        (Some("audio/flac"), ..) => audio::flac,
        (_, b"caff", [0, 1, ..]) => audio::caf,
        (_, b"FLV\x01", _) => flv::file,
        _ if head.starts_with(asf::SIGNATURE) => asf::file,
        _ if crate::sniff::id3_length(head).is_some() => audio::id3,
        (_, _, b"ftyp" | b"moov" | b"mdat" | b"wide" | b"free" | b"skip" | b"pnot") => movie::file,
        _ => return None,
    })
}

/// `words` must be in lower case.
fn mentions(text: &[u8], words: &[&[u8]]) -> bool {
    let text = text.to_ascii_lowercase();
    words.iter().any(|word| memchr::memmem::find(&text, word).is_some())
}

/// Whether the name of a key or property is one for location data. DJI drones write "Longtitude".
fn names_location(name: &[u8]) -> bool {
    mentions(name, &[b"gps", b"location", b"latitude", b"longitude", b"longtitude", b"altitude", b"iso6709"])
}

fn big_endian(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |value, byte| value << 8 | u64::from(*byte))
}

/// The `length` bytes at `offset` in `outer`, as far as they exist.
fn within(outer: &Span, offset: u64, length: u64) -> Span {
    let start = outer.start.saturating_add(offset).min(outer.end);
    start..start.saturating_add(length).min(outer.end)
}

fn after(outer: &Span, offset: u64) -> Span {
    within(outer, offset, u64::MAX)
}
