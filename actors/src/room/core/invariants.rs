//! Pure. Asserts the room's invariants in debug builds. A failure shows only numbers, never an event's content.

use schema::Event;

use super::{Core, Effect, Outcome};

impl Core {
    /// Must hold after every input. `effects` are the ones that the input produced.
    pub(super) fn assert_invariants(&self, effects: &[Effect]) {
        let applied = self.applied;
        let head = self.state.head;
        debug_assert!(applied <= head, "seq {applied} is applied, but only {head} events are admitted");
        debug_assert!(self.waiting.front().is_none_or(|(seq, ..)| *seq > applied), "a response waits for an applied event");
        debug_assert_eq!(self.undecided.len(), self.undecided_by_token.len(), "each user's undecided requests wait for one lookup");
        debug_assert!(effects.iter().all(|effect| self.is_allowed(effect)), "an event is visible before it is applied, or submitted after");
    }

    /// Durable before visible.
    fn is_allowed(&self, effect: &Effect) -> bool {
        match effect {
            Effect::Respond { outcome: Outcome::Committed { seq, .. }, .. } => *seq <= self.applied,
            Effect::Broadcast(events) => events.iter().all(|event| event.seq <= self.applied),
            Effect::Submit(event) => event.seq > self.applied,
            Effect::Respond { .. } | Effect::Fetch { .. } => true,
        }
    }

    /// Must hold just before the event is admitted.
    pub(super) fn assert_is_next(&self, event: &Event) {
        debug_assert_eq!(event.seq, self.state.head + 1, "seqs are assigned without gaps");
        debug_assert!(self.state.find(event.cmid).is_none(), "a request enters the room twice, at seq {}", event.seq);
    }

    /// Must hold just before the event is applied. An admitted event stays in memory until then.
    pub(super) fn assert_was_admitted(&self, event: &Event) {
        debug_assert!(
            self.state.recent(event.seq).is_some_and(|admitted| admitted.user == event.user && admitted.at == event.at),
            "the journal has an event at seq {} that this activation did not admit",
            event.seq
        );
    }
}
