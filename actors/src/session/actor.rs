//! The shell of a session: wakes its core from the store, brings it what happens, carries out what follows.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use schema::peer::Word;
use schema::record::MentionRow;
use schema::{ConnectionId, RoomId, ServerEvent, UserId};
use store::Write;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

use super::Heard;
use super::core::{Attachment, Core, Effect, Input, OwnRoom};
use super::load;
use super::owed::Owed;
use super::unsaved::Unsaved;
use crate::clock::now_ms;
pub use crate::delivery::room_state;
use crate::session::Sessions;
use crate::telemetry::metrics::metrics;

pub enum SessionMessage {
    /// A connection said hello; the answer is what it is to be greeted with.
    Attach {
        attachment: Attachment,
        /// It has their rooms.
        again: bool,
        answer: oneshot::Sender<Vec<OwnRoom>>,
    },
    /// The same without a connection, for REST.
    Rooms {
        answer: oneshot::Sender<Vec<OwnRoom>>,
    },
    Event(Input),
    /// What a connection says; it has its answer from the core, or by being dropped.
    Said {
        input: Input,
        owed: Option<Owed>,
    },
    /// Answered when the store was asked to take what is unsaved: whether it took all of it.
    Save {
        answer: oneshot::Sender<bool>,
    },
    Tick,
    Park,
    /// What rooms said of the user may not have been heard: look.
    Reload,
    /// The user's home is elsewhere: leave what is known for the next one, and end. The sender is dropped when it can be asked for.
    Leave(Arc<watch::Sender<()>>),
}

pub struct SessionActor;

pub struct State {
    ctx: Arc<Sessions>,
    user: UserId,
    /// By which this node was the user's home when it woke. What it knows is good for no other.
    grant: u64,
    /// Of what rooms say of the user. `None`: not all.
    heard: Option<Heard>,
    /// The user had another home by then, which may have asked for what is known here already.
    woke_late: bool,
    core: Option<Core>,
    unsaved: Unsaved,
    last_used: Instant,
    last_saved: Instant,
}

/// Unsaved markers wait at most this long, and as long for the next try where the store did not take them.
const SAVE_EVERY: Duration = Duration::from_secs(5);
/// While the store does not say which rooms the user has.
const RELOAD_AGAIN: Duration = Duration::from_secs(5);
/// For the store, of a session that has to go. What is not saved by then is saved later.
const LEAVE_WITHIN: Duration = Duration::from_millis(100);
const WAKE_TRIES: usize = 5;
const WAKE_PAUSE: Duration = Duration::from_millis(100);

impl Actor for SessionActor {
    type Msg = SessionMessage;
    type State = State;
    type Arguments = (Arc<Sessions>, UserId);

    async fn pre_start(&self, myself: ActorRef<SessionMessage>, (ctx, user): Self::Arguments) -> Result<State, ActorProcessingErr> {
        let every = (ctx.config.session_idle / 2).clamp(Duration::from_millis(50), SAVE_EVERY);
        myself.send_interval(every, || SessionMessage::Tick);
        let now = Instant::now();
        let (grant, heard) = (ctx.router.home_grant(user), None);
        Ok(State { ctx, user, grant, heard, woke_late: false, core: None, unsaved: Unsaved::default(), last_used: now, last_saved: now })
    }

    async fn post_start(&self, myself: ActorRef<SessionMessage>, state: &mut State) -> Result<(), ActorProcessingErr> {
        let (ctx, user) = (&state.ctx, state.user);
        ctx.begin_homes();
        ctx.homes.until_known(ctx.router.session_slot(user)).await;
        state.heard = ctx.asleep.now_of(user);
        let known = ctx.wake(user, state.grant);
        let mut tries = 0;
        let loaded = loop {
            match load::load(ctx, user, known.clone()).await {
                Ok(loaded) => break loaded,
                Err(error) if tries >= WAKE_TRIES => {
                    ctx.sleeps_on(user, state.grant, known, matches!(error, store::Error::Unknown(_)));
                    return Err(format!("failed to load the session of user {user}: {error}").into());
                }
                Err(_) => tries += 1,
            }
            tokio::time::sleep(WAKE_PAUSE).await;
        };
        // What happened while it could not be told.
        let counts = state.ctx.presence.rooms(&state.ctx.subscribers, state.user, loaded.rooms.keys().copied());
        state.ctx.delivery.count(counts);
        let core = Core::new(state.user, state.ctx.config.offline_after.as_millis() as u64, loaded);
        core.untold().into_iter().for_each(|missed| drop(myself.cast(SessionMessage::Event(missed))));
        state.core = Some(core);
        state.woke_late = !state.ctx.router.is_home(user, state.grant);
        metrics().sessions_woken.increment(1);
        metrics().sessions_awake.increment(1.0);
        Ok(())
    }

