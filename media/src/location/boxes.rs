//! The box structure that MP4, QuickTime, HEIC and AVIF share (ISO/IEC 14496-12, section 4.2).

use super::{Scanner, Span, big_endian, within};

/// A box, under its QuickTime name.
pub(crate) struct Atom {
    pub kind: [u8; 4],
    pub start: u64,
    /// Shorter than declared in a truncated file.
    pub body: Span,
}

impl Scanner<'_> {
    /// Reads the box at the start of `rest` and advances past it.
    pub(crate) fn next_box(&mut self, rest: &mut Span) -> Option<Atom> {
        let start = rest.start;
        let header = self.take(rest, 8)?;
        let length = match big_endian(&header[..4]) {
            0 => u64::MAX,
            1 => self.number(rest, 8)?.checked_sub(16)?,
            length => length.checked_sub(8)?,
        };
        let body = within(rest, 0, length);
        rest.start = body.end;
        Some(Atom { kind: header[4..].try_into().ok()?, start, body })
    }

    /// The body of the first box at this path.
    pub(crate) fn find_box(&mut self, parent: &Span, path: &[&[u8; 4]]) -> Option<Span> {
        path.iter().try_fold(parent.clone(), |mut rest, kind| {
            std::iter::from_fn(|| self.next_box(&mut rest)).find(|atom| atom.kind == **kind).map(|atom| atom.body)
        })
    }

    /// Turns a box into padding.
    pub(crate) fn erase_box(&mut self, atom: Atom) {
        self.write(atom.start + 4, b"free");
        self.fill(atom.body, 0);
    }
}
