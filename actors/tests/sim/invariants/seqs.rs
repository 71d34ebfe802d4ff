//! A room's seqs run from 1 without gaps or duplicates, its ordinals count its messages, and its timestamps fall only when they
//! return from far ahead.

use actors::clock::TOLERANCE_MS;
use schema::Event;

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "seqs";

/// Must be called before the oracle adds the event.
pub fn check(oracle: &Oracle, event: &Event) -> Check {
    let head = oracle.head(event.room);
    if event.seq != head + 1 {
        return violation(NAME, format!("room {} has {head} events and the next is {}", event.room, event.seq));
    }
    let (ordinal, at) = oracle.event(event.room, head).map_or((0, 0), |last| (last.ordinal, last.at));
    if event.ordinal != ordinal + u64::from(event.body.is_message()) {
        return violation(NAME, format!("ordinal {} follows {ordinal} at {} of {}", event.ordinal, event.seq, event.room));
    }
    if (event.at + 1..=event.at + TOLERANCE_MS + head).contains(&at) {
        return violation(NAME, format!("time {} follows {at} at {} of {}", event.at, event.seq, event.room));
    }
    Ok(())
}
