//! Pure. The leases of an I/O worker's connections: when to ask for a new token, when to close, and which API keys are revoked.
//!
//! The server decides when a client renews, so that clients need no timer and no correct clock, and an audience that shares one token
//! neither renews nor reconnects at once. The deadlines use the timer that every connection already has.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::num::NonZeroU32;

use schema::IntegrationId;

use super::heartbeat::Tick;

/// The first notice comes between half and a quarter of this before the expiry.
const NOTICE_WINDOW_MS: u32 = 240_000;
/// No notice follows once less than this is left.
const NOTICE_MIN_MS: u32 = 2_000;
/// A connection closes at a random time after its expiry: within this, and within a tenth of the lease.
const CLOSE_SPREAD_MS: u64 = 30_000;
const NEVER: Tick = Tick(u32::MAX);

/// Stands for an API key on one worker, because an ID would add 16 bytes to every connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct KeyNumber(NonZeroU32);

/// The token of a connection that a lease belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    Login,
    /// The viewer token for the room with this number.
    Viewer(u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Notify { expires_in_ms: u32 },
    Close,
}

#[derive(Debug)]
struct Term {
    key: Option<KeyNumber>,
    notify_at: Tick,
    expires_at: Tick,
    close_at: Tick,
}

#[derive(Debug, Default)]
pub(crate) struct Leases {
    keys: HashMap<IntegrationId, KeyNumber>,
    revoked: HashSet<KeyNumber>,
    /// By connection index. Only leases that expire have an entry.
    terms: BTreeMap<(u32, Scope), Term>,
}

impl Leases {
    pub fn key_number(&mut self, key: IntegrationId) -> KeyNumber {
        let next = KeyNumber(NonZeroU32::MIN.saturating_add(self.keys.len() as u32));
        *self.keys.entry(key).or_insert(next)
    }

    pub fn is_revoked(&self, key: KeyNumber) -> bool {
        self.revoked.contains(&key)
    }

    /// Returns the key's number if a connection may still hold one of its leases.
    pub fn revoke(&mut self, key: IntegrationId) -> Option<KeyNumber> {
        let was_used = self.keys.contains_key(&key);
        let number = self.key_number(key);
        (self.revoked.insert(number) && was_used).then_some(number)
    }

    /// The expiring leases that the key issued.
    pub fn issued_by(&self, key: KeyNumber) -> Vec<(u32, Scope)> {
        self.terms.iter().filter(|(_, term)| term.key == Some(key)).map(|(holder, _)| *holder).collect()
    }

    /// Starts or replaces a lease that expires in `left_ms`. `random` is in `0.0..1.0`.
    pub fn set(&mut self, index: u32, scope: Scope, key: Option<KeyNumber>, now: Tick, left_ms: u64, random: f64) {
        let expires_at = Tick(now.0.saturating_add(u32::try_from(left_ms / u64::from(Tick::MS)).unwrap_or(u32::MAX)));
        let spread_ms = CLOSE_SPREAD_MS.min(left_ms / 10);
        let mut close_at = expires_at.after_ms((spread_ms as f64 * random) as u32);
        // A backend may hand out the same token until it expires. Renewing with it must not narrow the spread.
        if let Some(previous) = self.terms.get(&(index, scope)).filter(|previous| previous.key == key) {
            close_at = close_at.max(previous.close_at);
        }
        self.terms.insert((index, scope), Term { key, notify_at: next_notice(now, expires_at, random), expires_at, close_at });
    }

    pub fn remove(&mut self, index: u32, scope: Scope) {
        self.terms.remove(&(index, scope));
    }

    /// When one of the connection's leases next needs an action.
    pub fn next_due(&self, index: u32) -> Option<(Tick, Scope)> {
        let terms = self.terms.range((index, Scope::Login)..=(index, Scope::Viewer(u32::MAX)));
        terms.map(|((_, scope), term)| (term.notify_at.min(term.close_at), *scope)).min()
    }

