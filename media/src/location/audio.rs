//! Location tags and cover art in MP3, FLAC, Ogg and CAF files. A converter copies tags from the video or voice memo that it reads.

use super::scanner::READ_BYTES_MAX;
use super::{Scanner, Span, after, big_endian, cover, mentions, names_location, within};
use crate::sniff::id3_length;

const KEY_BYTES_MAX: u64 = 256;
const FLAC_COMMENT: u8 = 4;
const FLAC_PICTURE: u8 = 6;
const PICTURE_COMMENTS: [&[u8]; 2] = [b"METADATA_BLOCK_PICTURE", b"COVERART"];
const OGG_HEADER_BYTES: u64 = 27;
/// How the packet with a stream's comments begins, for Opus, Vorbis, Theora and VP8.
const OGG_COMMENT_PREFIXES: [&[u8]; 4] = [b"OpusTags", b"\x03vorbis", b"\x81theora", b"OVP80\x02 "];
/// The comments of all streams start within a file's first pages.
const OGG_PAGES_CHECKED: usize = 32;

/// Cleans the pictures of an ID3v2 tag, and blanks the user-defined text frames whose description names a location.
pub(crate) fn id3(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    let header = scanner.head(&whole, 10)?;
    let length = id3_length(&header)?;
    let version = header[3];
    let size_bits = if version == 4 { 7 } else { 8 };
    let (frame_bytes, field_bytes) = if version == 2 { (6, 3) } else { (10, 4) };
    let mut rest = within(&whole, 10, length - 10);
    while let Some(frame) = scanner.take(&mut rest, frame_bytes).filter(|frame| frame[0] != 0) {
        let size = frame[field_bytes..2 * field_bytes].iter().fold(0, |size, byte| (size << size_bits) | u64::from(*byte));
        let body = within(&rest, 0, size);
        rest.start = body.end;
        let is_unsynchronised = header[5] & 0x80 != 0 || (version == 4 && frame[9] & 2 != 0);
        let is_blanked = match &frame[..field_bytes] {
            b"TXXX" | b"TXX" => names_location(&id3_description(&scanner.head(&body, KEY_BYTES_MAX)?)),
            // Unsynchronisation inserts bytes, so the offsets in the picture's metadata cannot be followed.
            b"APIC" | b"PIC" if is_unsynchronised => mentions(&scanner.head(&body, READ_BYTES_MAX)?, &[b"exif", b"xmpmeta"]),
            b"APIC" | b"PIC" => {
                cover::picture(scanner, &body);
                false
            }
            _ => false,
        };
        if is_blanked {
            scanner.fill(body, 0);
        }
    }
    flac_at(scanner, after(&whole, length))
}

/// The frame's first string, reduced to one byte for each character.
fn id3_description(body: &[u8]) -> Vec<u8> {
    let Some((encoding, text)) = body.split_first() else { return Vec::new() };
    let unit_bytes = if matches!(encoding, 1 | 2) { 2 } else { 1 };
    text.chunks(unit_bytes).map_while(|unit| unit.iter().copied().find(|byte| *byte != 0)).collect()
}

pub(crate) fn flac(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    flac_at(scanner, whole)
}

fn flac_at(scanner: &mut Scanner<'_>, mut rest: Span) -> Option<()> {
    scanner.take(&mut rest, 4).filter(|magic| magic == b"fLaC")?;
    loop {
        let header = scanner.take(&mut rest, 4)?;
        let body = within(&rest, 0, big_endian(&header[1..]));
        rest.start = body.end;
        if header[0] & 0x7f == FLAC_COMMENT {
            let old = scanner.head(&body, READ_BYTES_MAX)?;
            let mut new = old.clone();
            blank_comments(&mut new);
            scanner.replace(body.start, &old, &new);
        } else if header[0] & 0x7f == FLAC_PICTURE {
            cover::picture(scanner, &body);
        }
        if header[0] & 0x80 != 0 {
            return Some(());
        }
    }
}

/// Blanks the values in a Core Audio file's `info` chunks whose key names a location.
pub(crate) fn caf(scanner: &mut Scanner<'_>) -> Option<()> {
    let mut rest = after(&scanner.whole(), 8);
    while let Some(header) = scanner.take(&mut rest, 12) {
        let body = within(&rest, 0, big_endian(&header[4..]));
        rest.start = body.end;
        if !header.starts_with(b"info") {
            continue;
        }
        let entries = after(&body, 4);
        let old = scanner.head(&entries, READ_BYTES_MAX)?;
        let mut new = old.clone();
        let mut strings = new.split_mut(|byte| *byte == 0);
        while let Some((key, value)) = strings.next().zip(strings.next()) {
            if names_location(key) {
                value.fill(b' ');
            }
        }
        scanner.replace(entries.start, &old, &new);
    }
    Some(())
}

