//! Pure. Maps an I/O worker's connections to rooms, at 12 bytes per subscription whatever the number of rooms or members.
//!
//! A room holds its members' slab indices. For each of its rooms, a connection holds the room's worker-local number and its own position in
//! the member list, so that leaving needs no scan of the members.

use schema::RoomId;
use schema::hash::FastMap;

use super::quiet::EventRate;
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
        // A closing connection leaves its rooms from last to first.
        let index = self.as_slice().iter().rposition(|subscription| subscription.room == room)?;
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

/// A connection in a room's list: its slab index, and flags in the top bits, so that a fan-out needs no further lookup.
#[derive(Clone, Copy, Debug)]
pub struct Subscriber(u32);

impl Subscriber {
    /// Invariant: at least one of `MEMBER` and `VIEWER` is set.
    pub const MEMBER: u32 = 1 << 31;
    pub(crate) const VIEWER: u32 = 1 << 30;
    /// The viewer presented a viewer token.
    pub const TOKEN: u32 = 1 << 29;
    /// The connection has sent `show`.
    pub(crate) const FOCUSED: u32 = 1 << 28;
    /// Its last `show` listed this room.
    pub(crate) const SHOWN: u32 = 1 << 27;

    pub fn index(self) -> u32 {
        self.0 & (Self::SHOWN - 1)
    }
    /// Whether any of the flags is set.
    pub fn has(self, flags: u32) -> bool {
        self.0 & flags != 0
    }
    pub fn set(&mut self, flags: u32, is_set: bool) {
        self.0 = if is_set { self.0 | flags } else { self.0 & !flags };
    }
}

#[derive(Debug)]
pub struct Room {
    pub id: RoomId,
    /// This worker's connections that subscribe to the room.
    pub members: Vec<Subscriber>,
    /// The last seq delivered, or 0 if there was none.
    pub head: u64,
    /// Measured only while the worker holds writes back.
    pub event_rate: EventRate,
}

#[derive(Debug, Default)]
pub struct Rooms {
    numbers: FastMap<RoomId, u32>,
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

    /// Adds the connection to the room, without flags, and returns the room's number. The connection must not be in the room.
    pub fn join(&mut self, slab: &mut Slab, index: u32, id: RoomId) -> u32 {
        let room = self.number(id).unwrap_or_else(|| self.add(id));
        let members = &mut self.rooms[room as usize].members;
        slab.at(index).subscriptions.push(Subscription { room, position: members.len() as u32 });
        grow(members);
        members.push(Subscriber(index));
        room
    }

    /// The connection's entry in the room, if it subscribes to it.
    pub fn find(&mut self, slab: &mut Slab, index: u32, room: u32) -> Option<&mut Subscriber> {
        let subscriptions = slab.at(index).subscriptions.as_slice();
        let members = &mut self.rooms[room as usize].members;
        // Searches the shorter list, so that connecting with many rooms does not take quadratic time.
        let position = if members.len() < subscriptions.len() {
            members.iter().position(|member| member.index() == index)?
        } else {
            subscriptions.iter().find(|subscription| subscription.room == room)?.position as usize
        };
        Some(&mut members[position])
    }
    pub fn subscriber(&mut self, subscription: Subscription) -> &mut Subscriber {
        &mut self.rooms[subscription.room as usize].members[subscription.position as usize]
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
            let subscriptions = slab.at(moved.index()).subscriptions.as_mut_slice();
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
    pub(crate) fn reset_heads(&mut self) {
        self.rooms.iter_mut().for_each(|room| room.head = 0);
    }

    fn add(&mut self, id: RoomId) -> u32 {
        let room = Room { id, members: Vec::new(), head: 0, event_rate: EventRate::default() };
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
fn should_shrink(members: &Vec<Subscriber>) -> bool {
    members.capacity() > 64 && members.len() * 4 < members.capacity()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subscription_takes_twelve_bytes() {
        assert_eq!(size_of::<Subscription>() + size_of::<Subscriber>(), 12);
        assert_eq!(size_of::<Subscriptions>(), 16);
    }
}
