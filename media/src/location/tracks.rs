//! Empties the samples of tracks that record a route (ISO/IEC 14496-12, sections 8.7 and 8.8).

use std::collections::BTreeMap;

use super::boxes::Atom;
use super::{Scanner, Span, after, mentions, names_location, within};

const TRACKS_MAX: usize = 4096;
pub const TEXT_BYTES_MAX: u64 = 16 << 10;
/// Reading every subtitle would read the whole file once for each language.
const SUBTITLES_CHECKED: u8 = 32;

#[derive(Clone, Copy, Default, PartialEq)]
enum Content {
    #[default]
    Harmless,
    Telemetry,
    /// Apple's timed metadata, whose samples are boxes.
    BoxedTelemetry,
    /// Drones and dashboard cameras write their position as subtitles.
    Subtitles {
        checked: u8,
    },
}

#[derive(Clone, Copy, Default)]
struct Track {
    content: Content,
    default_sample_bytes: u64,
}

pub(crate) struct Tracks {
    file: Span,
    by_id: BTreeMap<u64, Track>,
}

impl Tracks {
    pub fn new(file: Span) -> Self {
        Self { file, by_id: BTreeMap::new() }
    }

    pub fn movie(&mut self, scanner: &mut Scanner<'_>, body: &Span) {
        for mut rest in [Some(body.clone()), scanner.find_box(body, &[b"mvex"])].into_iter().flatten() {
            while let Some(atom) = scanner.next_box(&mut rest) {
                match &atom.kind {
                    b"trak" => _ = self.track(scanner, &atom.body),
                    b"trex" => _ = self.defaults(scanner, &atom.body),
                    _ => {}
                }
            }
        }
    }

    fn track(&mut self, scanner: &mut Scanner<'_>, body: &Span) -> Option<()> {
        let table = scanner.find_box(body, &[b"mdia", b"minf", b"stbl"])?;
        let mut content = classify(scanner, body, &table)?;
        self.sample_table(scanner, &table, &mut content);
        let header = scanner.find_box(body, &[b"tkhd"])?;
        let id_offset = if scanner.head(&header, 1)? == [1] { 20 } else { 12 };
        if self.by_id.len() < TRACKS_MAX {
            self.by_id.insert(scanner.number(&mut after(&header, id_offset), 4)?, Track { content, default_sample_bytes: 0 });
        }
        Some(())
    }

    fn defaults(&mut self, scanner: &mut Scanner<'_>, body: &Span) -> Option<()> {
        let track = self.by_id.get_mut(&scanner.number(&mut after(body, 4), 4)?)?;
        track.default_sample_bytes = scanner.number(&mut after(body, 16), 4)?;
        Some(())
    }

    fn sample_table(&self, scanner: &mut Scanner<'_>, table: &Span, content: &mut Content) -> Option<()> {
        let mut entries = |kind, skip| scanner.find_box(table, &[kind]).map(|body| after(&body, skip));
        let mut sizes = entries(b"stsz", 4)?;
        let mut runs = entries(b"stsc", 8)?;
        let (mut offsets, offset_bytes) = entries(b"stco", 8).zip(Some(4)).or_else(|| entries(b"co64", 8).zip(Some(8)))?;
        let fixed_size = scanner.number(&mut sizes, 4)?;
        let mut remaining = scanner.number(&mut sizes, 4)?;
        let mut chunk = 0;
        let mut per_chunk = 0;
        while *content != Content::Harmless {
            let mut offset = scanner.number(&mut offsets, offset_bytes)?;
            chunk += 1;
            if scanner.number(&mut runs.clone(), 4) == Some(chunk) {
                per_chunk = scanner.number(&mut after(&runs, 4), 4)?;
                runs = after(&runs, 12);
            }
            for _ in 0..per_chunk {
                remaining = remaining.checked_sub(1)?;
                let size = if fixed_size == 0 { scanner.number(&mut sizes, 4)? } else { fixed_size };
                content.sample(scanner, within(&self.file, offset, size))?;
                offset = offset.checked_add(size)?;
            }
        }
        Some(())
    }

    pub fn fragment(&mut self, scanner: &mut Scanner<'_>, fragment: &Atom) -> Option<()> {
        scanner.spend(self.by_id.len() as u64)?;
        self.by_id.values().find(|track| track.content != Content::Harmless)?;
        let mut rest = fragment.body.clone();
        let start = fragment.start - self.file.start;
        let mut data_end = start;
        while let Some(atom) = scanner.next_box(&mut rest) {
            if atom.kind == *b"traf" {
                data_end = self.track_fragment(scanner, atom.body, start, data_end)?;
            }
        }
        Some(())
    }

