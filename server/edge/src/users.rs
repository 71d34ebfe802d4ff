//! Tracks each user's connections to this node, and limits the request rate across all of them.
//!
//! Times are in milliseconds. A user without connections is removed only once the limiter is idle, so reconnecting does not reset the limit.

use hubbub_config::limits::Limits;
use parking_lot::Mutex;
use schema::hash::FastMap;
use schema::timing::RateLimiter;
use schema::{ConnectionId, UserId};

const SHARDS: usize = 16;

#[derive(Debug)]
pub struct Users {
    shards: [Mutex<Shard>; SHARDS],
    connections_max: usize,
    interval_ms: u64,
    burst_ms: u64,
}

#[derive(Debug, Default)]
struct Shard {
    users: FastMap<UserId, User>,
    /// Expired users are swept when the shard has more entries than this.
    sweep_at: usize,
}

#[derive(Debug, Default)]
struct User {
    limiter: RateLimiter,
    connections: Connections,
}

/// Most users have one connection, which needs no allocation.
#[derive(Debug, Default)]
enum Connections {
    #[default]
    None,
    One(UserConnection),
    /// Invariant: two or more. Boxed to keep `User` small.
    #[allow(clippy::box_collection)]
    Many(Box<Vec<UserConnection>>),
}

#[derive(Clone, Copy, Debug)]
struct UserConnection {
    connection: ConnectionId,
    /// The time of the connection's last event, in seconds.
    last_event_s: u32,
}

impl Users {
    pub fn new(limits: &Limits) -> Self {
        let interval_ms = 60_000 / u64::from(limits.user_events_per_minute.max(1));
        Self {
            shards: Default::default(),
            connections_max: limits.connections_per_user_max as usize,
            interval_ms,
            burst_ms: interval_ms * u64::from(limits.user_events_burst.max(1)),
        }
    }

    /// Registers an authenticated connection. At the user's limit, returns the longest-idle connection, which must be closed.
    pub(crate) fn add_connection(&self, user: UserId, connection: ConnectionId, now_ms: u64) -> Option<ConnectionId> {
        let mut shard = self.shard(user).lock();
        let entry = shard.users.entry(user).or_default();
        let mut connections = entry.connections.take();
        let idlest = connections.iter().enumerate().min_by_key(|(_, open)| open.last_event_s).map(|(index, _)| index);
        let replaced = idlest.filter(|_| connections.len() >= self.connections_max).map(|index| connections.remove(index).connection);
        connections.push(UserConnection { connection, last_event_s: (now_ms / 1000) as u32 });
        entry.connections = Connections::from_vec(connections);
        shard.sweep(now_ms);
        replaced
    }

    pub(crate) fn remove_connection(&self, user: UserId, connection: ConnectionId, now_ms: u64) {
        let mut shard = self.shard(user).lock();
        let Some(entry) = shard.users.get_mut(&user) else { return };
        let mut connections = entry.connections.take();
        connections.retain(|open| open.connection != connection);
        entry.connections = Connections::from_vec(connections);
        if entry.is_expired(now_ms) {
            shard.users.remove(&user);
            shard.shrink();
        }
    }

    /// Admits one event, or returns the retry delay in milliseconds. Marks `connection` as active; it is `None` for a REST request.
    pub fn admit(&self, user: UserId, connection: Option<ConnectionId>, now_ms: u64) -> Result<(), u32> {
        self.admit_tokens(user, connection, 1, now_ms)
    }

    /// Like `admit`, for an event that counts as `tokens` events.
    pub(crate) fn admit_tokens(&self, user: UserId, connection: Option<ConnectionId>, tokens: u64, now_ms: u64) -> Result<(), u32> {
        let mut shard = self.shard(user).lock();
        let entry = shard.users.entry(user).or_default();
        if let Some(connection) = connection {
            entry.mark_active(connection, now_ms);
        }
        // Above 60,000 a minute there is no limit. Callers read the clock separately, so `now_ms` can step back.
        if self.interval_ms > 0 {
            entry.limiter.take(tokens * self.interval_ms, self.burst_ms, now_ms).map_err(|wait_ms| wait_ms as u32)?;
        }
        shard.sweep(now_ms);
        Ok(())
    }

    /// Marks `connection` as active, for an event that another limiter admits.
    pub(crate) fn mark_active(&self, user: UserId, connection: ConnectionId, now_ms: u64) {
        if let Some(entry) = self.shard(user).lock().users.get_mut(&user) {
            entry.mark_active(connection, now_ms);
        }
    }

    /// Takes `tokens` whatever the limit, but leaves the user at most `overdraft_max_ms` beyond it.
    pub fn charge(&self, user: UserId, tokens: u64, overdraft_max_ms: u64, now_ms: u64) {
        let mut shard = self.shard(user).lock();
        let limiter = &mut shard.users.entry(user).or_default().limiter;
        limiter.charge(tokens * self.interval_ms, now_ms);
        limiter.cap(self.burst_ms + overdraft_max_ms, now_ms);
        shard.sweep(now_ms);
    }

