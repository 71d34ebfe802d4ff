//! Pure. A room's decisions: deduplication, ordering and authorisation, and the outcome of each request.
//!
//! Checks take *admitted* events into account, but a response that depends on an admitted event waits until it is *applied*. When the slot
//! stops the core is discarded, which is safe because no unapplied event was ever visible.

mod invariants;
mod undecided;

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use schema::client::{RequestHeader, RoomCommand};
use schema::error::RequestError;
use schema::level::FeatureLevel;
use schema::peer::{ReadMarker, RoomSnapshot};
use schema::{Cmid, ErrorCode, Event, EventBody, RoomId, RoomKind, UserId};

use self::undecided::UndecidedRequest;
use super::budget::{self, Cost, Meter};
use super::exactly_once::{self, Lookup};
use super::join_markers::JoinMarkers;
use super::policy::{Candidate, Policy, ReviewContext, Ruling};
use super::references;
use super::rules::{self, Rules, Verdict};
use super::state::State;
use crate::restrictions::LOADS_MAX;

/// A request, with the token that the actor assigned to it.
#[derive(Clone, Debug)]
pub struct RoomRequest {
    pub token: u64,
    pub user: UserId,
    /// The request's header: its ID, its room and its deduplication fields.
    pub header: RequestHeader,
    /// The action to perform.
    pub command: RoomCommand,
}

/// Information from outside the room that a decision needs: the result of a [`Need`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fact {
    /// Whether all `users` are members of the workspace.
    WorkspaceMembers { workspace: RoomId, users: Vec<UserId>, are_members: bool },
    /// The author of the message at `seq`, and whether it is silent. No author: it is not a message, or it is deleted.
    Target { seq: u64, author: Option<UserId>, is_silent: bool },
    /// Whether all `users` have accounts.
    Accounts { users: Vec<UserId>, known: bool },
    /// History was searched up to `upto`. `found` is the event with the request's cmid, and `prev_found` tells whether its `prev` was seen.
    Searched { upto: u64, found: Option<Arc<Event>>, prev_found: bool },
    /// An earlier attempt of the request lies below the room's floor, or history no longer tells whether one does.
    BelowFloor,
    /// The store confirmed this node's ownership after the request arrived.
    Ownership,
    /// The sender's access to the channel's workspace, and whether that room is a workspace.
    Workspace { access: schema::authz::Workspace, is_workspace: bool },
    /// What the policy waited for has completed.
    PolicyReady,
    /// Each reaction that the sender ever added to or removed from the message, and whether it is on.
    Reactions(Vec<(String, bool)>),
}

pub type Facts = Vec<Fact>;

/// A lookup that the core needs before it can decide. Its result is the corresponding [`Fact`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Need {
    WorkspaceMembers {
        workspace: RoomId,
        users: Vec<UserId>,
    },
    Target {
        seq: u64,
    },
    Accounts {
        users: Vec<UserId>,
    },
    /// Searches the events `from..=upto` for the cmid, or with `by_key` looks up a REST caller's idempotency key (a version 8 cmid).
    Search {
        from: u64,
        upto: u64,
        user: UserId,
        cmid: Cmid,
        prev: Option<Cmid>,
        by_key: bool,
    },
    /// Confirms that this node still owns the room; otherwise its state may be stale.
    Ownership,
    Workspace {
        workspace: RoomId,
        user: UserId,
    },
    Reactions {
        target: u64,
        user: UserId,
    },
}

