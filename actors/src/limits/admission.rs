//! Limits pending requests per room, slot and node. A request that gets no permit is rejected as `busy` before it reaches its room.
//!
//! The permit travels with the request's reply handle and is released when that responds or is dropped, whatever happens to the room or
//! slot. Admission does not inspect requests.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use schema::error::RequestError;
use schema::hash::FastMap;
use schema::{ErrorCode, RoomId, SlotId};

#[derive(Clone, Copy, Debug)]
pub struct AdmissionLimits {
    pub room_requests_max: usize,
    pub room_bytes_max: usize,
    pub slot_bytes_max: usize,
    pub node_bytes_max: usize,
}

/// The limit that was reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueueFull {
    Room,
    Slot,
    Node,
}

impl From<QueueFull> for RequestError {
    fn from(full: QueueFull) -> Self {
        let message = match full {
            QueueFull::Room => ErrorCode::Busy.sentence(),
            QueueFull::Slot => "slot queue is full; retry later",
            QueueFull::Node => "node queue is full; retry later",
        };
        Self::new(ErrorCode::Busy, message)
    }
}

#[derive(Debug)]
pub struct Admission {
    limits: AdmissionLimits,
    rooms: RoomGates,
    slots: Vec<Arc<Gate>>,
    node: Arc<Gate>,
}

/// One request's share of the room, slot and node limits.
#[derive(Debug)]
pub struct Permit {
    _room: GatePermit,
    _slot: GatePermit,
    _node: GatePermit,
}

impl Admission {
    pub fn new(limits: AdmissionLimits, slots: u16) -> Self {
        Self { limits, rooms: RoomGates::default(), slots: (0..slots).map(|_| Arc::default()).collect(), node: Arc::default() }
    }

    pub fn try_acquire(&self, room: RoomId, slot: SlotId, bytes: usize) -> Result<Permit, QueueFull> {
        self.try_acquire_up_to(self.limits, room, slot, bytes)
    }

    /// Like `try_acquire`, but leaves the last quarter of the room's queue to other requests.
    pub(crate) fn try_acquire_spare(&self, room: RoomId, slot: SlotId, bytes: usize) -> Result<Permit, QueueFull> {
        let room_requests_max = self.limits.room_requests_max - self.limits.room_requests_max / 4;
        let room_bytes_max = self.limits.room_bytes_max - self.limits.room_bytes_max / 4;
        self.try_acquire_up_to(AdmissionLimits { room_requests_max, room_bytes_max, ..self.limits }, room, slot, bytes)
    }

    fn try_acquire_up_to(&self, limits: AdmissionLimits, room: RoomId, slot: SlotId, bytes: usize) -> Result<Permit, QueueFull> {
        let AdmissionLimits { room_requests_max, room_bytes_max, slot_bytes_max, node_bytes_max } = limits;
        Ok(Permit {
            _room: self.rooms.gate(room).try_acquire(bytes, room_requests_max, room_bytes_max).ok_or(QueueFull::Room)?,
            _slot: self.slots[usize::from(slot.0)].try_acquire(bytes, usize::MAX, slot_bytes_max).ok_or(QueueFull::Slot)?,
            _node: self.node.try_acquire(bytes, usize::MAX, node_bytes_max).ok_or(QueueFull::Node)?,
        })
    }

    pub(crate) fn node_bytes(&self) -> usize {
        self.node.bytes.load(Ordering::Relaxed)
    }
    pub(crate) fn largest_slot_bytes(&self) -> usize {
        self.slots.iter().map(|slot| slot.bytes.load(Ordering::Relaxed)).max().unwrap_or(0)
    }
}

/// Counts the pending requests of one room, one slot or the node.
#[derive(Debug, Default)]
struct Gate {
    requests: AtomicUsize,
    bytes: AtomicUsize,
}

/// One request's share of a gate, released on drop.
#[derive(Debug)]
struct GatePermit {
    gate: Arc<Gate>,
    bytes: usize,
}

impl Gate {
    /// Admits exactly the requests that fit, and never exceeds a limit.
    fn try_acquire(self: &Arc<Self>, bytes: usize, requests_max: usize, bytes_max: usize) -> Option<GatePermit> {
        try_add(&self.requests, 1, requests_max)?;
        if try_add(&self.bytes, bytes, bytes_max).is_none() {
            self.requests.fetch_sub(1, Ordering::Relaxed);
            return None;
        }
        Some(GatePermit { gate: self.clone(), bytes })
    }
}

