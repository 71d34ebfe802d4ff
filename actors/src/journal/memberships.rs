//! Indexes the membership changes in the node's tails by user, as room lists may lack them, and tracks which slots are covered.

use std::collections::HashMap;

use schema::{Event, EventBody, Role, RoomId, SlotId, UserId};
use store::locks::NodeMutex;

/// The room, the new role (`None` after a removal) and the event's seq.
pub type MembershipChange = (RoomId, Option<Role>, u64);

/// Maximum users that this node lists to its peers as having unprojected changes. With more, it sends no list.
pub(crate) const LISTED_USERS_MAX: usize = 1_024;

#[derive(Debug, Default)]
pub struct Memberships(NodeMutex<Index>);

#[derive(Debug, Default)]
struct Index {
    changes: HashMap<UserId, Vec<MembershipChange>>,
    /// The slots whose whole tail is in `changes`.
    served: SlotSet,
}

/// A set of slots: a bit for each, the lowest slot in the lowest bit of the first word.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SlotSet(pub Vec<u64>);

impl SlotSet {
    fn position(slot: SlotId) -> (usize, u64) {
        (usize::from(slot.0 / 64), 1 << (slot.0 % 64))
    }
    pub fn contains(&self, slot: SlotId) -> bool {
        let (word, bit) = Self::position(slot);
        self.0.get(word).is_some_and(|bits| bits & bit != 0)
    }
    pub(crate) fn is_empty(&self) -> bool {
        self.0.iter().all(|bits| *bits == 0)
    }
    pub(crate) fn intersects(&self, other: &Self) -> bool {
        self.0.iter().zip(&other.0).any(|(bits, other_bits)| bits & other_bits != 0)
    }
    pub(crate) fn remove_all(&mut self, other: &Self) {
        self.0.iter_mut().zip(&other.0).for_each(|(bits, other_bits)| *bits &= !other_bits);
    }
    pub(crate) fn set(&mut self, slot: SlotId, is_present: bool) {
        let (word, bit) = Self::position(slot);
        if self.0.len() <= word {
            self.0.resize(word + 1, 0);
        }
        self.0[word] = if is_present { self.0[word] | bit } else { self.0[word] & !bit };
    }
}

impl Index {
    fn for_users(&self, users: impl IntoIterator<Item = UserId>) -> (Vec<Vec<MembershipChange>>, SlotSet) {
        let changes_of = |user| self.changes.get(&user).cloned().unwrap_or_default();
        (users.into_iter().map(changes_of).collect(), self.served.clone())
    }
}

impl Memberships {
    /// Returns each user's changes, in the order given, and the slots covered.
    pub(crate) fn for_users(&self, users: impl IntoIterator<Item = UserId>) -> (Vec<Vec<MembershipChange>>, SlotSet) {
        self.0.lock().for_users(users)
    }
    /// Like `for_users`, and also lists all users who have changes, unless there are more than `LISTED_USERS_MAX`.
    pub(crate) fn for_users_with_listing(
        &self,
        users: impl IntoIterator<Item = UserId>,
    ) -> (Vec<Vec<MembershipChange>>, SlotSet, Option<Vec<UserId>>) {
        let index = self.0.lock();
        let (changes, served) = index.for_users(users);
        let listed = (index.changes.len() <= LISTED_USERS_MAX).then(|| index.changes.keys().copied().collect());
        (changes, served, listed)
    }
    pub fn matching(&self, filter: impl Fn(UserId) -> bool) -> Vec<(UserId, MembershipChange)> {
        let index = self.0.lock();
        let matches = index.changes.iter().filter(|(user, _)| filter(**user));
        matches.flat_map(|(user, changes)| changes.iter().map(|change| (*user, *change))).collect()
    }

    /// Must be called after the slot's whole tail has been added.
    pub(super) fn mark_served(&self, slot: SlotId) {
        self.0.lock().served.set(slot, true);
    }
    /// Must be called before any of the slot's unprojected changes are removed.
    pub(super) fn mark_unserved(&self, slot: SlotId) {
        self.0.lock().served.set(slot, false);
    }
    pub(super) fn add(&self, event: &Event) {
        for_each_change(event, |user, change| self.0.lock().changes.entry(user).or_default().push(change));
    }
    pub(super) fn remove(&self, event: &Event) {
        for_each_change(event, |user, change| {
            let users = &mut self.0.lock().changes;
            if let Some(changes) = users.get_mut(&user) {
                changes.retain(|other| *other != change);
                if changes.is_empty() {
                    users.remove(&user);
                }
            }
        });
    }
}

/// Calls `visit` for each user whose membership the event changes.
pub fn for_each_change(event: &Event, mut visit: impl FnMut(UserId, MembershipChange)) {
    match &event.body {
        EventBody::Created { members, .. } => members.iter().for_each(|m| visit(m.user, (event.room, Some(m.role), event.seq))),
        EventBody::Member { user, role, .. } => visit(*user, (event.room, *role, event.seq)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slot_set_contains_inserted_slots_until_they_are_removed() {
        let mut slots = SlotSet::default();
        [3, 64, 255].into_iter().for_each(|slot| slots.set(SlotId(slot), true));
        slots.set(SlotId(64), false);
        assert!((0..300).filter(|slot| slots.contains(SlotId(*slot))).eq([3, 255]));
    }
}