#[derive(Debug)]
pub enum Input {
    /// A new request.
    Request(RoomRequest),
    /// The result of an [`Effect::Fetch`].
    Fetched { token: u64, fact: Fact },
    /// An [`Effect::Fetch`] failed.
    FetchFailed { token: u64, code: ErrorCode },
    /// The oldest admitted events are now in the journal.
    Applied(Vec<Arc<Event>>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The request's event is committed.
    Committed {
        seq: u64,
        ordinal: u64,
        at: u64,
    },
    Refused(RequestError),
}

#[derive(Debug, PartialEq, Eq)]
pub enum Effect {
    /// Fetch a fact for the request with this token.
    Fetch { token: u64, need: Need },
    /// Pass this admitted event to the slot actor. It returns as [`Input::Applied`] once the journal has it.
    Submit(Arc<Event>),
    /// Respond to the request with this token.
    Respond { token: u64, outcome: Outcome },
    /// Broadcast these events to the room's subscribers.
    Broadcast(Vec<Arc<Event>>),
}

#[derive(Debug)]
pub struct Core {
    room: RoomId,
    state: State,
    /// Invariant: `applied ≤ state.head`. Responses that depend on later events wait.
    applied: u64,
    /// Deferred responses as (seq that must be applied first, token, outcome), sorted by seq.
    waiting: VecDeque<(u64, u64, Outcome)>,
    undecided: HashMap<UserId, VecDeque<UndecidedRequest>>,
    undecided_by_token: HashMap<u64, UserId>,
    /// Another node may have taken over the room unnoticed, so a permanent rejection needs an ownership confirmation.
    is_clustered: bool,
    /// The seq of the latest applied `access_changed` event. The settings of a later one cannot be read yet.
    access_seq: u64,
    /// Present once a viewer has sent something under a budget.
    meter: Option<Box<Meter>>,
    join_markers: JoinMarkers,
}

impl Core {
    /// `state` must be durable up to its head.
    pub fn new(room: RoomId, state: State) -> Self {
        Self {
            room,
            applied: state.head,
            access_seq: state.access_seq,
            state,
            waiting: VecDeque::new(),
            undecided: HashMap::new(),
            undecided_by_token: HashMap::new(),
            is_clustered: false,
            meter: None,
            join_markers: JoinMarkers::default(),
        }
    }
    /// Makes the core [confirm its ownership](Need::Ours) before each permanent rejection.
    pub fn clustered(self) -> Self {
        Self { is_clustered: true, ..self }
    }
    pub fn set_feature_level(&mut self, level: FeatureLevel) {
        self.state.feature_level = level;
    }
    pub fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.undecided.is_empty() && self.applied == self.state.head
    }
    pub fn state(&self) -> &State {
        &self.state
    }
    pub(super) fn into_state(self) -> State {
        self.state
    }
    /// Drops older applied events, except the newest. While a request waits for a fact they stay, to show what changed since its read.
    pub fn evict_before(&mut self, before_ms: u64) {
        if self.undecided.is_empty() {
            self.state.evict_before(before_ms, self.applied);
        }
    }
    /// The applied state for the room's next owner, if it can be handed over.
    pub fn snapshot(&self) -> Option<RoomSnapshot> {
        self.state.snapshot_at(self.applied)
    }
    /// The first read markers of the members whose joins have been applied since the last call.
    pub(super) fn take_join_markers(&mut self) -> Vec<(UserId, ReadMarker)> {
        self.join_markers.take_through(self.applied)
    }

    pub fn handle(&mut self, input: Input, now_ms: u64, effects: &mut Vec<Effect>) {
        let mut context = ReviewContext { source: None, policy: None, budget: &|_| Ok(None), uptime_us: 0, spawn_load: &mut |_, _| {} };
        self.handle_gated(input, now_ms, &mut context, effects);
    }

    /// Like `handle`, but admits only the events that `context` allows.
    pub(super) fn handle_gated(&mut self, input: Input, now_ms: u64, context: &mut ReviewContext<'_>, effects: &mut Vec<Effect>) {
        let earlier = effects.len();
        match input {
            Input::Request(request) => match self.undecided.get_mut(&request.user) {
                None => self.try_admit(UndecidedRequest::new(request), now_ms, context, effects),
                // A retry queued behind the original would wait again and cause further retries, without end.
                Some(queue) => match queue.iter_mut().find(|undecided| undecided.is_same_request(&request)) {
                    Some(undecided) => undecided.retries.push(request.token),
                    None => queue.push_back(UndecidedRequest::new(request)),
                },
            },
            Input::Fetched { token, fact } => {
                if let Some(mut undecided) = self.take_undecided(token) {
                    undecided.facts.push(fact);
                    let user = undecided.request.user;
                    self.try_admit(undecided, now_ms, context, effects);
                    self.resume_undecided(user, now_ms, context, effects);
                }
            }
            Input::FetchFailed { token, code } => {
                if let Some(undecided) = self.take_undecided(token) {
                    self.respond(&undecided, Outcome::Refused(code.into()), effects);
                    self.resume_undecided(undecided.request.user, now_ms, context, effects);
                }
            }
            Input::Applied(events) => self.apply(events, effects),
        }
        self.assert_invariants(&effects[earlier..]);
    }

