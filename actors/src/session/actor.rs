//! The I/O layer of a session: loads the core, feeds it inputs and performs its effects.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use schema::peer::{PeerMessage, SessionRoom};
use schema::server::Done;
use schema::{ConnectionId, Role, RoomId, ServerEvent, UserId};
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

use super::CacheGeneration;
use super::core::{Attachment, Core, Effect, Input};
use super::load;
use super::pending_response::PendingResponse;
use super::unsaved::Unsaved;
use crate::delivery::unavailable;
use crate::session::Sessions;
use crate::telemetry::metrics::metrics;

pub enum SessionMessage {
    /// Attaches a connection. The response is the room list for its initial sync.
    Attach {
        attachment: Attachment,
        /// The connection is reattaching and already has its rooms.
        is_reattach: bool,
        response: oneshot::Sender<Vec<SessionRoom>>,
    },
    /// Returns the room list without attaching a connection, for REST.
    Rooms {
        /// Limits the list to these rooms.
        among: Option<Vec<RoomId>>,
        answer: oneshot::Sender<Vec<SessionRoom>>,
    },
    Event(Input),
    /// A client event. The core responds to it, or `pending_response` does when it is dropped.
    ClientInput {
        input: Input,
        pending_response: Option<PendingResponse>,
    },
    /// A marker from REST. The response is whether the room's unread flag is cleared in the store too.
    StoredMarker {
        input: Input,
        response: oneshot::Sender<bool>,
    },
    /// Writes the unsaved state, and responds whether the store accepted all of it.
    Save {
        answer: oneshot::Sender<bool>,
    },
    Tick,
    /// Passivates the actor if it is still idle.
    Passivate,
    /// A change that was made elsewhere may have been missed: read the user's rows again.
    Reload,
    /// A `Reload` will follow. A request for the room list that arrives before it must reload first.
    Invalidate,
    /// The session has moved: cache its snapshot for the new owner and stop. The sender is dropped once the snapshot is available.
    Leave(Arc<watch::Sender<()>>),
}

pub(crate) struct SessionActor;

pub struct State {
    ctx: Arc<Sessions>,
    user: UserId,
    /// The grant under which the session activated. Its state is valid under no other.
    grant: u64,
    /// The notification generation at activation. `None`: the loaded state may lack a notification.
    generation: Option<CacheGeneration>,
    /// The session moved before it finished loading, so the new owner may have fetched its snapshot already.
    moved_during_load: bool,
    /// A snapshot may lack the markers of rooms that the user has left.
    is_from_snapshot: bool,
    /// A reload has failed, and is repeated with each tick.
    needs_reload: bool,
    /// `Invalidate` has arrived since the last attempt to reload.
    is_invalid: bool,
    core: Option<Core>,
    unsaved: Unsaved,
    last_used: Instant,
    last_saved: Instant,
}

/// The longest time between ticks, which also retry a failed save.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// How long a moving session waits for the store.
const LEAVE_SAVE_TIMEOUT: Duration = Duration::from_millis(100);
const DEPARTURE_RETRY_DELAY: Duration = Duration::from_secs(2);
const LOAD_RETRIES_MAX: usize = 5;
const LOAD_RETRY_DELAY: Duration = Duration::from_millis(100);

impl Actor for SessionActor {
    type Msg = SessionMessage;
    type State = State;
    type Arguments = (Arc<Sessions>, UserId);

    async fn pre_start(&self, myself: ActorRef<SessionMessage>, (ctx, user): Self::Arguments) -> Result<State, ActorProcessingErr> {
        let tick_interval = (ctx.env.config.session_idle / 2).clamp(Duration::from_millis(50), SAVE_INTERVAL);
        crate::tick::send_to(myself, tick_interval, || SessionMessage::Tick);
        let now = Instant::now();
        let grant = ctx.env.router.session_grant(user);
        let generation = None;
        Ok(State {
            ctx,
            user,
            grant,
            generation,
            moved_during_load: false,
            is_from_snapshot: false,
            needs_reload: false,
            is_invalid: false,
            core: None,
            unsaved: Unsaved::default(),
            last_used: now,
            last_saved: now,
        })
    }

