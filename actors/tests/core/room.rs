//! Scripted tests of the room core: requests apply once and in order, then get a response. A line is an input; `->` marks an effect.

use std::sync::Arc;

use actors::clock::TOLERANCE_MS;
use actors::room::core::Input;
use actors::room::{Core, Effect, Fact, Need, Outcome, RoomRequest, State, reference_to};
use schema::client::{RequestHeader, RoomCommand};
use schema::content::Thread;
use schema::event::{Message, Origin};
use schema::level::{Capability, FeatureLevel};
use schema::{Cmid, Event, EventBody, Role, RoomId, RoomKind, UserId};
use uuid::Uuid;

const ROOM: RoomId = RoomId::from_bytes([9; 16]);

pub fn user(n: u8) -> UserId {
    UserId::from_bytes([n; 16])
}
/// Returns a version 7 UUID, as clients generate.
fn cmid(name: &str) -> Cmid {
    let mut bytes = [0; 16];
    bytes[0] = name.as_bytes()[0];
    (bytes[6], bytes[8]) = (0x70, 0x80);
    Cmid(Uuid::from_bytes(bytes))
}
fn name(cmid: Cmid) -> char {
    char::from(cmid.as_bytes()[0])
}
fn message(seq: u64, cmid: Cmid, text: &str) -> Arc<Event> {
    let body = EventBody::Message(Message { text: text.into(), reply: None, origin: None, ..Default::default() });
    Arc::new(Event { room: ROOM, seq, ordinal: seq - 1, at: seq, user: user(1), cmid, body })
}

/// Returns a group of users 1 (owner) to 3 that was activated with the recent events `from..=head`.
fn activated(from: u64, head: u64) -> State {
    let mut state = State::default();
    state.kind = Some(RoomKind::Group);
    [Role::Owner, Role::Member, Role::Member].into_iter().zip(1..).for_each(|(role, n)| state.members.set(user(n), Some(role), 1));
    (from..=head).for_each(|seq| state.push_event(message(seq, Cmid::default(), "old"), head));
    state
}

struct Script {
    core: Core,
    submitted: Vec<Arc<Event>>,
    printed: Vec<String>,
}

impl Script {
    /// `ask token user cmid after [prev=cmid] text`, `applied n` (of the submitted events), `ours token`, `failed token`,
    /// `searched token upto nothing|prev|found seq cmid text`.
    fn input(&mut self, line: &str) -> Input {
        let words: Vec<&str> = line.split_whitespace().collect();
        let number = |index: usize| words[index].parse::<u64>().unwrap();
        match words[0] {
            "ask" => {
                let prev = words[5].strip_prefix("prev=").map(cmid);
                let header = RequestHeader { id: 0, room: ROOM, cmid: cmid(words[3]), after: number(4), prev };
                let text = words[words.len() - 1];
                let command =
                    if text == "join!" { RoomCommand::Join } else { RoomCommand::Post { text: text.into(), reply: None, origin: None } };
                Input::Request(RoomRequest { token: number(1), user: user(number(2) as u8), header, command })
            }
            "applied" => Input::Applied(self.submitted.drain(..number(1) as usize).collect()),
            "searched" => {
                let found = (words[3] == "found").then(|| message(number(4), cmid(words[5]), words[6]));
                Input::Fetched { token: number(1), fact: Fact::Searched { upto: number(2), found, prev_found: words[3] == "prev" } }
            }
            "ours" => Input::Fetched { token: number(1), fact: Fact::Ownership },
            "failed" => Input::FetchFailed { token: number(1), code: schema::ErrorCode::Unavailable },
            other => panic!("no such input: {other}"),
        }
    }

    fn print(&mut self, effect: Effect) -> String {
        match effect {
            Effect::Fetch { token, need: Need::Search { from, upto, cmid, .. } } => {
                format!("-> {token} searches {from}..={upto} for {}", name(cmid))
            }
            Effect::Fetch { token, need } => format!("-> {token} needs {need:?}"),
            Effect::Submit(event) => {
                self.submitted.push(event.clone());
                format!("-> submit {} as {}", name(event.cmid), event.seq)
            }
            Effect::Respond { token, outcome: Outcome::Committed { seq, .. } } => format!("-> answer {token}: committed at {seq}"),
            Effect::Respond { token, outcome: Outcome::Refused(refused) } => format!("-> answer {token}: {}", refused.code.text()),
            Effect::Broadcast(events) => format!("-> show {:?}", events.iter().map(|e| e.seq).collect::<Vec<_>>()),
        }
    }
}

fn check(state: State, text: &str) {
    run(Core::new(ROOM, state), text);
}