    fn take_undecided(&mut self, token: u64) -> Option<UndecidedRequest> {
        let user = self.undecided_by_token.remove(&token)?;
        let queue = self.undecided.get_mut(&user)?;
        queue.pop_front()
    }

    /// Decides the user's undecided requests in order, until one has to wait.
    fn resume_undecided(&mut self, user: UserId, now_ms: u64, context: &mut ReviewContext<'_>, effects: &mut Vec<Effect>) {
        loop {
            let Some(queue) = self.undecided.get_mut(&user) else { return };
            match queue.front() {
                None => {
                    self.undecided.remove(&user);
                    return;
                }
                Some(undecided) if self.undecided_by_token.contains_key(&undecided.request.token) => return,
                Some(_) => {
                    let next = queue.pop_front().expect("the queue is not empty");
                    self.try_admit(next, now_ms, context, effects);
                }
            }
        }
    }

    fn try_admit(&mut self, mut undecided: UndecidedRequest, now_ms: u64, context: &mut ReviewContext<'_>, effects: &mut Vec<Effect>) {
        references::resolve(&self.state, &mut undecided.request.command);
        let UndecidedRequest { request, facts, .. } = &undecided;
        let is_confirmed = !self.is_clustered || facts.contains(&Fact::Ownership);
        let mut cost = None;
        let decision = match self.decide(request, facts, now_ms, Rules { source: context.source, is_final: is_confirmed }) {
            // The budget comes first, because a policy that allows an event also records it.
            Decision::Admit(event) => match self.check_budget(&undecided, &event, context) {
                Ok(checked) => {
                    cost = checked;
                    self.review(&undecided, event, !is_confirmed, context.policy)
                }
                Err(decision) => decision,
            },
            decision => decision,
        };
        let decision = match decision {
            Decision::Review(Ruling::Wait(_)) if facts.iter().filter(|fact| matches!(fact, Fact::PolicyReady)).count() >= LOADS_MAX => {
                Decision::Done(Outcome::Refused(ErrorCode::Busy.into()))
            }
            Decision::Review(Ruling::Deny(error)) => Decision::Done(Outcome::Refused(error)),
            decision => decision,
        };
        // The sender of a duplicate check takes `out_of_order` as final.
        let is_final = |code: ErrorCode| !code.is_temporary() || code == ErrorCode::OutOfOrder && request.header.is_duplicate_check();
        let decision = match decision {
            Decision::Done(Outcome::Refused(refused)) if !is_confirmed && is_final(refused.code) => Decision::Need(Need::Ownership),
            decision => decision,
        };
        match decision {
            Decision::Done(outcome) => self.respond(&undecided, outcome, effects),
            Decision::DoneAt(seq, outcome) => self.respond_at(seq, &undecided, outcome, effects),
            Decision::Need(need) => {
                effects.push(Effect::Fetch { token: request.token, need });
                self.defer(undecided);
            }
            Decision::Review(ruling) => {
                let Ruling::Wait(load) = ruling else { unreachable!("every other ruling has become a decision") };
                (context.spawn_load)(load, request.token);
                self.defer(undecided);
            }
            Decision::Admit(event) => {
                let seq = event.seq;
                let outcome = committed_outcome(&event);
                if let (Some(cost), Some(meter)) = (cost, &mut self.meter) {
                    meter.charge(event.user, cost, context.uptime_us);
                }
                self.assert_is_next(&event);
                self.join_markers.record(&self.state, &event);
                self.state.push_event(event.clone(), self.applied);
                effects.push(Effect::Submit(event));
                self.respond_at(seq, &undecided, outcome, effects);
            }
        }
    }

    fn defer(&mut self, undecided: UndecidedRequest) {
        self.undecided_by_token.insert(undecided.request.token, undecided.request.user);
        self.undecided.entry(undecided.request.user).or_default().push_front(undecided);
    }