    async fn post_start(&self, myself: ActorRef<SessionMessage>, state: &mut State) -> Result<(), ActorProcessingErr> {
        let ctx = &state.ctx;
        let user = state.user;
        ctx.init_ownership();
        ctx.ownership.wait_for_handover(ctx.env.router.session_slot(user)).await;
        state.generation = ctx.snapshots.generation_for(user);
        let snapshot = ctx.take_snapshot(user, state.grant);
        state.is_from_snapshot = snapshot.as_ref().is_some_and(|snapshot| snapshot.room_updates.is_some());
        let mut tries = 0;
        let loaded = loop {
            match load::load(ctx, user, snapshot.clone()).await {
                Ok(loaded) => break loaded,
                Err(error) if tries >= LOAD_RETRIES_MAX => {
                    // The session's messages are dropped with it.
                    ctx.invalidate_cached_updates(user, true);
                    if matches!(error, store::Error::Unknown(_)) {
                        ctx.repair_connections([user]);
                    }
                    return Err(format!("failed to load the session of user {user}: {error}").into());
                }
                Err(_) => tries += 1,
            }
            tokio::time::sleep(LOAD_RETRY_DELAY).await;
        };
        // Catches presence up with the changes that happened while the session was passive.
        let counts = state.ctx.presence.set_rooms(&state.ctx.subscribers, state.user, loaded.rooms.keys().copied());
        state.ctx.delivery.update_online_counts(counts);
        let core = Core::new(state.user, state.ctx.env.config.offline_after.as_millis() as u64, loaded);
        core.missed_joins().into_iter().for_each(|missed| drop(myself.cast(SessionMessage::Event(missed))));
        state.core = Some(core);
        state.moved_during_load = !state.ctx.env.router.owns_session(user, state.grant);
        metrics().sessions_activated.increment(1);
        metrics().sessions_active.increment(1.0);
        Ok(())
    }

    async fn post_stop(&self, _: ActorRef<SessionMessage>, state: &mut State) -> Result<(), ActorProcessingErr> {
        if state.core.is_some() {
            metrics().sessions_active.decrement(1.0);
        }
        Ok(())
    }

