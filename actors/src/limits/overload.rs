//! Pure. Decides which requests an overloaded node refuses.
//!
//! *Pressure* is the longest queueing delay in the node, divided by the target delay. A burst is absorbed: refusals begin only when pressure
//! has lasted, or is extreme. Each room then has its own threshold, which is lower the more it and its tenant ask for compared with the
//! others. The queues stay near the target, and the busiest rooms get the refusals.

use schema::RoomId;
use schema::hash::FastMap;

pub(crate) const TARGET_DELAY_MS: u32 = 100;
/// Below this pressure every request is admitted, and none needs to be recorded.
pub(crate) const PRESSURE_MIN: f32 = 0.25;
pub(crate) const PRESSURE_EXTREME: f32 = 3.0;
/// Pressure has lasted if it was seen for this long, without a longer gap than `GAP_MS`.
const LASTING_MS: u64 = 200;
const GAP_MS: u64 = 100;
/// The first refusal of a room that is no busier than the others waits this long instead. A refused request is retried after half a second
/// or more, so a shorter slowdown, such as a flush or a busy neighbour on the host, delays it less than a refusal would.
const SLOWDOWN_MS: u64 = 1_000;
/// Fewer rooms than this are the cause of their load, even if they share it equally or no other room has posted yet.
const EVEN_ROOMS_MIN: u64 = 8;
/// Pressure that returns within this time of a refusal belongs to the same overload. It exceeds the longest retry delay.
const RELAPSE_MS: u64 = 3_000;
/// How long the node counts as overloaded after pressure has lasted.
const HOLD_MS: u64 = 1_000;
/// Committing a request costs about as much as this many deliveries.
const COMMIT_COST: u64 = 8;
/// With less recent demand than this, the pressure has another cause, and refusals would not lower it.
const DEMAND_MIN: u64 = 2_048;
/// Demands are compared as if each had this many more requests, so that a few that arrive together by chance do not make a room busy.
const CHANCE_REQUESTS: u64 = 16;
const HALF_LIFE_MS: u64 = 500;
const THRESHOLD_MIN: f32 = 0.5;
const THRESHOLD_MAX: f32 = 2.0;
/// Well above the level at which a busy room's reactions are refused, and below that of quiet rooms.
const THRESHOLD_PRIORITY: f32 = 1.5;
const RETRY_MIN_MS: f32 = 500.0;

#[derive(Clone, Copy, Debug)]
pub struct Request {
    pub room: RoomId,
    pub tenant: Option<RoomId>,
    /// The connections that would receive its event.
    pub audience: u32,
    /// A message in a room whose viewers have a budget. The audience causes that room's demand, and must not silence its hosts.
    pub has_priority: bool,
    /// The part of the pressure that requests have provably caused, on a node that is short of CPU time. From 1, it counts at any demand.
    pub cpu_pressure: f32,
}

#[derive(Debug, Default)]
pub struct Overload {
    /// The first and the last time at which the current pressure was seen.
    seen_ms: Option<(u64, u64)>,
    /// Requests may be refused before this time.
    serious_until_ms: u64,
    until_ms: u64,
    /// `RELAPSE_MS` after the last refusal of a room that is no busier than the others.
    relapse_until_ms: u64,
    halved_at_ms: u64,
    rooms: Demand,
    tenants: Demand,
}

impl Overload {
    /// The node is overloaded before this time, and work that can wait should.
    pub fn until_ms(&self) -> u64 {
        self.until_ms
    }

