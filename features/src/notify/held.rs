//! Pure. The pushes that wait for an active user to leave, and when to look at each user again.
//!
//! Invariant: a message stays here until its push has started or is no longer needed, and the room's stored cursor stays before it.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use schema::content::Thread;
use schema::{RoomId, UserId};

use super::decide::Subject;
use super::plan::HOLD_MS;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldMessage {
    pub room: RoomId,
    pub seq: u64,
    pub at: u64,
    /// The room's read marker does not cover it.
    pub is_thread_only: bool,
}

impl HeldMessage {
    pub fn new(room: RoomId, seq: u64, at: u64, thread: Option<Thread>) -> Self {
        Self { room, seq, at, is_thread_only: thread.is_some_and(|thread| !thread.broadcast) }
    }

    pub fn of(subject: &Subject) -> Self {
        Self::new(subject.room, subject.seq, subject.at, subject.thread)
    }
}

#[derive(Default)]
struct Recipient {
    messages: BTreeMap<(RoomId, u64), HeldMessage>,
    /// `None` while the user is being checked.
    due: Option<u64>,
}

pub struct Held {
    users: HashMap<UserId, Recipient>,
    rooms: HashMap<RoomId, BTreeSet<(u64, UserId)>>,
    timers: BTreeSet<(u64, UserId)>,
    pushes: usize,
    pushes_max: usize,
    rooms_max: usize,
}

impl Held {
    pub fn new(pushes_max: usize, rooms_max: usize) -> Self {
        Self { users: HashMap::new(), rooms: HashMap::new(), timers: BTreeSet::new(), pushes: 0, pushes_max, rooms_max }
    }

    /// `first_check` applies if the user has no check scheduled. Returns false if a limit is reached.
    pub fn add(&mut self, user: UserId, message: HeldMessage, first_check: u64) -> bool {
        if self.pushes >= self.pushes_max || (self.rooms.len() >= self.rooms_max && !self.rooms.contains_key(&message.room)) {
            return false;
        }
        self.pushes += usize::from(self.rooms.entry(message.room).or_default().insert((message.seq, user)));
        let recipient = self.users.entry(user).or_default();
        recipient.messages.insert((message.room, message.seq), message);
        if recipient.due.is_none() {
            self.check_at(user, first_check);
        }
        true
    }

    /// Schedules a check, unless the user has an earlier one or no held push. Returns whether it did.
    pub fn check_at(&mut self, user: UserId, time: u64) -> bool {
        let Some(recipient) = self.users.get_mut(&user).filter(|recipient| recipient.due.is_none_or(|due| time < due)) else {
            return false;
        };
        if let Some(later) = recipient.due.replace(time) {
            self.timers.remove(&(later, user));
        }
        self.timers.insert((time, user))
    }

    pub fn next_due(&self) -> Option<u64> {
        self.timers.first().map(|(due, _)| *due)
    }

    /// The caller must schedule the user's next check.
    pub fn take_due(&mut self, now: u64) -> Option<UserId> {
        self.next_due().filter(|due| *due <= now)?;
        let (_, user) = self.timers.pop_first()?;
        self.users.get_mut(&user)?.due = None;
        Some(user)
    }

    pub fn users(&self) -> Vec<UserId> {
        self.users.keys().copied().collect()
    }

    /// Sorted by room and seq.
    pub fn messages(&self, user: UserId) -> Vec<HeldMessage> {
        self.users.get(&user).map(|recipient| recipient.messages.values().copied().collect()).unwrap_or_default()
    }

    /// Drops the pushes whose hold had ended by a time at which the user was still active.
    pub fn expire(&mut self, user: UserId, last_active: u64) {
        for message in self.messages(user) {
            if message.at + HOLD_MS <= last_active {
                self.remove(user, message.room, message.seq);
            }
        }
    }

    pub fn remove(&mut self, user: UserId, room: RoomId, seq: u64) {
        let Some(pushes) = self.rooms.get_mut(&room) else { return };
        self.pushes -= usize::from(pushes.remove(&(seq, user)));
        if pushes.is_empty() {
            self.rooms.remove(&room);
        }
        let Some(recipient) = self.users.get_mut(&user) else { return };
        recipient.messages.remove(&(room, seq));
        if recipient.messages.is_empty() {
            if let Some(due) = recipient.due {
                self.timers.remove(&(due, user));
            }
            self.users.remove(&user);
        }
    }

    pub(crate) fn remove_rooms(&mut self, rooms: &HashSet<RoomId>) {
        for &room in rooms {
            for (seq, user) in self.rooms.get(&room).cloned().unwrap_or_default() {
                self.remove(user, room, seq);
            }
        }
    }

    /// Each room's first held message.
    pub(crate) fn first_seqs(&self) -> HashMap<RoomId, u64> {
        self.rooms.iter().filter_map(|(room, pushes)| Some((*room, pushes.first()?.0))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANN: UserId = UserId::from_bytes([1; 16]);
    const BOB: UserId = UserId::from_bytes([2; 16]);
    const ROOM: RoomId = RoomId::from_bytes([3; 16]);

    fn message(seq: u64) -> HeldMessage {
        HeldMessage { room: ROOM, seq, at: seq * 1_000, is_thread_only: false }
    }

    #[test]
    fn the_cursor_waits_until_every_user_has_stayed_through_the_hold() {
        let mut held = Held::new(10, 10);
        for (user, seq) in [(ANN, 2), (BOB, 2), (ANN, 3), (ANN, 3)] {
            assert!(held.add(user, message(seq), 5));
        }
        held.expire(ANN, 2_000 + HOLD_MS);
        held.expire(BOB, 1_999 + HOLD_MS);
        assert_eq!((held.messages(ANN), held.first_seqs()[&ROOM]), (vec![message(3)], 2));
        held.expire(BOB, 2_000 + HOLD_MS);
        assert_eq!(held.first_seqs()[&ROOM], 3);
        held.remove_rooms(&HashSet::from([ROOM]));
        assert!(held.users.is_empty() && held.rooms.is_empty() && held.timers.is_empty() && held.pushes == 0);
    }

    #[test]
    fn a_user_has_one_timer_and_a_change_during_a_check_causes_another() {
        let mut held = Held::new(10, 10);
        held.add(ANN, message(2), 5);
        held.add(ANN, message(3), 1);
        assert_eq!([4, 5, 5].map(|now| held.take_due(now)), [None, Some(ANN), None]);
        assert_eq!([(ANN, 0), (ANN, 90), (BOB, 0)].map(|(user, time)| held.check_at(user, time)), [true, false, false]);
        assert_eq!([6, 100].map(|now| held.take_due(now)), [Some(ANN), None]);
    }

    #[test]
    fn pushes_and_rooms_are_limited() {
        let mut held = Held::new(2, 1);
        let elsewhere = HeldMessage { room: RoomId::default(), ..message(2) };
        assert_eq!([message(2), elsewhere, message(3), message(4)].map(|message| held.add(ANN, message, 0)), [true, false, true, false]);
    }
}
