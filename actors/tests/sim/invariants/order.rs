//! A client's pipelined requests enter the room in order, however often they are resent.

use schema::client::RequestHeader;

use super::{Check, violation};
use crate::sim::oracle::Oracle;

pub const NAME: &str = "order";

/// Checks a request that has a response.
pub fn check(oracle: &Oracle, header: &RequestHeader) -> Check {
    let seq = |cmid| oracle.cmids.get(&(header.room, cmid));
    match (header.prev.and_then(seq), seq(header.cmid)) {
        (Some(before), Some(seq)) if before >= seq => {
            violation(NAME, format!("{:?} is at {seq} and its predecessor at {before}", header.cmid))
        }
        _ => Ok(()),
    }
}
