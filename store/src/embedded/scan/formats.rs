//! Pure. Extracts rows from the journal log, and from the log and table files of the pinned fjall version. Tables need decoding because
//! their blocks are compressed and their keys share prefixes. Bytes that do not parse are passed on unchanged, so damage hides nothing
//! readable.

use xxhash_rust::xxh3::xxh3_128;

use super::lz4;
use crate::embedded::log::frame;

const BLOCK_MAGIC: &[u8] = b"LSM\x03";
/// Magic, type (1), payload checksum (16), stored length (4), decoded length (4), header checksum (4).
const BLOCK_HEADER_BYTES: usize = 33;
const DATA_BLOCK: u8 = 0;
/// A data block ends with a trailer of this size, whose first byte is the restart interval.
const BLOCK_TRAILER_BYTES: usize = 31;

pub trait Visitor {
    /// A deletion has an empty value.
    fn row(&mut self, key: &[u8], value: &[u8]);
    fn raw(&mut self, bytes: &[u8]);
}

pub(crate) fn read_journal_log(bytes: &[u8], visitor: &mut impl Visitor) {
    let mut end = 0;
    for group in frame::groups(bytes) {
        for block in group.blocks() {
            visitor.row(block.key, block.value);
            end = block.end;
        }
        if end != group.end {
            break;
        }
    }
    visitor.raw(&bytes[end..]);
}

/// `Tables::open` disables log compression, as every release has.
pub fn read_log(mut bytes: &[u8], visitor: &mut impl Visitor) {
    while let Some(rest) = log_entry(bytes, visitor) {
        bytes = rest;
    }
    // A new log is preallocated with zeros.
    while let Some(rest) = bytes.strip_suffix(&[0; 4096]) {
        bytes = rest;
    }
    visitor.raw(bytes);
}

/// Returns what follows the entry.
fn log_entry<'a>(bytes: &'a [u8], visitor: &mut impl Visitor) -> Option<&'a [u8]> {
    match bytes.first()? {
        // The start and the end of a batch.
        1 | 3 => bytes.get(13..),
        2 => {
            let (head, rest) = bytes.split_at_checked(21)?;
            let (key, rest) = rest.split_at_checked(usize::from(u16::from_le_bytes([head[11], head[12]])))?;
            let (value, rest) = rest.split_at_checked(length_at(head, 17))?;
            visitor.row(key, value);
            Some(rest)
        }
        _ => None,
    }
}

/// Finds blocks by their headers rather than through the index, which a half-written table lacks.
pub fn read_table(mut bytes: &[u8], visitor: &mut impl Visitor) {
    while let Some(start) = (0..bytes.len()).find(|at| is_block_header(&bytes[*at..])) {
        visitor.raw(&bytes[..start]);
        let (header, rest) = bytes[start..].split_at(BLOCK_HEADER_BYTES);
        let stored_length = length_at(header, 21);
        let decoded_length = length_at(header, 25);
        let (payload, rest) = rest.split_at(stored_length.min(rest.len()));
        let decoded = lz4::decompress(payload, decoded_length);
        // The header does not name the compression, and a compressed block can keep its length.
        let is_compressed = stored_length != decoded_length || decoded.len() == decoded_length;
        let block = if is_compressed { &decoded } else { payload };
        match header[BLOCK_MAGIC.len()] {
            DATA_BLOCK => read_data_block(block, block.len() == decoded_length, visitor),
            _ => visitor.raw(block),
        }
        if is_compressed && decoded.len() != decoded_length {
            visitor.raw(payload);
        }
        bytes = rest;
    }
    visitor.raw(bytes);
}

fn is_block_header(bytes: &[u8]) -> bool {
    let Some(header) = bytes.get(..BLOCK_HEADER_BYTES).filter(|header| header.starts_with(BLOCK_MAGIC)) else { return false };
    let (fields, checksum) = header.split_at(BLOCK_HEADER_BYTES - 4);
    xxh3_128(fields).to_le_bytes()[..4] == *checksum
}

fn read_data_block(mut bytes: &[u8], is_whole: bool, visitor: &mut impl Visitor) {
    let trailer = bytes.len().checked_sub(BLOCK_TRAILER_BYTES).filter(|_| is_whole);
    if let Some(restart_interval) = trailer.map(|at| usize::from(bytes[at])).filter(|interval| *interval > 0) {
        let mut base: &[u8] = &[];
        for index in 0_usize.. {
            let is_restart = index.is_multiple_of(restart_interval);
            let Some((entry, rest)) = data_entry(bytes, is_restart) else { break };
            let Some(prefix) = base.get(..entry.shared) else { break };
            visitor.row(&[prefix, entry.suffix].concat(), entry.value);
            if is_restart {
                base = entry.suffix;
            }
            bytes = rest;
        }
    }
    visitor.raw(bytes);
}

struct DataEntry<'a> {
    /// Length of the prefix that the key shares with the key at the last restart point.
    shared: usize,
    suffix: &'a [u8],
    value: &'a [u8],
}

/// `None` at the end of the entries.
fn data_entry(bytes: &[u8], is_restart: bool) -> Option<(DataEntry<'_>, &[u8])> {
    let (has_value, mut rest) = match bytes.split_first()? {
        (0, rest) => (true, rest),
        (1 | 2, rest) => (false, rest),
        _ => return None,
    };
    let _seqno = varint(&mut rest)?;
    let shared = if is_restart { 0 } else { usize::try_from(varint(&mut rest)?).ok()? };
    let suffix = length_prefixed(&mut rest)?;
    let value = if has_value { length_prefixed(&mut rest)? } else { &[] };
    Some((DataEntry { shared, suffix, value }, rest))
}

fn length_prefixed<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = usize::try_from(varint(bytes)?).ok()?;
    bytes.split_off(..length)
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

fn length_at(header: &[u8], at: usize) -> usize {
    u32::from_le_bytes(header[at..at + 4].try_into().expect("four bytes")) as usize
}
