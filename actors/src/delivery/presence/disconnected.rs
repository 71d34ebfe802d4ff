//! Pure. Tracks when users with a passive session closed their last connection, so that the offline delay needs no actor. A user who
//! reconnects is removed. Once the session is active, it takes precedence over this record.

use std::collections::{BTreeSet, HashMap};

use schema::UserId;

#[derive(Debug, Default)]
pub(crate) struct DisconnectedUsers {
    since: HashMap<UserId, u64>,
    /// Invariant: holds the same entries as `since`, oldest first.
    order: BTreeSet<(u64, UserId)>,
}

impl DisconnectedUsers {
    pub fn insert(&mut self, user: UserId, elapsed_ms: u64) {
        self.remove(user);
        self.since.insert(user, elapsed_ms);
        self.order.insert((elapsed_ms, user));
    }
    pub fn remove(&mut self, user: UserId) {
        if let Some(since) = self.since.remove(&user) {
            self.order.remove(&(since, user));
            crate::routing::directory::shrink_if_sparse(&mut self.since);
        }
    }
    pub fn is_empty(&self) -> bool {
        self.since.is_empty()
    }
    pub fn since(&self, user: UserId) -> Option<u64> {
        self.since.get(&user).copied()
    }
    /// Returns the users who have been disconnected for at least `after_ms`.
    pub fn due(&self, elapsed_ms: u64, after_ms: u64) -> Vec<UserId> {
        self.order.iter().take_while(|(since, _)| since + after_ms <= elapsed_ms).map(|(_, user)| *user).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(n: u8) -> UserId {
        UserId::from_bytes([n; 16])
    }

    #[test]
    fn user_is_due_after_the_delay_since_the_last_disconnect() {
        let mut disconnected = DisconnectedUsers::default();
        [1, 2, 3].into_iter().for_each(|n| disconnected.insert(user(n), 1_000));
        disconnected.remove(user(2));
        disconnected.insert(user(3), 5_000);
        assert_eq!((disconnected.since(user(2)), disconnected.since(user(3))), (None, Some(5_000)));
        assert!(disconnected.due(20_999, 20_000).is_empty());
        assert_eq!(disconnected.due(21_000, 20_000), [user(1)]);
        assert_eq!(disconnected.due(25_000, 20_000), [user(1), user(3)]);
    }

    #[test]
    fn removing_users_frees_their_memory() {
        let mut disconnected = DisconnectedUsers::default();
        (0..=255).for_each(|n| disconnected.insert(user(n), u64::from(n)));
        (0..=255).for_each(|n| disconnected.remove(user(n)));
        assert!(disconnected.since.is_empty() && disconnected.order.is_empty() && disconnected.since.capacity() < 256);
    }
}
