//! Pure. The logins and API keys whose unexpired access tokens must be rejected.
//!
//! Nothing is evicted, so no number of revocations affects another login. The set is bounded by time instead: a login's entry lasts about
//! ten minutes, and a user who has ended too many logins in that time cannot open another.

use std::collections::{HashMap, HashSet, VecDeque};

use schema::{IntegrationId, LoginId, UserId};

use super::token::ACCEPTED_FOR_MS;

/// Per user, node and period of `ACCEPTED_FOR_MS`.
const ENDED_LOGINS_MAX: u32 = 2_000;

#[derive(Debug, Default)]
pub struct Revoked {
    logins: HashSet<LoginId>,
    /// Each of `logins` with its expiry, in insertion order, which approximates expiry order.
    order: VecDeque<(u64, LoginId)>,
    /// How many of each user's logins this node has ended in `period`.
    ended: HashMap<UserId, u32>,
    period: u64,
    keys: HashSet<IntegrationId>,
}

impl Revoked {
    /// Returns whether the revocation is new. `until` is when the login's last access token expires; both times are in milliseconds.
    pub fn add(&mut self, login: LoginId, until: u64, now: u64) -> bool {
        self.remove_expired(now);
        let is_new = self.logins.insert(login);
        if is_new {
            self.order.push_back((until, login));
        }
        is_new
    }

    pub fn contains(&self, login: LoginId) -> bool {
        self.logins.contains(&login)
    }

    pub fn add_key(&mut self, key: IntegrationId) {
        self.keys.insert(key);
    }

    pub fn contains_key(&self, key: IntegrationId) -> bool {
        self.keys.contains(&key)
    }

    /// Removes what has expired, and returns the memory of a past burst.
    pub fn compact(&mut self, now: u64) {
        self.remove_expired(now);
        self.start_period(now);
        self.logins.shrink_to(2 * self.logins.len());
        self.order.shrink_to(2 * self.order.len());
    }

    /// Counts a login that this node has ended.
    pub(crate) fn count_ended(&mut self, user: UserId, now: u64) {
        self.start_period(now);
        *self.ended.entry(user).or_default() += 1;
    }

    /// How long the user must wait before opening another login, if at all.
    pub(crate) fn login_delay_ms(&self, user: UserId, now: u64) -> Option<u32> {
        let is_limited = now / ACCEPTED_FOR_MS == self.period && self.ended.get(&user).is_some_and(|count| *count >= ENDED_LOGINS_MAX);
        is_limited.then_some((ACCEPTED_FOR_MS - now % ACCEPTED_FOR_MS) as u32)
    }

    fn remove_expired(&mut self, now: u64) {
        while let Some((_, login)) = self.order.pop_front_if(|(until, _)| *until < now) {
            self.logins.remove(&login);
        }
    }

    fn start_period(&mut self, now: u64) {
        let period = now / ACCEPTED_FOR_MS;
        if period != self.period {
            self.period = period;
            self.ended = HashMap::new();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_revocation_is_removed_once_its_tokens_have_expired() {
        let login = LoginId::from_bytes([1; 16]);
        let mut revoked = Revoked::default();
        revoked.add(login, 700_000, 100_000);
        revoked.compact(700_000);
        assert!(revoked.contains(login));
        revoked.compact(700_001);
        assert!(revoked.logins.is_empty() && revoked.order.is_empty());
    }
}
