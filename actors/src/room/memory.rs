//! Keeps the active rooms within their part of the memory budget.
//!
//! All rooms share one *age limit*. A room drops the events that are older, and passivates if it has been idle for longer. The limit falls
//! while the rooms hold too much, and otherwise grows with time. Nothing is lost: a slot's tail keeps each event until history has it.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use store::memory::{Holder, Kind, Share};
use tokio::time::Instant;

use super::dormant::DormantRooms;
use super::recent::AGE_MS;
use super::{RoomMessage, Rooms};
use crate::routing::directory::Mailbox;

const AGE_MIN: Duration = Duration::from_millis(AGE_MS);
/// Loading a room costs more than keeping it for this long.
pub(super) const IDLE_MIN: Duration = Duration::from_secs(30);
/// The first reduction starts from here.
const AGE_MAX: Duration = Duration::from_secs(600);
/// A smaller reduction is not worth waking every room.
const REDUCTION_MIN: Duration = Duration::from_secs(2);
/// Rooms are woken in groups, so that requests do not queue behind all of them.
const SWEEP_GROUP: usize = 256;
const SWEEP_PAUSE: Duration = Duration::from_millis(5);
/// Smaller changes wait for the room's next tick, which keeps posts from contending for the shared counter.
const REPORT_STEP_BYTES: u64 = 4 << 10;

pub(crate) struct RoomMemory {
    share: Arc<Share>,
    /// The age limit, and when it was set.
    age: Mutex<Option<(Duration, Instant)>>,
    sweeping: Arc<tokio::sync::Mutex<()>>,
    /// It takes part in the budget by itself.
    pub dormant: DormantRooms,
}

impl Default for RoomMemory {
    fn default() -> Self {
        Self { share: Share::new(Kind::Rooms), age: Mutex::default(), sweeping: Arc::default(), dormant: DormantRooms::default() }
    }
}

impl RoomMemory {
    /// `None` while the rooms have always fitted.
    pub(crate) fn age_limit(&self) -> Option<Duration> {
        self.age.lock().map(|(age, set_at)| age + set_at.elapsed())
    }

    pub fn usage(&self) -> RoomUsage {
        RoomUsage { share: self.share.clone(), bytes: 0 }
    }

    /// Returns whether it lowered the age limit.
    fn lower_age_limit(&self) -> bool {
        let bytes = self.share.bytes();
        let limit = self.share.limit();
        let age = self.age_limit().map_or(AGE_MAX, |age| age.min(AGE_MAX));
        if bytes <= limit || age < AGE_MIN + REDUCTION_MIN {
            return false;
        }
        let lowered = age.mul_f64((limit as f64 / bytes as f64).clamp(0.25, 0.9)).max(AGE_MIN);
        *self.age.lock() = Some((lowered, Instant::now()));
        true
    }
}

/// One room's part of the rooms' size, until it is dropped.
pub(crate) struct RoomUsage {
    share: Arc<Share>,
    bytes: u64,
}

impl RoomUsage {
    pub fn set(&mut self, bytes: u64) {
        self.share.replace_bytes(std::mem::replace(&mut self.bytes, bytes), bytes);
    }

    pub(crate) fn set_roughly(&mut self, bytes: u64) {
        if bytes.abs_diff(self.bytes) >= REPORT_STEP_BYTES {
            self.set(bytes);
        }
    }
}

impl Drop for RoomUsage {
    fn drop(&mut self) {
        self.set(0);
    }
}

impl Rooms {
    /// If the rooms hold too much, lowers the age limit and makes them apply it. Must be called every second.
    pub(crate) fn apply_memory_limit(&self) {
        let Ok(sweeping) = self.memory.sweeping.clone().try_lock_owned() else { return };
        if !self.memory.lower_age_limit() {
            return;
        }
        let mut actors = Vec::new();
        self.directory.for_each_active(|_, actor| actors.push(actor.clone()));
        tokio::spawn(async move {
            for group in actors.chunks(SWEEP_GROUP) {
                for actor in group {
                    actor.send(RoomMessage::Tick);
                }
                tokio::time::sleep(SWEEP_PAUSE).await;
            }
            drop(sweeping);
        });
    }
}
