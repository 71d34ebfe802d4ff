//! Pure. The last receipt of each member of a room. Most rooms are small, and a list takes half the memory of a table.

use std::collections::HashMap;

use schema::UserId;
use schema::limits::RECEIPT_MEMBERS_MAX;

/// A member's (read seq, delivered seq).
type Position = (u64, u64);

/// The list grows by this many members, and not by doubling.
const LIST_GROWTH: usize = 4;

#[derive(Debug)]
pub(super) enum Positions {
    List(Vec<(UserId, Position)>),
    Table(HashMap<UserId, Position>),
}

impl Default for Positions {
    fn default() -> Self {
        Self::List(Vec::new())
    }
}

impl Positions {
    /// Adds an unknown member at (0, 0).
    pub fn entry(&mut self, user: UserId) -> &mut Position {
        if let Self::List(list) = self
            && list.len() > RECEIPT_MEMBERS_MAX as usize
        {
            *self = Self::Table(std::mem::take(list).into_iter().collect());
        }
        match self {
            Self::Table(table) => table.entry(user).or_default(),
            Self::List(list) => {
                let index = list.iter().position(|(member, _)| *member == user).unwrap_or(list.len());
                if index == list.capacity() {
                    list.reserve_exact(LIST_GROWTH);
                }
                if index == list.len() {
                    list.push((user, (0, 0)));
                }
                &mut list[index].1
            }
        }
    }

    pub fn remove(&mut self, user: UserId) -> Option<Position> {
        match self {
            Self::Table(table) => table.remove(&user),
            Self::List(list) => {
                let index = list.iter().position(|(member, _)| *member == user)?;
                Some(list.swap_remove(index).1)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(n: u64) -> UserId {
        UserId::from_bytes(u128::from(n).to_be_bytes())
    }

    #[test]
    fn small_room_has_no_spare_capacity_and_a_large_one_keeps_every_position() {
        let mut positions = Positions::default();
        (0..20).for_each(|n| *positions.entry(user(n)) = (n, n + 1));
        assert!(matches!(&positions, Positions::List(list) if list.capacity() == 20));
        assert_eq!(positions.remove(user(0)), Some((0, 1)));
        (20..500).for_each(|n| *positions.entry(user(n)) = (n, n + 1));
        assert!(matches!(positions, Positions::Table(_)));
        assert!((1..500).all(|n| positions.remove(user(n)) == Some((n, n + 1))));
        assert_eq!(*positions.entry(user(0)), (0, 0));
    }
}
