//! Location data in the metadata boxes of a JPEG XL file (ISO/IEC 18181-2).

use super::{Scanner, after, tiff, xmp};

pub fn file(scanner: &mut Scanner<'_>) -> Option<()> {
    let mut rest = scanner.whole();
    while let Some(atom) = scanner.next_box(&mut rest) {
        match &atom.kind {
            b"Exif" => {
                let header_offset = scanner.number(&mut atom.body.clone(), 4);
                header_offset.and_then(|offset| tiff::exif(scanner, after(&atom.body, 4 + offset)));
            }
            b"xml " => _ = xmp::packet(scanner, atom.body),
            // Compressed metadata cannot be edited in place. The orientation and the colour profile are in the image data.
            b"brob" if matches!(&scanner.head(&atom.body, 4)?[..], b"Exif" | b"xml ") => scanner.erase_box(atom),
            _ => {}
        }
    }
    Some(())
}
