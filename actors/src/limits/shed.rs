//! Load shedding under memory pressure, least important requests first. Acknowledgements and resumes are never shed. The memory monitor
//! sets the level; this module only enforces it.

use std::sync::atomic::{AtomicU8, Ordering};

use schema::ErrorCode;
use schema::error::RequestError;

use crate::telemetry::metrics::metrics;

/// Request classes, in the order in which they are shed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// Presence, typing and signals.
    Presence,
    /// Pages, hashes and user lists.
    History,
    /// Requests that append an event to a room.
    Send,
}

impl Class {
    pub const ALL: [Class; 3] = [Self::Presence, Self::History, Self::Send];
}

/// The number of classes being shed.
#[derive(Debug, Default)]
pub struct Shed(AtomicU8);

impl Shed {
    pub fn set(&self, classes: u8) {
        self.0.store(classes, Ordering::Relaxed);
    }

    /// Fails with `busy` while this class is being shed.
    pub fn check(&self, class: Class) -> Result<(), RequestError> {
        if class as u8 >= self.0.load(Ordering::Relaxed) {
            return Ok(());
        }
        metrics().shed(class as usize).increment(1);
        Err(RequestError::new(ErrorCode::Busy, "node is low on memory; retry later"))
    }
}
