//! Pure. Limits a round's moves in the whole cluster to what the cluster can reconnect in a round.
//!
//! That number is unknown and changes: a reconnect costs several times as much when its rooms must be loaded from the store. The limit
//! therefore doubles while the moved clients arrive in time, and otherwise falls to the number that did.

/// Also the first limit, because the clients of a round that is too large are refused and stay offline.
pub const LIMIT_MIN: u32 = 500;
/// So few missing clients are ordinary turnover.
const MISSING_IGNORED: u32 = 20;

#[derive(Debug)]
pub struct Pace {
    limit: u32,
    in_flight: Option<InFlight>,
}

/// A round of moves whose clients may still be reconnecting.
#[derive(Debug)]
struct InFlight {
    moves: u32,
    live_before: u32,
    /// Set once the clients are late: the live connections at the last check.
    live_since: Option<u32>,
}

impl Default for Pace {
    fn default() -> Self {
        Self { limit: LIMIT_MIN, in_flight: None }
    }
}

impl Pace {
    /// Returns this round's limit, or `None` while moved clients are still arriving. `live` counts the cluster's synchronized connections.
    pub fn limit(&mut self, live: u32) -> Option<u32> {
        let Some(last) = self.in_flight.take() else { return Some(self.limit) };
        let missing = last.live_before.saturating_sub(live);
        // A round's last moves are only a second older than its reports.
        let has_arrived = missing <= (last.moves / 4).max(MISSING_IGNORED);
        match last.live_since {
            None if has_arrived => self.limit = self.limit.max(last.moves.saturating_mul(2)),
            None => self.limit = last.moves.saturating_sub(missing).max(LIMIT_MIN),
            Some(_) => {}
        }
        // If the count has stopped rising, the missing clients have left.
        if has_arrived || last.live_since.is_some_and(|earlier| live <= earlier) {
            return Some(self.limit);
        }
        self.in_flight = Some(InFlight { live_since: Some(live), ..last });
        None
    }

    pub(crate) fn on_moves(&mut self, moves: u32, live: u32) {
        self.in_flight = Some(InFlight { moves, live_before: live, live_since: None });
    }
}
