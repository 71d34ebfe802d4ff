//! Pure. The logins whose unexpired access tokens must be rejected.
//!
//! The set is bounded. Evicting the oldest revocation raises a floor, and every token issued before the floor is rejected as expired. Its
//! client then refreshes, which a revoked login cannot do.

use std::collections::{HashMap, VecDeque};

use schema::LoginId;

const LOGINS_MAX: usize = 100_000;

#[derive(Debug)]
pub struct Revoked {
    until: HashMap<LoginId, u64>,
    /// In insertion order, which approximates expiry order.
    order: VecDeque<(u64, LoginId)>,
    floor_s: u64,
    logins_max: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenStatus {
    Valid,
    Revoked,
    /// The token was issued before the floor, so the client must refresh.
    Stale,
}

impl Default for Revoked {
    fn default() -> Self {
        Self { until: HashMap::new(), order: VecDeque::new(), floor_s: 0, logins_max: LOGINS_MAX }
    }
}

impl Revoked {
    /// Returns whether the revocation is new. `until` is when the login's last access token expires; both times are in milliseconds.
    pub fn add(&mut self, login: LoginId, until: u64, now: u64) -> bool {
        self.remove_expired(now);
        let is_new = self.until.insert(login, until).is_none();
        if is_new {
            self.order.push_back((until, login));
        }
        while self.until.len() > self.logins_max {
            let Some((_, oldest)) = self.order.pop_front() else { break };
            self.until.remove(&oldest);
            // The evicted login's tokens were issued no later than now. The extra second covers rounding.
            self.floor_s = now / 1000 + 1;
        }
        is_new
    }

    pub fn remove_expired(&mut self, now: u64) {
        while self.order.front().is_some_and(|(until, _)| *until < now) {
            if let Some((_, login)) = self.order.pop_front() {
                self.until.remove(&login);
            }
        }
    }

    pub fn status(&self, login: LoginId, issued_s: u64) -> TokenStatus {
        match () {
            () if self.until.contains_key(&login) => TokenStatus::Revoked,
            () if issued_s < self.floor_s => TokenStatus::Stale,
            () => TokenStatus::Valid,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(n: u8) -> LoginId {
        LoginId::from_bytes([n; 16])
    }

    #[test]
    fn a_revocation_evicted_at_the_limit_still_rejects_its_tokens() {
        let mut revoked = Revoked { logins_max: 2, ..Revoked::default() };
        for n in 1..=3 {
            revoked.add(login(n), 700_000, 100_000);
        }
        assert_eq!(revoked.status(login(3), 50), TokenStatus::Revoked);
        assert_eq!(revoked.status(login(1), 100), TokenStatus::Stale);
        assert_eq!(revoked.status(login(9), 101), TokenStatus::Valid);
    }

    #[test]
    fn a_revocation_is_removed_once_its_tokens_have_expired() {
        let mut revoked = Revoked::default();
        revoked.add(login(1), 700_000, 100_000);
        revoked.remove_expired(700_000);
        assert_eq!(revoked.status(login(1), 50), TokenStatus::Revoked);
        revoked.remove_expired(700_001);
        assert!(revoked.until.is_empty() && revoked.order.is_empty());
    }
}