    /// Returns what to charge if the event is admitted, or else the decision that takes the place of its admission.
    fn check_budget(&mut self, undecided: &UndecidedRequest, event: &Event, context: &ReviewContext<'_>) -> Result<Option<Cost>, Decision> {
        let UndecidedRequest { request, facts, .. } = undecided;
        if !budget::is_metered(&self.state, request, facts) {
            return Ok(None);
        }
        let budget = (context.budget)(self.access_seq).map_err(|load| Decision::Review(Ruling::Wait(load)))?;
        let Some(cost) = budget.map(|budget| Cost::of(event, budget)) else { return Ok(None) };
        let user = request.user;
        let now = context.uptime_us;
        let meter = self.meter.get_or_insert_default();
        if meter.admits(user, cost, now) {
            return Ok(Some(cost));
        }
        // A workspace's moderators need not join its public channels. Finding that out takes a read, so it is done last and seldom.
        if self.state.settings.public
            && !meter.has_refused(user, now)
            && rules::is_moderator(&self.state, request, facts).map_err(Decision::Need)?
        {
            return Ok(None);
        }
        Err(Decision::Review(Ruling::Deny(meter.refuse(user, cost, now))))
    }

    fn review(&self, undecided: &UndecidedRequest, event: Arc<Event>, is_provisional: bool, policy: Option<&dyn Policy>) -> Decision {
        // The policy cannot tell an imported reaction from a new one.
        let is_imported = matches!(undecided.request.command, RoomCommand::ImportReaction { .. });
        let Some(policy) = policy.filter(|_| !is_imported) else { return Decision::Admit(event) };
        let mut is_moderator = None;
        loop {
            match policy.review(&Candidate { event: &event, room: &self.state, is_moderator, is_provisional }) {
                Ruling::Allow => return Decision::Admit(event),
                Ruling::NeedRole if is_moderator.is_none() => {
                    match rules::is_moderator(&self.state, &undecided.request, &undecided.facts) {
                        Ok(value) => is_moderator = Some(value),
                        Err(need) => return Decision::Need(need),
                    }
                }
                Ruling::NeedRole => {
                    return Decision::Done(Outcome::Refused(RequestError::new(ErrorCode::Forbidden, "refused by moderation")));
                }
                review => return Decision::Review(review),
            }
        }
    }

    fn event(&self, request: &RoomRequest, body: EventBody, now_ms: u64) -> Arc<Event> {
        Arc::new(Event {
            room: self.room,
            seq: self.state.head + 1,
            ordinal: self.state.ordinal + u64::from(body.is_message()),
            at: self.state.next_event_time(now_ms),
            user: request.user,
            cmid: request.header.cmid,
            body,
        })
    }

    fn decide(&self, request: &RoomRequest, facts: &Facts, now_ms: u64, rules: Rules<'_>) -> Decision {
        // There are several searches if recent events were evicted during a search. Each continues where the previous one ended.
        let searches = || {
            facts.iter().filter_map(|fact| match fact {
                Fact::Searched { upto, found, prev_found } => Some((*upto, found, *prev_found)),
                _ => None,
            })
        };
        let found = self.state.find(request.header.cmid).or_else(|| searches().find_map(|(_, found, _)| found.as_ref()));
        if facts.contains(&Fact::BelowFloor) || found.is_some_and(|event| exactly_once::is_dropped(event, self.state.floor)) {
            return Decision::Done(Outcome::Refused(ErrorCode::ExpiredId.into()));
        }
        if let Some(event) = found {
            let outcome = if exactly_once::is_same(event, request) {
                committed_outcome(event)
            } else {
                Outcome::Refused(ErrorCode::IdConflict.into())
            };
            return Decision::DoneAt(event.seq, outcome);
        }
        match exactly_once::look_up(&self.state, request, searches().map(|(upto, ..)| upto).max()) {
            Lookup::Enough => {}
            Lookup::Need(need) => return Decision::Need(need),
            Lookup::Refuse(code) => return Decision::Done(Outcome::Refused(code.into())),
        }
        let is_duplicate_check = request.header.is_duplicate_check();
        if let Some(prev) = request.header.prev
            && !is_duplicate_check
            && self.state.seq_of(prev).is_none()
            && !searches().any(|(_, _, prev_found)| prev_found)
        {
            return Decision::Done(Outcome::Refused(ErrorCode::OutOfOrder.into()));
        }
        match rules.evaluate(&self.state, request, facts) {
            Err(Verdict::Refuse(RequestError { code: ErrorCode::IdConflict, .. })) if self.reopens_direct_room(request) => {
                self.already_created()
            }
            Err(Verdict::Refuse(refused)) => Decision::Done(Outcome::Refused(refused)),
            // Checked after the rules, so that a non-member cannot discover a room by guessing heads.
            _ if request.header.after > self.state.head => {
                Decision::Done(Outcome::Refused(RequestError::bad_request(rules::AFTER_EXCEEDS_HEAD)))
            }
            Ok(_) if is_duplicate_check => Decision::Done(Outcome::Refused(ErrorCode::OutOfOrder.into())),
            Ok(body) => Decision::Admit(self.event(request, body, now_ms)),
            Err(Verdict::Need(need)) => Decision::Need(need),
            Err(Verdict::Review(review)) => Decision::Review(review),
        }
    }