/// A page of an Ogg stream (RFC 3533).
struct Page {
    start: u64,
    bytes: Vec<u8>,
    payload_offset: usize,
}

impl Page {
    fn read(scanner: &mut Scanner<'_>, rest: &mut Span) -> Option<Self> {
        let start = rest.start;
        let mut bytes = scanner.take(rest, OGG_HEADER_BYTES).filter(|header| header.starts_with(b"OggS"))?;
        let segments = scanner.take(rest, bytes[26].into())?;
        bytes.extend(&segments);
        let payload_offset = bytes.len();
        bytes.extend(scanner.take(rest, segments.iter().copied().map(u64::from).sum())?);
        Some(Self { start, bytes, payload_offset })
    }

    fn payload(&self) -> &[u8] {
        &self.bytes[self.payload_offset..]
    }

    /// Where the comments begin in the payload, if the page starts the packet that has them.
    fn comments_offset(&self) -> Option<usize> {
        let payload = self.payload();
        if let Some(prefix) = OGG_COMMENT_PREFIXES.iter().find(|prefix| payload.starts_with(prefix)) {
            return Some(prefix.len());
        }
        // FLAC and Speex have them on a stream's second page: FLAC after a block header, and Speex with no prefix.
        let is_second = self.bytes[18..22] == 1_u32.to_le_bytes();
        let is_flac = payload.first().is_some_and(|kind| kind & 0x7f == FLAC_COMMENT);
        is_second.then_some(if is_flac { 4 } else { 0 })
    }

    fn continues(&self, first: &Self) -> bool {
        self.bytes[5] & 1 != 0 && self.bytes[14..18] == first.bytes[14..18]
    }

    fn replace_payload(&self, scanner: &mut Scanner<'_>, payload: &[u8]) {
        if payload == self.payload() {
            return;
        }
        let mut new = [&self.bytes[..self.payload_offset], payload].concat();
        new[22..26].fill(0);
        let checksum = ogg_checksum(&new);
        new[22..26].copy_from_slice(&checksum.to_le_bytes());
        scanner.replace(self.start, &self.bytes, &new);
    }
}

pub(crate) fn ogg(scanner: &mut Scanner<'_>) -> Option<()> {
    let mut rest = scanner.whole();
    for _ in 0..OGG_PAGES_CHECKED {
        let first = Page::read(scanner, &mut rest)?;
        let Some(offset) = first.comments_offset() else { continue };
        let mut following = within(&rest, 0, READ_BYTES_MAX);
        let continued: Vec<Page> =
            std::iter::from_fn(|| Page::read(scanner, &mut following).filter(|page| page.continues(&first))).collect();
        let pages = || std::iter::once(&first).chain(&continued);
        let mut packet: Vec<u8> = pages().flat_map(Page::payload).copied().collect();
        blank_comments(packet.get_mut(offset..).unwrap_or_default());
        let mut unwritten = &packet[..];
        for page in pages() {
            let (payload, later) = unwritten.split_at(page.payload().len());
            page.replace_payload(scanner, payload);
            unwritten = later;
        }
    }
    Some(())
}

/// Ogg uses the polynomial of the common CRC-32, but with the opposite bit order and without inversions.
fn ogg_checksum(page: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(u32::MAX);
    hasher.update(&page.iter().map(|byte| byte.reverse_bits()).collect::<Vec<u8>>());
    (!hasher.finalize()).reverse_bits()
}

/// Overwrites the `NAME=value` entries of a Vorbis comment that name a location, and cleans its pictures.
fn blank_comments(mut rest: &mut [u8]) -> Option<()> {
    let vendor_bytes = take_length(&mut rest)?;
    rest.split_off_mut(..vendor_bytes)?;
    for _ in 0..take_length(&mut rest)? {
        let length = take_length(&mut rest)?;
        let entry = rest.split_off_mut(..length)?;
        let Some(equals) = memchr::memchr(b'=', entry) else { continue };
        if PICTURE_COMMENTS.iter().any(|name| name.eq_ignore_ascii_case(&entry[..equals])) {
            cover::encoded_picture(&mut entry[equals + 1..]);
        } else if names_location(&entry[..equals]) {
            entry[..equals].fill(b'X');
            entry[equals + 1..].fill(b' ');
        }
    }
    Some(())
}

fn take_length(rest: &mut &mut [u8]) -> Option<usize> {
    let bytes: &[u8] = rest.split_off_mut(..4)?;
    Some(u32::from_le_bytes(bytes.try_into().ok()?) as usize)
}
