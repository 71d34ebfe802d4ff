//! Pure. Tracks which of a room's posts are in flight and which have reached every member.

pub const IN_FLIGHT_MAX: usize = 64;

#[derive(Debug)]
pub struct Room {
    members: usize,
    pub posted: u64,
    /// Every member has received the posts up to this number.
    pub completed: u64,
    /// Deliveries of each post in flight, indexed by post number modulo `IN_FLIGHT_MAX`.
    delivery_counts: [usize; IN_FLIGHT_MAX],
}

impl Room {
    pub fn new(members: usize) -> Self {
        Self { members, posted: 0, completed: 0, delivery_counts: [0; IN_FLIGHT_MAX] }
    }

    pub fn in_flight(&self) -> usize {
        (self.posted - self.completed) as usize
    }

    /// Returns `false` if the post was never sent or has already reached every member.
    #[must_use]
    pub fn record_delivery(&mut self, number: u64) -> bool {
        if number <= self.completed || number > self.posted {
            return false;
        }
        self.delivery_counts[number as usize % IN_FLIGHT_MAX] += 1;
        while self.completed < self.posted && self.delivery_counts[(self.completed + 1) as usize % IN_FLIGHT_MAX] == self.members {
            self.completed += 1;
            self.delivery_counts[self.completed as usize % IN_FLIGHT_MAX] = 0;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MEMBERS: usize = 100;

    #[test]
    fn post_completes_only_when_every_member_has_received_it() {
        let mut room = Room { posted: 2, ..Room::new(MEMBERS) };
        for _ in 0..MEMBERS {
            assert!(room.record_delivery(2));
        }
        assert_eq!((room.completed, room.in_flight()), (0, 2));
        for _ in 1..MEMBERS {
            assert!(room.record_delivery(1));
        }
        assert_eq!(room.completed, 0);
        assert!(room.record_delivery(1));
        assert_eq!((room.completed, room.in_flight()), (2, 0));
    }

    #[test]
    fn unsent_or_completed_posts_are_rejected() {
        let mut room = Room { posted: 1, ..Room::new(MEMBERS) };
        assert!(!room.record_delivery(2));
        assert!(!room.record_delivery(0));
        (0..MEMBERS).for_each(|_| assert!(room.record_delivery(1)));
        assert!(!room.record_delivery(1));
    }
}
