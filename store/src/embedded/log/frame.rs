//! Pure. The byte layout of a log file: groups without padding between them, and then zeros. Numbers are big-endian.
//!
//! A group is `XXH3 of the rest (8) ‖ number (8) ‖ length of the entries (4) ‖ entries`. An entry is `length of the value (4) ‖ opening
//! time of the segment that it starts, or 0 (8) ‖ key ‖ value`, with the key and value that the block would have in the tables.
//!
//! Invariant: an intact log is read only by following lengths, so the text inside a block cannot be mistaken for a group.

use std::ops::Range;

use bytes::BufMut;
use schema::SlotId;
use xxhash_rust::xxh3::xxh3_64;

use crate::Append;
use crate::embedded::layout;
use crate::ledger::Entry;

const CHECKSUM_BYTES: usize = 8;
pub(super) const GROUP_HEADER_BYTES: usize = CHECKSUM_BYTES + 8 + 4;

/// Adds a block to a group, which starts empty. Returns the position of the entry's value.
pub(crate) fn put_block(group: &mut Vec<u8>, append: &Append, entry: Entry) -> Range<usize> {
    if group.is_empty() {
        group.resize(GROUP_HEADER_BYTES, 0);
    }
    let key = layout::block_key(append.slot, entry.number);
    group.put_u32((layout::BLOCK_HEAD_BYTES + append.block.len()) as u32);
    group.put_u64(entry.opens.map_or(0, |segment| segment.opened_at.max(1)));
    group.extend_from_slice(&key);
    let start = group.len();
    layout::put_block(group, &key, append.epoch, append.batch, &append.block);
    start..group.len()
}

/// Fills in the header of a group that has at least one block.
pub(crate) fn finish_group(group: &mut [u8], number: u64) {
    let length = (group.len() - GROUP_HEADER_BYTES) as u32;
    let (checksum, rest) = group.split_at_mut(CHECKSUM_BYTES);
    rest[..8].copy_from_slice(&number.to_be_bytes());
    rest[8..12].copy_from_slice(&length.to_be_bytes());
    checksum.copy_from_slice(&xxh3_64(rest).to_be_bytes());
}

/// A group as its header describes it. It may be torn or damaged.
pub struct Group<'a> {
    pub number: u64,
    pub end: usize,
    start: usize,
    checksum: u64,
    /// The file up to the end of this group.
    file: &'a [u8],
}

pub struct Block<'a> {
    pub slot: SlotId,
    pub number: u64,
    pub opened_at: Option<u64>,
    pub key: &'a [u8],
    pub value: &'a [u8],
    /// The position in the file at which the value ends.
    pub end: usize,
}

/// Ends at the zeros, or at a header whose length exceeds the file.
pub fn groups(file: &[u8]) -> impl Iterator<Item = Group<'_>> {
    std::iter::successors(group_at(file, 0), move |previous| group_at(file, previous.end))
}

pub(super) fn group_at(file: &[u8], start: usize) -> Option<Group<'_>> {
    let mut rest = file.get(start..)?;
    let checksum = u64::from_be_bytes(take(&mut rest)?);
    let number = u64::from_be_bytes(take(&mut rest)?);
    let length = u32::from_be_bytes(take(&mut rest)?) as usize;
    let end = (1..=rest.len()).contains(&length).then(|| start + GROUP_HEADER_BYTES + length)?;
    Some(Group { number, end, start, checksum, file: &file[..end] })
}

impl<'a> Group<'a> {
    pub fn is_intact(&self) -> bool {
        xxh3_64(&self.file[self.start + CHECKSUM_BYTES..]) == self.checksum && self.is_framed()
    }

    /// Whether the lengths of the entries add up to that of the group.
    pub(crate) fn is_framed(&self) -> bool {
        self.blocks().last().is_some_and(|last| last.end == self.end)
    }

    /// Ends early at a malformed entry.
    pub fn blocks(&self) -> impl Iterator<Item = Block<'a>> + use<'a> {
        let file = self.file;
        std::iter::successors(block_at(file, self.start + GROUP_HEADER_BYTES), move |previous| block_at(file, previous.end))
    }
}

pub(super) fn block_at(file: &[u8], start: usize) -> Option<Block<'_>> {
    let mut rest = file.get(start..)?;
    let length = u32::from_be_bytes(take(&mut rest)?);
    let opened_at = u64::from_be_bytes(take(&mut rest)?);
    let key = rest.split_off(..layout::BLOCK_KEY_BYTES)?;
    let value = rest.split_off(..length as usize)?;
    let slot = layout::slot_of(key)?;
    let number = layout::number_of(key)?;
    let block = Block { slot, number, opened_at: (opened_at != 0).then_some(opened_at), key, value, end: file.len() - rest.len() };
    (key == layout::block_key(slot, number)).then_some(block)
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    bytes.split_off(..N)?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::ledger::Segment;

    fn group(number: u64, block: &[u8]) -> Vec<u8> {
        let append = Append { slot: SlotId(259), epoch: 9, head: 4, batch: Uuid::from_u128(1), block: block.to_vec().into() };
        let mut group = Vec::new();
        put_block(&mut group, &append, Entry { number: 5, opens: Some(Segment { first: 5, opened_at: 7 }) });
        finish_group(&mut group, number);
        group
    }

    /// Existing data contains these bytes, so any change is a new format.
    #[test]
    fn group_encoding_matches_the_stored_format() {
        let hex: String = group(2, b"block").iter().map(|byte| format!("{byte:02x}")).collect();
        let value = "4e13caf2000000000000000900000000000000000000000000000001626c6f636b";
        assert_eq!(
            hex,
            ["eb50b082a50fc981", "000000000000000200000038", "000000210000000000000007", "0301030000000000000005", value].concat()
        );
    }

    #[test]
    fn every_changed_byte_is_detected() {
        let intact = group(1, b"block");
        assert!(groups(&intact).any(|group| group.is_intact()));
        for at in 0..intact.len() {
            let mut damaged = intact.clone();
            damaged[at] ^= 1;
            assert!(!groups(&damaged).any(|group| group.is_intact()), "byte {at}");
        }
    }

    #[test]
    fn a_group_inside_a_block_is_not_read_as_one() {
        let mut file = [group(1, b"first"), group(2, &group(2, b"forged")), vec![0; 100]].concat();
        assert_eq!(groups(&file).map(|group| group.number).collect::<Vec<_>>(), [1, 2]);
        let second = group(1, b"first").len();
        file[second..second + GROUP_HEADER_BYTES].fill(0);
        assert_eq!(groups(&file).count(), 1);
    }
}