    // This future is part of every session's memory and is copied per message, so its large and rare branches are boxed.
    async fn handle(&self, myself: ActorRef<SessionMessage>, message: SessionMessage, state: &mut State) -> Result<(), ActorProcessingErr> {
        if !matches!(message, SessionMessage::Tick | SessionMessage::Passivate) {
            state.last_used = Instant::now();
        }
        if state.is_invalid && matches!(message, SessionMessage::Attach { is_reattach: false, .. } | SessionMessage::Rooms { .. }) {
            Box::pin(state.reload()).await;
        }
        match message {
            // The session has moved and is about to get `Leave`. The caller retries at the new owner.
            SessionMessage::Attach { response, .. } if !state.ctx.env.router.owns_session(state.user, state.grant) => drop(response),
            SessionMessage::Attach { attachment, is_reattach, response } => {
                let rooms = state.core().rooms();
                // The rooms decide who may see the user's presence, so they are set before it is published.
                let counts = state.ctx.presence.set_rooms(&state.ctx.subscribers, state.user, rooms.iter().map(|entry| entry.room));
                state.ctx.delivery.update_online_counts(counts);
                // The connection may have closed already, and its detach may have been handled first.
                if state.ctx.presence.has(state.user, attachment.connection) {
                    state.step(if is_reattach { Input::Reattached(attachment) } else { Input::Attached(attachment) }).await;
                }
                let _ = response.send(rooms);
            }
            SessionMessage::Rooms { among: None, answer } => drop(answer.send(state.core().rooms())),
            SessionMessage::Rooms { among: Some(rooms), answer } => {
                drop(answer.send(rooms.into_iter().filter_map(|room| state.core().room(room)).collect()));
            }
            SessionMessage::Event(Input::Joined { room, role, seq }) => {
                if let Err(error) = Box::pin(state.join(room, role, seq)).await {
                    tracing::warn!(%error, "failed to add a room to a session; reloading it later");
                    state.needs_reload = true;
                }
            }
            SessionMessage::Event(input) => state.step(input).await,
            // The new owner would never learn of this change. Dropping the message responds `unavailable`, and the client retries there.
            SessionMessage::ClientInput { pending_response: Some(_), .. }
                if state.moved_during_load || state.is_new_owner_unreachable() => {}
            SessionMessage::ClientInput { input, pending_response } => {
                state.step(input).await;
                pending_response.into_iter().for_each(PendingResponse::complete);
            }
            SessionMessage::StoredMarker { input, response } => {
                state.step(input).await;
                // An earlier attempt may have cleared the flag only in memory.
                state.write().await;
                let _ = response.send(!state.unsaved.has_changes());
            }
            SessionMessage::Save { answer: response } => {
                state.save().await;
                let _ = response.send(!state.unsaved.has_changes());
            }
            SessionMessage::Reload => Box::pin(state.reload()).await,
            SessionMessage::Invalidate => state.is_invalid = true,
            SessionMessage::Leave(done) => {
                let _ = tokio::time::timeout(LEAVE_SAVE_TIMEOUT, state.save()).await;
                state.cache_snapshot();
                drop(done);
                state.stop(&myself);
            }
            SessionMessage::Tick => state.tick().await,
            SessionMessage::Passivate => {
                let idle = state.is_idle();
                if idle {
                    state.cache_snapshot();
                }
                let sessions = &state.ctx.directory;
                if sessions.finish_passivation(state.user, idle) {
                    myself.stop(None);
                } else if sessions.is_current(state.user, myself.get_id()) {
                    state.ctx.take_snapshot(state.user, state.grant);
                } else {
                    // The session has moved without getting `Leave`.
                    state.save().await;
                    state.stop(&myself);
                }
            }
        }
        Ok(())
    }
}

impl State {
    fn core(&self) -> &Core {
        self.core.as_ref().expect("a session handles no message before it has loaded")
    }

    fn core_mut(&mut self) -> &mut Core {
        self.core.as_mut().expect("a session handles no message before it has loaded")
    }

    fn cache_snapshot(&self) {
        // A successor would take an unsaved draft or status for stored, and acknowledge its repetition.
        let generation = self.generation.filter(|_| !self.needs_reload && !self.unsaved.has_changes());
        self.ctx.cache_snapshot(self.user, self.grant, generation, &self.core().snapshot());
    }

    async fn tick(&mut self) {
        let is_unused = self.last_used.elapsed() >= self.ctx.env.config.session_idle;
        // Saves on every tick, unless ticks are frequent.
        if is_unused || self.last_saved.elapsed() >= SAVE_INTERVAL / 2 {
            self.last_saved = Instant::now();
            self.save().await;
        }
        if self.needs_reload {
            Box::pin(self.reload()).await;
        }
        if is_unused && self.is_idle() {
            self.ctx.directory.start_passivation(self.user, SessionMessage::Passivate);
        }
    }

    async fn reload(&mut self) {
        self.is_invalid = false;
        let generation = self.ctx.snapshots.generation_for(self.user);
        // Set first, so that a snapshot which is taken after a failure is not trusted.
        self.generation = None;
        // What is unsaved would otherwise be replaced by older rows.
        self.write().await;
        self.needs_reload = self.unsaved.has_changes();
        if self.needs_reload {
            return;
        }
        let loaded = match load::load_stored(&self.ctx, self.user, false).await {
            Ok(loaded) => loaded,
            Err(error) => {
                self.needs_reload = matches!(error, store::Error::Unknown(_));
                return tracing::warn!(%error, "failed to reload a session");
            }
        };
        self.core_mut().load_own_state(loaded.user_state);
        (self.generation, self.is_from_snapshot) = (generation, false);
        self.confirm_departures(self.core().departed(&loaded.rooms));
        for (room, (role, seq)) in loaded.rooms {
            if !self.core().has_membership(room, role, seq) {
                self.step(Input::Joined { room, role, seq }).await;
            }
        }
        // Publishes the status.
        self.step(Input::Tick).await;
        self.ctx.repair_connections([self.user]);
    }

