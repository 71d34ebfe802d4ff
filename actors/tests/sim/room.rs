//! A simulated room actor around the production core: its inbox, pending requests and effects.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use actors::history::Reader;
use actors::room::core::Input;
use actors::room::{Core, Effect, Fact, Need, Outcome, RoomRequest, State, facts};
use schema::peer::RoomSnapshot;
use schema::record::{HistoryRow, MemberRow, RoomHead, RoomRow, SettingsRow};
use schema::{Cmid, ErrorCode, Event, RoomId, SlotId, UserId};
use store::{Range, Records, RecordsExt};

use crate::sim::bugs::Bug;
use crate::sim::messages::{Request, Response, SlotMail, StepOutput};
use crate::sim::slot::{Env, Slot};
use crate::sim::tasks::{Task, TaskResult};

pub enum RoomMail {
    Request(Request),
    Applied(Vec<Arc<Event>>),
    Learned { token: u64, fact: Result<Fact, ErrorCode> },
}

pub struct Room {
    id: RoomId,
    slot: SlotId,
    pub incarnation: u64,
    activation: u16,
    env: Env,
    core: Option<Core>,
    tries: u8,
    inbox: VecDeque<RoomMail>,
    pending: BTreeMap<u64, Request>,
    last_token: u64,
}

/// The same as in the room actor.
const LOAD_RETRIES_MAX: u8 = 5;

impl Room {
    pub fn new(id: RoomId, slot: SlotId, incarnation: u64, activation: u16, env: Env) -> Self {
        let (inbox, pending) = (VecDeque::new(), BTreeMap::new());
        Self { id, slot, incarnation, activation, env, core: None, tries: 0, inbox, pending, last_token: 0 }
    }
    pub fn enqueue_request(&mut self, request: Request) {
        self.inbox.push_back(RoomMail::Request(request));
    }
    pub fn enqueue_applied(&mut self, events: Vec<Arc<Event>>) {
        self.inbox.push_back(RoomMail::Applied(events));
    }
    pub fn enqueue_fact(&mut self, token: u64, fact: Result<Fact, ErrorCode>) {
        self.inbox.push_back(RoomMail::Learned { token, fact });
    }
    pub fn is_idle(&self) -> bool {
        self.inbox.is_empty() && self.core.as_ref().is_some_and(Core::is_idle)
    }
    /// Whether the room has loaded and has a message to handle.
    pub fn is_ready(&self) -> bool {
        self.core.is_some() && !self.inbox.is_empty()
    }
    /// Returns true if the load must be retried, and an error once the retries are used up.
    pub fn on_loaded(&mut self, state: Result<State, store::Error>) -> Result<bool, ()> {
        match state {
            Ok(state) => {
                let mut core = Core::new(self.id, state);
                core.set_feature_level(schema::level::FeatureLevel::CURRENT);
                self.core = Some(if self.env.ring.is_some() { core.clustered() } else { core });
            }
            Err(_) if self.tries >= LOAD_RETRIES_MAX => return Err(()),
            Err(_) => self.tries += 1,
        }
        Ok(self.core.is_none())
    }
    /// Handles the events that were applied before the slot stopped. Emits their responses and returns the events to broadcast.
    pub fn drain_applied(&mut self, out: &mut StepOutput) -> Vec<Vec<Arc<Event>>> {
        let Some(core) = &mut self.core else { return Vec::new() };
        let mut effects = Vec::new();
        for mail in &self.inbox {
            if let RoomMail::Applied(events) = mail {
                core.handle(Input::Applied(events.clone()), 0, &mut effects);
            }
        }
        effects
            .into_iter()
            .filter_map(|effect| match effect {
                Effect::Broadcast(events) => Some(events),
                Effect::Respond { token, outcome } => {
                    let request = self.pending.remove(&token)?;
                    out.responses.push(Response { outcome, ..Response::refusal(&request, ErrorCode::Unavailable) });
                    None
                }
                Effect::Fetch { .. } | Effect::Submit(_) => None,
            })
            .collect()
    }
    pub fn snapshot(&self) -> Option<RoomSnapshot> {
        self.core.as_ref().and_then(Core::snapshot)
    }
    /// The requests without a response, in order.
    pub fn unanswered(self) -> impl Iterator<Item = Request> {
        let queued = self.inbox.into_iter().filter_map(|mail| match mail {
            RoomMail::Request(request) => Some(request),
            _ => None,
        });
        self.pending.into_values().chain(queued)
    }
    pub fn drop_requests(self, code: ErrorCode, out: &mut StepOutput) {
        out.responses.extend(self.unanswered().map(|request| Response::refusal(&request, code)));
    }

    /// For `Bug::NoDedup`: each incarnation of a room masks cmids differently, so it cannot recognise its predecessor's requests.
    fn mask_cmid(&self, cmid: Cmid) -> Cmid {
        if !self.env.has(Bug::NoDedup) {
            return cmid;
        }
        let mut bytes = *cmid.as_bytes();
        let mask = self.incarnation.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes();
        bytes[9..].iter_mut().zip(mask).for_each(|(byte, mask)| *byte ^= mask);
        Cmid::from_bytes(bytes)
    }