fn run(core: Core, text: &str) {
    let mut script = Script { core, submitted: Vec::new(), printed: Vec::new() };
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("->")) {
        script.printed.push(line.to_owned());
        let mut effects = Vec::new();
        let input = script.input(line);
        script.core.handle(input, 1_000, &mut effects);
        for effect in effects {
            let line = script.print(effect);
            script.printed.push(line);
        }
    }
    crate::core::assert_lines_eq(&script.printed, text);
}

#[test]
fn request_is_acknowledged_and_broadcast_only_when_applied() {
    check(
        activated(1, 5),
        "ask 1 1 a 5 hello
         -> submit a as 6
         ask 2 2 b 5 hi
         -> submit b as 7
         applied 2
         -> answer 1: committed at 6
         -> answer 2: committed at 7
         -> show [6, 7]",
    );
}

#[test]
fn retry_waits_for_the_original_and_gets_the_same_response() {
    check(
        activated(1, 5),
        "ask 1 1 a 5 hello
         -> submit a as 6
         ask 2 1 a 5 hello
         applied 1
         -> answer 1: committed at 6
         -> answer 2: committed at 6
         -> show [6]
         ask 3 1 a 5 hello
         -> answer 3: committed at 6",
    );
}

#[test]
fn duplicate_check_acknowledges_an_admitted_request_and_admits_none() {
    check(
        activated(1, 5),
        "ask 1 1 a 5 prev=a hello
         -> answer 1: out_of_order
         ask 2 7 b 5 prev=b hello
         -> answer 2: not_found
         ask 3 1 a 5 hello
         -> submit a as 6
         ask 4 1 a 5 prev=a hello
         applied 1
         -> answer 3: committed at 6
         -> answer 4: committed at 6
         -> show [6]",
    );
}

#[test]
fn duplicate_check_is_refused_only_by_the_confirmed_owner() {
    run(
        Core::new(ROOM, activated(1, 5)).clustered(),
        "ask 1 1 a 5 prev=a hello
         -> 1 needs Ownership
         ours 1
         -> answer 1: out_of_order",
    );
}

#[test]
fn cmid_conflict_is_reported_only_after_the_original_commits() {
    check(
        activated(1, 5),
        "ask 1 1 a 5 hello
         -> submit a as 6
         ask 2 1 a 5 other
         applied 1
         -> answer 1: committed at 6
         -> answer 2: id_conflict
         -> show [6]
         ask 3 2 a 5 hello
         -> answer 3: id_conflict",
    );
}

#[test]
fn history_is_searched_for_a_duplicate_before_admission() {
    check(
        activated(200, 205),
        "ask 1 1 a 150 hello
         -> 1 searches 151..=199 for a
         searched 1 199 nothing
         -> submit a as 206
         ask 2 1 b 100 hello
         -> 2 searches 101..=199 for b
         searched 2 199 found 120 b hello
         -> answer 2: committed at 120",
    );
}

#[test]
fn request_does_not_overtake_the_same_users_pending_search() {
    check(
        activated(200, 205),
        "ask 1 1 a 150 hello
         -> 1 searches 151..=199 for a
         ask 2 1 b 205 prev=a hi
         ask 3 2 c 205 hey
         -> submit c as 206
         searched 1 199 nothing
         -> submit a as 207
         -> submit b as 208",
    );
}

#[test]
fn failed_search_rejects_only_its_own_request() {
    check(
        activated(200, 205),
        "ask 1 1 a 150 hello
         -> 1 searches 151..=199 for a
         ask 2 1 b 205 hi
         failed 1
         -> answer 1: unavailable
         -> submit b as 206",
    );
}

#[test]
fn request_is_out_of_order_until_its_predecessor_arrives() {
    check(
        activated(1, 5),
        "ask 1 1 b 5 prev=a hi
         -> answer 1: out_of_order
         ask 2 1 a 5 hello
         -> submit a as 6
         ask 3 1 b 5 prev=a hi
         -> submit b as 7",
    );
}

#[test]
fn predecessor_is_found_in_history() {
    check(activated(200, 205), "ask 1 1 b 150 prev=a hi\n-> 1 searches 151..=199 for b\nsearched 1 199 prev\n-> submit b as 206");
}

