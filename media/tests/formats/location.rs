//! Location data goes, and everything else stays.

use media::location::{Findings, ScanError, scan};

use crate::samples::{KEPT, SECRET, atom, container, heic, photos, recordings, user_data, videos};

fn findings(file: &[u8]) -> Result<Findings, ScanError> {
    scan(file.len() as u64, &mut |range| Ok(file[range.start as usize..range.end as usize].to_vec()))
}

/// Patches in blocks that split every structure.
pub fn cleaned(file: &[u8]) -> Vec<u8> {
    let (patches, mut output) = (findings(file).unwrap().patches, file.to_vec());
    for (offset, block) in (0..).step_by(7).zip(output.chunks_mut(7)) {
        patches.apply(offset, block);
    }
    output
}

pub fn count(file: &[u8], text: &[u8]) -> usize {
    file.windows(text.len()).filter(|window| *window == text).count()
}

#[test]
fn every_sample_loses_its_location_and_keeps_its_content() {
    for (name, file) in [photos(), videos(), recordings()].concat() {
        let output = cleaned(&file);
        assert!(count(&file, &SECRET[4..12]) > 0 && count(&file, KEPT) > 0, "{name}");
        assert_eq!((count(&output, &SECRET[4..12]), count(&output, KEPT)), (0, count(&file, KEPT)), "{name}");
        assert_eq!(cleaned(&output), output, "{name}");
    }
}

#[test]
fn files_without_a_location_are_unchanged() {
    let gps_pointer_into_pixels = [b"MM\0*\0\0\0\x08\0\x01\x88\x25\0\x04\0\0\0\x01\0\0\0\x1a\0\0\0\0", KEPT, KEPT].concat();
    let titled = container(b"mp42", &[KEPT], &[&atom(b"moov", &[&user_data(b"titl", b"GPS and latitude")])]);
    for file in [b"The free map shows each latitude".to_vec(), gps_pointer_into_pixels, titled, Vec::new()] {
        assert_eq!(cleaned(&file), file);
    }
}

#[test]
fn a_heic_photo_reports_its_upright_size() {
    let header = findings(&heic(b"Exif", &[], false)).unwrap().image.unwrap();
    assert_eq!((header.content_type, header.width, header.height), ("image/heic", 3024, 4032));
}

#[test]
fn a_huge_video_is_read_in_small_blocks_and_patched_only_at_its_header() {
    const DATA_END: u64 = 20 << 30;
    let head = [&atom(b"ftyp", &[b"qt  \0\0\0\0"])[..], b"\0\0\0\x01mdat", &(DATA_END - 16).to_be_bytes()].concat();
    let (mut tail, mut total) = (atom(b"moov", &[&user_data(b"\xa9xyz", SECRET)]), 0);
    let found = scan(DATA_END + tail.len() as u64, &mut |range| {
        assert!(range.end - range.start <= 8 << 20);
        total += range.end - range.start;
        let mut block = vec![0; (range.end - range.start) as usize];
        for (at, byte) in (0..).zip(&head).chain((DATA_END..).zip(&tail)).filter(|(at, _)| range.contains(at)) {
            block[(at - range.start) as usize] = *byte;
        }
        Ok(block)
    });
    let patches = found.unwrap().patches;
    assert!(total < 300 << 20 && !patches.touch(0..DATA_END) && patches.apply(DATA_END, &mut tail));
    assert_eq!(count(&tail, SECRET), 0);
}

#[test]
fn an_incomplete_scan_is_an_error() {
    assert!(matches!(scan(100, &mut |_| Err(std::io::ErrorKind::TimedOut.into())), Err(ScanError::Read(_))));
    assert!(matches!(findings(&container(b"mp42", &[&b"<x:xmpmeta".repeat(2000)], &[])), Err(ScanError::TooComplex)));
}
