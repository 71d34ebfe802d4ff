//! Pure. A room's decisions: exactly once, in order, by the rules; and what became of each request.
//!
//! Checks count what is *admitted*, answers only what is *applied*: an answer that depends on an admitted event waits
//! until the journal has it. When the slot stops, the core is thrown away: nothing unapplied was ever shown.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;

use schema::client::{Act, Order};
use schema::peer::AwakeRoom;
use schema::{Cmid, ErrorCode, Event, EventBody, RoomId, RoomKind, UserId};

use super::exactly_once::{self, LookUp};
use super::policy::{Candidate, DENIED, Gate, Policy, Review};
use super::rules::{self, Rules, Verdict};
use super::state::State;
use crate::error::Refused;
use crate::restrictions::LOADS_MAX;

/// A request, with the shell's number for it.
#[derive(Clone, Debug)]
pub struct Ask {
    pub token: u64,
    pub user: UserId,
    pub order: Order,
    pub act: Act,
}

/// What a decision had to learn from elsewhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fact {
    /// Whether all of them are members of the workspace.
    Colleagues { workspace: RoomId, users: Vec<UserId>, are: bool },
    /// Who wrote the message at `seq`; `None`: no message, or deleted.
    Target { seq: u64, author: Option<UserId> },
    /// Whether all of them have accounts.
    People { users: Vec<UserId>, known: bool },
    /// History up to `upto` was searched: the event of the cmid, and whether `prev` was met.
    Searched { upto: u64, found: Option<Arc<Event>>, prev_found: bool },
    /// The store said after the request had come that nobody else has the room.
    Ours,
    /// The sender's access to the channel's workspace, and whether that room is a workspace.
    Workspace { access: schema::authz::Workspace, is_workspace: bool },
    /// What the policy waited for has completed.
    PolicyReady,
    /// Each reaction that the sender ever added to or removed from the message, and whether it is on.
    Reactions(Vec<(String, bool)>),
}

