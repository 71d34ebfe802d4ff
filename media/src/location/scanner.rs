//! Gives the parsers random access to a file and collects their patches, with limits on memory, steps and bytes read.

use std::io;

use super::{Findings, Patches, ScanError, Span, after, big_endian, within};
use crate::picture::Header;

/// The largest structure that is read at once.
pub const READ_BYTES_MAX: u64 = 8 << 20;
const BLOCK_BYTES: u64 = 64 << 10;
const CACHED_BLOCKS: usize = 8;
const PATCHES_MAX: usize = 1 << 20;
/// What a step costs, in bytes read.
const STEP_COST: u64 = 64;

pub struct Scanner<'a> {
    pub length: u64,
    pub image: Option<Header>,
    source: &'a mut dyn FnMut(Span) -> io::Result<Vec<u8>>,
    cache: Vec<(Span, Vec<u8>)>,
    fills: Vec<(Span, u8)>,
    budget: u64,
    /// Once this is set, every read fails.
    error: Option<ScanError>,
}

impl<'a> Scanner<'a> {
    pub fn new(length: u64, source: &'a mut dyn FnMut(Span) -> io::Result<Vec<u8>>) -> Self {
        let budget = length.saturating_mul(4).saturating_add(length.min(8 << 20) * 128 + (1 << 20));
        Self { length, image: None, source, cache: Vec::new(), fills: Vec::new(), budget, error: None }
    }

    pub fn finish(self) -> Result<Findings, ScanError> {
        self.error.map_or_else(|| Ok(Findings { patches: Patches::new(self.fills), image: self.image }), Err)
    }

    pub fn whole(&self) -> Span {
        0..self.length
    }

    /// Accounts for one step that handles `bytes`.
    pub fn spend(&mut self, bytes: u64) -> Option<()> {
        self.budget = self.budget.saturating_sub(bytes + STEP_COST);
        if self.budget == 0 || self.fills.len() >= PATCHES_MAX {
            self.error.get_or_insert(ScanError::TooComplex);
        }
        self.error.is_none().then_some(())
    }

    /// The first `limit` bytes of the span, or all of a shorter one.
    pub fn head(&mut self, span: &Span, limit: u64) -> Option<Vec<u8>> {
        let Span { start, end } = within(span, 0, limit);
        self.spend(end - start)?;
        if start == end {
            return Some(Vec::new());
        }
        if end - start > BLOCK_BYTES {
            return self.fetch(start..end);
        }
        let (cached, block) = match self.cache.iter().position(|(cached, _)| cached.start <= start && end <= cached.end) {
            Some(index) => self.cache.remove(index),
            None => {
                let wanted = within(&self.whole(), start, BLOCK_BYTES);
                self.spend(wanted.end - wanted.start)?;
                (wanted.clone(), self.fetch(wanted)?)
            }
        };
        let bytes = block.get((start - cached.start) as usize..(end - cached.start) as usize).map(<[u8]>::to_vec);
        self.cache.insert(0, (cached, block));
        self.cache.truncate(CACHED_BLOCKS);
        bytes
    }

    fn fetch(&mut self, span: Span) -> Option<Vec<u8>> {
        (self.source)(span).map_err(|error| self.error = Some(error.into())).ok()
    }

    /// Reads exactly `length` bytes and advances `rest` past them.
    pub fn take(&mut self, rest: &mut Span, length: u64) -> Option<Vec<u8>> {
        let bytes = self.head(rest, length).filter(|bytes| bytes.len() as u64 == length)?;
        *rest = after(rest, length);
        Some(bytes)
    }

    /// Like `take`, for a big-endian number.
    pub fn number(&mut self, rest: &mut Span, length: u64) -> Option<u64> {
        self.take(rest, length).map(|bytes| big_endian(&bytes))
    }

    pub fn fill(&mut self, span: Span, byte: u8) {
        if self.spend(0).is_some() {
            match self.fills.last_mut() {
                Some((last, fill)) if last.end == span.start && *fill == byte => last.end = span.end,
                _ => self.fills.push((span, byte)),
            }
        }
    }

    /// Rises when a separate range is filled.
    pub(crate) fn fill_count(&self) -> usize {
        self.fills.len()
    }

    /// Writes the bytes in which `new` differs from `old`, which starts at `offset`.
    pub fn replace(&mut self, offset: u64, old: &[u8], new: &[u8]) {
        for (at, (_, byte)) in (offset..).zip(old.iter().zip(new)).filter(|(_, (old, new))| old != new) {
            self.fill(at..at + 1, *byte);
        }
    }

    pub fn write(&mut self, offset: u64, bytes: &[u8]) {
        for (at, byte) in (offset..self.length).zip(bytes) {
            self.fill(at..at + 1, *byte);
        }
    }
}