    async fn post_stop(&self, _: ActorRef<SessionMessage>, state: &mut State) -> Result<(), ActorProcessingErr> {
        if state.core.is_some() {
            metrics().sessions_awake.decrement(1.0);
        }
        Ok(())
    }

    // This future is part of every session's memory and is copied per message, so its large and rare branches are boxed.
    async fn handle(&self, myself: ActorRef<SessionMessage>, message: SessionMessage, state: &mut State) -> Result<(), ActorProcessingErr> {
        if !matches!(message, SessionMessage::Tick | SessionMessage::Park) {
            state.last_used = Instant::now();
        }
        match message {
            // It has to go, and is about to be told so. Who asks asks the next one.
            SessionMessage::Attach { answer, .. } if !state.ctx.router.is_home(state.user, state.grant) => drop(answer),
            SessionMessage::Attach { attachment, again, answer } => {
                let rooms = state.core().rooms();
                // Before others are told that they came: it says who may know.
                let counts = state.ctx.presence.rooms(&state.ctx.subscribers, state.user, rooms.iter().map(|own| own.room));
                state.ctx.delivery.count(counts);
                // It may have gone since it said hello, and that was heard before this.
                if state.ctx.presence.has(state.user, attachment.connection) {
                    state.step(if again { Input::AttachedAgain(attachment) } else { Input::Attached(attachment) }).await;
                }
                let _ = answer.send(rooms);
            }
            SessionMessage::Rooms { answer } => drop(answer.send(state.core().rooms())),
            SessionMessage::Event(input) => state.step(input).await,
            // What it did now nobody would tell who is their home. Unpaid, whoever asks asks there.
            SessionMessage::Said { owed: Some(_), .. } if state.woke_late || state.is_cut_off() => {}
            SessionMessage::Said { input, owed } => {
                state.step(input).await;
                owed.into_iter().for_each(Owed::paid);
            }
            SessionMessage::Save { answer } => {
                state.save().await;
                let _ = answer.send(state.unsaved.is_empty());
            }
            SessionMessage::Reload => Box::pin(state.reload(&myself)).await,
            SessionMessage::Leave(left) => {
                let _ = tokio::time::timeout(LEAVE_WITHIN, state.save()).await;
                state.fall_asleep();
                drop(left);
                state.end(&myself);
            }
            SessionMessage::Tick => state.tick().await,
            SessionMessage::Park => {
                let idle = state.is_idle();
                if idle {
                    state.fall_asleep();
                }
                let sessions = &state.ctx.directory;
                if sessions.parked(state.user, idle) {
                    myself.stop(None);
                } else if sessions.is_place_of(state.user, myself.get_id()) {
                    state.ctx.wake(state.user, state.grant);
                } else {
                    // The user has another home, and it was not told so.
                    state.save().await;
                    state.end(&myself);
                }
            }
        }
        Ok(())
    }
}

impl State {
    fn core(&self) -> &Core {
        self.core.as_ref().expect("a session handles nothing before it has woken")
    }

    /// Whoever needs this session from now on finds what it knows.
    fn fall_asleep(&self) {
        self.ctx.fall_asleep(self.user, self.grant, self.heard, &self.core().known());
    }

    async fn tick(&mut self) {
        let quiet = self.last_used.elapsed() >= self.ctx.config.session_idle;
        // With every tick, unless those are many.
        if quiet || self.last_saved.elapsed() >= SAVE_EVERY / 2 {
            self.last_saved = Instant::now();
            self.save().await;
        }
        if quiet && self.is_idle() {
            self.ctx.directory.park(self.user, SessionMessage::Park);
        }
    }

    async fn reload(&mut self, myself: &ActorRef<SessionMessage>) {
        match self.ctx.reader.rooms_from_all_owners(self.user).await {
            Ok(rooms) => {
                self.look_for(self.core().departed(&rooms));
                for (room, (role, seq)) in rooms {
                    self.step(Input::Joined { room, role, seq }).await;
                }
            }
            Err(error) => {
                tracing::warn!(%error, "failed to reload a session's room list");
                if matches!(error, store::Error::Unknown(_)) {
                    drop(myself.send_after(RELOAD_AGAIN, || SessionMessage::Reload));
                }
            }
        }
    }

    /// Rooms that were not found, each with the seq at which it was left if it was. Whoever has them may be a while in coming.
    fn look_for(&self, missing: BTreeMap<RoomId, u64>) {
        if missing.is_empty() {
            return;
        }
        let (ctx, user) = (self.ctx.clone(), self.user);
        tokio::spawn(async move {
            for room in ctx.reader.out_of(user, missing.keys().copied()).await {
                ctx.tell_attached(user, Input::Left { room, seq: missing[&room] });
            }
        });
    }