    async fn join(&mut self, room: RoomId, role: Role, seq: u64) -> Result<(), store::Error> {
        if self.ctx.reader.has_customers() && self.ctx.reader.is_hidden(self.user, room, role).await? {
            // A moderator was demoted.
            if self.core().is_subscribed(room) {
                self.step(Input::Left { room, seq }).await;
            }
            return Ok(());
        }
        let may_be_return = seq > 1 && self.is_from_snapshot && self.core().room(room).is_none() && self.core().marker_seq(room) < seq;
        if may_be_return && let Some(marker) = load::load_marker(&self.ctx, self.user, room).await? {
            self.core_mut().load_marker(room, marker);
        }
        self.step(Input::Joined { room, role, seq }).await;
        Ok(())
    }

    /// Leaves each missing room at the given seq once its owner confirms the departure. Spawned, because a room may be between owners.
    fn confirm_departures(&self, missing: BTreeMap<RoomId, u64>) {
        if missing.is_empty() {
            return;
        }
        let ctx = self.ctx.clone();
        let user = self.user;
        tokio::spawn(async move {
            let (departed, is_complete) = ctx.reader.departed_rooms(user, missing.keys().copied()).await;
            departed.into_iter().for_each(|room| ctx.send_if_attached(user, Input::Left { room, seq: missing[&room] }));
            if !is_complete {
                tokio::time::sleep(DEPARTURE_RETRY_DELAY).await;
                ctx.invalidate_cached_updates(user, true);
                ctx.reread([user]);
            }
        });
    }

    fn is_new_owner_unreachable(&self) -> bool {
        self.ctx.env.router.session_owner(self.user).is_some_and(|owner| !self.ctx.env.peers.reachable_nodes().contains(&owner))
    }
    fn is_idle(&self) -> bool {
        !self.unsaved.has_changes() && !self.needs_reload && self.core().is_idle(self.ctx.env.router.elapsed_ms())
    }

    async fn save(&mut self) {
        self.step(Input::Tick).await;
        self.write().await;
    }
    async fn write(&mut self) {
        if !self.unsaved.has_changes() {
            return;
        }
        let write = Box::pin(async {
            if self.unsaved.has_stamped_rows() {
                let records = &*self.ctx.env.records;
                self.unsaved.raise_stamps(records, self.user, self.ctx.env.clock.wall_ms()).await?;
                // A replaced session would stamp a late request after the changes that its successor has acknowledged.
                self.ctx.confirm_grant(self.user, self.grant).await?;
                self.unsaved.write(records, self.user).await?;
            }
            // After a move, the background task reports the write.
            if self.unsaved.is_unconfirmed && self.ctx.env.router.owns_session(self.user, self.grant) {
                self.ctx.confirm_grant(self.user, self.grant).await?;
                self.unsaved.is_unconfirmed = false;
            }
            Ok::<(), store::Error>(())
        });
        if let Err(error) = write.await {
            tracing::warn!(%error, "failed to save a draft or a status; retrying");
        }
    }

    fn stop(&mut self, myself: &ActorRef<SessionMessage>) {
        // Unsaved changes were not acknowledged, and could overwrite the successor's. An attempt may have stored them, though.
        if self.unsaved.has_changes() && !self.ctx.confirm_later(vec![(self.user, self.grant)]) {
            tracing::warn!(user = %self.user, "too many confirmations are pending; a moved session may show an older draft or status");
        }
        myself.stop(None);
    }

