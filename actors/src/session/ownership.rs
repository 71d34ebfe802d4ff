//! Tracks the grants under which this node owns sessions, and fetches session snapshots from a slot's previous owner.
//!
//! The previous owner's presence state is discarded before any user attaches under a new grant. That cannot wait until this node applies
//! the new table, because peers may act on it sooner.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use cluster::{Placement, Ring};
use schema::peer::{PeerRequest, PeerResponse};
use schema::{SlotId, UserId};
use store::locks::NodeMutex;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

use crate::delivery::presence::remote::{WATCH_BATCH_DELAY, WATCH_BATCH_MAX};
use crate::journal::SlotMessage;
use crate::routing::FRAME_BYTES;
use crate::session::Sessions;

/// How long connecting users wait for the previous owner's snapshots. Anything missing is read from the store.
const HANDOVER_TIMEOUT: Duration = Duration::from_millis(250);
/// The time that entry nodes need to reattach their connections to a new session owner.
const REATTACH_TIME: Duration = Duration::from_secs(5);

#[derive(Default)]
pub struct SessionOwnership {
    /// The grants that were initialised, by slot number; 0 for another node's slot.
    initialised: NodeMutex<Vec<u64>>,
    /// The last table version that was handled. It is written under the lock, after the initialisation.
    initialised_version: AtomicU64,
    /// Each channel closes when the slot's snapshots have arrived or the request has failed.
    handovers: NodeMutex<HashMap<SlotId, watch::Receiver<()>>>,
    /// The slots whose users may not have reattached or reconnected yet.
    reconnect_windows: NodeMutex<HashMap<SlotId, ReconnectWindow>>,
}

struct ReconnectWindow {
    grant: u64,
    /// When the users' time to reconnect started, which may predate this node's ownership.
    since: Instant,
    /// A previous owner failed rather than handing over, so connections may have been lost with it.
    was_lost: bool,
}

impl SessionOwnership {
    /// Calls `init` with the slots that this node owns under a new grant, if any. Concurrent callers block until it returns.
    fn init_new_grants(&self, ring: &Ring, init: impl FnOnce(&HashMap<SlotId, Placement>)) {
        if self.initialised_version.load(Ordering::Acquire) == ring.version() {
            return;
        }
        let mut initialised = self.initialised.lock();
        let table = ring.table();
        let grants: Vec<u64> = table.slots.iter().map(|slot| if slot.owner == ring.node() { slot.grant } else { 0 }).collect();
        let is_new = |(slot, _): &(SlotId, Placement)| {
            let number = usize::from(slot.0);
            grants[number] != 0 && initialised.get(number) != Some(&grants[number])
        };
        let new: HashMap<SlotId, Placement> = (0..).map(SlotId).zip(table.slots.iter().copied()).filter(is_new).collect();
        if !new.is_empty() {
            init(&new);
        }
        *initialised = grants;
        self.initialised_version.store(table.version, Ordering::Release);
    }

    /// Waits until the slot's snapshots have arrived or their request has failed.
    pub(crate) async fn wait_for_handover(&self, slot: SlotId) {
        let handover = self.handovers.lock().get(&slot).cloned();
        if let Some(mut handover) = handover {
            // An error means that the sender was dropped.
            while handover.changed().await.is_ok() {}
        }
    }

    /// Whether a user of this slot may have a connection that this node does not know yet.
    pub fn may_reconnect(&self, slot: SlotId) -> bool {
        self.reconnect_windows.lock().contains_key(&slot)
    }

    fn open_reconnect_windows(&self, slots: &HashMap<SlotId, Placement>) {
        let since = Instant::now();
        let window = |placement: &Placement| ReconnectWindow { grant: placement.grant, since, was_lost: placement.from.is_none() };
        self.reconnect_windows.lock().extend(slots.iter().map(|(slot, placement)| (*slot, window(placement))));
    }
    fn take_expired_windows(&self, after: Duration) -> HashMap<SlotId, ReconnectWindow> {
        self.reconnect_windows.lock().extract_if(|_, window| window.since.elapsed() >= after).collect()
    }
    fn time_since_owner_lost(&self, slot: SlotId) -> Option<Duration> {
        self.reconnect_windows.lock().get(&slot).filter(|window| window.was_lost).map(|window| window.since.elapsed())
    }

