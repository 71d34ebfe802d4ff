//! `apply(events, stale) == fresh`. A page with its annotations folds to the same state as all events, however much is projected. So does a
//! stale page after the later events are applied.

use std::sync::Arc;

use actors::PageQuery;
use actors::history::Reader;
use cluster::{NodeId, Ring, Table};
use proptest::prelude::*;
use schema::event::{Member, Message};
use schema::fold::{MessageFold, RoomFold};
use schema::{Cmid, Event, EventBody, Role, RoomId, RoomKind, RoomSettings, UserId};
use store::SimStore;
use uuid::Uuid;

use crate::core::run_to_completion;
use crate::support::TestReader;

const ROOM: RoomId = RoomId::from_bytes([9; 16]);

/// Generates (kind, target, user) triples. Targets are chosen among the undeleted messages.
fn actions() -> impl Strategy<Value = Vec<(u8, u8, u8)>> {
    prop::collection::vec((0..10u8, any::<u8>(), 0..3u8), 1..80)
}

fn events(actions: &[(u8, u8, u8)]) -> Vec<Event> {
    let user = |n: u8| UserId::from_bytes([n + 1; 16]);
    let members = (0..3).map(|n| Member { user: user(n), role: Role::Owner }).collect();
    let created = EventBody::Created { kind: RoomKind::Group, settings: RoomSettings::default(), members };
    let mut events: Vec<Event> = Vec::new();
    let mut undeleted: Vec<u64> = Vec::new();
    for (kind, choice, author) in std::iter::once(&(0, 0, 0)).chain(actions) {
        let seq = events.len() as u64 + 1;
        let target = undeleted.get(usize::from(*choice) % undeleted.len().max(1)).copied();
        let text = format!("{seq}");
        let body = match (kind, target) {
            _ if seq == 1 => created.clone(),
            (0..4, _) | (_, None) => EventBody::Message(Message { text, reply: None, origin: None, ..Default::default() }),
            (4..6, Some(target)) => EventBody::Edit { target, text, silent: false },
            (6, Some(target)) => EventBody::Delete { target, reason: None },
            (7, Some(target)) => EventBody::Pin { target, on: choice % 2 == 0 },
            (_, Some(target)) => EventBody::React { target, emoji: ["+", "-"][usize::from(*choice) % 2].into(), on: choice % 3 > 0 },
        };
        match body {
            EventBody::Message(_) => undeleted.push(seq),
            EventBody::Delete { target, .. } => undeleted.retain(|seq| *seq != target),
            _ => {}
        }
        let ordinal = events.last().map_or(0, |e| e.ordinal) + u64::from(body.is_message());
        let cmid = Cmid(Uuid::from_u128(u128::from(seq) | 7 << 76));
        events.push(Event { room: ROOM, seq, ordinal, at: seq, user: user(*author), cmid, body });
    }
    events
}

/// Builds a reader over `events`, of which the first `projected` are in the projections.
fn reader(events: &[Event], projected: usize) -> Reader {
    let store = SimStore::default();
    let ring = Arc::new(Ring::new(NodeId(1), Table::single_node(NodeId(1), 1, 1)));
    let node = TestReader::new(Arc::new(store.clone()), ring, Arc::default());
    let tail = node.tail_of(ROOM);
    tail.open(1, 0, Vec::new());
    let push = |events: &[Event]| events.iter().for_each(|e| tail.push(e.seq, vec![Arc::new(e.clone())]));
    push(&events[..projected]);
    let projector = node.projector(Arc::new(store), |_, _| {});
    run_to_completion(projector.flush()).unwrap();
    push(&events[projected..]);
    node.reader
}

/// Returns the messages `from..=to` of a fold. A deleted message keeps only its `deleted` flag.
fn messages(fold: RoomFold, from: u64, to: u64) -> Vec<(u64, MessageFold)> {
    let deleted = || MessageFold { deleted: true, ..MessageFold::default() };
    let inside = fold.messages.into_iter().filter(|(seq, _)| (from..=to).contains(seq));
    inside.map(|(seq, message)| (seq, if message.deleted { deleted() } else { message })).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn page_with_annotations_folds_to_the_same_state_as_all_events(
        actions in actions(), projected in 0..100usize, known in 0..100usize, before in 1..100u64, limit in 1..30u16,
    ) {
        let events = events(&actions);
        // The client read the page at this head, and received the later events live.
        let known = 1 + known % events.len();
        let reader = reader(&events[..known], projected % (known + 1));
        let query = PageQuery { room: ROOM, before: Some(2 + before % known as u64), limit: Some(limit), ..PageQuery::default() };
        let page = run_to_completion(reader.page(UserId::from_bytes([1; 16]), query)).unwrap();
        let stale = RoomFold::of(ROOM, page.events.iter().chain(&page.marks));
        let at_head = RoomFold::of(ROOM, &events[..known]);
        prop_assert_eq!(messages(stale.clone(), page.from, page.to), messages(at_head, page.from, page.to));
        let mut later = stale;
        events[known..].iter().for_each(|event| later.apply(event));
        prop_assert_eq!(messages(later, page.from, page.to), messages(RoomFold::of(ROOM, &events), page.from, page.to));
    }
}
