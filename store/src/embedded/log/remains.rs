//! Pure. Reads what is left of a damaged log file. Every block has its own checksum, so a damaged group may still have intact blocks.
//!
//! The reader follows lengths wherever it can. Only after a destroyed length does it search, and it must then not mistake the text of a
//! message for a group or a block.

use std::iter::successors;

use schema::limits::BLOCK_BYTES_MAX;

use super::frame::{Block, GROUP_HEADER_BYTES, Group, block_at, group_at};
use crate::embedded::layout;

#[derive(Default)]
pub struct Remains<'a> {
    pub intact: Vec<Block<'a>>,
    /// Intact blocks that a search found inside a damaged group. They may only fill a gap that other evidence shows.
    pub found: Vec<Block<'a>>,
    /// Blocks that fail their checksum, so that any part of them may be wrong.
    pub damaged: Vec<Block<'a>>,
    /// The groups all of whose blocks are in `intact`.
    pub complete_groups: Vec<u64>,
}

pub fn read(file: &[u8], first_group: u64) -> Remains<'_> {
    let used = file.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let mut remains = Remains::default();
    let mut start = 0;
    let mut number = first_group;
    while start < used {
        if let Some(group) = group_at(file, start).filter(Group::is_framed) {
            if group.is_intact() {
                number = group.number;
            }
            let (intact, damaged): (Vec<_>, Vec<_>) = group.blocks().partition(is_intact);
            remains.complete_groups.extend(damaged.is_empty().then_some(number));
            remains.intact.extend(intact);
            remains.damaged.extend(damaged);
            start = group.end;
            number += 1;
            continue;
        }
        let mut cursor = start + GROUP_HEADER_BYTES;
        for block in blocks_from(file, cursor).take_while(is_intact) {
            cursor = block.end;
            remains.intact.push(block);
        }
        let next = find_group(file, cursor, used, number);
        let end = next.as_ref().map_or(used, |(start, _)| *start);
        remains.found.extend(find_blocks(file, cursor, end));
        let Some(next) = next else { break };
        (start, number) = next;
    }
    remains
}

fn is_intact(block: &Block<'_>) -> bool {
    layout::decode_block(block.key, block.value).is_ok()
}

fn blocks_from(file: &[u8], start: usize) -> impl Iterator<Item = Block<'_>> {
    successors(block_at(file, start), move |previous| block_at(file, previous.end))
}

/// Returns the start and number of the first intact group after the damaged group `number`. Its successors must have consecutive numbers,
/// and reach the end of the data or further than a block can.
fn find_group(file: &[u8], from: usize, used: usize, number: u64) -> Option<(usize, u64)> {
    let numbers = number + 1..=number + file.len() as u64;
    (from..used).find_map(|start| {
        let first = group_at(file, start).filter(|group| numbers.contains(&group.number) && group.is_intact())?;
        let found = (start, first.number);
        let mut run = successors(Some(first), |previous| group_at(file, previous.end).filter(|next| next.number == previous.number + 1));
        run.any(|group| group.end >= used || group.end - start > 2 * BLOCK_BYTES_MAX).then_some(found)
    })
}

/// Returns the intact blocks that lead up to `end` without a gap.
fn find_blocks(file: &[u8], from: usize, end: usize) -> Vec<Block<'_>> {
    let run = |start: usize| blocks_from(file, start).take_while(is_intact);
    let start = (from..end).find(|start| run(*start).any(|block| block.end >= end));
    start.into_iter().flat_map(run).collect()
}