    /// `pressure` must be at least `PRESSURE_MIN`. Errors: the retry delay in milliseconds.
    pub fn admit(&mut self, request: Request, pressure: f32, now_ms: u64) -> Result<(), u32> {
        let halvings = now_ms.saturating_sub(self.halved_at_ms) / HALF_LIFE_MS;
        if halvings > 0 {
            self.halved_at_ms = now_ms;
            self.rooms.halve(halvings);
            self.tenants.halve(halvings);
        }
        let cost = COMMIT_COST + u64::from(request.audience);
        let weight = self.rooms.add(request.room, cost) * self.tenants.add(request.tenant.unwrap_or_default(), cost);

        let first_ms = self.seen_ms.filter(|(_, last_ms)| now_ms <= last_ms + GAP_MS).map_or(now_ms, |(first_ms, _)| first_ms);
        self.seen_ms = Some((first_ms, now_ms));
        let has_lasted = now_ms >= first_ms + LASTING_MS;
        if (has_lasted || pressure >= PRESSURE_EXTREME) && self.rooms.total >= DEMAND_MIN {
            self.serious_until_ms = now_ms + HOLD_MS;
        }

        // Requests that a client sends together get the same jitter, because each one fails if its predecessor is refused.
        let jitter = fraction(request.room, now_ms / GAP_MS);
        let threshold_min = if request.has_priority { THRESHOLD_PRIORITY } else { THRESHOLD_MIN };
        let threshold = weight.clamp(threshold_min, THRESHOLD_MAX) * (0.75 + jitter / 2.0);
        let pressure = match request.cpu_pressure {
            _ if now_ms < self.serious_until_ms => pressure,
            cpu_pressure @ 1.0.. => cpu_pressure,
            _ => return Ok(()),
        };
        if pressure >= threshold.min(THRESHOLD_MIN) {
            self.until_ms = now_ms + HOLD_MS;
        }
        let may_be_slowdown = now_ms < first_ms + SLOWDOWN_MS && now_ms >= self.relapse_until_ms;
        let is_busy = weight <= THRESHOLD_MIN || self.rooms.costs[&request.room] * EVEN_ROOMS_MIN > self.rooms.total;
        let is_absorbed = may_be_slowdown && !is_busy && pressure < PRESSURE_EXTREME && request.cpu_pressure < 1.0;
        if pressure < threshold || is_absorbed {
            return Ok(());
        }
        if !is_busy {
            self.relapse_until_ms = now_ms + RELAPSE_MS;
        }
        Err((RETRY_MIN_MS * (1.0 + fraction(request.room, !now_ms))) as u32)
    }
}

/// The recent cost of each room's or tenant's requests, whether admitted or not.
#[derive(Debug, Default)]
struct Demand {
    costs: FastMap<RoomId, u64>,
    total: u64,
}

impl Demand {
    /// Returns the mean demand of the others, divided by that of `key`.
    fn add(&mut self, key: RoomId, cost: u64) -> f32 {
        let own = *self.costs.entry(key).and_modify(|own| *own += cost).or_insert(cost);
        self.total += cost;
        let chance = (CHANCE_REQUESTS * cost) as f32;
        match self.costs.len() - 1 {
            0 => 1.0,
            others => ((self.total - own) as f32 / others as f32 + chance) / (own as f32 + chance),
        }
    }

    fn halve(&mut self, times: u64) {
        self.costs.values_mut().for_each(|cost| *cost >>= times.min(63));
        self.costs.retain(|_, cost| *cost > 0);
        self.costs.shrink_to(2 * self.costs.len());
        self.total = self.costs.values().sum();
    }
}