#[test]
fn predecessor_found_by_the_first_of_two_searches_counts() {
    let mut core = Core::new(ROOM, activated(200, 205));
    let mut effects = Vec::new();
    let post = |text: &str| RoomCommand::Post { text: text.into(), reply: None, origin: None };
    let header = RequestHeader { id: 0, room: ROOM, cmid: cmid("b"), after: 150, prev: Some(cmid("a")) };
    core.handle(Input::Request(RoomRequest { token: 1, user: user(1), header, command: post("hi") }), 1_000, &mut effects);
    // Meanwhile, enough messages arrive to evict the room's recent events.
    for token in 2..302 {
        let header =
            RequestHeader { id: 0, room: ROOM, cmid: Cmid(Uuid::from_u128(7 << 76 | u128::from(token))), after: 203 + token, prev: None };
        core.handle(Input::Request(RoomRequest { token, user: user(2), header, command: post("x") }), 100_000 * token, &mut effects);
        let submitted = effects.drain(..).find_map(|e| if let Effect::Submit(event) = e { Some(event) } else { None });
        core.handle(Input::Applied(vec![submitted.expect("the post is admitted")]), 100_000 * token, &mut effects);
    }
    effects.clear();
    core.handle(Input::Fetched { token: 1, fact: Fact::Searched { upto: 199, found: None, prev_found: true } }, 0, &mut effects);
    let Some(Effect::Fetch { need: Need::Search { from: 200, upto, .. }, .. }) = effects.pop() else { panic!("expected a second search") };
    core.handle(Input::Fetched { token: 1, fact: Fact::Searched { upto, found: None, prev_found: false } }, 0, &mut effects);
    assert!(matches!(&effects[..], [Effect::Submit(event)] if event.cmid == cmid("b")), "{effects:?}");
}

#[test]
fn join_with_a_predecessor_in_history_is_admitted() {
    check(activated(200, 205), "ask 1 2 b 150 prev=a join!\n-> 1 searches 151..=199 for b\nsearched 1 199 prev\n-> submit b as 206");
}

#[test]
fn search_over_fifty_thousand_events_is_rejected_permanently() {
    check(activated(60_000, 60_005), "ask 1 1 a 100 hello\n-> answer 1: expired_id");
}

#[test]
fn request_after_a_future_head_is_rejected() {
    check(activated(1, 5), "ask 1 1 a 6 hello\n-> answer 1: bad_request");
}

#[test]
fn rejection_waits_for_the_events_that_it_depends_on() {
    check(
        activated(1, 5),
        "ask 1 1 a 5 hello
         -> submit a as 6
         ask 2 9 b 5 stranger
         applied 1
         -> answer 1: committed at 6
         -> answer 2: not_found
         -> show [6]",
    );
}

/// The times of two posts to a room whose last event has the time 5.
fn times_at(level: FeatureLevel, now_ms: u64) -> Vec<u64> {
    let mut core = Core::new(ROOM, activated(1, 5));
    core.set_feature_level(level);
    let mut effects = Vec::new();
    for (token, name) in [(1, "a"), (2, "b")] {
        let header = RequestHeader { id: 0, room: ROOM, cmid: cmid(name), after: 5, prev: None };
        let command = RoomCommand::Post { text: "x".into(), reply: None, origin: None };
        core.handle(Input::Request(RoomRequest { token, user: user(1), header, command }), now_ms, &mut effects);
    }
    effects.iter().filter_map(|e| if let Effect::Submit(event) = e { Some(event.at) } else { None }).collect()
}

#[test]
fn event_times_follow_the_clock_and_never_fall() {
    assert_eq!(times_at(Capability::SafeDefaults.level(), 9), [9, 9]);
    assert_eq!(times_at(Capability::SafeDefaults.level(), 0), [5, 5]);
}

#[test]
fn event_times_are_distinct_while_an_older_release_may_read_them() {
    assert_eq!(times_at(Capability::OwnedReceipts.level(), 9), [9, 10]);
    assert_eq!(times_at(Capability::OwnedReceipts.level(), 0), [6, 7]);
}

#[test]
fn room_returns_to_the_present_only_from_further_ahead_than_its_traffic_explains() {
    const NOW: u64 = 1_800_000_000_000;
    let next_time = |head: u64, ahead_ms: u64| {
        let mut state = activated(head, head);
        state.at = NOW + ahead_ms;
        let header = RequestHeader { id: 0, room: ROOM, cmid: cmid("a"), after: head, prev: None };
        let command = RoomCommand::Post { text: "x".into(), reply: None, origin: None };
        let mut effects = Vec::new();
        Core::new(ROOM, state).handle(Input::Request(RoomRequest { token: 1, user: user(1), header, command }), NOW, &mut effects);
        effects.iter().find_map(|effect| if let Effect::Submit(event) = effect { Some(event.at - NOW) } else { None }).unwrap()
    };
    assert_eq!(next_time(5, TOLERANCE_MS), TOLERANCE_MS + 1);
    assert_eq!(next_time(5, 3_600_000), 0);
    assert_eq!(next_time(4_000_000, 3_600_000), 3_600_001);
}

