//! Location data in the raw photo formats that are not plain TIFF. Everything that is needed to develop the photo stays.

use super::movie::XMP_UUID;
use super::{Scanner, after, embedded, tiff, xmp};

/// How the id of the `uuid` box with a CR3 file's metadata begins.
const CANON_UUID: &[u8] = b"\x85\xc0\xb6\x87";

/// Olympus ORF and Panasonic RW2.
pub(crate) fn tiff_variant(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    tiff::exif(scanner, whole.clone());
    embedded::sweep(scanner, &whole)
}

/// RAF keeps its Exif data in an embedded JPEG.
pub(crate) fn fujifilm(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    embedded::sweep(scanner, &whole)
}

/// CR3 has the boxes of a movie, but needs the private ones that [`super::movie`] erases.
pub fn canon(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    for mut rest in [scanner.find_box(&whole, &[b"moov"])?, whole] {
        while let Some(atom) = scanner.next_box(&mut rest) {
            let content = after(&atom.body, 16);
            match (&atom.kind, &scanner.head(&atom.body, 4)?[..]) {
                (b"uuid", XMP_UUID) => _ = xmp::packet(scanner, content),
                (b"uuid", CANON_UUID) => _ = scanner.find_box(&content, &[b"CMT4"]).and_then(|gps| tiff::gps_only(scanner, gps)),
                _ => {}
            }
        }
    }
    Some(())
}
