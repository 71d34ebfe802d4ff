//! The image metadata remover: it accepts any bytes, and its output is never much larger than its input.

use media::picture::metadata::strip;

use super::super::mutate::InputFormat;
use super::Target;

pub const IMAGE: Target = Target { name: "image", format: InputFormat::Bytes, seeds, feed };

fn seeds() -> Vec<Vec<u8>> {
    let exif: &[u8] = b"MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0";
    let around = |before: &[u8], after: &[u8]| [before, exif, after].concat();
    vec![
        around(b"\xff\xd8\xff\xe1\0\x22Exif\0\0", b"\xff\xda\0\x02scan\xff\0\xff\xd9trailer"),
        around(b"\x89PNG\r\n\x1a\n\0\0\0\x1aeXIf", b"....\0\0\0\0IEND...."),
        around(b"RIFF\x38\0\0\0WEBPVP8X\x0a\0\0\0\x0c\0\0\0\0\0\0\0\0\0EXIF\x1a\0\0\0", b""),
        around(b"GIF89a\x01\0\x01\0\0\0\0\x21\xfe\x1a", b"\0\x2c\0\0\0\0\x01\0\x01\0\0\x02\x02\x44\x01\0\x3b"),
    ]
}

fn feed(bytes: &[u8]) {
    if let Some(stripped) = strip(bytes) {
        assert!(stripped.bytes.len() <= bytes.len() + 32);
        assert_eq!(stripped.bytes[..2], bytes[..2]);
    }
}
