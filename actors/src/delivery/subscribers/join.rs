//! Subscribes a connection to a room and determines the first event that it receives.

use std::time::Duration;

use schema::peer::{SessionRoom, UserFilter};
use schema::{ConnectionId, RoomId, ServerEvent, UserId};
use tokio::time::{Instant, timeout_at};

use super::replay::{Replay, ReplayBudget};
use super::{Counter, DeferredRoom, Entry, Subscribers};
use crate::delivery::worker_queue::WorkerCommand;
use crate::history::{Reader, View, room_state};

/// How long a join waits for the local broadcast head to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a new member's join waits for the run of `member` events that added them to be sent.
const MEMBER_RUN_TIMEOUT: Duration = Duration::from_secs(5);

/// What a connection receives before the room's events.
enum InitialFrames<'a> {
    /// The initial sync describes the room.
    None,
    State(&'a SessionRoom),
    Replay(Replay<'a>),
}

impl Subscribers {
    /// Subscribes the connection to the events after the returned view. Returns `None` if the room does not exist or the user is no longer
    /// a member. Fails with `Unknown` if this node does not catch up in time or the owner is unreachable.
    ///
    /// A non-member never receives an event: a removal during the membership check repeats the check, and a later one ends the subscription
    /// at that event. A subscription never starts before the owner's broadcast head, because this node may have been partitioned.
    ///
    /// `since` is the seq of the user's join event according to the session owner, or 0 if unknown. If no member has been removed since,
    /// the membership is not read from the store.
    pub async fn join(
        &self,
        reader: &Reader,
        (user, since): (UserId, u64),
        room: RoomId,
        connection: ConnectionId,
    ) -> Result<Option<View>, store::Error> {
        self.join_with_frames(reader, (user, since), room, connection, InitialFrames::None).await
    }

    /// Like `join`, but first sends the room's state.
    pub(crate) async fn join_with_state(
        &self,
        reader: &Reader,
        user: UserId,
        entry: &SessionRoom,
        connection: ConnectionId,
    ) -> Result<Option<View>, store::Error> {
        self.join_with_frames(reader, (user, entry.since), entry.room, connection, InitialFrames::State(entry)).await
    }

    /// Waits until this node has broadcast the room up to `seq`. Fails with `Unknown` if that takes too long.
    pub(crate) async fn catch_up(&self, reader: &Reader, room: RoomId, seq: u64) -> Result<(), store::Error> {
        self.start_join(room).catch_up(reader, seq).await
    }

    /// Like `join`, but first sends the room's state and what the client has missed.
    pub(crate) async fn join_deferred(
        &self,
        reader: &Reader,
        user: UserId,
        deferred: &DeferredRoom,
        budget: &ReplayBudget,
        connection: ConnectionId,
    ) -> Result<Option<View>, store::Error> {
        let room = deferred.session_room.room;
        let since = deferred.session_room.since;
        let frames = InitialFrames::Replay(Replay::new(deferred, budget));
        let view = self.join_with_frames(reader, (user, since), room, connection, frames).await?;
        self.deferred.lock().remove(connection, room);
        Ok(view)
    }

    async fn join_with_frames(
        &self,
        reader: &Reader,
        (user, since): (UserId, u64),
        room: RoomId,
        connection: ConnectionId,
        mut frames: InitialFrames<'_>,
    ) -> Result<Option<View>, store::Error> {
        let pending = self.start_join(room);
        let mut deadline = Instant::now() + CATCH_UP_TIMEOUT;
        let run_deadline = Instant::now() + MEMBER_RUN_TIMEOUT;
        loop {
            // Taken before the role is read, so that any removal that the read misses is detected or broadcast after the join.
            let state = pending.state();
            if !state.has_view {
                if !pending.load_view(reader).await? {
                    return Ok(None);
                }
                continue;
            }
            let is_member = pending.is_member(since);
            let Some(join_point) = reader.join_point(room, user, is_member, state.last_removal).await? else { return Ok(None) };
            // The join point is invalid once the room has moved to or from this node.
            let is_owner_unchanged = || join_point.is_local == reader.owner(room).is_none();
            let is_caught_up = || (!join_point.is_local || reader.is_room_caught_up(room)) && pending.has_reached(join_point.since);
            pending.wait_until(reader, deadline, || !is_owner_unchanged() || is_caught_up()).await?;
            if let InitialFrames::Replay(replay) = &mut frames {
                // Boxed, so that the future of an ordinary join is small.
                Box::pin(replay.read(reader, &pending)).await?;
            }
            if matches!(frames, InitialFrames::State(_)) {
                // If each newcomer ended the run, every member would get every event.
                let may_join = || pending.with(|entry| entry.held_change().is_none() || entry.head_before_run(since).is_some());
                let started = Instant::now();
                drop(pending.wait_until(reader, run_deadline, may_join).await);
                deadline += started.elapsed();
            }
            if is_owner_unchanged()
                && let Some(view) = pending.join(user, connection, state.removals, &frames)
            {
                return Ok(Some(view));
            }
        }
    }

    /// Sends the room's state to a member's connection, provided that `removed` is still the room's last removal.
    pub(crate) fn send_room_state(&self, user: UserId, session_room: &SessionRoom, connection: ConnectionId, removed: Option<u64>) {
        let mut shard = self.shard(session_room.room).lock();
        let Some(entry) = shard.get_mut(&session_room.room) else { return };
        self.flush_held(session_room.room, entry);
        if let Some(view) = entry.view.as_ref().filter(|view| view.removed == removed) {
            self.send(connection, ServerEvent::Room(room_state(user, session_room, view)));
        }
    }

    pub(super) fn start_join(&self, room: RoomId) -> PendingJoin<'_> {
        let mut shard = self.shard(room).lock();
        shard.entry(room).or_default().pending_joins += 1;
        PendingJoin { subscribers: self, room }
    }
}

