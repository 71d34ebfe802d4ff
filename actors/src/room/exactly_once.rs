//! Pure. Request deduplication. The recent events in memory usually suffice; otherwise a limited range of history is searched.
//!
//! An earlier attempt can only lie above `after`, the head that the client knew when it first sent the request.

use schema::client::RoomCommand;
use schema::{ErrorCode, Event, EventBody, UserId, limits};

use super::core::{Need, RoomRequest};
use super::state::State;

/// The search range for a non-member: enough for a retry around a removal, but too short to load the node or reveal the room's age.
const NON_MEMBER_SCAN_MAX: u64 = 1_000;

pub enum Lookup {
    /// The recent events and earlier searches cover the whole range.
    Enough,
    Need(Need),
    Refuse(ErrorCode),
}

/// `searched` is the seq up to which history has already been searched.
pub fn look_up(state: &State, request: &RoomRequest, searched: Option<u64>) -> Lookup {
    let user = request.user;
    let cmid = request.header.cmid;
    let prev = request.header.prev;
    let last_evicted = state.recent_first().map_or(state.head, |first| first - 1);
    let (from, upto, by_key) = match &request.command {
        // A join is idempotent, and a joining user cannot know the head. Its `prev` must still be searched for.
        RoomCommand::Join if prev.is_none() => return Lookup::Enough,
        // Only a room's first event can create it.
        RoomCommand::Create { .. } => (1, last_evicted.min(1), false),
        _ if cmid.0.get_version_num() == 8 => (last_evicted + 1, last_evicted, true),
        _ => match state.seq_of(cmid) {
            Some(seq) => (seq, seq, false),
            None => (request.header.after + 1, state.indexed_first().map_or(state.head, |first| first - 1), false),
        },
    };
    if by_key {
        let is_done = searched.is_some() || last_evicted == 0;
        return if is_done { Lookup::Enough } else { Lookup::Need(Need::Search { from, upto, user, cmid, prev, by_key }) };
    }
    let from = from.max(searched.map_or(0, |upto| upto + 1));
    let events = (upto + 1).saturating_sub(from);
    let is_non_member = user != UserId::SYSTEM && state.members.role(user).is_none();
    match events {
        0 => Lookup::Enough,
        // A viewer knows that the room exists, and must learn that the outcome is unknown.
        _ if is_non_member && events > NON_MEMBER_SCAN_MAX => {
            Lookup::Refuse(if state.access.admits_signed_in() { ErrorCode::ExpiredId } else { ErrorCode::NotFound })
        }
        _ if events > limits::CMID_SCAN_MAX => Lookup::Refuse(ErrorCode::ExpiredId),
        _ => Lookup::Need(Need::Search { from, upto, user, cmid, prev, by_key }),
    }
}

/// Whether a retry of the event's request gets `expired_id`. An idempotency key keeps its result in a row of its own.
pub fn is_dropped(event: &Event, floor: u64) -> bool {
    event.seq <= floor && !event.body.outlives_floor() && event.cmid.0.get_version_num() != 8
}

