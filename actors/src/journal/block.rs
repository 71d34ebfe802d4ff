//! Pure. The events that wait for a slot's next append, in order.

use std::collections::VecDeque;
use std::sync::Arc;

use schema::{Event, RoomId, UserId};

#[derive(Debug, Default)]
pub(crate) struct OpenBlock {
    events: VecDeque<Arc<Event>>,
    bytes: usize,
}

impl OpenBlock {
    pub fn push(&mut self, event: Arc<Event>) {
        self.bytes += weight(&event);
        self.events.push_back(event);
    }
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }
    pub fn fills(&self, events_max: usize, bytes_max: usize) -> bool {
        self.events.len() >= events_max || self.bytes >= bytes_max
    }
    pub fn is_all_by(&self, user: UserId) -> bool {
        self.events.iter().all(|event| event.user == user)
    }
    /// Removes the longest prefix within both limits, but at least one event. Returns it with its weight.
    pub fn take(&mut self, events_max: usize, bytes_max: usize) -> (Vec<Arc<Event>>, usize) {
        let mut taken = Vec::with_capacity(self.events.len().min(events_max));
        let mut bytes = 0;
        while let Some(event) = self.events.front()
            && taken.len() < events_max
            && (taken.is_empty() || bytes + weight(event) <= bytes_max)
        {
            bytes += weight(event);
            taken.extend(self.events.pop_front());
        }
        self.bytes -= bytes;
        (taken, bytes)
    }
    pub fn remove_room(&mut self, room: RoomId) {
        self.events.retain(|event| event.room != room);
        self.bytes = self.events.iter().map(|event| weight(event)).sum();
    }
}

/// An upper bound of an event's bytes in a block.
pub fn weight(event: &Event) -> usize {
    event.size_bound()
}