    /// Returns the action of a lease that is due. A notice is repeated until the lease is replaced, so that clients need not retry.
    pub fn advance(&mut self, index: u32, scope: Scope, now: Tick, random: f64) -> Action {
        let term = self.terms.get_mut(&(index, scope)).expect("a lease that is due has a term");
        if now >= term.close_at {
            return Action::Close;
        }
        term.notify_at = next_notice(now, term.expires_at, random);
        Action::Notify { expires_in_ms: ms_between(now, term.expires_at) }
    }
}

fn next_notice(now: Tick, expires_at: Tick, random: f64) -> Tick {
    let window_ms = ms_between(now, expires_at).min(NOTICE_WINDOW_MS);
    if window_ms < NOTICE_MIN_MS {
        return NEVER;
    }
    let lead_ms = f64::from(window_ms) * (1.0 + random) / 4.0;
    Tick(expires_at.0 - lead_ms as u32 / Tick::MS)
}

fn ms_between(from: Tick, to: Tick) -> u32 {
    to.0.saturating_sub(from.0).saturating_mul(Tick::MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;

    /// The times of the notices and of the close, in whole seconds, if the client never renews.
    fn timeline(leases: &mut Leases, random: f64) -> (Vec<u32>, u32) {
        let mut notices = Vec::new();
        loop {
            let (at, scope) = leases.next_due(1).unwrap();
            let seconds = at.0 * Tick::MS / 1000;
            match leases.advance(1, scope, at, random) {
                Action::Notify { .. } => notices.push(seconds),
                Action::Close => return (notices, seconds),
            }
        }
    }

    fn leased(left_ms: u64, random: f64) -> Leases {
        let mut leases = Leases::default();
        leases.set(1, Scope::Login, None, Tick(0), left_ms, random);
        leases
    }

    #[test]
    fn notices_and_closes_are_spread_around_the_expiry() {
        assert_eq!(timeline(&mut leased(HOUR_MS, 0.0), 0.0), (vec![3_540, 3_585, 3_596, 3_599], 3_600));
        let (notices, close) = timeline(&mut leased(HOUR_MS, 0.999), 0.999);
        assert_eq!((notices[0], notices.len(), close), (3_480, 7, 3_629));
        assert_eq!(timeline(&mut leased(10_000, 0.999), 0.999).1, 11);
        assert_eq!(timeline(&mut leased(0, 0.999), 0.999), (vec![], 0));
    }

    #[test]
    fn a_lease_beyond_the_range_of_the_clock_is_not_due() {
        assert!(leased(u64::MAX, 0.5).next_due(1).unwrap().0 > Tick::from_ms(24 * 365 * HOUR_MS));
    }

    #[test]
    fn a_renewal_keeps_the_later_close_unless_it_comes_from_another_key() {
        let mut leases = leased(HOUR_MS, 0.999);
        leases.set(1, Scope::Login, None, Tick::from_ms(HOUR_MS - 1_000), 1_000, 0.0);
        assert_eq!(timeline(&mut leases, 0.0).1, 3_629);
        let key = leases.key_number(IntegrationId::from_bytes([1; 16]));
        leases.set(1, Scope::Login, Some(key), Tick(0), 64_000, 0.0);
        assert_eq!(timeline(&mut leases, 0.0).1, 64);
    }

    #[test]
    fn a_connection_is_due_with_its_earliest_lease_only() {
        let mut leases = leased(HOUR_MS, 0.0);
        leases.set(1, Scope::Viewer(7), None, Tick(0), 0, 0.0);
        assert_eq!(leases.next_due(1), Some((Tick(0), Scope::Viewer(7))));
        assert_eq!((leases.next_due(0), leases.next_due(2)), (None, None));
        leases.remove(1, Scope::Viewer(7));
        assert_eq!(leases.next_due(1).unwrap().1, Scope::Login);
    }
}