/// Whether the event is the one that the request would produce. An erased event matches, because it keeps its cmid but not its body.
pub fn is_same(event: &Event, request: &RoomRequest) -> bool {
    event.user == request.user && (event.body == EventBody::Erased || request.command.produces(request.user, &event.body))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use schema::access::{RoomAccess, ViewerPolicy};
    use schema::client::RequestHeader;
    use schema::event::Message;
    use schema::{Cmid, Role, RoomId, RoomKind};
    use uuid::Uuid;

    use super::*;

    /// A room with 60,000 events, of which only the last is in memory. User 1 is a member.
    fn room() -> State {
        let mut state = State::default();
        state.kind = Some(RoomKind::Group);
        state.members.set(user(1), Some(Role::Member), 1);
        let body = EventBody::Message(Message { text: "last".into(), reply: None, origin: None, ..Default::default() });
        let event = Event { room: RoomId::default(), seq: 60_000, ordinal: 1, at: 1, user: user(1), cmid: Cmid::default(), body };
        state.push_event(Arc::new(event), 60_000);
        state
    }
    fn user(n: u8) -> UserId {
        UserId::from_bytes([n; 16])
    }

    #[track_caller]
    fn check(sender: u8, after: u64, command: RoomCommand, expected: &str) {
        let header = RequestHeader { id: 1, room: RoomId::default(), cmid: Cmid(Uuid::from_u128(7 << 76)), after, prev: None };
        let actual = match look_up(&room(), &RoomRequest { token: 1, user: user(sender), header, command }, None) {
            Lookup::Enough => "enough".to_owned(),
            Lookup::Need(Need::Search { from, upto, .. }) => format!("search {from}..={upto}"),
            Lookup::Need(need) => format!("{need:?}"),
            Lookup::Refuse(code) => code.text().to_owned(),
        };
        assert_eq!(actual, expected);
    }

    #[test]
    fn search_covers_only_the_range_after_the_clients_head() {
        check(1, 59_999, RoomCommand::Leave, "enough");
        check(1, 59_000, RoomCommand::Leave, "search 59001..=59999");
        check(1, 9_999, RoomCommand::Leave, "search 10000..=59999");
        check(1, 9_998, RoomCommand::Leave, "expired_id");
    }

    #[test]
    fn join_and_create_work_in_a_room_of_any_age() {
        check(2, 0, RoomCommand::Join, "enough");
        let create = RoomCommand::Create { kind: RoomKind::Direct, settings: Default::default(), members: vec![] };
        check(1, 0, create, "search 1..=1");
    }

    #[test]
    fn an_open_room_knows_its_evicted_events_without_a_search() {
        let mut state = State::default();
        state.access = RoomAccess { viewers: ViewerPolicy::Anyone, post: true, react: true };
        let cmid = |seq: u64| Cmid(Uuid::from_u128((7 << 76) | u128::from(seq)));
        let push = |state: &mut State, seq: u64| {
            let body = match seq {
                1 | 2 => EventBody::Message(Message::default()),
                3 => EventBody::React { target: 2, emoji: "+".into(), on: true },
                5_000 => EventBody::Delete { target: 2, reason: None },
                _ => EventBody::React { target: 1, emoji: "+".into(), on: true },
            };
            let event = Event { room: RoomId::default(), seq, ordinal: 1, at: seq, user: user(1), cmid: cmid(seq), body };
            state.push_event(Arc::new(event), seq);
        };
        let like = |state: &State, seq: u64, searched: Option<u64>| {
            let header = RequestHeader { id: 1, room: RoomId::default(), cmid: cmid(seq), after: 1, prev: None };
            let command = RoomCommand::React { target: 1, emoji: "+".into(), on: true };
            look_up(state, &RoomRequest { token: 1, user: user(2), header, command }, searched)
        };
        (1..=15_000).for_each(|seq| push(&mut state, seq));
        assert!(matches!(like(&state, 99_999, None), Lookup::Enough));
        assert!(matches!(like(&state, 7, None), Lookup::Need(Need::Search { from: 7, upto: 7, .. })));
        assert!(matches!(like(&state, 7, Some(7)), Lookup::Enough));

        (15_001..=40_000).for_each(|seq| push(&mut state, seq));
        assert_eq!(state.seq_of(cmid(7)), None);
        assert_eq!([1, 2, 3].map(|seq| state.is_reaction_target(seq)), [true, false, false]);
        assert!(matches!(like(&state, 7, None), Lookup::Refuse(ErrorCode::ExpiredId)));
        state.access = RoomAccess::default();
        push(&mut state, 40_001);
        assert_eq!(state.indexed_first(), state.recent_first());
    }

    #[test]
    fn non_member_search_is_short_and_hides_the_rooms_age() {
        check(2, 59_500, RoomCommand::Leave, "search 59501..=59999");
        check(2, 0, RoomCommand::Leave, "not_found");
    }
}
