//! One task per call. It stops unanswered ringing, and removes participants who crashed or lost access.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use schema::error::RequestError;
use schema::rest::{Call, CallKind, CallParticipant, CallTransport};
use schema::{EventBody, RoomId};
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::Instant;

use super::access::is_allowed;
use super::livekit::{Identity, Seat};
use super::room::RoomCall;
use super::{Calls, roster};
use crate::now_ms;

const TICK: Duration = Duration::from_secs(2);
/// New connections and changed members are checked at once. The others take turns, which bounds the cost of a large audience.
const RECHECKS_PER_TICK: usize = 25;
const EVENTS_PER_TICK: u64 = 500;

struct Supervisor {
    room: RoomId,
    /// When each connection last passed its access check.
    checked: HashMap<Identity, Instant>,
    /// The room's head at the previous tick.
    head: Option<u64>,
}

impl Calls {
    /// Starts the supervisor if the room has a call without one.
    pub(super) fn supervise(self: &Arc<Self>, room: RoomId, current: &mut OwnedMutexGuard<RoomCall>) {
        if current.unfinished().is_some() && !current.is_supervised {
            current.is_supervised = true;
            let supervisor = Supervisor { room, checked: HashMap::new(), head: None };
            crate::task::spawn(supervisor.run(Arc::downgrade(self), OwnedMutexGuard::mutex(current).clone()));
        }
    }
}

impl Supervisor {
    async fn run(mut self, calls: Weak<Calls>, entry: Arc<Mutex<RoomCall>>) {
        loop {
            tokio::time::sleep(TICK).await;
            let Some(calls) = calls.upgrade() else { return };
            let result = if calls.host.owns(self.room) { Box::pin(self.tick(&calls)).await } else { Ok(()) };
            let mut current = entry.lock().await;
            if let Err(error) = result {
                tracing::debug!(%error, "cannot supervise a call; retrying");
                // Heartbeats may have failed for the same reason.
                current.last_seen.clear();
            }
            if current.unfinished().is_none() || !calls.host.owns(self.room) {
                current.is_supervised = false;
                current.invalidate();
                return;
            }
        }
    }

    async fn tick(&mut self, calls: &Calls) -> Result<(), RequestError> {
        let mut current = calls.lock(self.room).await?;
        calls.record(&mut current).await?;
        let Some(before) = current.call().cloned() else { return Ok(()) };
        // Signalling must not wait for LiveKit or the access checks.
        drop(current);

        let livekit = calls.config.livekit.as_ref().filter(|_| before.transport == CallTransport::Livekit);
        let connected = match livekit {
            Some(livekit) => livekit.participants(before.id).await.unwrap_or_default(),
            None => Vec::new(),
        };
        let everybody: HashSet<Identity> = before.participants.iter().map(identity_of).chain(connected.iter().copied()).collect();
        let denied = self.find_denied(calls, before.kind, everybody).await?;

        let mut current = calls.lock(self.room).await?;
        let Some(mut call) = current.call().filter(|call| call.id == before.id).cloned() else { return Ok(()) };
        let unwanted = reconcile(&mut current, &mut call, connected, &denied);
        self.expire(calls, &mut current, &mut call).await?;
        calls.commit(&mut current, call).await?;
        // Repeating the state makes a device ring that has only just connected.
        if let Some(call) = current.call() {
            calls.signal_users(&current, &call.ringing);
        }
        drop(current);

        if let Some(livekit) = livekit {
            for identity in unwanted {
                // After a failure, the next tick finds the connection again.
                let _ = livekit.remove(before.id, identity).await;
            }
        }
        Ok(())
    }

    async fn expire(&self, calls: &Calls, current: &mut RoomCall, call: &mut Call) -> Result<(), RequestError> {
        if Duration::from_millis(now_ms().saturating_sub(call.started_at)) >= calls.config.ring_time {
            call.ringing.clear();
        }
        if !call.ringing.is_empty() {
            let mut roles = calls.host.roles(self.room, &call.ringing).await?.into_iter();
            call.ringing.retain(|_| roles.next().flatten().is_some());
        }
        let count = call.participants.len();
        let timeout = calls.config.participant_timeout;
        call.participants.retain(|participant| current.last_seen.entry(participant.peer).or_insert_with(Instant::now).elapsed() < timeout);
        if call.participants.len() < count {
            // A node that is cut off from the cluster gets no heartbeats, and must not end a call that another node now serves.
            calls.host.read_barrier(self.room).await?;
            if !calls.host.owns(self.room) {
                return Err(schema::ErrorCode::Unavailable.into());
            }
        }
        Ok(())
    }

    async fn find_denied(
        &mut self,
        calls: &Calls,
        kind: CallKind,
        everybody: HashSet<Identity>,
    ) -> Result<HashSet<Identity>, RequestError> {
        self.checked.retain(|identity, _| everybody.contains(identity));
        self.forget_changed_members(calls).await?;
        let mut due: Vec<Identity> = everybody.into_iter().collect();
        due.sort_by_key(|identity| self.checked.get(identity).copied());
        due.truncate(due.len() - self.checked.len() + RECHECKS_PER_TICK);
        let mut denied = HashSet::new();
        for identity in due {
            if is_allowed(calls.check_access(identity.user, self.room, kind, identity.seat).await)? {
                self.checked.insert(identity, Instant::now());
            } else {
                self.checked.remove(&identity);
                denied.insert(identity);
            }
        }
        Ok(denied)
    }

    async fn forget_changed_members(&mut self, calls: &Calls) -> Result<(), RequestError> {
        let head = calls.view(self.room).await?.head;
        let Some(previous) = self.head.replace(head).filter(|previous| *previous < head) else { return Ok(()) };
        for event in calls.host.events_unchecked(self.room, previous.max(head.saturating_sub(EVENTS_PER_TICK)) + 1, head).await? {
            if let EventBody::Member { user, .. } = &event.body {
                self.checked.retain(|identity, _| identity.user != *user);
            }
        }
        Ok(())
    }
}

fn identity_of(participant: &CallParticipant) -> Identity {
    Identity { user: participant.user, peer: participant.peer, seat: if participant.encoder { Seat::Encoder } else { Seat::Speaker } }
}

/// Updates the call from the access checks and LiveKit's connections. Returns the connections that LiveKit must close.
fn reconcile(current: &mut RoomCall, call: &mut Call, connected: Vec<Identity>, denied: &HashSet<Identity>) -> Vec<Identity> {
    call.participants.retain(|participant| !denied.contains(&identity_of(participant)));
    call.viewers = 0;
    let mut unwanted = Vec::new();
    for identity in connected {
        let Identity { user, peer, seat } = identity;
        match seat {
            _ if denied.contains(&identity) => unwanted.push(identity),
            Seat::Viewer => call.viewers += 1,
            _ if roster::user_of(call, peer) == Some(user) => current.touch(peer),
            Seat::Encoder if call.participants.len() < roster::PARTICIPANTS_MAX => {
                call.participants.push(CallParticipant { user, peer, encoder: true });
            }
            Seat::Speaker | Seat::Encoder => unwanted.push(identity),
        }
    }
    unwanted
}