/// Keeps a room's entry alive during a join. Dropping it releases the entry, even if the join is cancelled.
pub(super) struct PendingJoin<'a> {
    pub(super) subscribers: &'a Subscribers,
    pub(super) room: RoomId,
}

pub(super) struct EntryState {
    pub(super) has_view: bool,
    pub(super) broadcasts: Counter,
    removals: Counter,
    /// No member removal that this node has broadcast has a higher seq.
    last_removal: u64,
}

impl PendingJoin<'_> {
    pub(super) fn with<T>(&self, update: impl FnOnce(&mut Entry) -> T) -> T {
        update(self.subscribers.shard(self.room).lock().get_mut(&self.room).expect("a pending join keeps its room's entry alive"))
    }

    pub(super) fn state(&self) -> EntryState {
        self.with(|entry| EntryState {
            has_view: entry.view.is_some(),
            broadcasts: entry.broadcasts,
            removals: entry.removals,
            last_removal: entry.view.as_ref().map_or(0, |view| view.removed.unwrap_or(view.head)),
        })
    }

    /// See [`View::is_still_member`]. Call this after `state`, so that a later removal repeats the check.
    fn is_member(&self, since: u64) -> bool {
        self.with(|entry| entry.view.as_ref().is_some_and(|view| view.is_still_member(since)))
    }

    /// Returns whether the view, if any, has reached `head`.
    fn has_reached(&self, head: u64) -> bool {
        self.with(|entry| entry.view.as_ref().is_none_or(|view| view.head >= head))
    }

    /// Gives the room a view, from its owner or the store, unless it has one. Returns false if the room does not exist.
    pub(super) async fn load_view(&self, reader: &Reader) -> Result<bool, store::Error> {
        loop {
            let state = self.state();
            if state.has_view {
                return Ok(true);
            }
            if let Some(owner) = reader.owner(self.room) {
                if !self.subscribe(reader, owner).await? {
                    return Ok(false);
                }
            } else if let Some(view) = reader.view(self.room).await? {
                self.store_view(view, state.broadcasts);
            } else {
                return Ok(false);
            }
        }
    }

    /// Waits until this node has broadcast the room up to `head`. Fails with `Unknown` if that takes too long.
    pub(super) async fn catch_up(&self, reader: &Reader, head: u64) -> Result<(), store::Error> {
        let is_caught_up = || (reader.owner(self.room).is_some() || reader.is_room_caught_up(self.room)) && self.has_reached(head);
        self.wait_until(reader, Instant::now() + CATCH_UP_TIMEOUT, is_caught_up).await
    }

    /// Waits for a condition on the room's broadcast head or its slot. The missing events are in flight, unless the owner is unreachable.
    async fn wait_until(&self, reader: &Reader, deadline: Instant, is_done: impl Fn() -> bool + Send + Sync) -> Result<(), store::Error> {
        if is_done() {
            return Ok(());
        }
        let wait = || async {
            loop {
                let slot = reader.slot_changed(reader.slot(self.room));
                let room = self.with(|entry| entry.remote.get_or_insert_default().next_progress());
                if is_done() {
                    return;
                }
                tokio::select! {
                    biased;
                    () = slot => {}
                    () = room => {}
                }
            }
        };
        // Boxed, because few joins wait.
        let result = Box::pin(timeout_at(deadline, wait())).await;
        result.map_err(|_| store::Error::Unknown("this node has not caught up with the room yet".into()))
    }

    /// Stores a loaded view, unless the room has one or has been broadcast to since `broadcasts` was read.
    pub(super) fn store_view(&self, view: View, broadcasts: Counter) {
        self.with(|entry| {
            if entry.view.is_none() && entry.broadcasts == broadcasts {
                entry.view = Some(view);
            }
        });
    }

    /// Returns `None` if the room has no view or a member has been removed since `removals` was read.
    fn join(&self, user: UserId, connection: ConnectionId, removals: Counter, frames: &InitialFrames<'_>) -> Option<View> {
        let room = self.room;
        self.with(|entry| {
            let mut view = entry.view.as_ref().filter(|_| entry.removals == removals)?.clone();
            let head_before_run = if let InitialFrames::State(state) = frames { entry.head_before_run(state.since) } else { None };
            match head_before_run {
                Some(head) => view.head = head,
                None => self.subscribers.flush_held(room, entry),
            }
            let members = if entry.workers.is_empty() { UserFilter::default() } else { entry.members };
            entry.members = members.with(user);
            self.add_before_held(entry, connection, WorkerCommand::Join { connection, user, room });
            self.subscribers.unmute(room, entry);
            // Queued under the lock, so that they precede the next broadcast.
            match frames {
                InitialFrames::None => {}
                InitialFrames::State(state) => self.subscribers.send(connection, ServerEvent::Room(room_state(user, state, &view))),
                InitialFrames::Replay(replay) => {
                    replay.frames(user, &view).into_iter().for_each(|frame| self.subscribers.send(connection, frame))
                }
            }
            Some(view)
        })
    }

    /// Counts the connection and queues the command that subscribes it. The lock on `entry` puts that command after the events in the view
    /// and before the next broadcast.
    pub(super) fn add(&self, entry: &mut Entry, connection: ConnectionId, command: WorkerCommand) {
        self.subscribers.flush_held(self.room, entry);
        self.add_before_held(entry, connection, command);
    }

    /// Like `add`, but the connection also gets the held events.
    fn add_before_held(&self, entry: &mut Entry, connection: ConnectionId, command: WorkerCommand) {
        match entry.workers.iter_mut().find(|(worker, _)| *worker == connection.worker) {
            Some((_, count)) => *count += 1,
            None => entry.workers.push((connection.worker, 1)),
        }
        self.subscribers.worker_queue(connection).push(command);
    }
}

impl Drop for PendingJoin<'_> {
    fn drop(&mut self) {
        let mut shard = self.subscribers.shard(self.room).lock();
        let Some(entry) = shard.get_mut(&self.room) else { return };
        entry.pending_joins -= 1;
        if entry.pending_joins == 0
            && let Some(remote) = entry.remote.as_deref_mut()
        {
            remote.progress = None;
        }
        self.subscribers.release_if_idle(&mut shard, self.room);
    }
}
