//! Pure. A room's posts: their numbers, when they were due, and which have reached every member.

use std::collections::VecDeque;

/// Identifies a set of numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Checksum {
    pub count: u64,
    sum: u64,
}

impl Checksum {
    pub fn add(&mut self, number: u64) {
        self.count += 1;
        self.sum = self.sum.wrapping_add(number);
    }

    pub fn without(self, subset: Self) -> Self {
        Self { count: self.count - subset.count, sum: self.sum.wrapping_sub(subset.sum) }
    }
}

#[derive(Default)]
pub struct Room {
    /// The member who joined first.
    pub author: Option<usize>,
    /// The members who are connected and reading.
    pub members: usize,
    pub acknowledged: Checksum,
    /// The longest time from a post being due to its response.
    pub longest_wait_us: u64,
    last_number: u64,
    /// How many posts have reached every member.
    completed: u64,
    /// How many members have each of the following posts.
    recipients: VecDeque<usize>,
    /// The times of the latest posts, up to `last_number`.
    due_us: VecDeque<u64>,
}

impl Room {
    /// Returns the number of a new post, from 1.
    pub fn next_number(&mut self, due_us: u64) -> u64 {
        self.due_us.push_back(due_us);
        self.last_number += 1;
        self.last_number
    }

    /// The posts that some member lacks, provided that none was refused.
    pub fn in_flight(&self) -> usize {
        (self.last_number - self.completed) as usize
    }

    /// Counts a delivery to a member who had `earlier` posts. Returns when the post was due, and whether every member has it now. The time
    /// is unknown if a later post has overtaken this one.
    pub(crate) fn on_delivery(&mut self, number: u64, earlier: u64) -> (Option<u64>, bool) {
        let first_number = self.last_number + 1 - self.due_us.len() as u64;
        let position = number.checked_sub(first_number).map(|position| position as usize).filter(|at| *at < self.due_us.len());
        let due_us = position.map(|position| self.due_us[position]);
        let Some(index) = earlier.checked_sub(self.completed).map(|index| index as usize) else { return (due_us, false) };
        self.recipients.resize(self.recipients.len().max(index + 1), 0);
        self.recipients[index] += 1;
        let is_complete = self.recipients[0] >= self.members;
        if is_complete {
            self.recipients.pop_front();
            self.completed += 1;
            self.due_us.drain(..position.map_or(0, |position| position + 1));
        }
        (due_us, is_complete)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_post_completes_only_when_every_member_has_received_it() {
        let mut room = Room { members: 2, ..Room::default() };
        assert_eq!([10, 20].map(|due_us| room.next_number(due_us)), [1, 2]);
        assert_eq!([room.on_delivery(1, 0), room.on_delivery(2, 1)], [(Some(10), false), (Some(20), false)]);
        assert_eq!(room.in_flight(), 2);
        assert_eq!([room.on_delivery(1, 0), room.on_delivery(2, 1)], [(Some(10), true), (Some(20), true)]);
        assert_eq!((room.in_flight(), room.due_us.len()), (0, 0));
    }
}
