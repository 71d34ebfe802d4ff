//! Pure. Meters what a room's viewers send to its audience. Times are in microseconds of a monotonic clock.
//!
//! A message costs the time in which the budget earns it: by count or by size, whichever is longer. Each limit admits a request of any
//! cost while its debt is less than its burst, so small messages cannot starve a large one.

use schema::access::ViewerBudget;
use schema::client::RoomCommand;
use schema::error::{Reason, RequestError};
use schema::hash::FastMap;
use schema::timing::RateLimiter;
use schema::wire::to_json;
use schema::{ErrorCode, Event, EventBody, UserId};

use super::core::{Fact, RoomRequest};
use super::state::State;

const SECOND: u64 = 1_000_000;
const ROOM_BURST: u64 = SECOND;
/// The longest that one message can keep the others out.
const MESSAGE_COST_MAX: u64 = 2 * SECOND;
/// One viewer can use one in this many parts of the budget.
const SHARES: u64 = 10;
const SHARE_BURST: u64 = 2 * SECOND;
const REACTION_COST: u64 = 2 * SECOND;
const REACTION_BURST: u64 = 10 * REACTION_COST;
const RETRY_MAX: u64 = 60 * SECOND;
/// How long a refused sender is taken not to be a moderator.
const ROLE_TTL: u64 = 60 * SECOND;
/// Viewers also get the name of each new author.
const AUTHOR_BYTES: u64 = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cost {
    Message(u64),
    /// Viewers get reactions as totals, so only each sender has a limit.
    Reaction,
    /// The message exceeds the largest that the budget admits by this many bytes.
    Excess(u64),
}

/// Whether the request counts against a budget. Removing one's own content never does: it is bounded by what was admitted before.
pub(crate) fn is_metered(state: &State, request: &RoomRequest, facts: &[Fact]) -> bool {
    let is_server = request.user == UserId::SYSTEM || request.user == UserId::ASSISTANT;
    if !state.access.admits_signed_in() || is_server || state.members.role(request.user).is_some() {
        return false;
    }
    match &request.command {
        RoomCommand::Post { origin, .. } => origin.is_none(),
        RoomCommand::PostMessage(message) => message.origin.is_none(),
        RoomCommand::Edit { .. } | RoomCommand::EditCustom { .. } | RoomCommand::React { on: true, .. } => true,
        RoomCommand::React { emoji, on: false, .. } => {
            !facts.iter().any(|fact| matches!(fact, Fact::Reactions(own) if own.iter().any(|(other, on)| *on && other == emoji)))
        }
        _ => false,
    }
}

impl Cost {
    pub fn of(event: &Event, budget: ViewerBudget) -> Self {
        match event.body {
            EventBody::React { .. } => Self::Reaction,
            _ => Self::of_message(to_json(event).len() as u64 + AUTHOR_BYTES, budget),
        }
    }

    fn of_message(bytes: u64, budget: ViewerBudget) -> Self {
        let bytes_per_second = u64::from(budget.bytes_per_second.max(1));
        let bytes_max = bytes_per_second * MESSAGE_COST_MAX / SECOND;
        if bytes > bytes_max {
            return Self::Excess(bytes - bytes_max);
        }
        let by_count = SECOND.div_ceil(u64::from(budget.messages_per_second.max(1)));
        Self::Message(by_count.max((bytes * SECOND).div_ceil(bytes_per_second)))
    }
}

#[derive(Debug, Default)]
pub struct Meter {
    room: RateLimiter,
    /// The latest retry time that was handed out in turn.
    last_turn: u64,
    /// Counts the refusals that found every turn taken.
    overflows: u64,
    viewers: FastMap<UserId, Viewer>,
    /// Expired viewers are removed when there are more than this.
    sweep_at: usize,
}

#[derive(Clone, Copy, Debug, Default)]
struct Viewer {
    share: RateLimiter,
    reactions: RateLimiter,
    /// The retry time that the viewer was given. An earlier attempt succeeds only if the budget is unused.
    turn: u64,
    role_known_until: u64,
}

