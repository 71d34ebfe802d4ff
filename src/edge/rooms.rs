//! Pure. Maps an I/O worker's connections to rooms, at 12 bytes per subscription whatever the number of rooms or members.
//!
//! A room holds its members' slab indices. For each of its rooms, a connection holds the room's worker-local number and its own position in
//! the member list, so that leaving needs no scan of the members.

use std::collections::HashMap;

use schema::RoomId;

use super::slab::{Slab, grow};

/// One connection's rooms.
#[derive(Debug, Default)]
pub enum Subscriptions {
    #[default]
    None,
    One(Subscription),
    /// Invariant: two or more. Boxed to keep the slab entry small.
    #[allow(clippy::box_collection)]
    Many(Box<Vec<Subscription>>),
}

#[derive(Clone, Copy, Debug)]
pub struct Subscription {
    pub room: u32,
    position: u32,
}

impl Subscriptions {
    pub fn as_slice(&self) -> &[Subscription] {
        match self {
            Self::None => &[],
            Self::One(subscription) => std::slice::from_ref(subscription),
            Self::Many(subscriptions) => subscriptions,
        }
    }
    fn as_mut_slice(&mut self) -> &mut [Subscription] {
        match self {
            Self::None => &mut [],
            Self::One(subscription) => std::slice::from_mut(subscription),
            Self::Many(subscriptions) => subscriptions,
        }
    }
    fn push(&mut self, subscription: Subscription) {
        match self {
            Self::None => *self = Self::One(subscription),
            Self::One(first) => *self = Self::Many(Box::new(vec![*first, subscription])),
            Self::Many(subscriptions) => {
                grow(subscriptions);
                subscriptions.push(subscription);
            }
        }
    }
    pub fn shrink_to_fit(&mut self) {
        if let Self::Many(subscriptions) = self {
            subscriptions.shrink_to_fit();
        }
    }
    fn remove(&mut self, room: u32) -> Option<Subscription> {
        let index = self.as_slice().iter().position(|subscription| subscription.room == room)?;
        let subscription = self.as_slice()[index];
        match self {
            Self::Many(subscriptions) if subscriptions.len() > 2 => {
                subscriptions.swap_remove(index);
            }
            Self::Many(subscriptions) => *self = Self::One(subscriptions[1 - index]),
            _ => *self = Self::None,
        }
        Some(subscription)
    }
}

#[derive(Debug)]
pub struct Room {
    pub id: RoomId,
    /// The slab indices of this worker's connections that subscribe to the room.
    pub members: Vec<u32>,
    /// The last seq delivered, or 0 if there was none.
    pub head: u64,
}

#[derive(Debug, Default)]
pub struct Rooms {
    numbers: HashMap<RoomId, u32>,
    rooms: Vec<Room>,
    free: Vec<u32>,
}

impl Rooms {
    pub fn number(&self, id: RoomId) -> Option<u32> {
        self.numbers.get(&id).copied()
    }
    pub fn at(&mut self, room: u32) -> &mut Room {
        &mut self.rooms[room as usize]
    }
    pub fn id(&self, room: u32) -> RoomId {
        self.rooms[room as usize].id
    }
    pub fn count(&self) -> usize {
        self.numbers.len()
    }

    /// Returns false if the connection was already in the room.
    pub fn join(&mut self, slab: &mut Slab, index: u32, id: RoomId) -> bool {
        let room = self.number(id).unwrap_or_else(|| self.add(id));
        let subscriptions = &mut slab.at(index).subscriptions;
        if subscriptions.as_slice().iter().any(|subscription| subscription.room == room) {
            return false;
        }
        let members = &mut self.rooms[room as usize].members;
        subscriptions.push(Subscription { room, position: members.len() as u32 });
        grow(members);
        members.push(index);
        true
    }

    /// Returns the room's ID, or `None` if the connection was not in it.
    ///
    /// Invariant: no iteration over the room's members is in progress, because the last member moves to the freed position.
    pub fn leave(&mut self, slab: &mut Slab, index: u32, room: u32) -> Option<RoomId> {
        let entry = slab.at(index);
        let subscription = entry.subscriptions.remove(room)?;
        let id = self.rooms[room as usize].id;
        if let Some(outbox) = &mut entry.outbox {
            outbox.leave_room(room);
        }
        let members = &mut self.rooms[room as usize].members;
        members.swap_remove(subscription.position as usize);
        if let Some(&moved) = members.get(subscription.position as usize) {
            let subscriptions = slab.at(moved).subscriptions.as_mut_slice();
            let swapped = subscriptions.iter_mut().find(|it| it.room == room).expect("every member has a subscription");
            swapped.position = subscription.position;
        }
        if self.rooms[room as usize].members.is_empty() {
            self.remove(room);
        } else if should_shrink(&self.rooms[room as usize].members) {
            self.rooms[room as usize].members.shrink_to_fit();
        }
        Some(id)
    }

    /// Called after an unknown number of events were dropped, so that each room's next event is not checked for a gap.
    pub fn reset_heads(&mut self) {
        self.rooms.iter_mut().for_each(|room| room.head = 0);
    }

    /// Removes the connection from one of its rooms. Returns `None` when none is left.
    pub fn leave_next(&mut self, slab: &mut Slab, index: u32) -> Option<RoomId> {
        let subscription = slab.at(index).subscriptions.as_slice().last().copied()?;
        self.leave(slab, index, subscription.room)
    }

    fn add(&mut self, id: RoomId) -> u32 {
        let room = Room { id, members: Vec::new(), head: 0 };
        let number = match self.free.pop() {
            Some(number) => {
                self.rooms[number as usize] = room;
                number
            }
            None => {
                self.rooms.push(room);
                self.rooms.len() as u32 - 1
            }
        };
        self.numbers.insert(id, number);
        number
    }

    fn remove(&mut self, room: u32) {
        let entry = &mut self.rooms[room as usize];
        entry.members = Vec::new();
        self.numbers.remove(&entry.id);
        self.free.push(room);
    }
}

/// A room that was once large must not keep its capacity.
fn should_shrink(members: &Vec<u32>) -> bool {
    members.capacity() > 64 && members.len() * 4 < members.capacity()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subscription_takes_twelve_bytes() {
        assert_eq!(size_of::<Subscription>() + size_of::<u32>(), 12);
        assert_eq!(size_of::<Subscriptions>(), 16);
    }
}