#[test]
fn permanent_rejection_in_a_cluster_waits_for_ownership_confirmation() {
    run(
        Core::new(ROOM, activated(1, 5)).clustered(),
        "ask 1 9 a 5 stranger
         -> 1 needs Ownership
         ask 2 9 b 5 prev=a stranger
         ask 3 1 c 5 hello
         -> submit c as 6
         ours 1
         applied 1
         -> answer 3: committed at 6
         -> answer 1: not_found
         -> answer 2: out_of_order
         -> show [6]",
    );
}

#[test]
fn retry_shares_the_pending_ownership_confirmation() {
    run(
        Core::new(ROOM, activated(1, 5)).clustered(),
        "ask 1 9 a 5 stranger
         -> 1 needs Ownership
         ask 2 9 b 5 stranger
         ask 3 9 a 5 stranger
         ask 4 9 a 5 another
         ours 1
         -> answer 1: not_found
         -> answer 3: not_found
         -> 2 needs Ownership
         ours 2
         -> answer 2: not_found
         -> 4 needs Ownership",
    );
}

/// Submits imported posts, each with the name of its thread's root or none. Returns the seq and root of the admitted ones.
fn import(core: &mut Core, posts: &[(&str, Option<&str>)]) -> Vec<(u64, Option<u64>)> {
    let (id, after) = (|name: &str| Cmid::imported([name.as_bytes()[0]; 16]), core.state().head);
    let mut effects = Vec::new();
    for &(name, root) in posts {
        let thread = root.map(|root| Thread { root: reference_to(id(root)), broadcast: false });
        let command =
            RoomCommand::post(Message { text: name.into(), origin: Some(Origin { at: 1, thread: None }), thread, ..Default::default() });
        let header = RequestHeader { id: 0, room: ROOM, cmid: id(name), after, prev: None };
        core.handle(Input::Request(RoomRequest { token: 1, user: user(1), header, command }), 1_000, &mut effects);
    }
    let admitted = |effect: Effect| {
        let Effect::Submit(event) = effect else { return None };
        let EventBody::Message(message) = &event.body else { return None };
        assert_eq!(message.reply, message.thread.map(|thread| thread.root));
        Some((event.seq, message.reply))
    };
    effects.into_iter().filter_map(admitted).collect()
}

#[test]
fn an_imported_reply_finds_its_uncommitted_root_or_is_refused() {
    let mut core = Core::new(ROOM, activated(1, 5));
    assert_eq!(import(&mut core, &[("a", None), ("b", None), ("c", Some("a"))]), [(6, None), (7, None), (8, Some(6))]);
    assert_eq!(import(&mut core, &[("c", Some("a")), ("d", Some("z")), ("e", Some("b"))]), [(9, Some(7))]);
}

#[test]
fn eviction_keeps_unapplied_events_and_the_newest_one() {
    let mut core = Core::new(ROOM, activated(1, 5));
    core.evict_before(3);
    assert_eq!(core.state().recent_first(), Some(3));
    core.evict_before(u64::MAX);
    assert_eq!(core.state().recent_first(), Some(5));
    let mut script = Script { core, submitted: Vec::new(), printed: Vec::new() };
    for line in ["ask 1 1 a 5 hello", "ask 2 2 b 5 hi"] {
        let input = script.input(line);
        script.core.handle(input, 1_000, &mut Vec::new());
    }
    script.core.evict_before(u64::MAX);
    assert_eq!(script.core.state().recent_first(), Some(6));
}

#[test]
fn retry_of_an_evicted_event_is_found_in_history() {
    let mut state = activated(1, 5);
    state.push_event(message(6, cmid("a"), "hello"), 6);
    state.push_event(message(7, cmid("b"), "hi"), 7);
    let mut core = Core::new(ROOM, state);
    core.evict_before(u64::MAX);
    run(
        core,
        "ask 1 1 a 5 hello
         -> 1 searches 6..=6 for a
         searched 1 6 found 6 a hello
         -> answer 1: committed at 6",
    );
}

#[test]
fn nothing_is_evicted_while_a_request_waits_for_a_fact() {
    let mut script = Script { core: Core::new(ROOM, activated(3, 5)), submitted: Vec::new(), printed: Vec::new() };
    let input = script.input("ask 1 1 a 0 hello");
    script.core.handle(input, 1_000, &mut Vec::new());
    script.core.evict_before(u64::MAX);
    assert_eq!(script.core.state().recent_first(), Some(3));
}

#[test]
fn a_room_keeps_few_imported_events_in_memory() {
    let mut state = activated(1, 2_000);
    assert_eq!(state.recent_first(), Some(1));
    let body = EventBody::Message(Message { origin: Some(Origin { at: 1, thread: None }), ..Default::default() });
    state.push_event(Arc::new(Event { body, ..Event::clone(&message(2_001, cmid("a"), "")) }), 2_001);
    assert_eq!(state.recent_first(), Some(2_002 - 512));
}