impl Meter {
    pub fn admits(&self, user: UserId, cost: Cost, now: u64) -> bool {
        let viewer = self.viewers.get(&user).copied().unwrap_or_default();
        match cost {
            Cost::Message(_) => {
                let has_turn = viewer.turn <= now || self.room.idle_at() <= now;
                has_turn && wait(viewer.share, SHARE_BURST, now) == 0 && wait(self.room, ROOM_BURST, now) == 0
            }
            Cost::Reaction => wait(viewer.reactions, REACTION_BURST, now) == 0,
            Cost::Excess(_) => false,
        }
    }

    /// Whether the user was refused lately, and so is known not to be a moderator.
    pub(crate) fn has_refused(&self, user: UserId, now: u64) -> bool {
        self.viewers.get(&user).is_some_and(|viewer| viewer.role_known_until > now)
    }

    pub fn charge(&mut self, user: UserId, cost: Cost, now: u64) {
        let mut viewer = self.viewers.get(&user).copied().unwrap_or_default();
        match cost {
            Cost::Message(cost) => {
                // Those who were given the turns have not come back.
                if self.room.idle_at() + ROOM_BURST < now {
                    self.last_turn = now;
                }
                self.room.charge(cost, now);
                viewer.share.charge(cost * SHARES, now);
                viewer.turn = 0;
            }
            Cost::Reaction => viewer.reactions.charge(REACTION_COST, now),
            Cost::Excess(_) => unreachable!("a message that is too large is never admitted"),
        }
        self.store(user, viewer, now);
    }

    /// Repeating a refusal changes nothing. It is `forbidden` like slow mode's, because clients resend after a temporary code and hold
    /// back their later requests meanwhile.
    pub fn refuse(&mut self, user: UserId, cost: Cost, now: u64) -> RequestError {
        let mut viewer = self.viewers.get(&user).copied().unwrap_or_default();
        if viewer.role_known_until <= now {
            viewer.role_known_until = now + ROLE_TTL;
        }
        let error = match cost {
            Cost::Message(cost) => {
                let share_wait = wait(viewer.share, SHARE_BURST, now);
                if share_wait == 0 && viewer.turn <= now {
                    viewer.turn = self.next_turn(cost, now);
                }
                over_budget(share_wait.max(viewer.turn.saturating_sub(now)))
            }
            Cost::Reaction => over_budget(wait(viewer.reactions, REACTION_BURST, now)),
            Cost::Excess(bytes) => RequestError::new(
                ErrorCode::TooLong,
                format!("the message is too large for this room's budget; shorten it by {bytes} bytes"),
            ),
        };
        self.store(user, viewer, now);
        error
    }

    /// Refused viewers return at the rate that the budget admits. Beyond `RETRY_MAX` they are spread over its second half.
    fn next_turn(&mut self, cost: u64, now: u64) -> u64 {
        const HALF: u64 = RETRY_MAX / 2;
        // The golden ratio spreads any number of consecutive values evenly.
        const STEP: u64 = HALF * 618_034 / 1_000_000;
        let turn = (now + wait(self.room, ROOM_BURST, now)).max(self.last_turn + cost);
        if turn <= now + RETRY_MAX {
            self.last_turn = turn;
            return turn;
        }
        self.overflows += 1;
        now + HALF + self.overflows.wrapping_mul(STEP) % HALF
    }

    fn store(&mut self, user: UserId, viewer: Viewer, now: u64) {
        self.viewers.insert(user, viewer);
        if self.viewers.len() > self.sweep_at {
            self.viewers.retain(|_, it| it.share.idle_at().max(it.reactions.idle_at()).max(it.turn).max(it.role_known_until) > now);
            self.sweep_at = self.viewers.len() * 2 + 64;
            self.viewers.shrink_to(self.sweep_at);
        }
    }
}

/// The time until the debt is less than `burst`.
fn wait(limiter: RateLimiter, burst: u64, now: u64) -> u64 {
    limiter.wait(burst - 1, now)
}