    /// Returns where the data ends, which is where that of the next track starts by default.
    fn track_fragment(&mut self, scanner: &mut Scanner<'_>, mut rest: Span, fragment_start: u64, previous_end: u64) -> Option<u64> {
        const BASE_IS_FRAGMENT: u64 = 0x2_0000;
        let mut header = scanner.find_box(&rest, &[b"tfhd"])?;
        let flags = scanner.number(&mut header, 4)?;
        let track = self.by_id.get_mut(&scanner.number(&mut header, 4)?)?;
        let default_base = if flags & BASE_IS_FRAGMENT == 0 { previous_end } else { fragment_start };
        let base = if flags & 1 == 0 { default_base } else { scanner.number(&mut header, 8)? };
        let [_description, _duration, default_size] = optional_fields(scanner, &mut header, flags, [0x2, 0x8, 0x10])?;
        let mut offset = base;
        while let Some(mut run) = scanner.find_box(&rest, &[b"trun"]) {
            rest.start = run.end;
            let flags = scanner.number(&mut run, 4)?;
            let count = scanner.number(&mut run, 4)?;
            if let [Some(relative), _first_flags] = optional_fields(scanner, &mut run, flags, [0x1, 0x4])? {
                offset = base.checked_add_signed(i64::from(relative as i32))?;
            }
            for _ in 0..count {
                let [_duration, size, ..] = optional_fields(scanner, &mut run, flags, [0x100, 0x200, 0x400, 0x800])?;
                let size = size.or(default_size).unwrap_or(track.default_sample_bytes);
                track.content.sample(scanner, within(&self.file, offset, size))?;
                offset = offset.checked_add(size)?;
            }
        }
        Some(offset)
    }
}

/// Reads a 32-bit field for each of `bits` that is set in `flags`.
fn optional_fields<const N: usize>(scanner: &mut Scanner<'_>, rest: &mut Span, flags: u64, bits: [u64; N]) -> Option<[Option<u64>; N]> {
    let mut fields = [None; N];
    for (field, _) in fields.iter_mut().zip(bits).filter(|(_, bit)| flags & bit != 0) {
        *field = Some(scanner.number(rest, 4)?);
    }
    Some(fields)
}

fn classify(scanner: &mut Scanner<'_>, track: &Span, table: &Span) -> Option<Content> {
    let handler = scanner.find_box(track, &[b"mdia", b"hdlr"])?;
    let descriptions = scanner.find_box(table, &[b"stsd"])?;
    let handler = scanner.head(&after(&handler, 8), 4)?;
    let description = scanner.head(&after(&descriptions, 12), TEXT_BYTES_MAX)?;
    Some(match (&handler[..], description.get(..4).unwrap_or_default()) {
        (_, b"mebx") if names_location(&description) => Content::BoxedTelemetry,
        // Orientation, focus, HDR and time codes.
        (_, b"mebx" | b"it35" | b"tmcd") => Content::Harmless,
        (b"meta" | b"camm" | b"data" | b"ctbx", _) | (_, b"camm" | b"gpmd") => Content::Telemetry,
        (b"text" | b"sbtl" | b"subt", _) => Content::Subtitles { checked: 0 },
        _ => Content::Harmless,
    })
}

impl Content {
    fn sample(&mut self, scanner: &mut Scanner<'_>, sample: Span) -> Option<()> {
        if let Self::Subtitles { checked } = *self {
            *self = match has_coordinates(&scanner.head(&sample, TEXT_BYTES_MAX)?) {
                true => Self::Telemetry,
                false if checked == SUBTITLES_CHECKED => Self::Harmless,
                false => Self::Subtitles { checked: checked + 1 },
            };
        }
        match self {
            Self::Telemetry => scanner.fill(sample, 0),
            // One box with the key 0, which means "no value".
            Self::BoxedTelemetry if sample.end - sample.start >= 8 => {
                scanner.write(sample.start, &((sample.end - sample.start) as u32).to_be_bytes());
                scanner.fill(after(&sample, 4), 0);
            }
            _ => {}
        }
        scanner.spend(0)
    }
}

pub(crate) fn has_coordinates(text: &[u8]) -> bool {
    let has_decimals = text.windows(5).any(|number| number[0] == b'.' && number[1..].iter().all(u8::is_ascii_digit));
    let has_pair = text.windows(2).filter(|number| number[0] == b'.' && number[1].is_ascii_digit()).count() >= 2;
    (has_decimals && has_pair && names_location(text)) || mentions(text, &[b"gprmc,", b"gnrmc,", b"gpgga,", b"gps (n/a"])
}