    fn input_for(&mut self, mail: RoomMail, waiting: &VecDeque<Arc<Event>>, out: &mut StepOutput) -> Option<Input> {
        Some(match mail {
            RoomMail::Request(request) => {
                let admitted = waiting.iter().find(|event| event.room == self.id && event.cmid == request.header.cmid);
                if let Some(Event { seq, ordinal, at, .. }) = admitted.map(|event| &**event)
                    && self.env.has(Bug::AckAdmitted)
                {
                    let outcome = Outcome::Committed { seq: *seq, ordinal: *ordinal, at: *at };
                    out.responses.push(Response { outcome, ..Response::refusal(&request, ErrorCode::Unavailable) });
                    return None;
                }
                self.last_token += 1;
                let (token, user, command, mut header) = (self.last_token, request.user, request.command.clone(), request.header);
                (header.cmid, header.prev) = (self.mask_cmid(header.cmid), header.prev.map(|prev| self.mask_cmid(prev)));
                self.pending.insert(token, request);
                Input::Request(RoomRequest { token, user, header, command })
            }
            RoomMail::Applied(events) => Input::Applied(events),
            RoomMail::Learned { token, fact: Ok(fact) } => Input::Fetched { token, fact },
            RoomMail::Learned { token, fact: Err(code) } => Input::FetchFailed { token, code },
        })
    }

    fn fetch_fact(&self, token: u64, need: Need) -> Task {
        let store = self.env.store.clone();
        let (reader, room, slot, incarnation) = (self.env.reader.clone(), self.id, self.slot, self.incarnation);
        let recent_only = self.env.has(Bug::RecentEventsOnly);
        Box::pin(async move {
            let fact = match need {
                // Every simulated user has an account.
                Need::Accounts { users } => Ok(Fact::Accounts { users, known: true }),
                Need::Search { upto, .. } if recent_only => Ok(Fact::Searched { upto, found: None, prev_found: true }),
                need => facts::fetch_fact(&reader, &store, room, need).await.map_err(store::code_of),
            };
            TaskResult::FactFetched { slot, room, incarnation, token, fact }
        })
    }
}

impl Slot {
    /// Lets a room handle one message, and performs its effects.
    pub fn step_room(&mut self, id: RoomId, now_ms: u64, out: &mut StepOutput) {
        let Some(room) = self.rooms.get_mut(&id).filter(|room| room.is_ready()) else { return };
        let mail = room.inbox.pop_front().expect("it is ready");
        let Some(input) = room.input_for(mail, &self.unapplied, out) else { return };
        let mut effects = Vec::new();
        room.core.as_mut().expect("it is ready").handle(input, now_ms, &mut effects);
        for effect in effects {
            match effect {
                Effect::Fetch { token, need } => out.tasks.push(room.fetch_fact(token, need)),
                Effect::Submit(event) => {
                    let event = Arc::new(Event { cmid: room.mask_cmid(event.cmid), ..(*event).clone() });
                    self.inbox.push_back(SlotMail::Submit { activation: room.activation, incarnation: room.incarnation, event });
                }
                Effect::Respond { token, outcome } => {
                    if let Some(request) = room.pending.remove(&token) {
                        out.responses.push(Response { outcome, ..Response::refusal(&request, ErrorCode::Unavailable) });
                    }
                }
                Effect::Broadcast(events) => self.subscribers.broadcast(id, &events),
            }
        }
    }
}

/// For `Bug::LoadHistoryFirst`: like the production load, but with the two reads swapped.
pub async fn load_history_first(reader: &Reader, records: &dyn Records, room: RoomId) -> Result<State, store::Error> {
    let mut state = State::default();
    let rows = records.list::<HistoryRow>(Range::all(HistoryRow::key_of(room, 1), 4_096)).await?;
    state.kind = records.fetch::<RoomRow>(RoomRow::key_of(room)).await?.map(|(row, _)| row.kind);
    state.settings = records.fetch::<SettingsRow>(SettingsRow::key_of(room)).await?.map(|(row, _)| row.settings).unwrap_or_default();
    for (row, _) in records.list::<MemberRow>(Range::all(MemberRow::key_of(room, UserId::default()), 100)).await? {
        state.members.set(row.user, Some(row.role), row.seq);
    }
    records.fetch::<RoomHead>(RoomHead::key_of(reader.slot(room), room)).await?;
    let mut events: BTreeMap<u64, Arc<Event>> = rows.into_iter().map(|(HistoryRow(event), _)| (event.seq, Arc::new(event))).collect();
    for event in reader.local_tail(room).expect("it is served by one node") {
        events.entry(event.seq).or_insert(event);
    }
    let contiguous: Vec<Arc<Event>> = (1..).map_while(|seq| events.remove(&seq)).collect();
    let head = contiguous.len() as u64;
    contiguous.into_iter().for_each(|event| state.push_event(event, head));
    Ok(state)
}

/// Keeps only the last few events in memory. Simulated rooms are short, and two injected bugs appear only beyond the recent events.
pub fn truncate_recent(loaded: State) -> State {
    const RETAINED: u64 = 4;
    let mut state = State::default();
    (state.kind, state.settings) = (loaded.kind, loaded.settings.clone());
    (loaded.head.saturating_sub(RETAINED - 1).max(1)..=loaded.head)
        .filter_map(|seq| loaded.recent(seq))
        .for_each(|event| state.push_event(event.clone(), loaded.head));
    state.members = loaded.members;
    state
}