fn over_budget(delay: u64) -> RequestError {
    let message = Reason::OverBudget.message_with_wait(delay.div_ceil(SECOND));
    RequestError { retry_after_ms: Some(delay.div_ceil(1_000) as u32), ..RequestError::forbidden(Reason::OverBudget, message) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUDGET: ViewerBudget = ViewerBudget { messages_per_second: 20, bytes_per_second: 10_000 };

    fn user(n: u64) -> UserId {
        UserId::from_bytes(u128::from(n).to_be_bytes())
    }

    /// Errors: the retry delay in microseconds.
    fn send(meter: &mut Meter, n: u64, cost: Cost, now: u64) -> Result<(), u64> {
        if meter.admits(user(n), cost, now) {
            meter.charge(user(n), cost, now);
            return Ok(());
        }
        Err(u64::from(meter.refuse(user(n), cost, now).retry_after_ms.unwrap()) * 1_000)
    }

    /// How many of 100 attempts a second are admitted in 100 s.
    fn admitted(bytes: u64, sender: impl Fn(u64) -> u64) -> usize {
        let (mut meter, cost) = (Meter::default(), Cost::of_message(bytes, BUDGET));
        (0..10_000).filter(|n| send(&mut meter, sender(*n), cost, n * SECOND / 100).is_ok()).count()
    }

    #[test]
    fn the_stricter_of_count_and_size_sets_the_rate() {
        assert_eq!(admitted(300, |n| n), 2_000 + 20);
        assert_eq!(admitted(5_000, |n| n), 200 + 2);
    }

    #[test]
    fn one_viewer_gets_a_tenth() {
        assert_eq!(admitted(300, |_| 1), 200 + 4);
    }

    #[test]
    fn refused_viewers_return_in_turn_and_are_all_admitted() {
        let (mut meter, cost) = (Meter::default(), Cost::of_message(300, BUDGET));
        let refused: Vec<(u64, u64)> = (0..1_000).filter_map(|n| Some((n, send(&mut meter, n, cost, 0).err()?))).collect();
        assert_eq!(refused.len(), 980);
        assert!(refused.windows(2).all(|pair| pair[1].1 - pair[0].1 == SECOND / 20));
        let (last, delay) = refused[979];
        assert_eq!(send(&mut meter, last, cost, SECOND / 2), Err(delay - SECOND / 2), "an early retry keeps its turn");
        assert!(refused.into_iter().all(|(n, delay)| send(&mut meter, n, cost, delay).is_ok()));
    }

    #[test]
    fn a_crowd_beyond_a_minute_of_turns_is_still_spread() {
        let (mut meter, cost) = (Meter::default(), Cost::of_message(300, BUDGET));
        let mut by_second = [0; 61];
        for delay in (0..10_000).filter_map(|n| send(&mut meter, n, cost, 0).err()) {
            by_second[(delay / SECOND) as usize] += 1;
        }
        assert!(by_second.iter().all(|count| *count < 350), "{by_second:?}");
    }

    #[test]
    fn the_largest_message_gets_through_a_busy_room_and_delays_others_by_two_seconds() {
        let (mut meter, small) = (Meter::default(), Cost::of_message(300, BUDGET));
        (0..19).for_each(|n| send(&mut meter, n, small, 0).unwrap());
        send(&mut meter, 19, Cost::of_message(20_000, BUDGET), 0).unwrap();
        assert!(send(&mut meter, 20, small, 0).unwrap_err() <= 2 * SECOND);
        assert_eq!(Cost::of_message(20_001, BUDGET), Cost::Excess(1));
        let error = meter.refuse(user(21), Cost::Excess(1), 0);
        assert_eq!((error.code, error.retry_after_ms), (ErrorCode::TooLong, None));
    }

    #[test]
    fn reactions_are_limited_for_each_viewer_only_and_leave_no_entries_behind() {
        let mut meter = Meter::default();
        assert!((0..15_000).all(|n| send(&mut meter, n, Cost::Reaction, n * 10_000).is_ok()));
        assert!(meter.viewers.len() < 1_000);
        let now = 200 * SECOND;
        assert_eq!((0..50).filter(|_| send(&mut meter, 1, Cost::Reaction, now).is_ok()).count(), 10);
        assert_eq!(send(&mut meter, 1, Cost::of_message(300, BUDGET), now), Ok(()));
    }
}
