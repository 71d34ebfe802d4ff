//! A request is journaled once, however often and wherever it was sent.

use schema::Event;

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "cmid_once";

/// Must be called before the oracle adds the event.
pub fn check(oracle: &Oracle, event: &Event) -> Check {
    match oracle.cmids.get(&(event.room, event.cmid)) {
        Some(seq) => violation(NAME, format!("{:?} is in {} at {seq} and at {}", event.cmid, event.room, event.seq)),
        None => Ok(()),
    }
}
