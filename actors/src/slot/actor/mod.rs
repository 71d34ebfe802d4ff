//! The slot actor: executes the core's effects, feeds their results back, and supervises the slot's rooms and sessions.

mod append;
mod catch_up;
mod direct;
mod halt;
mod rooms;
mod takeover;

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use cluster::NodeId;
use ractor::{Actor, ActorId, ActorProcessingErr, ActorRef, SupervisionEvent};
use schema::hash::FastMap;
use schema::timing::Backoff;
use schema::{ErrorCode, RoomId, SlotId, UserId};
use tokio::sync::{oneshot, watch};

use crate::journal::SlotMessage;
use crate::journal::budget::Reservation;
use crate::journal::core::{Core, Effect, Input, TailLimits};
use crate::room::RoomHandle;
use crate::slot::SlotContext;
use crate::telemetry::hot::HotRooms;
use catch_up::CatchUp;
use direct::SharedState;

const BACKOFF_MS: Backoff<u64> = Backoff::new(20, 1_000);
const PLACEMENT_DELAY: Duration = Duration::from_millis(5);

pub(crate) struct SlotActor;

pub struct State {
    ctx: Arc<SlotContext>,
    /// The lock that holds this state.
    shared: Weak<SharedState>,
    slot: SlotId,
    core: Core,
    hot: HotRooms,
    /// The number of the current activation, and the low 16 bits of its epoch. Results and submissions from other activations are ignored.
    activation: u16,
    /// The grant of this activation. `None` if another node owns the slot.
    grant: Option<u64>,
    /// The node that owned the slot before, until its handover state has been requested. It is asked even if it is down.
    previous_owner: Option<NodeId>,
    backoff_ms: Backoff<u64>,
    /// Held while the result of an append is processed.
    reservation: Option<Reservation>,
    rooms: FastMap<RoomId, RoomHandle>,
    rooms_by_actor: HashMap<ActorId, RoomId>,
    sessions_by_actor: HashMap<ActorId, UserId>,
    /// Cloned into each session that is told to stop. The channel closes when the last of them has stopped.
    sessions_stopping: Arc<watch::Sender<()>>,
    /// The receiver for the sessions that were last told to stop.
    sessions_stopped: watch::Receiver<()>,
    /// Rooms to activate once the slot is served, they are caught up, and none of their events is in flight.
    pending_rooms: HashSet<RoomId>,
    catch_up: Option<CatchUp>,
    serving_waiters: Vec<oneshot::Sender<Result<(), String>>>,
    /// The error for requests between the end of an activation and the next one serving.
    refusal: ErrorCode,
}

impl Actor for SlotActor {
    type Msg = SlotMessage;
    type State = Arc<SharedState>;
    type Arguments = (Arc<SlotContext>, SlotId);

    async fn pre_start(&self, myself: ActorRef<SlotMessage>, (ctx, slot): Self::Arguments) -> Result<Self::State, ActorProcessingErr> {
        let limits = TailLimits { tail_events_max: ctx.env.config.tail_events_max, tail_bytes_max: ctx.env.config.tail_bytes_max };
        let _ = myself.cast(SlotMessage::Restart { activation: 0 });
        let hot = ctx.hot.lock().share();
        Ok(SharedState::new(myself, |shared| State {
            core: Core::new(slot, limits),
            hot,
            ctx,
            shared,
            slot,
            activation: 0,
            grant: None,
            previous_owner: None,
            backoff_ms: BACKOFF_MS,
            reservation: None,
            rooms: FastMap::default(),
            rooms_by_actor: HashMap::new(),
            sessions_by_actor: HashMap::new(),
            sessions_stopping: Arc::default(),
            sessions_stopped: watch::channel(()).1,
            pending_rooms: HashSet::new(),
            catch_up: None,
            serving_waiters: Vec::new(),
            refusal: ErrorCode::Unavailable,
        }))
    }

