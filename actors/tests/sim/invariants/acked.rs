//! From the moment of an acknowledgement, the journal always holds that cmid at that seq.

use schema::{Cmid, RoomId};

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "acked";

pub fn check(oracle: &Oracle, room: RoomId, cmid: Cmid, seq: u64) -> Check {
    if let Some(before) = oracle.acks.get(&(room, cmid)).filter(|before| **before != seq) {
        return violation(NAME, format!("{cmid:?} was acknowledged at {before} and at {seq}"));
    }
    match oracle.event(room, seq) {
        Some(event) if event.cmid == cmid => Ok(()),
        Some(other) => violation(NAME, format!("{cmid:?} was acknowledged at {seq} of {room}, where {:?} is", other.cmid)),
        None => violation(NAME, format!("{cmid:?} was acknowledged at {seq} of {room}, where the journal has nothing")),
    }
}