/// A number from 0 to 1 that depends on both arguments.
fn fraction(room: RoomId, salt: u64) -> f32 {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let mixed = (room.0.as_u64_pair().1 ^ salt.wrapping_mul(ODD)).wrapping_mul(ODD);
    (mixed >> 48) as f32 / 65_536.0
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn request(room: u64, tenant: u8) -> Request {
        Request {
            room: RoomId(Uuid::from_u64_pair(0, room)),
            tenant: Some(RoomId::from_bytes([tenant; 16])),
            audience: 2,
            has_priority: false,
            cpu_pressure: 0.0,
        }
    }

    /// Offers ten requests in each of these milliseconds. Returns the refused ones with their times.
    fn offer(overload: &mut Overload, pressure: f32, times: std::ops::Range<u64>, make: impl Fn(u64) -> Request) -> Vec<(u64, Request)> {
        let offered = (times.start * 10..times.end * 10).map(|n| (n / 10, make(n)));
        offered.filter(|(now_ms, request)| overload.admit(*request, pressure, *now_ms).is_err()).collect()
    }

    #[test]
    fn a_short_slowdown_is_absorbed_and_lasting_pressure_is_refused() {
        let (mut overload, even) = (Overload::default(), |n| request(n % 100, 1));
        assert!(offer(&mut overload, 2.0, 0..700, even).is_empty());
        assert!(overload.until_ms() > 700, "deferred work gives way meanwhile");
        assert!(offer(&mut overload, 2.0, 850..1_550, even).is_empty(), "the gap ended the first slowdown");
        let refused = offer(&mut overload, 2.0, 1_550..2_050, even);
        assert_eq!((refused[0].0, refused.len()), (850 + SLOWDOWN_MS, 2_000));
        assert!(offer(&mut overload, 0.3, 2_050..2_150, even).is_empty(), "refusals end with the pressure");

        let refused = offer(&mut overload, 2.0, 3_500..3_800, even);
        assert_eq!(refused[0].0, 3_500 + LASTING_MS, "the retries have brought the overload back");
        assert!(offer(&mut overload, 2.0, 7_000..7_700, even).is_empty());
    }

    #[test]
    fn extreme_pressure_is_refused_at_once_with_a_spread_of_delays() {
        let mut overload = Overload::default();
        let delays: Vec<u32> = (0..1_000).filter_map(|room| overload.admit(request(room, 1), PRESSURE_EXTREME, 0).err()).collect();
        assert!(delays.len() > 700 && delays.iter().all(|ms| (500..=1_000).contains(ms)), "{delays:?}");
        assert!(delays.iter().any(|ms| *ms < 550) && delays.iter().any(|ms| *ms > 950));
    }

    #[test]
    fn steady_low_pressure_is_not_overload() {
        let mut overload = Overload::default();
        assert!(offer(&mut overload, 0.3, 0..1_000, |n| request(n % 100, 1)).is_empty() && overload.until_ms() == 0);
        assert!(offer(&mut overload, 0.55, 1_000..1_001, |n| request(n % 100, 1)).is_empty());
        assert_eq!(overload.until_ms(), 1_000 + HOLD_MS, "deferred work gives way before posts do");
    }

    #[test]
    fn a_few_requests_are_admitted_at_any_pressure() {
        let mut overload = Overload::default();
        assert!((0..500).all(|n| overload.admit(request(n % 3, 1), 50.0, n * 20).is_ok()));
    }

    #[test]
    fn a_few_requests_are_refused_only_for_the_backlog_that_they_cause() {
        for (cpu_pressure, is_refused) in [(0.9, false), (1.3, true)] {
            let decision = Overload::default().admit(Request { cpu_pressure, ..request(0, 1) }, 50.0, 0);
            assert_eq!(decision.is_err(), is_refused);
        }
    }

    #[test]
    fn only_the_busy_room_is_refused() {
        let refused = offer(&mut Overload::default(), 0.7, 0..2_000, |n| request(if n % 10 == 0 { n % 70 + 1 } else { 0 }, 1));
        assert!(refused.len() > 15_000 && refused.iter().all(|(_, refused)| refused.room == request(0, 1).room));
        assert_eq!(refused[0].0, LASTING_MS, "the other rooms do not wait for a slowdown to pass");
    }

    #[test]
    fn refusals_of_a_busy_room_do_not_make_a_later_slowdown_a_relapse() {
        let mut overload = Overload::default();
        assert!(!offer(&mut overload, 0.7, 0..300, |n| request(if n % 10 == 0 { n % 70 + 1 } else { 0 }, 1)).is_empty());
        assert!(offer(&mut overload, 2.0, 2_000..2_700, |n| request(n % 100 + 1, 1)).is_empty());
    }

    #[test]
    fn a_flood_of_a_few_rooms_is_not_taken_for_a_slowdown() {
        for rooms in [1, 3] {
            let refused = offer(&mut Overload::default(), 2.0, 0..500, |n| request(n % rooms, 1));
            assert_eq!(refused[0].0, LASTING_MS, "{rooms} rooms");
        }
    }

    #[test]
    fn a_room_with_a_few_requests_more_than_the_others_is_not_busy() {
        let make = |n: u64| request(if n % 2_000 < 3 { 0 } else { n % 8_000 }, 1);
        assert!(offer(&mut Overload::default(), 0.5, 0..500, make).is_empty());
    }

    #[test]
    fn a_busy_rooms_requests_with_priority_are_refused_later() {
        let make = |n: u64| Request { has_priority: n % 10 == 1, ..request(u64::from(n.is_multiple_of(10)), 1) };
        for (pressure, is_refused) in [(1.0, false), (2.0, true)] {
            let refused = offer(&mut Overload::default(), pressure, 0..2_000, make);
            assert!(refused.len() > 10_000);
            assert_eq!(refused.iter().any(|(_, refused)| refused.has_priority), is_refused);
        }
    }

    #[test]
    fn only_the_busy_tenant_is_refused_although_its_rooms_are_like_the_others() {
        let make = |n: u64| request(n % 200, if n % 200 < 10 { 2 } else { 1 });
        let refused = offer(&mut Overload::default(), 0.7, 0..2_000, make);
        assert!(refused.len() > 15_000 && refused.iter().all(|(_, refused)| refused.tenant == request(0, 1).tenant));
    }

    #[test]
    fn idle_rooms_are_forgotten() {
        let mut overload = Overload::default();
        offer(&mut overload, 1.0, 0..500, |n| request(n, 1));
        overload.admit(request(0, 1), 1.0, 60_000).unwrap();
        assert_eq!((overload.rooms.costs.len(), overload.rooms.total), (1, COMMIT_COST + 2));
    }
}