    // The runtime copies this future several times per message, so its large and rare branches are boxed.
    async fn handle(
        &self,
        myself: ActorRef<SlotMessage>,
        message: SlotMessage,
        shared: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        let mut guard = shared.lock_for(Some(&message)).await?;
        let state = guard.state();
        match message {
            SlotMessage::Step { activation, input } if activation == state.activation => {
                state.refuse_if_full(&input);
                if matches!(*input, Input::WatermarkRead(_)) {
                    state.core.expect_block(state.ctx.tails.slot(state.slot).acknowledged());
                }
                state.step(&myself, *input).await;
            }
            SlotMessage::Submit { activation, from, room, events } if activation == state.activation && state.is_active(room, from) => {
                state.step(&myself, Input::Submit(events)).await;
            }
            SlotMessage::Appended { activation, result, reserved } if activation == state.activation => {
                state.reservation = Some(reserved);
                state.step(&myself, Input::Appended(result)).await;
                // A retry has taken the reservation over. After a commit, the tail counts the bytes instead.
                state.reservation = None;
            }
            // Stale: from an earlier activation or a failed room actor.
            SlotMessage::Step { .. } | SlotMessage::Appended { .. } | SlotMessage::Submit { .. } => {}
            SlotMessage::WakeRoom(room) if !state.core.is_serving() && state.refusal == ErrorCode::ReadOnly => state.refuse(room),
            // The request was routed here before the slot moved.
            SlotMessage::WakeRoom(room) if state.grant.is_none() => state.ctx.rooms.reroute_queued(room),
            SlotMessage::WakeRoom(room) if state.halt_reason().is_some() => state.refuse(room),
            SlotMessage::WakeRoom(room) => {
                state.pending_rooms.insert(room);
                state.activate_pending_rooms(&myself).await;
            }
            // The ring has the new table, and `PlacementChanged` is about to arrive.
            SlotMessage::WakeSession(user) if state.grant.is_none() && state.granted().is_some() => {
                drop(myself.send_after(PLACEMENT_DELAY, move || SlotMessage::WakeSession(user)));
            }
            SlotMessage::WakeSession(user) if state.grant.is_none() => drop(state.ctx.sessions.directory.remove(user)),
            SlotMessage::WakeSession(user) => Box::pin(state.activate_session(&myself, user)).await,
            SlotMessage::Projected(block) => state.step(&myself, Input::Projected { block }).await,
            SlotMessage::Restart { activation } if activation == state.activation => {
                let grant = state.granted();
                Box::pin(state.take_over_or_release(&myself, grant)).await;
            }
            SlotMessage::Restart { .. } => {}
            SlotMessage::PlacementChanged { previous_owner } => Box::pin(state.on_table_change(&myself, previous_owner)).await,
            // Another node owns the slot now.
            SlotMessage::WaitUntilServing(result) if state.grant.is_none() => drop(result.send(Ok(()))),
            SlotMessage::WaitUntilServing(result) if state.core.is_serving() && state.catch_up.is_none() => drop(result.send(Ok(()))),
            SlotMessage::WaitUntilServing(result) => match state.halt_reason().cloned() {
                Some(reason) => drop(result.send(Err(reason))),
                None => state.serving_waiters.push(result),
            },
            // The caller has a newer table, which this node will receive soon.
            SlotMessage::WaitUntilReleased { grant, answer: result } if state.grant == Some(grant) => {
                drop(result.send(state.sessions_stopping.subscribe()))
            }
            SlotMessage::WaitUntilReleased { answer: result, .. } => drop(result.send(state.sessions_stopped.clone())),
        }
        guard.finish();
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<SlotMessage>,
        event: SupervisionEvent,
        shared: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        let mut guard = shared.lock_for(None).await?;
        let state = guard.state();
        match event {
            SupervisionEvent::ActorFailed(cell, reason) => {
                tracing::error!(slot = state.slot.0, %reason, "room or session actor failed; it restarts on the next request");
                state.catch_up_after_failure(cell.get_id()).await;
                state.on_child_stopped(&myself, &cell).await;
            }
            SupervisionEvent::ActorTerminated(cell, _, _) => state.on_child_stopped(&myself, &cell).await,
            _ => {}
        }
        guard.finish();
        Ok(())
    }
}

impl State {
    async fn step(&mut self, myself: &ActorRef<SlotMessage>, input: Input) {
        let mut effects = Vec::new();
        self.core.handle(input, &mut effects);
        for effect in effects {
            self.execute(myself, effect).await;
        }
    }

    async fn execute(&mut self, myself: &ActorRef<SlotMessage>, effect: Effect) {
        match effect {
            Effect::ReadWatermark | Effect::Fence { .. } | Effect::ReadTail { .. } => self.run_takeover_step(myself, effect, 0),
            Effect::Retry(step) => {
                let delay_ms = self.backoff_ms.next_delay();
                self.run_takeover_step(myself, *step, delay_ms);
            }
            Effect::Append { append, is_retry: false } => {
                self.start_gap(append.batch);
                self.append(append, None, 0);
            }
            Effect::Append { append, is_retry: true } => {
                let delay_ms = self.backoff_ms.next_delay();
                let reservation = self.reservation.take();
                self.append(append, reservation, delay_ms);
            }
            Effect::Serving { watermark, tail } => {
                self.on_serving(watermark, tail);
                self.activate_pending_rooms(myself).await;
            }
            Effect::Applied { block, events } => {
                self.on_applied(block, events);
                self.activate_pending_rooms(myself).await;
            }
            Effect::Stopped(stop) => self.on_stopped(myself, stop),
        }
    }
}

async fn sleep_ms(ms: u64) {
    if ms > 0 {
        tokio::time::sleep(Duration::from_millis(ms)).await;
    }
}
