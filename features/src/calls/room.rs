//! A room's call on its owner node: stores each change, then announces it by signal, push and history.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use schema::error::RequestError;
use schema::id::PeerId;
use schema::record::{CallRow, Record};
use schema::rest::{Call, CallState, CallTransport};
use schema::{ErrorCode, RoomId, UserId};
use serde_json::json;
use store::{Expect, Put, RecordsExt};
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::{Calls, history, roster};
use crate::now_ms;
use crate::push::PayloadKind;

const SIGNAL: &str = "call";

#[derive(Default)]
pub(crate) struct RoomCall {
    row: CallRow,
    /// `None` if the row must be read again, and 0 if it does not exist.
    version: Option<u64>,
    /// The seq of the call's first history message, once this node has posted or found it. 0 if the call is not recorded.
    start_seq: Option<u64>,
    /// The latest pushes. The next ones wait for them, so that "stop ringing" cannot overtake "ring".
    pushes: Option<JoinHandle<()>>,
    /// The latest sign of life from any participant, as Unix time in milliseconds.
    alive_at: u64,
    pub last_seen: HashMap<PeerId, Instant>,
    pub is_supervised: bool,
}

impl RoomCall {
    pub fn call(&self) -> Option<&Call> {
        self.row.call.as_ref().filter(|_| self.row.ended.is_none())
    }

    /// The running call, or an ended one that is not yet in history.
    pub fn unfinished(&self) -> Option<&Call> {
        self.row.call.as_ref()
    }

    pub fn state(&self) -> CallState {
        CallState { room: self.row.room, version: self.version.unwrap_or(0), call: self.call().cloned() }
    }

    pub fn user_of(&self, peer: PeerId) -> Option<UserId> {
        roster::user_of(self.call()?, peer)
    }

    /// Records a sign of life, if the peer is in the call.
    pub fn touch(&mut self, peer: PeerId) {
        if self.user_of(peer).is_some() {
            self.last_seen.insert(peer, Instant::now());
            self.alive_at = now_ms();
        }
    }

    pub fn invalidate(&mut self) {
        self.version = None;
    }
}

impl Calls {
    /// Locks the room's call, and loads it if necessary.
    pub(super) async fn lock(&self, room: RoomId) -> Result<OwnedMutexGuard<RoomCall>, RequestError> {
        let mut current = self.entry(room).lock_owned().await;
        if current.version.is_none() {
            let empty = CallRow::empty(room);
            let (row, version) = self.host.records().fetch::<CallRow>(empty.key()).await?.unwrap_or((empty, 0));
            let pushes = current.pushes.take();
            let is_supervised = current.is_supervised;
            *current = RoomCall { alive_at: row.alive_at, row, version: Some(version), pushes, is_supervised, ..RoomCall::default() };
        }
        Ok(current)
    }

    fn entry(&self, room: RoomId) -> Arc<Mutex<RoomCall>> {
        let mut rooms = self.rooms.lock();
        if let Some(entry) = rooms.get(&room).and_then(Weak::upgrade) {
            return entry;
        }
        if rooms.len() == rooms.capacity() {
            rooms.retain(|_, entry| entry.strong_count() > 0);
        }
        let entry = Arc::<Mutex<RoomCall>>::default();
        rooms.insert(room, Arc::downgrade(&entry));
        entry
    }

    /// Makes `call` the room's call, and ends it if it is over.
    pub(super) async fn commit(&self, current: &mut RoomCall, mut call: Call) -> Result<(), RequestError> {
        /// Limits how much of its duration a call loses if its node and all its participants crash.
        const CHECKPOINT_MS: u64 = 60_000;
        if current.call() == Some(&call) && current.alive_at < current.row.alive_at + CHECKPOINT_MS {
            return Ok(());
        }
        let was_ringing = current.call().map(|old| old.ringing.clone()).unwrap_or_default();
        let ended = roster::ending(&call, &was_ringing, current.alive_at);
        if ended.is_some() {
            call.ringing.clear();
        }
        let row = CallRow { room: current.row.room, call: Some(call.clone()), ended, alive_at: current.alive_at };
        self.store(current, row).await?;
        current.last_seen.retain(|peer, _| roster::user_of(&call, *peer).is_some());
        self.host.signal_room(current.row.room, SIGNAL, json!(current.state()).to_string());
        self.signal_users(current, if was_ringing.is_empty() { &call.ringing } else { &was_ringing });

        // The change is durable, and the supervisor repeats whatever fails from here on.
        let _ = self.record_start(current).await;
        let (responded, missed): (Vec<UserId>, Vec<UserId>) =
            was_ringing.into_iter().filter(|user| !call.ringing.contains(user)).partition(|user| roster::has_responded(&call, *user));
        self.push(current, PayloadKind::CallHandled, responded);
        self.push(current, PayloadKind::CallMissed, missed);
        if ended.is_some() {
            let _ = self.record(current).await;
        }
        Ok(())
    }

    /// Unlike a signal to the room, this reaches users who became members a moment ago.
    pub(super) fn signal_users(&self, current: &RoomCall, users: &[UserId]) {
        for &user in users {
            self.host.signal_user(user, SIGNAL, json!(current.state()).to_string());
        }
    }

    /// Brings the room's history up to date with the call, and clears an ended call. Repeating it is harmless.
    pub(super) async fn record(&self, current: &mut RoomCall) -> Result<(), RequestError> {
        self.record_start(current).await?;
        let CallRow { room, call: Some(call), ended: Some(ended), .. } = current.row.clone() else { return Ok(()) };
        if current.start_seq != Some(0) {
            history::post(&self.host, room, &call, Some(ended)).await?;
        }
        if let (CallTransport::Livekit, Some(livekit)) = (call.transport, &self.config.livekit) {
            // An outage of LiveKit must not block the room's next call. LiveKit closes empty rooms itself.
            let _ = livekit.delete_room(call.id).await;
        }
        self.store(current, CallRow::empty(room)).await?;
        current.start_seq = None;
        Ok(())
    }

    async fn record_start(&self, current: &mut RoomCall) -> Result<(), RequestError> {
        let (None, Some(call)) = (current.start_seq, current.row.call.clone()) else { return Ok(()) };
        current.start_seq = Some(history::post(&self.host, current.row.room, &call, None).await?);
        self.push(current, PayloadKind::Call, call.ringing);
        Ok(())
    }

    async fn store(&self, current: &mut RoomCall, row: CallRow) -> Result<(), RequestError> {
        let expect = match current.version.take().ok_or(ErrorCode::Unavailable)? {
            0 => Expect::Absent,
            version => Expect::Version(version),
        };
        let Put::Done { version } = self.host.records().store(&row, expect).await? else { return Err(ErrorCode::Unavailable.into()) };
        current.row = row;
        current.version = Some(version);
        Ok(())
    }

    fn push(&self, current: &mut RoomCall, kind: PayloadKind, users: Vec<UserId>) {
        let (Some(call), Some(seq), false) = (&current.row.call, current.start_seq, users.is_empty()) else { return };
        let notifier = self.notifier.clone();
        let room = current.row.room;
        let caller = call.started_by;
        let earlier = current.pushes.take();
        current.pushes = Some(crate::task::spawn(async move {
            if let Some(earlier) = earlier {
                let _ = earlier.await;
            }
            if let Err(error) = notifier.push_call(kind, room, seq, caller, &users).await {
                tracing::warn!(%error, "cannot push a call");
            }
        }));
    }
}
