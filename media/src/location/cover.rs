//! Location data in the cover art of audio files, which may be a photo.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::{Scanner, Span, after, embedded, raster};

/// Enough for the media type and the description, which precede the image.
const PREFIX_BYTES_MAX: u64 = 4096;

/// `tag` holds an image after a prefix of any format.
pub fn picture(scanner: &mut Scanner<'_>, tag: &Span) -> Option<()> {
    let prefix = scanner.head(tag, PREFIX_BYTES_MAX)?;
    let start = prefix.windows(4).position(|magic| matches!(magic, b"\x89PNG" | [0xff, 0xd8, 0xff, 0xdb..=0xff]));
    if let Some(start) = start {
        let image = after(tag, start as u64);
        if prefix[start] == 0xff {
            let mut rest = after(&image, 2);
            // What follows the image, such as a motion clip, has no use in a cover.
            if raster::jpeg_segments(scanner, &mut rest).is_some() {
                scanner.fill(rest, 0);
            }
        } else {
            raster::png_chunks(scanner, &image);
        }
    }
    embedded::sweep(scanner, tag)
}

/// Like [`picture`], for a tag in Base64. One that cannot be checked is blanked.
pub(crate) fn encoded_picture(text: &mut [u8]) {
    match cleaned(text).filter(|cleaned| cleaned.len() == text.len()) {
        Some(cleaned) => text.copy_from_slice(cleaned.as_bytes()),
        None => text.fill(b' '),
    }
}

fn cleaned(text: &[u8]) -> Option<String> {
    let mut tag = STANDARD.decode(text).ok()?;
    let whole = 0..tag.len() as u64;
    let mut read = |span: Span| -> std::io::Result<Vec<u8>> { Ok(tag[span.start as usize..span.end as usize].to_vec()) };
    let mut scanner = Scanner::new(whole.end, &mut read);
    picture(&mut scanner, &whole);
    let patches = scanner.finish().ok()?.patches;
    patches.apply(0, &mut tag);
    Some(STANDARD.encode(tag))
}
