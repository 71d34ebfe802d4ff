//! Keeps a user's signals and typing notices in order while the permission check of an earlier one waits for the store.

use std::collections::VecDeque;

use schema::hash::FastMap;
use schema::server::Signal;
use schema::{ConnectionId, RoomId, UserId};
use store::locks::Sharded;

/// Per user and room. It holds a burst at the default rate limit.
const WAITING_MAX: usize = 64;

pub(super) enum Ephemeral {
    Typing { on: bool },
    Signal { signal: Signal, from: ConnectionId },
}

pub(super) enum Turn {
    /// The caller must handle this one, and then those from [`SignalQueues::next`] until there is none.
    Now(Ephemeral),
    Queued,
    QueueFull(Ephemeral),
}

/// Invariant: a user and room have an entry exactly while one of their signals is being handled.
#[derive(Default)]
pub(super) struct SignalQueues(Sharded<FastMap<(RoomId, UserId), VecDeque<Ephemeral>>>);

impl SignalQueues {
    pub fn push(&self, room: RoomId, user: UserId, ephemeral: Ephemeral) -> Turn {
        let mut shard = self.0.lock(user.as_bytes());
        match shard.get_mut(&(room, user)) {
            None => {
                shard.insert((room, user), VecDeque::new());
                Turn::Now(ephemeral)
            }
            Some(waiting) if waiting.len() < WAITING_MAX => {
                waiting.push_back(ephemeral);
                Turn::Queued
            }
            Some(_) => Turn::QueueFull(ephemeral),
        }
    }

    pub fn next(&self, room: RoomId, user: UserId) -> Option<Ephemeral> {
        let mut shard = self.0.lock(user.as_bytes());
        let next = shard.get_mut(&(room, user))?.pop_front();
        if next.is_none() {
            shard.remove(&(room, user));
        }
        next
    }
}
