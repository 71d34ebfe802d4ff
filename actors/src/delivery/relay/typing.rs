//! Pure. Tracks the users who are typing in each room.

use schema::hash::FastMap;
use schema::server::Typing as TypingEvent;
use schema::{RoomId, ServerEvent, UserId};

use super::TickEvents;

/// A typing notice expires after this long.
pub(crate) const TYPING_MS: u64 = 5_000;
/// Ongoing typing is rebroadcast at this interval. Clients expire it otherwise, because the stop event may be lost.
const REPEAT_INTERVAL_MS: u64 = 3_000;
const NAMES_MAX: usize = 3;
/// Maximum typists counted per room. More would make no visible difference.
const TYPISTS_MAX: usize = 20_000;

#[derive(Default)]
pub struct Typing(FastMap<RoomId, Typists>);

#[derive(Default)]
struct Typists {
    /// Each typist's start order and expiry time, in milliseconds of node uptime.
    until: FastMap<UserId, (u64, u64)>,
    last_order: u64,
    changed: bool,
    sent_ms: u64,
}

impl Typists {
    fn is_due(&self, now_ms: u64) -> bool {
        self.changed || (!self.until.is_empty() && now_ms.saturating_sub(self.sent_ms) >= REPEAT_INTERVAL_MS)
    }
    /// Returns up to `NAMES_MAX` typists, in start order.
    fn earliest(&self) -> Vec<UserId> {
        let mut first: Vec<(u64, UserId)> = Vec::with_capacity(NAMES_MAX + 1);
        for (user, (order, _)) in &self.until {
            let index = first.partition_point(|(other, _)| other < order);
            first.insert(index, (*order, *user));
            first.truncate(NAMES_MAX);
        }
        first.into_iter().map(|(_, user)| user).collect()
    }
}

impl Typing {
    pub fn record(&mut self, room: RoomId, user: UserId, on: bool, now_ms: u64) {
        let typists = self.0.entry(room).or_default();
        if !on {
            typists.changed |= typists.until.remove(&user).is_some();
        } else if let Some((_, until)) = typists.until.get_mut(&user) {
            *until = now_ms + TYPING_MS;
        } else if typists.until.len() < TYPISTS_MAX {
            typists.last_order += 1;
            typists.until.insert(user, (typists.last_order, now_ms + TYPING_MS));
            typists.changed = true;
        }
    }
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
    pub(crate) fn release_rooms(&mut self, is_released: &impl Fn(RoomId) -> bool) {
        self.0.retain(|room, _| !is_released(*room));
    }
    pub fn expire(&mut self, now_ms: u64) {
        for typists in self.0.values_mut() {
            let before = typists.until.len();
            typists.until.retain(|_, (_, until)| *until > now_ms);
            typists.changed |= typists.until.len() != before;
        }
    }

    pub(crate) fn collect_due(&mut self, now_ms: u64, events: &mut TickEvents) {
        for (room, typists) in &mut self.0 {
            if typists.is_due(now_ms) && !events.contains_key(room) {
                (typists.changed, typists.sent_ms) = (false, now_ms);
                let users = typists.earliest();
                let count = typists.until.len() as u32;
                events.insert(*room, ServerEvent::Typing(TypingEvent { room: *room, users, count }));
            }
        }
        self.0.retain(|_, typists| typists.changed || !typists.until.is_empty());
    }
}
