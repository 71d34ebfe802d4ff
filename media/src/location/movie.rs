//! Location data in the user data, metadata keys and private boxes of MP4 and QuickTime files.

use super::boxes::Atom;
use super::scanner::READ_BYTES_MAX;
use super::tracks::Tracks;
use super::{Scanner, Span, after, embedded, heif, mentions, names_location, raster, xmp};

/// Titles, credits, chapters and playback hints. Other user data goes, because each camera maker has a private box for its position.
const KEPT_USER_DATA: &[u8] = b"name titl auth dscp cprt perf gnre albm yrrc date chpl kind tagc tsel strk hnti hinf LOOP free \
    \xa9nam \xa9ART \xa9alb \xa9aut \xa9cmt \xa9cpy \xa9day \xa9des \xa9gen \xa9mak \xa9mod \xa9swr \xa9too \xa9enc";
/// How the ids of the `uuid` boxes that players need begin: spherical video, PIFF protection, Smooth Streaming and Sony's profiles.
const KEPT_UUIDS: [&[u8]; 5] = [b"\xff\xcc\x82\x63", b"\xd0\x8a\x4f\x18", b"\xa5\xd4\x0b\x30", b"PROF", b"USMT"];
pub(crate) const XMP_UUID: &[u8] = b"\xbe\x7a\xcf\xcb";
/// Editors leave old metadata in padding.
const LEFTOVERS: [&[u8]; 6] = [b"\xa9xyz", b"loci\0", b"iso6709", b"latitude", b"$gprmc", b"$gnrmc"];
const KEY_BYTES_MAX: u64 = 256;

pub fn file(scanner: &mut Scanner<'_>) -> Option<()> {
    let whole = scanner.whole();
    if scanner.next_box(&mut whole.clone())?.kind == *b"ftyp" {
        scanner.image = heif::header(scanner);
    } else {
        // Old QuickTime files have no signature, and a text may also have "free" at its fifth byte.
        scanner.find_box(&whole, &[b"moov", b"mvhd"])?;
    }
    top_level(scanner, &whole);
    embedded::sweep(scanner, &whole)
}

/// Offsets in the boxes count from the start of `file`.
pub(crate) fn top_level(scanner: &mut Scanner<'_>, file: &Span) {
    let mut rest = file.clone();
    let mut tracks = Tracks::new(file.clone());
    while let Some(atom) = scanner.next_box(&mut rest) {
        match &atom.kind {
            b"ftyp" if atom.start > file.start => break,
            b"moov" => {
                tracks.movie(scanner, &atom.body);
                header(scanner, atom.body);
            }
            b"moof" => _ = tracks.fragment(scanner, &atom),
            b"meta" => {
                heif::items(scanner, file, &after(&atom.body, 4));
                metadata(scanner, atom.body);
            }
            _ => _ = annotation(scanner, atom),
        }
    }
}

/// Handles the body of a `moov` box, without following its offsets.
pub fn header(scanner: &mut Scanner<'_>, body: Span) {
    let mut parents = vec![body];
    while let Some(rest) = parents.last_mut() {
        match scanner.next_box(rest) {
            Some(atom) if matches!((&atom.kind, parents.len()), (b"trak", 1) | (b"mdia", 2) | (b"minf", 3)) => parents.push(atom.body),
            Some(atom) => _ = annotation(scanner, atom),
            None => _ = parents.pop(),
        }
    }
}

/// Handles the boxes that can appear at any level.
fn annotation(scanner: &mut Scanner<'_>, atom: Atom) -> Option<()> {
    match &atom.kind {
        b"udta" => user_data(scanner, atom.body),
        b"meta" => metadata(scanner, atom.body)?,
        b"uuid" => match &scanner.head(&atom.body, 4)?[..] {
            XMP_UUID => xmp::packet(scanner, after(&atom.body, 16))?,
            id if KEPT_UUIDS.contains(&id) => {}
            _ => scanner.erase_box(atom),
        },
        b"\xa9xyz" | b"loci" | b"gps " | b"GPS " | b"gps0" | b"udat" => scanner.erase_box(atom),
        _ => leftovers(scanner, atom)?,
    }
    Some(())
}

fn leftovers(scanner: &mut Scanner<'_>, atom: Atom) -> Option<()> {
    if matches!(&atom.kind, b"free" | b"skip" | b"xml ") && mentions(&scanner.head(&atom.body, READ_BYTES_MAX)?, &LEFTOVERS) {
        scanner.erase_box(atom);
    }
    Some(())
}

fn user_data(scanner: &mut Scanner<'_>, mut rest: Span) {
    while let Some(atom) = scanner.next_box(&mut rest) {
        match &atom.kind {
            b"meta" => _ = metadata(scanner, atom.body),
            b"XMP_" => _ = xmp::packet(scanner, atom.body),
            // QuickTime may end the list with zeros.
            [0, 0, 0, 0] => scanner.fill(atom.body, 0),
            kind if KEPT_USER_DATA.chunks(5).any(|kept| kept.starts_with(kind)) => _ = leftovers(scanner, atom),
            _ => scanner.erase_box(atom),
        }
    }
}

fn metadata(scanner: &mut Scanner<'_>, body: Span) -> Option<()> {
    // The box has a version in MP4, and none in QuickTime.
    let mut rest = if scanner.head(&body, 4)? == [0; 4] { after(&body, 4) } else { body };
    let keys = scanner.find_box(&rest, &[b"keys"]).and_then(|keys| location_keys(scanner, after(&keys, 8))).unwrap_or_default();
    while let Some(atom) = scanner.next_box(&mut rest) {
        match &atom.kind {
            b"ilst" => item_list(scanner, atom.body, &keys)?,
            b"udta" | b"uuid" => scanner.erase_box(atom),
            _ => leftovers(scanner, atom)?,
        }
    }
    Some(())
}

/// Overwrites the names of location keys, and returns their indexes in ascending order.
fn location_keys(scanner: &mut Scanner<'_>, mut rest: Span) -> Option<Vec<u32>> {
    let mut indexes = Vec::new();
    for index in 1..=u32::MAX {
        let Some(key) = scanner.next_box(&mut rest) else { break };
        if names_location(&scanner.head(&key.body, KEY_BYTES_MAX)?) {
            indexes.push(index);
            scanner.fill(key.body, b'x');
        }
    }
    Some(indexes)
}

fn item_list(scanner: &mut Scanner<'_>, mut rest: Span, location_keys: &[u32]) -> Option<()> {
    while let Some(mut item) = scanner.next_box(&mut rest) {
        if item.kind[0] == 0 {
            let is_location = location_keys.binary_search(&u32::from_be_bytes(item.kind)).is_ok()
                || mentions(&scanner.head(&item.body, READ_BYTES_MAX)?, &[b"latitude"]);
            // A list with keys allows no padding, so the item stays, with its value's type and locale.
            while is_location && let Some(value) = scanner.next_box(&mut item.body) {
                scanner.fill(after(&value.body, 8), 0);
            }
        } else if item.kind == *b"covr" {
            // The sweep handles JPEG cover art, which has no checksums or compressed metadata.
            while let Some(value) = scanner.next_box(&mut item.body) {
                raster::png_chunks(scanner, &after(&value.body, 8));
            }
        } else if item.kind == *b"\xa9xyz" || (item.kind == *b"----" && names_location(&scanner.head(&item.body, KEY_BYTES_MAX)?)) {
            scanner.erase_box(item);
        }
    }
    Some(())
}
