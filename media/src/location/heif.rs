//! The metadata items and the primary image's properties in HEIC and AVIF files (ISO/IEC 23008-12).

use std::collections::BTreeMap;

use super::{Scanner, Span, after, mentions, tiff, within, xmp};
use crate::picture::{Colour, Header};

const ITEMS_MAX: usize = 1 << 16;

#[derive(Clone, Copy)]
enum Item {
    Exif,
    Xmp,
}

/// `meta` holds the children of the `meta` box.
pub fn items(scanner: &mut Scanner<'_>, file: &Span, meta: &Span) -> Option<()> {
    let items = metadata_items(scanner, meta)?;
    let inline = scanner.find_box(meta, &[b"idat"]);
    let rest = &mut scanner.find_box(meta, &[b"iloc"])?;
    let version = scanner.number(rest, 4)? >> 24;
    let widths = scanner.number(rest, 2)?;
    let [offset_bytes, length_bytes, base_bytes, index_bytes] = [12, 8, 4, 0].map(|shift| widths >> shift & 15);
    let id_bytes = if version < 2 { 2 } else { 4 };
    for _ in 0..scanner.number(rest, id_bytes)? {
        let item = items.get(&scanner.number(rest, id_bytes)?);
        let method = if version == 0 { 0 } else { scanner.number(rest, 2)? & 15 };
        let container = match (method, scanner.number(rest, 2)?) {
            (0, 0) => Some(file),
            (1, _) => inline.as_ref(),
            _ => None,
        };
        let base = scanner.number(rest, base_bytes)?;
        let extents = scanner.number(rest, 2)?;
        for _ in 0..extents {
            *rest = after(rest, if version == 0 { 0 } else { index_bytes });
            let offset = scanner.number(rest, offset_bytes)?;
            let length = scanner.number(rest, length_bytes)?;
            let Some((item, container)) = item.zip(container) else { continue };
            let extent = within(container, base.saturating_add(offset), length);
            match item {
                Item::Exif if extents == 1 => _ = exif(scanner, extent),
                Item::Xmp if extents == 1 => _ = xmp::packet(scanner, extent),
                _ => scanner.fill(extent, 0),
            }
        }
    }
    Some(())
}

fn exif(scanner: &mut Scanner<'_>, item: Span) -> Option<()> {
    // Some writers omit or miscount the offset of the TIFF header.
    let start = scanner.head(&item, 1024)?.windows(4).position(|magic| magic == b"II*\0" || magic == b"MM\0*")?;
    tiff::exif(scanner, after(&item, start as u64))
}

fn metadata_items(scanner: &mut Scanner<'_>, meta: &Span) -> Option<BTreeMap<u64, Item>> {
    let list = scanner.find_box(meta, &[b"iinf"])?;
    let mut rest = after(&list, if scanner.head(&list, 1)? == [0] { 6 } else { 8 });
    let mut items = BTreeMap::new();
    while let Some(mut entry) = scanner.next_box(&mut rest).filter(|_| items.len() < ITEMS_MAX) {
        let id_bytes = if scanner.number(&mut entry.body, 4)? >> 24 < 3 { 2 } else { 4 };
        let id = scanner.number(&mut entry.body, id_bytes)?;
        let description = scanner.head(&after(&entry.body, 2), 1024)?;
        if description.starts_with(b"Exif") {
            items.insert(id, Item::Exif);
        } else if mentions(&description, &[b"application/rdf+xml"]) {
            items.insert(id, Item::Xmp);
        }
    }
    Some(items)
}

/// `None` unless the file is a HEIC or AVIF image.
pub fn header(scanner: &mut Scanner<'_>) -> Option<Header> {
    let whole = scanner.whole();
    let brands = scanner.find_box(&whole, &[b"ftyp"]).and_then(|body| scanner.head(&body, 256))?;
    let has = |brand: &[u8]| brands.chunks(4).any(|found| found.starts_with(brand));
    let known = [(b"avi", "image/avif"), (b"hei", "image/heic"), (b"mif", "image/heif")];
    let (_, content_type) = known.into_iter().find(|(brand, _)| has(*brand))?;
    let meta = after(&scanner.find_box(&whole, &[b"meta"])?, 4);
    let indexes = primary_properties(scanner, &meta)?;
    let mut rest = scanner.find_box(&meta, &[b"iprp", b"ipco"])?;
    let mut size = None;
    let mut is_turned = false;
    let mut colour = None;
    let mut has_profile = false;
    for index in 1..=*indexes.iter().max()? {
        let mut property = scanner.next_box(&mut rest)?;
        let mut number = |bytes| scanner.number(&mut property.body, bytes);
        match &property.kind {
            _ if !indexes.contains(&index) => {}
            b"ispe" => size = number(4).and(number(4).zip(number(4))),
            b"irot" => is_turned = number(1)? % 2 == 1,
            b"colr" if number(4)? == super::big_endian(b"nclx") => {
                colour = Some(Colour { primaries: number(2)? as u16, transfer: number(2)? as u16 });
            }
            b"colr" => has_profile = true,
            _ => {}
        }
    }
    let (width, height) = size.map(|(width, height)| if is_turned { (height, width) } else { (width, height) })?;
    Some(Header { animated: has(b"avis"), colour: colour.filter(|_| !has_profile), ..Header::new(content_type, width, height)? })
}

fn primary_properties(scanner: &mut Scanner<'_>, meta: &Span) -> Option<Vec<u64>> {
    let id_bytes = |version_and_flags: u64| if version_and_flags >> 24 == 0 { 2 } else { 4 };
    let rest = &mut scanner.find_box(meta, &[b"pitm"])?;
    let primary = scanner.number(rest, 4).and_then(|version| scanner.number(rest, id_bytes(version)))?;
    let rest = &mut scanner.find_box(meta, &[b"iprp", b"ipma"])?;
    let flags = scanner.number(rest, 4)?;
    let (index_bytes, mask) = if flags & 1 == 0 { (1, 0x7f) } else { (2, 0x7fff) };
    for _ in 0..scanner.number(rest, 4)? {
        let id = scanner.number(rest, id_bytes(flags))?;
        let count = scanner.number(rest, 1)?;
        if id == primary {
            return (0..count).map(|_| Some(scanner.number(rest, index_bytes)? & mask)).collect();
        }
        *rest = after(rest, count * index_bytes);
    }
    None
}
