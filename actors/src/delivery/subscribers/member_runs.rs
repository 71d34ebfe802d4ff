//! Holds a large room's bulk membership change until it pauses, and then sends it to the I/O workers as one `MemberRun`.
//!
//! Like buffered reactions, held events are already in the view, so they are flushed before any other event or a change of subscription,
//! unless the subscription starts before them.
//! A run has either removals or grants. Once the head has reached a user's new membership, their earlier removal is therefore queued.

use std::sync::Arc;

use schema::{Event, EventBody, RoomId};

use super::audience::Audience;
use super::broadcast::add_batches;
use super::reactions::{BufferTotals, Held};
use super::{Entry, Outgoing};
use crate::delivery::member_run::{Change, MemberRun};
use crate::delivery::worker_queue::WorkerCommand;
use crate::telemetry::metrics::metrics;

/// Smaller rooms get every event.
const MEMBERS_MIN: u32 = 100;
/// A run starts with the last of this many events that are at most `STREAK_PAUSE_MS` apart, so single changes are never delayed.
const STREAK_MIN: u8 = 4;
const STREAK_PAUSE_MS: u64 = 100;
/// A streak of this length outlasts longer pauses, such as those between a backend's requests.
const LONG_STREAK_MIN: u8 = 32;
const LONG_STREAK_PAUSE_MS: u64 = 2_000;
/// A shorter run is sent as ordinary events.
const EVENTS_MIN: usize = 8;
const EVENTS_MAX: usize = 4_096;
/// Viewers get every event of a run, which must fit into an outbox.
const VIEWER_EVENTS_MAX: usize = 256;
/// A run that keeps growing is sent after this many ticks.
const TICKS_MAX: u8 = 8;
/// In a deleted room nothing else happens, so a run waits through pauses for the last removal, but at most this long.
const DELETION_TICKS_MAX: u8 = 40;

pub(super) struct MemberBuffer {
    change: Change,
    events: Vec<Arc<Event>>,
    ticks: u8,
    has_grown: bool,
    is_deletion: bool,
}

impl MemberBuffer {
    /// Returns whether the run should be sent in this tick.
    pub(super) fn tick(&mut self) -> bool {
        self.ticks += 1;
        if self.is_deletion {
            return self.ticks >= DELETION_TICKS_MAX;
        }
        !std::mem::take(&mut self.has_grown) || self.ticks >= TICKS_MAX
    }

    pub(super) fn send(&self, room: RoomId, workers: &[(u16, u32)], outgoing: &mut Outgoing) {
        if self.events.len() < EVENTS_MIN {
            return add_batches(room, workers, &self.events.iter().collect::<Vec<_>>(), outgoing);
        }
        metrics().broadcast.increment(self.events.len() as u64);
        let run = Arc::new(MemberRun::new(&self.events));
        for (worker, _) in workers {
            outgoing.add(*worker, WorkerCommand::MemberRun { room, run: run.clone() });
        }
    }
}

impl Entry {
    /// The kind of change that is being held.
    pub(super) fn held_change(&self) -> Option<Change> {
        match self.held.as_deref()? {
            Held::Members(buffer) => Some(buffer.change),
            Held::Reactions(_) => None,
        }
    }

    /// The head before the held run, if a member who joined at `since` can subscribe there and leave the run held.
    pub(super) fn head_before_run(&self, since: u64) -> Option<u64> {
        let Held::Members(buffer) = self.held.as_deref()? else { return None };
        let first = buffer.events.first()?.seq;
        (buffer.change == Change::Grant && since < first).then(|| first - 1)
    }

    /// Whether the events that have just been applied to the view may form a run. The clients of an encrypted room must learn of each
    /// removal before they encrypt again.
    pub(super) fn allows_member_runs(&self, members_before: u32) -> bool {
        let is_eligible =
            self.view.as_ref().is_some_and(|view| view.members.max(members_before) >= MEMBERS_MIN && view.encrypted_since.is_none());
        is_eligible || self.is_deleted || self.held_change().is_some()
    }

    /// Holds `events`, which must all have the same `Change`, if they start or continue a run. Otherwise it ends the current run, and
    /// returns false. `previous_at` is the time of the previous broadcast's last event.
    pub(super) fn hold_members(
        &mut self,
        room: RoomId,
        events: &[&Arc<Event>],
        previous_at: u64,
        totals: &BufferTotals,
        outgoing: &mut Outgoing,
    ) -> bool {
        let change = events.first().and_then(|event| Change::of(event));
        if self.held_change().is_some_and(|held| Some(held) != change) {
            self.flush_held(room, outgoing);
        }
        let Some(change) = change else {
            self.member_streak = 0;
            self.is_deleted |= events.last().is_some_and(|event| matches!(event.body, EventBody::RoomDeleted { .. }));
            return false;
        };
        let pause_max = if self.member_streak >= LONG_STREAK_MIN { LONG_STREAK_PAUSE_MS } else { STREAK_PAUSE_MS };
        let earlier = if events[0].at.saturating_sub(previous_at) <= pause_max { self.member_streak } else { 0 };
        self.member_streak = earlier.saturating_add(u8::try_from(events.len()).unwrap_or(u8::MAX));
        if self.held_change().is_none() {
            let is_bulk = self.is_deleted || self.member_streak >= STREAK_MIN;
            if !is_bulk || self.view.as_ref().is_none_or(|view| view.encrypted_since.is_some()) {
                return false;
            }
            self.flush_held(room, outgoing);
            let buffer = MemberBuffer { change, events: Vec::new(), ticks: 0, has_grown: true, is_deletion: self.is_deleted };
            self.held = Some(Box::new(Held::Members(buffer)));
            totals.request_tick(room);
        }
        let audience = self.audience.as_deref().filter(|audience| audience.is_ready());
        let events_max = if audience.is_some() { VIEWER_EVENTS_MAX } else { EVENTS_MAX };
        // Totals must not overtake the events that precede them.
        let are_totals_pending = audience.is_some_and(Audience::has_unannounced_reactions);
        let is_empty = self.view.as_ref().is_some_and(|view| view.members == 0);
        let Some(Held::Members(buffer)) = self.held.as_deref_mut() else { unreachable!("the run has started") };
        buffer.events.extend(events.iter().map(|event| Arc::clone(event)));
        buffer.has_grown = true;
        if is_empty || are_totals_pending || buffer.events.len() >= events_max {
            self.flush_held(room, outgoing);
        }
        true
    }
}