fn try_add(count: &AtomicUsize, by: usize, max: usize) -> Option<()> {
    let raised = count.try_update(Ordering::Relaxed, Ordering::Relaxed, |current| current.checked_add(by).filter(|next| *next <= max));
    raised.ok().map(drop)
}

impl Drop for GatePermit {
    fn drop(&mut self) {
        self.gate.requests.fetch_sub(1, Ordering::Relaxed);
        self.gate.bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// The gates of the rooms that have pending requests.
#[derive(Debug)]
struct RoomGates(Vec<Mutex<FastMap<RoomId, Weak<Gate>>>>);

impl Default for RoomGates {
    fn default() -> Self {
        Self((0..SHARDS).map(|_| Mutex::default()).collect())
    }
}

const SHARDS: usize = 64;

impl RoomGates {
    fn gate(&self, room: RoomId) -> Arc<Gate> {
        let id = room.as_bytes();
        let mut shard = self.0[(usize::from(id[15]) ^ usize::from(id[7])) % SHARDS].lock();
        if let Some(gate) = shard.get(&room).and_then(Weak::upgrade) {
            return gate;
        }
        if shard.len() >= shard.capacity() {
            shard.retain(|_, gate| gate.strong_count() > 0);
        }
        let gate = Arc::new(Gate::default());
        shard.insert(room, Arc::downgrade(&gate));
        gate
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: AdmissionLimits = AdmissionLimits { room_requests_max: 4, room_bytes_max: 100, slot_bytes_max: 150, node_bytes_max: 200 };

    fn room(n: u8) -> RoomId {
        RoomId::from_bytes([n; 16])
    }

    #[test]
    fn each_limit_is_exact_and_reported() {
        let admission = Admission::new(LIMITS, 2);
        let acquire = |n, slot, bytes| admission.try_acquire(room(n), SlotId(slot), bytes);
        let _full_room = acquire(1, 0, 100).unwrap();
        assert_eq!(acquire(1, 0, 1).unwrap_err(), QueueFull::Room);
        let _full_slot = acquire(2, 0, 50).unwrap();
        assert_eq!(acquire(3, 0, 1).unwrap_err(), QueueFull::Slot);
        let _full_node = acquire(4, 1, 50).unwrap();
        assert_eq!(acquire(5, 1, 1).unwrap_err(), QueueFull::Node);
        assert_eq!((admission.largest_slot_bytes(), admission.node_bytes()), (150, 200), "rejected requests hold no permits");
    }

    #[test]
    fn room_limits_its_request_count_regardless_of_size() {
        let admission = Admission::new(LIMITS, 1);
        let mut held: Vec<Permit> = (0..4).map(|_| admission.try_acquire(room(1), SlotId(0), 1).unwrap()).collect();
        assert_eq!(admission.try_acquire(room(1), SlotId(0), 1).unwrap_err(), QueueFull::Room);
        held.pop();
        held.push(admission.try_acquire(room(1), SlotId(0), 1).unwrap());
        drop(held);
        assert_eq!((admission.largest_slot_bytes(), admission.node_bytes()), (0, 0));
    }

    #[test]
    fn spare_permits_leave_a_quarter_of_the_rooms_queue() {
        for (bytes, spare) in [(1, 3), (35, 2)] {
            let admission = Admission::new(LIMITS, 1);
            let held: Vec<Permit> = std::iter::from_fn(|| admission.try_acquire_spare(room(1), SlotId(0), bytes).ok()).collect();
            assert_eq!(held.len(), spare);
            assert!(admission.try_acquire(room(1), SlotId(0), 25).is_ok());
        }
    }

    #[test]
    fn concurrent_requests_never_exceed_a_limit_or_leak_permits() {
        let admission = Admission::new(AdmissionLimits { room_requests_max: usize::MAX, ..LIMITS }, 2);
        std::thread::scope(|threads| {
            for n in 0..4 {
                let admission = &admission;
                threads.spawn(move || {
                    for iteration in 0..10_000 {
                        let permit = admission.try_acquire(room(n), SlotId(iteration % 2), 30);
                        assert!(admission.node_bytes() <= 200 && admission.largest_slot_bytes() <= 150);
                        drop(permit);
                    }
                });
            }
        });
        assert_eq!((admission.largest_slot_bytes(), admission.node_bytes()), (0, 0));
    }
}