    /// Requests the slot's session snapshots, if another node handed the slot over.
    fn fetch_sessions(&self, ctx: &Arc<Sessions>, slot: SlotId, placement: Placement) {
        let Some((previous_owner, grant)) = placement.from.filter(|(previous_owner, _)| *previous_owner != ctx.env.ring.node()) else {
            return;
        };
        let (done, receiver) = watch::channel(());
        self.handovers.lock().insert(slot, receiver);
        let generation = ctx.snapshots.generation();
        let ctx = ctx.clone();
        tokio::spawn(async move {
            let _done = done;
            let request = PeerRequest::Sessions { slot, grant };
            let response = tokio::time::timeout(HANDOVER_TIMEOUT, ctx.env.peers.rpc(previous_owner, &request)).await;
            if let Ok(Some(PeerResponse::Sessions { sessions, awaited_ms })) = response {
                ctx.snapshots.put_handed_over(sessions, placement.grant, generation, Instant::now());
                if let Some(awaited_ms) = awaited_ms {
                    ctx.shorten_reconnect_window(slot, placement.grant, Duration::from_millis(awaited_ms));
                }
            }
        });
    }
}

impl Sessions {
    /// Initialises newly owned slots. Must be called before a local session is attached to or watched.
    pub(crate) fn init_ownership(self: &Arc<Self>) {
        self.ownership.init_new_grants(&self.env.ring, |slots| {
            let is_new_session = |user| slots.contains_key(&self.env.router.session_slot(user));
            if self.env.peers.is_clustered() {
                // No user is reported offline before having time to reattach. Watchers keep the last status meanwhile.
                self.ownership.open_reconnect_windows(slots);
                self.schedule_offline_check(self.env.config.offline_after);
            }
            // Another node may have owned these sessions in between.
            self.presence.clear_snapshots(is_new_session);
            self.delivery.update_online_counts(
                self.presence.acquire_sessions(is_new_session, |connection| self.env.peers.remote_connection(connection).is_none()),
            );
            slots.iter().for_each(|(slot, placement)| self.ownership.fetch_sessions(self, *slot, *placement));
        });
    }

    /// Whether a user without a known connection may still be online, because the session is remote or has only just moved here.
    pub fn may_reconnect(&self, user: UserId) -> bool {
        self.env.router.session_owner(user).is_some() || self.ownership.may_reconnect(self.env.router.session_slot(user))
    }

    /// Deducts the time that the previous owner had already waited for these users.
    fn shorten_reconnect_window(self: &Arc<Self>, slot: SlotId, grant: u64, elapsed: Duration) {
        if let Some(window) = self.ownership.reconnect_windows.lock().get_mut(&slot).filter(|window| window.grant == grant) {
            // Connected users still need time to be reattached.
            let elapsed = elapsed.min(self.env.config.offline_after.saturating_sub(REATTACH_TIME));
            window.since = window.since.checked_sub(elapsed).unwrap_or(window.since);
            window.was_lost = true;
            let remaining = self.env.config.offline_after.saturating_sub(window.since.elapsed());
            self.schedule_offline_check(remaining);
        }
    }
    fn schedule_offline_check(self: &Arc<Self>, after: Duration) {
        let ctx = Arc::downgrade(self);
        tokio::spawn(async move {
            tokio::time::sleep(after).await;
            let Some(ctx) = ctx.upgrade() else { return };
            let expired = ctx.ownership.take_expired_windows(ctx.env.config.offline_after);
            let is_expired = |user| {
                expired.get(&ctx.env.router.session_slot(user)).is_some_and(|window| window.grant == ctx.env.router.session_grant(user))
            };
            let absent: Vec<UserId> = ctx.presence.awaiting_status(is_expired).into_iter().collect();
            // Chunked, because each status change fans out to all its watchers.
            for users in absent.chunks(WATCH_BATCH_MAX) {
                ctx.presence.report_offline(&ctx.subscribers, users);
                tokio::time::sleep(WATCH_BATCH_DELAY).await;
            }
        });
    }
}

/// Returns a slot's session snapshots to its new owner, after its active sessions have stopped.
pub async fn serve_handover(ctx: &Sessions, slot: SlotId, grant: u64) -> PeerResponse {
    if slot.0 >= ctx.env.ring.slots() {
        return PeerResponse::NotOwner;
    }
    let (sender, receiver) = oneshot::channel();
    let _ = ctx.env.router.slot(slot).cast(SlotMessage::WaitUntilReleased { grant, answer: sender });
    let stopped = async {
        if let Ok(mut stopping) = receiver.await {
            while stopping.changed().await.is_ok() {}
        }
    };
    if tokio::time::timeout(HANDOVER_TIMEOUT, stopped).await.is_err() {
        return PeerResponse::Unavailable;
    }
    // Applying the new table does this too, but may not have happened yet.
    ctx.stage_for_handover(&[slot].into(), |_| grant);
    let sessions = ctx.snapshots.take_for_handover(|user| ctx.env.router.session_slot(user) == slot, grant, FRAME_BYTES);
    let awaited_ms = ctx.ownership.time_since_owner_lost(slot).map(|elapsed| elapsed.as_millis() as u64);
    PeerResponse::Sessions { sessions, awaited_ms }
}