    /// The user has another home, and it is not heard.
    fn is_cut_off(&self) -> bool {
        self.ctx.router.home(self.user).is_some_and(|home| !self.ctx.peers.up().contains(&home))
    }
    fn is_idle(&self) -> bool {
        self.unsaved.is_empty() && self.core().is_idle(self.ctx.router.elapsed_ms())
    }

    async fn save(&mut self) {
        self.step(Input::Tick).await;
        self.write().await;
    }
    async fn write(&mut self) {
        if let Err(error) = Box::pin(self.unsaved.write(&*self.ctx.reader.records, self.user)).await {
            tracing::warn!(%error, "failed to save read markers and drafts; retrying");
        }
    }

    fn end(&mut self, myself: &ActorRef<SessionMessage>) {
        self.ctx.save_later(self.user, std::mem::take(&mut self.unsaved));
        myself.stop(None);
    }

    async fn step(&mut self, input: Input) {
        let mut effects = Vec::new();
        let elapsed_ms = self.ctx.router.elapsed_ms();
        self.core.as_mut().expect("a session handles nothing before it has woken").handle(input, elapsed_ms, &mut effects);
        for effect in effects {
            if let Err(error) = self.carry_out(effect).await {
                tracing::warn!(%error, "failed to delete read mentions; leaving them for a later cleanup");
            }
        }
    }

    async fn carry_out(&mut self, effect: Effect) -> Result<(), store::Error> {
        let (ctx, user) = (&self.ctx, self.user);
        match effect {
            Effect::Send { connection, event: ServerEvent::Notify(notify) } => {
                if !ctx.reader.is_concealed_in(user, notify.room).await {
                    ctx.subscribers.send(connection, ServerEvent::Notify(notify));
                }
            }
            Effect::Send { connection, event } => ctx.subscribers.send(connection, event),
            Effect::Receipt { room, mark } => {
                if !ctx.reader.is_concealed_in(user, room).await {
                    ctx.delivery.receipt(room, user, mark.seq, mark.delivered);
                }
                ctx.reader.commits().notify(|listener| listener.marker_moved(user, room, mark.seq));
            }
            Effect::SaveChosen(status) => {
                self.unsaved.choose(status, now_ms());
                self.write().await;
            }
            // Written with all that is unsaved when time passes.
            Effect::SaveMarks(marks) => self.unsaved.read(marks),
            Effect::SaveLeft { room, left } => {
                self.unsaved.leave(room, left, now_ms());
                self.write().await;
            }
            // Legacy rows are no longer written. `load` deletes those that remain.
            Effect::ForgetMentions { .. } if ctx.reader.is_upgraded() => {}
            Effect::ForgetMentions { room, seqs } => {
                let gone = seqs.into_iter().map(|seq| Write::delete(MentionRow::key_of(user, room, seq), seq)).collect();
                ctx.reader.records.put_many(gone).await?;
            }
            Effect::Enter { room, connections } => Box::pin(self.enter(room, connections)).await,
            Effect::Exit { room, connections } => {
                ctx.delivery.count(ctx.presence.exited(&ctx.subscribers, user, room));
                let (here, abroad) = self.by_node(connections);
                here.into_iter().for_each(|connection| ctx.subscribers.part(room, connection));
                for (node, connections) in abroad {
                    ctx.subscribers.say(node, &Word::Exit { user, room, connections });
                }
            }
            Effect::Seen(status) => {
                let last_seen = Box::pin(ctx.delivery.last_seen(user, status, Instant::now())).await;
                // Who has another home was counted off here, or is about to be.
                let is_home = || ctx.router.is_home(user, self.grant);
                ctx.delivery.count(ctx.presence.set(&ctx.subscribers, user, status, last_seen, is_home));
            }
        }
        Ok(())
    }

    /// Those here, and those of other nodes as they are called there.
    fn by_node(&self, connections: Vec<ConnectionId>) -> (Vec<ConnectionId>, BTreeMap<NodeId, Vec<ConnectionId>>) {
        let (mut here, mut abroad) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for connection in connections {
            match self.ctx.peers.abroad(connection) {
                None => here.push(connection),
                Some((node, connection)) => abroad.entry(node).or_default().push(connection),
            }
        }
        (here, abroad)
    }

    async fn enter(&self, room: RoomId, connections: Vec<ConnectionId>) {
        self.ctx.delivery.count(self.ctx.presence.entered(&self.ctx.subscribers, self.user, room));
        let Some(own) = self.core().room(room) else { return };
        let (here, abroad) = self.by_node(connections);
        for (node, connections) in abroad {
            self.ctx.subscribers.say(node, &Word::Enter { user: self.user, room: own.clone(), connections });
        }
        self.ctx.delivery.bring(self.user, &own, here).await;
    }
}
