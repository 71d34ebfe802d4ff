//! Every journaled event comes from a client's request.

use schema::Event;

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "phantoms";

/// Nothing is checked if the oracle does not record requests.
pub fn check(oracle: &Oracle, event: &Event) -> Check {
    if oracle.requested.is_empty() || oracle.requested.contains(&event.cmid) {
        return Ok(());
    }
    violation(NAME, format!("{} of {} is {:?}, which no client requested", event.seq, event.room, event.cmid))
}
