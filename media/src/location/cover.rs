//! Location data in the cover art of audio files, which may be a photo.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use memchr::memmem;

use super::{Scanner, Span, after, embedded, raster};

/// Enough for the media type and the description, which precede the image.
const PREFIX_BYTES_MAX: u64 = 4096;

/// `tag` holds an image after a prefix of any format.
pub fn picture(scanner: &mut Scanner<'_>, tag: &Span) -> Option<()> {
    if let Some(offset) = memmem::find(&scanner.head(tag, PREFIX_BYTES_MAX)?, b"\x89PNG\r\n") {
        raster::png_chunks(scanner, &after(tag, offset as u64));
    }
    embedded::sweep(scanner, tag)
}

/// Like [`picture`], for a tag in Base64. One that cannot be checked is blanked.
pub fn encoded_picture(text: &mut [u8]) {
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
