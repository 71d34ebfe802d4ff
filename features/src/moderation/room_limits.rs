//! Limits the rooms that users add to their own and to others' room lists.
//!
//! Direct rooms cannot be left, so they have limits of their own, towards which they count only while they are active. The rooms that count
//! add up to what one connection receives.

use schema::UserId;
use schema::error::RequestError;
use schema::limits::CONNECTED_ROOMS_MAX;
use schema::record::RoomRow;
use store::memory::{Bounds, Cache};

use crate::platform::rows;
use crate::{Host, now_ms};

/// A direct room without an event for this long is dormant.
const ACTIVE_MS: u64 = 30 * 86_400_000;
/// A node counts a user's rooms again after admitting this fraction of the free space.
const RECOUNT_DIVISOR: usize = 128;
/// How long a full list is remembered.
const REMEMBER_MS: u64 = 10_000;
const ROWS_PER_CALL: usize = 256;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Limit {
    /// The user creates a room that is not direct.
    Create,
    /// Another user adds the user to such a room. It is lower, so that others cannot keep a user from creating rooms.
    Add,
    /// The user opens a direct room. Those that others opened do not count.
    OpenDirect,
    /// Another user opens a direct room with the user. Each takes an account of its own.
    ReceiveDirect,
}

impl Limit {
    const fn max(self) -> usize {
        match self {
            Self::Create | Self::OpenDirect => 10_000,
            Self::Add => 9_000,
            Self::ReceiveDirect => 35_000,
        }
    }
}

const _: () = assert!(Limit::Create.max() + Limit::OpenDirect.max() + Limit::ReceiveDirect.max() <= CONNECTED_ROOMS_MAX);

#[derive(Clone, Copy)]
enum Space {
    /// The additions that need no new count.
    Free(usize),
    FullAt(u64),
}

pub(super) struct RoomLimits {
    host: Host,
    space: Cache<(UserId, Limit), Space>,
}

impl RoomLimits {
    pub fn new(host: Host) -> Self {
        Self { host, space: Cache::new(Bounds::up_to(8 << 20), |_, _| 0) }
    }

    /// Bots are exempt, because one may talk to every user.
    pub async fn has_space(&self, user: UserId, limit: Limit) -> Result<bool, RequestError> {
        let space = match self.space.get(&(user, limit)) {
            Some(Space::Free(free @ 1..)) => Space::Free(free - 1),
            Some(Space::FullAt(at)) if now_ms() < at + REMEMBER_MS => Space::FullAt(at),
            _ => Box::pin(self.measure(user, limit)).await?,
        };
        self.space.insert((user, limit), space);
        Ok(matches!(space, Space::Free(_)))
    }

    /// Each step lowers an upper bound and costs more than the one before, so it runs only while the bound is at the limit.
    async fn measure(&self, user: UserId, limit: Limit) -> Result<Space, RequestError> {
        let max = limit.max();
        // A bot's room list has no bound, so it must not be read.
        if self.host.is_bot(user).await? {
            return Ok(Space::Free(max));
        }
        let is_direct = matches!(limit, Limit::OpenDirect | Limit::ReceiveDirect);
        let mut rooms = self.host.stored_rooms(user).await?;
        rooms.retain(|room| room.is_direct() == is_direct);
        if is_direct && rooms.len() >= max {
            let since = now_ms().saturating_sub(ACTIVE_MS);
            let times = self.host.last_active(&rooms).await?;
            rooms = rooms.into_iter().zip(times).filter(|(_, at)| *at > since).map(|(room, _)| room).collect();
        }
        let mut count = rooms.len();
        if limit == Limit::OpenDirect && count >= max {
            count = 0;
            for part in rooms.chunks(ROWS_PER_CALL) {
                let rows = rows::get_all::<RoomRow>(&self.host, part.iter().copied().map(RoomRow::key_of).collect()).await?;
                count += rows.into_iter().flatten().filter(|row| row.pair.is_some_and(|(creator, _)| creator == user)).count();
            }
        }
        Ok(if count < max { Space::Free((max - count) / RECOUNT_DIVISOR) } else { Space::FullAt(now_ms()) })
    }
}