    /// The time until the user's charges are within the limit again.
    pub fn overdraft_ms(&self, user: UserId, now_ms: u64) -> u64 {
        let shard = self.shard(user).lock();
        shard.users.get(&user).filter(|_| self.interval_ms > 0).map_or(0, |entry| entry.limiter.wait(self.burst_ms, now_ms))
    }

    fn shard(&self, user: UserId) -> &Mutex<Shard> {
        &self.shards[usize::from(user.as_bytes()[15]) % SHARDS]
    }
}

impl Shard {
    fn sweep(&mut self, now_ms: u64) {
        if self.users.len() > self.sweep_at {
            self.users.retain(|_, user| !user.is_expired(now_ms));
            self.sweep_at = self.users.len() * 2 + 64;
            self.shrink();
        }
    }

    /// Releases capacity after a spike.
    fn shrink(&mut self) {
        if self.users.capacity() > 64 && self.users.len() * 4 < self.users.capacity() {
            self.users.shrink_to(self.users.len() * 2);
        }
    }
}

impl Connections {
    fn from_vec(mut connections: Vec<UserConnection>) -> Self {
        match *connections {
            [] => Self::None,
            [one] => Self::One(one),
            _ => {
                connections.shrink_to_fit();
                Self::Many(Box::new(connections))
            }
        }
    }
    fn take(&mut self) -> Vec<UserConnection> {
        match std::mem::take(self) {
            Self::None => Vec::new(),
            Self::One(one) => vec![one],
            Self::Many(many) => *many,
        }
    }
    fn as_mut_slice(&mut self) -> &mut [UserConnection] {
        match self {
            Self::None => &mut [],
            Self::One(one) => std::slice::from_mut(one),
            Self::Many(many) => many,
        }
    }
    fn is_empty(&self) -> bool {
        matches!(self, Self::None)
    }
}

impl User {
    fn mark_active(&mut self, connection: ConnectionId, now_ms: u64) {
        if let Some(open) = self.connections.as_mut_slice().iter_mut().find(|open| open.connection == connection) {
            open.last_event_s = (now_ms / 1000) as u32;
        }
    }
    fn is_expired(&self, now_ms: u64) -> bool {
        self.connections.is_empty() && self.limiter.idle_at() <= now_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connection(index: u32) -> ConnectionId {
        ConnectionId { worker: 0, generation: 0, index }
    }

    #[test]
    fn a_very_high_rate_admits_requests_with_out_of_order_times() {
        let (users, user) = (Users::new(&Limits { user_events_per_minute: 1_000_000, ..Limits::default() }), UserId::default());
        assert_eq!([5, 6, 4].map(|now_ms| users.admit(user, None, now_ms)), [Ok(()); 3]);
    }

    #[test]
    fn default_limit_allows_a_burst_of_twenty_then_two_per_second() {
        let users = Users::new(&Limits::default());
        let user = UserId::from_bytes([1; 16]);
        for _ in 0..20 {
            assert_eq!(users.admit(user, None, 1_000), Ok(()));
        }
        assert_eq!(users.admit(user, None, 1_000), Err(500));
        assert_eq!(users.admit(user, None, 1_500), Ok(()));
        assert_eq!(users.admit(user, None, 1_501), Err(499));
        assert_eq!(users.admit(UserId::from_bytes([2; 16]), None, 1_501), Ok(()));
    }

    #[test]
    fn longest_idle_connection_is_replaced_at_the_limit() {
        let limits = Limits { connections_per_user_max: 2, ..Limits::default() };
        let (users, user) = (Users::new(&limits), UserId::from_bytes([1; 16]));
        assert_eq!(users.add_connection(user, connection(1), 1_000), None);
        assert_eq!(users.add_connection(user, connection(2), 2_000), None);
        users.admit(user, Some(connection(1)), 3_000).unwrap();
        assert_eq!(users.add_connection(user, connection(3), 4_000), Some(connection(2)));
    }

    #[test]
    fn user_entry_takes_forty_bytes_and_emptied_tables_shrink() {
        assert_eq!(size_of::<(UserId, User)>(), 40);
        let users = Users::new(&Limits::default());
        let many: Vec<UserId> = (0..2_000u32).map(|n| UserId::from_bytes(u128::from(n).to_be_bytes())).collect();
        let capacity = |users: &Users| users.shards.iter().map(|shard| shard.lock().users.capacity()).sum::<usize>();
        assert!(many.iter().all(|user| users.add_connection(*user, connection(1), 0).is_none()));
        assert!(capacity(&users) >= 2_000);
        many.iter().for_each(|user| users.remove_connection(*user, connection(1), 1));
        assert!(capacity(&users) <= SHARDS * 64, "{}", capacity(&users));
    }

    #[test]
    fn reconnecting_does_not_reset_the_rate_limit() {
        let users = Users::new(&Limits { user_events_burst: 1, ..Limits::default() });
        let user = UserId::from_bytes([1; 16]);
        users.add_connection(user, connection(1), 0);
        users.admit(user, None, 0).unwrap();
        users.remove_connection(user, connection(1), 1);
        users.add_connection(user, connection(2), 2);
        assert_eq!(users.admit(user, None, 2), Err(498));
        users.remove_connection(user, connection(2), 10_000);
        assert!(users.shard(user).lock().users.is_empty());
    }
}
