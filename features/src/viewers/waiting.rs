//! Bounds the cost of viewers who poll a room until it opens.
//!
//! A refusal needs a check that began after the request arrived, and requests that arrive together share one. Requests like one that was
//! just refused are therefore released together. Whether the room exists plays no part, so the delay reveals nothing.

use std::time::Duration;

use schema::RoomId;
use store::memory::Bounds;
use tokio::time::Instant;

use super::Viewer;
use crate::platform::cache::Expiring;

const RELEASE_INTERVAL_MS: u64 = 250;
const REMEMBERED_FOR: Duration = Duration::from_secs(1);

/// The subscriptions that were recently refused with `not_found`.
pub struct Refusals {
    recent: Expiring<(RoomId, bool, bool), ()>,
    started: Instant,
}

impl Default for Refusals {
    fn default() -> Self {
        Self { recent: Expiring::new(Bounds::SMALL, REMEMBERED_FOR, |_, _| 0), started: Instant::now() }
    }
}

impl Refusals {
    pub fn record(&self, viewer: Viewer, room: RoomId) {
        self.recent.insert(key(viewer, room), (), Instant::now());
    }

    /// Returns at once, unless a viewer with the same kind of credentials was just refused.
    pub async fn wait(&self, viewer: Viewer, room: RoomId) {
        if self.recent.get(&key(viewer, room)).is_some() {
            let intervals = self.started.elapsed().as_millis() as u64 / RELEASE_INTERVAL_MS + 1;
            tokio::time::sleep_until(self.started + Duration::from_millis(intervals * RELEASE_INTERVAL_MS)).await;
        }
    }
}

fn key(viewer: Viewer, room: RoomId) -> (RoomId, bool, bool) {
    (room, viewer.has_token, viewer.user.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_requests_like_a_recently_refused_one_wait_and_they_are_released_together() {
        let (refusals, room, anonymous) = (Refusals::default(), RoomId::from_bytes([1; 16]), Viewer::default());
        let released_at = async |arrival_ms: u64, viewer: Viewer| {
            tokio::time::sleep_until(refusals.started + Duration::from_millis(arrival_ms)).await;
            refusals.wait(viewer, room).await;
            refusals.started.elapsed().as_millis()
        };
        refusals.record(anonymous, room);
        let with_token = Viewer { has_token: true, ..anonymous };
        let times = tokio::join!(
            released_at(10, anonymous),
            released_at(200, anonymous),
            released_at(20, with_token),
            released_at(1_010, anonymous)
        );
        assert_eq!(times, (250, 250, 20, 1_010));
    }
}
