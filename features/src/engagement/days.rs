//! Pure. Merges this node's daily active-user sketches with the stored ones of all nodes. A day is a UTC day, numbered from 1970.

use std::collections::BTreeMap;

use schema::record::{ActiveDay, Key, Record};
use store::{Error, Expect};

use super::sketch::Sketch;

/// Each window ends today. The longest one is the retention period.
pub const WINDOWS: [(&str, u32); 3] = [("day", 1), ("week", 7), ("month", DAYS)];
const DAYS: u32 = 30;
const DAY_MS: u64 = 24 * 3600 * 1000;

pub(crate) fn day_of(now_ms: u64) -> u32 {
    (now_ms / DAY_MS) as u32
}

/// The users seen by this process, by day, who may not be in the store yet.
#[derive(Clone, Debug, Default)]
pub struct Seen(BTreeMap<u32, Sketch>);

impl Seen {
    pub fn add(&mut self, day: u32, hash: u64) {
        self.0.entry(day).or_default().add(hash);
    }

    /// Drops the days that are saved. Yesterday is kept, because users from its last moment may still be added.
    pub(crate) fn drop_saved(&mut self, today: u32) {
        self.0.retain(|day, _| day + 1 >= today);
    }

    /// Drops the days outside every window, which limits memory during a store outage of several weeks.
    pub(crate) fn drop_expired(&mut self, today: u32) {
        self.0.retain(|day, _| is_in_window(*day, today, DAYS));
    }
}

#[derive(Debug, Default)]
pub struct Merged {
    /// The user counts, in the order of `WINDOWS`.
    pub counts: [u64; WINDOWS.len()],
    /// The rows to write, for days on which this node saw users that the store lacks.
    pub updates: Vec<(ActiveDay, Expect)>,
    pub expired: Vec<Key>,
}

/// `stored` must contain all rows, with their versions. Fails if a row is corrupt.
pub fn merge(seen: &Seen, stored: Vec<(ActiveDay, u64)>, hashed_by: u64, today: u32) -> Result<Merged, Error> {
    let mut days = BTreeMap::new();
    let mut merged = Merged::default();
    for (row, version) in stored {
        if row.day + DAYS <= today {
            merged.expired.push(row.key());
        } else if row.hashed_by == hashed_by {
            let unreadable = || Error::Corrupt(format!("cannot read the active-user counts of day {}", row.day));
            days.insert(row.day, (Sketch::read(&row.registers).ok_or_else(unreadable)?, Expect::Version(version)));
        }
    }
    for (day, local) in &seen.0 {
        let (all, expect) = days.entry(*day).or_insert_with(|| (Sketch::default(), Expect::Absent));
        let before = all.clone();
        all.merge(local);
        if *all != before {
            merged.updates.push((ActiveDay { day: *day, hashed_by, registers: all.registers() }, *expect));
        }
    }
    for (count, (_, length)) in merged.counts.iter_mut().zip(WINDOWS) {
        let mut all = Sketch::default();
        days.iter().filter(|(day, _)| is_in_window(**day, today, length)).for_each(|(_, (sketch, _))| all.merge(sketch));
        *count = all.count();
    }
    Ok(merged)
}

/// Includes tomorrow, because another node's clock may be ahead.
fn is_in_window(day: u32, today: u32, length: u32) -> bool {
    day <= today + 1 && day + length > today
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY_ID: u64 = 7;

    /// Users are numbers below 2^14, so each has its own register.
    fn seen(days: &[(u32, &[u64])]) -> Seen {
        let mut seen = Seen::default();
        days.iter().for_each(|(day, users)| users.iter().for_each(|user| seen.add(*day, user << 50)));
        seen
    }

    type Rows = Vec<(ActiveDay, u64)>;

    /// Applies one node's save to `stored`. Returns the node's counts and the conditions of its writes.
    fn save(stored: &mut Rows, seen: &Seen, hashed_by: u64, today: u32) -> ([u64; 3], Vec<Expect>) {
        let Merged { counts, updates, expired } = merge(seen, stored.clone(), hashed_by, today).unwrap();
        let written = updates.iter().map(|(_, expect)| *expect).collect();
        for (row, expect) in updates {
            stored.retain(|(old, _)| old.key() != row.key());
            stored.push((row, if let Expect::Version(version) = expect { version + 1 } else { 1 }));
        }
        stored.retain(|(row, _)| !expired.contains(&row.key()));
        (counts, written)
    }

    #[test]
    fn user_counts_once_per_window_across_days_and_nodes() {
        let mut stored = Rows::new();
        let one = seen(&[(100, &[1, 2]), (95, &[1, 3]), (80, &[4])]);
        let other = seen(&[(100, &[2, 5]), (94, &[6]), (93, &[7])]);
        save(&mut stored, &one, KEY_ID, 100);
        assert_eq!(save(&mut stored, &other, KEY_ID, 100).0, [3, 5, 7], "1 2 5, then 3 6, then 4 7");
        assert_eq!(save(&mut stored, &one, KEY_ID, 100).0, [3, 5, 7], "every node gets the same counts");
    }

    #[test]
    fn unchanged_days_are_not_rewritten() {
        let (mut stored, mut seen) = (Rows::new(), seen(&[(100, &[1, 2])]));
        assert_eq!(save(&mut stored, &seen, KEY_ID, 100).1, [Expect::Absent]);
        assert_eq!(save(&mut stored, &seen, KEY_ID, 100).1, []);
        seen.add(100, 3 << 50);
        assert_eq!(save(&mut stored, &seen, KEY_ID, 100).1, [Expect::Version(1)]);
    }

    #[test]
    fn days_expire_after_thirty_days() {
        let (mut stored, empty) = (Rows::new(), Seen::default());
        save(&mut stored, &seen(&[(100, &[1])]), KEY_ID, 100);
        let counts = [100, 106, 107, 129].map(|today| save(&mut stored, &empty, KEY_ID, today).0);
        assert_eq!((counts, stored.len()), ([[1, 1, 1], [0, 1, 1], [0, 0, 1], [0, 0, 1]], 1));
        assert_eq!((save(&mut stored, &empty, KEY_ID, 130).0, stored), ([0; 3], Rows::new()));
    }

    #[test]
    fn rows_of_another_key_are_neither_counted_nor_overwritten() {
        let mut stored = Rows::new();
        save(&mut stored, &seen(&[(100, &[1, 2])]), 8, 100);
        assert_eq!(save(&mut stored, &seen(&[(100, &[3])]), KEY_ID, 100), ([1, 1, 1], vec![Expect::Absent]));
        assert_eq!(stored.len(), 2);
    }

    #[test]
    fn saving_keeps_only_yesterday_and_today() {
        let days = |seen: &Seen| seen.0.keys().copied().collect::<Vec<_>>();
        let mut seen = seen(&[(60, &[1]), (90, &[1]), (99, &[1]), (100, &[1])]);
        seen.drop_expired(100);
        assert_eq!(days(&seen), [90, 99, 100]);
        seen.drop_saved(100);
        assert_eq!(days(&seen), [99, 100]);
    }
}