pub type Facts = Vec<Fact>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Need {
    Colleagues {
        workspace: RoomId,
        users: Vec<UserId>,
    },
    Target {
        seq: u64,
    },
    People {
        users: Vec<UserId>,
    },
    /// Look for the cmid in the room's events `from..=upto`, and by the key of a REST caller (a version 8 cmid).
    Search {
        from: u64,
        upto: u64,
        user: UserId,
        cmid: Cmid,
        prev: Option<Cmid>,
        by_key: bool,
    },
    /// Whether nobody else has the room: what it knows may be old otherwise.
    Ours,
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
    Ask(Ask),
    Learned {
        token: u64,
        fact: Fact,
    },
    /// What was needed cannot be had now.
    NotLearned {
        token: u64,
        code: ErrorCode,
    },
    /// Journaled: these are the oldest admitted ones.
    Applied(Vec<Arc<Event>>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Landed { seq: u64, ordinal: u64, at: u64 },
    Refused(Refused),
}

#[derive(Debug, PartialEq, Eq)]
pub enum Effect {
    Learn {
        token: u64,
        need: Need,
    },
    Submit(Arc<Event>),
    Answer {
        token: u64,
        outcome: Outcome,
    },
    /// Show these to everybody who watches the room.
    Show(Vec<Arc<Event>>),
}

/// A request that waits for facts; those of the same person behind it wait too, so that nothing overtakes.
#[derive(Debug)]
struct Parked {
    ask: Ask,
    facts: Facts,
    /// Tokens of the same request that was said again meanwhile: each gets its answer.
    again: Vec<u64>,
}

impl Parked {
    fn new(ask: Ask) -> Self {
        Self { ask, facts: Facts::new(), again: Vec::new() }
    }
    /// Whether the other one is this one, resent: verbatim but for its number on the connection.
    fn is(&self, other: &Ask) -> bool {
        self.ask.order == Order { id: self.ask.order.id, ..other.order } && self.ask.act == other.act
    }
    fn tokens(&self) -> impl Iterator<Item = u64> {
        std::iter::once(self.ask.token).chain(self.again.iter().copied())
    }
}

#[derive(Debug)]
pub struct Core {
    room: RoomId,
    state: State,
    /// Invariant: `applied ≤ state.head`; answers that depend on more wait.
    applied: u64,
    /// (seq that must be applied first, token, outcome), rising in seq.
    waiting: VecDeque<(u64, u64, Outcome)>,
    parked: HashMap<UserId, VecDeque<Parked>>,
    parked_by_token: HashMap<u64, UserId>,
    /// Others may have the room, and this node not know it: then what it knows is good for no answer that is the last one.
    is_among_others: bool,
}

impl Core {
    /// A room as it woke: `state` is durable up to its head.
    pub fn new(room: RoomId, state: State) -> Self {
        let (waiting, parked, parked_by_token) = (VecDeque::new(), HashMap::new(), HashMap::new());
        Self { room, applied: state.head, state, waiting, parked, parked_by_token, is_among_others: false }
    }
    /// One that refuses for good only what it learned to be [ours](Need::Ours) since it was asked.
    pub fn among_others(self) -> Self {
        Self { is_among_others: true, ..self }
    }
    pub fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.parked.is_empty() && self.applied == self.state.head
    }
    pub fn state(&self) -> &State {
        &self.state
    }
    /// For whoever has the room next: what is applied, if it can be said.
    pub fn going(&self) -> Option<AwakeRoom> {
        self.state.at(self.applied)
    }

    pub fn handle(&mut self, input: Input, now_ms: u64, effects: &mut Vec<Effect>) {
        self.handle_gated(input, now_ms, &mut Gate { source: None, policy: None, apply: &mut |_, _, _| {} }, effects);
    }

    /// Like `handle`, but admits only the events that `gate` allows.
    pub(super) fn handle_gated(&mut self, input: Input, now_ms: u64, gate: &mut Gate<'_>, effects: &mut Vec<Effect>) {
        match input {
            Input::Ask(ask) => {
                let Some(queue) = self.parked.get_mut(&ask.user) else { return self.try_admit(Parked::new(ask), now_ms, gate, effects) };
                // Behind itself it would wait for its turn again, be resent for that, and so for ever.
                match queue.iter_mut().find(|parked| parked.is(&ask)) {
                    Some(parked) => parked.again.push(ask.token),
                    None => queue.push_back(Parked::new(ask)),
                }
            }
            Input::Learned { token, fact } => {
                if let Some(mut parked) = self.unpark(token) {
                    parked.facts.push(fact);
                    let user = parked.ask.user;
                    self.try_admit(parked, now_ms, gate, effects);
                    self.go_on(user, now_ms, gate, effects);
                }
            }
            Input::NotLearned { token, code } => {
                if let Some(parked) = self.unpark(token) {
                    self.answer(&parked, Outcome::Refused(code.into()), effects);
                    self.go_on(parked.ask.user, now_ms, gate, effects);
                }
            }
            Input::Applied(events) => self.apply(events, effects),
        }
    }

    fn unpark(&mut self, token: u64) -> Option<Parked> {
        let user = self.parked_by_token.remove(&token)?;
        let queue = self.parked.get_mut(&user)?;
        queue.pop_front()
    }

    /// After the first of a person's parked requests was decided: the next ones, until one has to wait.
    fn go_on(&mut self, user: UserId, now_ms: u64, gate: &mut Gate<'_>, effects: &mut Vec<Effect>) {
        loop {
            let Some(queue) = self.parked.get_mut(&user) else { return };
            match queue.front() {
                None => {
                    self.parked.remove(&user);
                    return;
                }
                Some(parked) if self.parked_by_token.contains_key(&parked.ask.token) => return,
                Some(_) => {
                    let next = queue.pop_front().expect("looked at");
                    self.try_admit(next, now_ms, gate, effects);
                }
            }
        }
    }

    fn try_admit(&mut self, parked: Parked, now_ms: u64, gate: &mut Gate<'_>, effects: &mut Vec<Effect>) {
        let Parked { ask, facts, .. } = &parked;
        let is_ours = !self.is_among_others || facts.contains(&Fact::Ours);
        let decision = match self.decide(ask, facts, now_ms, Rules { source: gate.source, is_final: is_ours }) {
            Decision::Admit(event) => self.review(&parked, event, !is_ours, gate.policy),
            decision => decision,
        };
        let decision = match decision {
            Decision::Review(Review::Wait(_)) if facts.iter().filter(|fact| matches!(fact, Fact::PolicyReady)).count() >= LOADS_MAX => {
                Decision::Done(Outcome::Refused(ErrorCode::Busy.into()))
            }
            Decision::Review(denial @ Review::Deny(_)) => {
                (gate.apply)(denial, ask.token, &parked.again);
                Decision::Done(Outcome::Refused(DENIED))
            }
            decision => decision,
        };
        let decision = match decision {
            Decision::Done(Outcome::Refused(refused)) if !is_ours && !refused.code.is_temporary() => Decision::Need(Need::Ours),
            decision => decision,
        };
        match decision {
            Decision::Done(outcome) => self.answer(&parked, outcome, effects),
            Decision::DoneAt(seq, outcome) => self.answer_at(seq, &parked, outcome, effects),
            Decision::Need(need) => {
                effects.push(Effect::Learn { token: ask.token, need });
                self.park(parked);
            }
            Decision::Review(wait) => {
                (gate.apply)(wait, ask.token, &parked.again);
                self.park(parked);
            }
            Decision::Admit(event) => {
                let (seq, outcome) = (event.seq, landed(&event));
                self.state.take(event.clone(), self.applied);
                effects.push(Effect::Submit(event));
                self.answer_at(seq, &parked, outcome, effects);
            }
        }
    }

    fn park(&mut self, parked: Parked) {
        self.parked_by_token.insert(parked.ask.token, parked.ask.user);
        self.parked.entry(parked.ask.user).or_default().push_front(parked);
    }

    fn review(&self, parked: &Parked, event: Arc<Event>, is_provisional: bool, policy: Option<&dyn Policy>) -> Decision {
        let Some(policy) = policy else { return Decision::Admit(event) };
        let mut is_moderator = None;
        loop {
            match policy.review(&Candidate { event: &event, room: &self.state, is_moderator, is_provisional }) {
                Review::Allow => return Decision::Admit(event),
                Review::NeedRole if is_moderator.is_none() => match rules::is_moderator(&self.state, &parked.ask, &parked.facts) {
                    Ok(known) => is_moderator = Some(known),
                    Err(need) => return Decision::Need(need),
                },
                Review::NeedRole => return Decision::Done(Outcome::Refused(DENIED)),
                review => return Decision::Review(review),
            }
        }
    }

    fn event(&self, ask: &Ask, body: EventBody, now_ms: u64) -> Arc<Event> {
        Arc::new(Event {
            room: self.room,
            seq: self.state.head + 1,
            ordinal: self.state.ordinal + u64::from(body.is_message()),
            at: now_ms.max(self.state.at + 1),
            user: ask.user,
            cmid: ask.order.cmid,
            body,
        })
    }

    fn decide(&self, ask: &Ask, facts: &Facts, now_ms: u64, rules: Rules<'_>) -> Decision {
        // More than one when the room forgot more while history was searched; each went on where the one before ended.
        let searches = || {
            facts.iter().filter_map(|fact| match fact {
                Fact::Searched { upto, found, prev_found } => Some((*upto, found, *prev_found)),
                _ => None,
            })
        };
        let found = self.state.find(ask.order.cmid).or_else(|| searches().find_map(|(_, found, _)| found.as_ref()));
        if let Some(event) = found {
            let outcome = if exactly_once::is_same(event, ask) { landed(event) } else { Outcome::Refused(ErrorCode::IdConflict.into()) };
            return Decision::DoneAt(event.seq, outcome);
        }
        match exactly_once::look_up(&self.state, ask, searches().map(|(upto, ..)| upto).max()) {
            LookUp::Enough => {}
            LookUp::Need(need) => return Decision::Need(need),
            LookUp::Refuse(code) => return Decision::Done(Outcome::Refused(code.into())),
        }
        if let Some(prev) = ask.order.prev
            && self.state.find(prev).is_none()
            && !searches().any(|(_, _, prev_found)| prev_found)
        {
            return Decision::Done(Outcome::Refused(ErrorCode::OutOfOrder.into()));
        }
        match rules.judge(&self.state, ask, facts) {
            Err(Verdict::Refuse(Refused { code: ErrorCode::IdConflict, .. })) if self.opens_the_same(ask) => self.opened(),
            Err(Verdict::Refuse(refused)) => Decision::Done(Outcome::Refused(refused)),
            // The client knows of more than we hold: another room's head, or a lie. Judged first: a stranger who guesses
            // heads must not learn from it that there is such a room.
            _ if ask.order.after > self.state.head => Decision::Done(Outcome::Refused(Refused::bad(rules::AFTER_ABOVE))),
            Ok(body) => Decision::Admit(self.event(ask, body, now_ms)),
            Err(Verdict::Need(need)) => Decision::Need(need),
            Err(Verdict::Review(review)) => Decision::Review(review),
        }
    }

    /// Both sides may open their direct room: the second finds it open.
    fn opens_the_same(&self, ask: &Ask) -> bool {
        matches!(ask.act, Act::Create { kind: RoomKind::Direct, .. })
            && self.state.kind == Some(RoomKind::Direct)
            && self.state.members.role(ask.user).is_some()
    }

    fn opened(&self) -> Decision {
        Decision::DoneAt(1, Outcome::Landed { seq: 1, ordinal: 0, at: self.state.recent(1).map_or(self.state.at, |e| e.at) })
    }

    fn answer(&mut self, parked: &Parked, outcome: Outcome, effects: &mut Vec<Effect>) {
        self.answer_at(self.state.head, parked, outcome, effects);
    }

    fn answer_at(&mut self, seq: u64, parked: &Parked, outcome: Outcome, effects: &mut Vec<Effect>) {
        for token in parked.tokens() {
            let outcome = outcome.clone();
            if seq <= self.applied {
                effects.push(Effect::Answer { token, outcome });
            } else {
                let place = self.waiting.partition_point(|(at, ..)| *at <= seq);
                self.waiting.insert(place, (seq, token, outcome));
            }
        }
    }

    fn apply(&mut self, events: Vec<Arc<Event>>, effects: &mut Vec<Effect>) {
        for event in &events {
            assert_eq!(event.seq, self.applied + 1, "events are applied in the order in which they were admitted");
            self.applied = event.seq;
        }
        // Acks first: nobody should see their own message as somebody's before they know it landed.
        while self.waiting.front().is_some_and(|(seq, ..)| *seq <= self.applied) {
            let (_, token, outcome) = self.waiting.pop_front().expect("looked at");
            effects.push(Effect::Answer { token, outcome });
        }
        effects.push(Effect::Show(events));
    }

    /// Tokens of everything that will not be answered by this core any more.
    pub fn unanswered(&self) -> HashSet<u64> {
        let parked = self.parked.values().flatten().flat_map(Parked::tokens);
        self.waiting.iter().map(|(_, token, _)| *token).chain(parked).collect()
    }
}

enum Decision {
    Admit(Arc<Event>),
    /// A denial, or a wait after which the gate supplies [`Fact::PolicyReady`].
    Review(Review),
    /// Known as things are admitted now.
    Done(Outcome),
    /// Known once the event at this seq is applied.
    DoneAt(u64, Outcome),
    Need(Need),
}

fn landed(event: &Event) -> Outcome {
    Outcome::Landed { seq: event.seq, ordinal: event.ordinal, at: event.at }
}