    async fn step(&mut self, input: Input) {
        let mut effects = Vec::new();
        let elapsed_ms = self.ctx.env.router.elapsed_ms();
        // The repetition of a status changes nothing in the core, but the first attempt may still be unsaved, or a successor may
        // have stored another status.
        let mut must_be_stored = matches!(input, Input::Presence { .. });
        self.unsaved.is_unconfirmed |= must_be_stored;
        // Likewise, a marker's first attempt may have cleared the unread flag only in memory.
        must_be_stored |= matches!(input, Input::Read { connection: Some(_), room, .. } if self.unsaved.has_draft_state(room));
        self.core_mut().handle(input, elapsed_ms, &mut effects);
        for mut effect in effects {
            must_be_stored |= matches!(effect, Effect::SaveDraft { .. });
            if let Effect::Send { event, .. } = &mut effect
                && let ServerEvent::Ok(Done { id, .. }) = *event
                && must_be_stored
            {
                self.write().await;
                if self.unsaved.has_changes() {
                    *event = unavailable(id);
                }
            }
            self.perform(effect).await;
        }
    }

    async fn perform(&mut self, effect: Effect) {
        let ctx = &self.ctx;
        let user = self.user;
        match effect {
            Effect::Send { connection, event: ServerEvent::Notify(notify) } => {
                if !ctx.reader.is_concealed_in(user, notify.room).await {
                    ctx.subscribers.send(connection, ServerEvent::Notify(notify));
                }
            }
            Effect::Send { connection, event } => ctx.subscribers.send(connection, event),
            Effect::Receipt { room, marker } => ctx.publish_marker(user, self.grant, room, marker),
            Effect::SaveMarker { room, marker } => ctx.save_marker(user, self.grant, room, marker),
            Effect::SaveStatus(status) => self.unsaved.set_status(status, ctx.env.clock.wall_ms()),
            // The save of each marker was scheduled with its receipt.
            Effect::SaveMarkers(_) => {}
            Effect::SaveDraft { room, draft_state } => self.unsaved.set_draft_state(room, draft_state, ctx.env.clock.wall_ms()),
            // Legacy rows are no longer written. `load` deletes those that remain.
            Effect::ForgetMentions { .. } => {}
            Effect::SubscribeConnections { room, connections } => Box::pin(self.enter_room(room, connections)).await,
            Effect::UnsubscribeConnections { room, connections } => {
                let (local, remote) = self.split_by_node(connections);
                ctx.delivery.exit_room(user, room, local);
                for (node, connections) in remote {
                    ctx.subscribers.send_to_node(node, &PeerMessage::UnsubscribeConnections { user, room, connections });
                }
            }
            Effect::PublishPresence(status) => {
                let last_seen = Box::pin(ctx.delivery.last_seen(user, status, Instant::now())).await;
                // If the session has moved, the user has been or is about to be removed from this node's online counts.
                let owns_session = || ctx.env.router.owns_session(user, self.grant);
                ctx.delivery.update_online_counts(ctx.presence.set_status(&ctx.subscribers, user, status, last_seen, owns_session));
            }
        }
    }

    /// Returns the local connections, and the remote ones by node with their IDs on that node.
    fn split_by_node(&self, connections: Vec<ConnectionId>) -> (Vec<ConnectionId>, BTreeMap<NodeId, Vec<ConnectionId>>) {
        let mut local = Vec::new();
        let mut remote = BTreeMap::<_, Vec<_>>::new();
        for connection in connections {
            match self.ctx.env.peers.remote_connection(connection) {
                None => local.push(connection),
                Some((node, connection)) => remote.entry(node).or_default().push(connection),
            }
        }
        (local, remote)
    }

    async fn enter_room(&self, room: RoomId, connections: Vec<ConnectionId>) {
        let Some(session_room) = self.core().room(room) else { return };
        let (local, remote) = self.split_by_node(connections);
        for (node, connections) in remote {
            self.ctx
                .subscribers
                .send_to_node(node, &PeerMessage::SubscribeConnections { user: self.user, room: session_room.clone(), connections });
        }
        self.ctx.delivery.enter_room(self.user, session_room, local).await;
    }
}
