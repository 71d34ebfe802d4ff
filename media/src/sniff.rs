//! Detects the media types that are safe to display, from a file's first bytes.

/// How many bytes [`content_type`] needs.
pub const HEAD_BYTES: u64 = 16;

/// `None` for everything that must be downloaded instead, including SVG and HTML. `declared` only tells audio from video.
pub fn content_type(head: &[u8], declared: &str) -> Option<&'static str> {
    let at = |offset: usize, magic: &[u8]| head.get(offset..).is_some_and(|rest| rest.starts_with(magic));
    let either = |audio: &'static str, video: &'static str| if declared.starts_with("audio/") { audio } else { video };
    let is_mp4 = ["iso", "mp4", "avc1", "M4V", "3gp", "dash", "MSNV", "XAVC"].iter().any(|brand| at(8, brand.as_bytes()));
    Some(match head {
        [0xff, 0xd8, 0xff, ..] => "image/jpeg",
        _ if at(0, b"\x89PNG\r\n\x1a\n") => "image/png",
        _ if at(0, b"GIF87a") || at(0, b"GIF89a") => "image/gif",
        _ if at(0, b"RIFF") && at(8, b"WEBP") => "image/webp",
        _ if at(0, b"RIFF") && at(8, b"WAVE") => "audio/wav",
        _ if at(0, b"%PDF-") => "application/pdf",
        _ if at(4, b"ftypM4A") => "audio/mp4",
        _ if at(4, b"ftypqt") => "video/quicktime",
        _ if at(4, b"ftyp") && is_mp4 => either("audio/mp4", "video/mp4"),
        [0x1a, 0x45, 0xdf, 0xa3, ..] => either("audio/webm", "video/webm"),
        _ if at(0, b"OggS") && !declared.starts_with("video/") => "audio/ogg",
        _ if at(0, b"fLaC") => "audio/flac",
        [b'I', b'D', b'3', 2..=4, ..] | [0xff, 0xfb | 0xfa | 0xf3 | 0xf2, ..] => "audio/mpeg",
        // ADTS: the sync word, layer 0 and one of the 13 sampling rates (ISO/IEC 14496-3).
        [0xff, 0xf0 | 0xf1 | 0xf8 | 0xf9, format, _, _, _, _, ..] if (format >> 2) & 0x0f < 13 => "audio/aac",
        _ => return None,
    })
}

/// The length of the ID3v2 tag that `head` starts with, including its header and footer.
pub fn id3_length(head: &[u8]) -> Option<u64> {
    let [b'I', b'D', b'3', version @ 2..=4, _, flags, size @ ..] = head.get(..10)? else { return None };
    let has_footer = *version == 4 && flags & 0x10 != 0;
    Some(size.iter().fold(0, |length: u64, byte| (length << 7) | u64::from(byte & 0x7f)) + if has_footer { 20 } else { 10 })
}
