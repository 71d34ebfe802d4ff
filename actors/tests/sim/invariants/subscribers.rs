//! Every subscriber receives exactly the journal's events for its room, without gaps.

use schema::{Event, EventBody};

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "subscribers";

/// `last` is the subscriber's highest seq. The caller skips events that the subscriber already has.
pub fn check(oracle: &Oracle, last: u64, event: &Event) -> Check {
    if event.seq != last + 1 {
        return violation(NAME, format!("a subscriber of {} has {last} and received {}", event.room, event.seq));
    }
    match oracle.event(event.room, event.seq) {
        Some(journaled) if **journaled == *event => Ok(()),
        Some(journaled) if event.body == EventBody::Erased && journaled.cmid == event.cmid => Ok(()),
        other => violation(NAME, format!("a subscriber received {event:?} where the journal has {other:?}")),
    }
}