    /// Both users may create their direct room. The second request succeeds without a new event.
    fn reopens_direct_room(&self, request: &RoomRequest) -> bool {
        matches!(request.command, RoomCommand::Create { kind: RoomKind::Direct, .. })
            && self.state.kind == Some(RoomKind::Direct)
            && self.state.members.role(request.user).is_some()
    }

    fn already_created(&self) -> Decision {
        Decision::DoneAt(1, Outcome::Committed { seq: 1, ordinal: 0, at: self.state.recent(1).map_or(self.state.at, |e| e.at) })
    }

    /// Responds once all events that are admitted so far are applied.
    fn respond(&mut self, undecided: &UndecidedRequest, outcome: Outcome, effects: &mut Vec<Effect>) {
        self.respond_at(self.state.head, undecided, outcome, effects);
    }

    /// Responds to the request and its retries now if `seq` is applied. Otherwise `apply` sends the responses later.
    fn respond_at(&mut self, seq: u64, undecided: &UndecidedRequest, outcome: Outcome, effects: &mut Vec<Effect>) {
        for token in undecided.tokens() {
            let outcome = outcome.clone();
            if seq <= self.applied {
                effects.push(Effect::Respond { token, outcome });
            } else {
                let index = self.waiting.partition_point(|(at, ..)| *at <= seq);
                self.waiting.insert(index, (seq, token, outcome));
            }
        }
    }

    fn apply(&mut self, events: Vec<Arc<Event>>, effects: &mut Vec<Effect>) {
        for event in &events {
            assert_eq!(event.seq, self.applied + 1, "events are applied in the order in which they were admitted");
            self.assert_was_admitted(event);
            self.applied = event.seq;
            if matches!(event.body, EventBody::AccessChanged(_)) {
                self.access_seq = event.seq;
                self.meter = None;
            }
        }
        // Acknowledgements go first, so that a sender knows its message is committed before it receives the event.
        while self.waiting.front().is_some_and(|(seq, ..)| *seq <= self.applied) {
            let (_, token, outcome) = self.waiting.pop_front().expect("the queue is not empty");
            effects.push(Effect::Respond { token, outcome });
        }
        effects.push(Effect::Broadcast(events));
    }

    /// The tokens of all requests that have no response yet.
    pub fn unanswered(&self) -> HashSet<u64> {
        let undecided = self.undecided.values().flatten().flat_map(UndecidedRequest::tokens);
        self.waiting.iter().map(|(_, token, _)| *token).chain(undecided).collect()
    }
}

enum Decision {
    Admit(Arc<Event>),
    /// A denial, or a wait after which the context supplies [`Fact::PolicyReady`].
    Review(Ruling),
    /// The outcome holds once all admitted events are applied.
    Done(Outcome),
    /// The outcome holds once the event at this seq is applied.
    DoneAt(u64, Outcome),
    Need(Need),
}

fn committed_outcome(event: &Event) -> Outcome {
    Outcome::Committed { seq: event.seq, ordinal: event.ordinal, at: event.at }
}
