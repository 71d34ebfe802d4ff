//! Pure. Counts the users who lost their connection to a node that the run kills, until they are connected again.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisplacedUsers {
    pub offline: u64,
    pub back: u64,
    /// When the last of those who are back received `ready`, as Unix time in microseconds.
    pub last_back_us: u64,
}

impl DisplacedUsers {
    pub fn on_ready(&mut self, unix_us: u64) {
        self.offline -= 1;
        self.back += 1;
        self.last_back_us = unix_us;
    }

    /// Returns the counts, and forgets the users who are back.
    pub fn take(&mut self) -> Self {
        let remaining = Self { offline: self.offline, ..Self::default() };
        std::mem::replace(self, remaining)
    }

    pub fn merge(self, other: Self) -> Self {
        Self {
            offline: self.offline + other.offline,
            back: self.back + other.back,
            last_back_us: self.last_back_us.max(other.last_back_us),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_who_is_still_offline_counts_in_the_next_stage_too() {
        let mut users = DisplacedUsers { offline: 2, ..DisplacedUsers::default() };
        users.on_ready(10);
        assert_eq!(users.take(), DisplacedUsers { offline: 1, back: 1, last_back_us: 10 });
        users.on_ready(30);
        let other_worker = DisplacedUsers { offline: 4, back: 5, last_back_us: 20 };
        assert_eq!(users.take().merge(other_worker), DisplacedUsers { offline: 4, back: 6, last_back_us: 30 });
    }
}
