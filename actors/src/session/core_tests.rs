//! The session core: subscriptions after activation, the offline delay and replay on reattachment.

use schema::LoginId;

use super::*;

const ROOM: RoomId = RoomId::from_bytes([1; 16]);
const CONNECTION: ConnectionId = ConnectionId { worker: 0, generation: 0, index: 7 };

/// A session with one preexisting connection, loaded with these rooms.
fn activated(rooms: &[(RoomId, (Role, u64))]) -> Core {
    let attachment = Attachment { connection: CONNECTION, login: LoginId::default() };
    let loaded = Loaded { attachments: vec![attachment], rooms: rooms.iter().copied().collect(), ..Loaded::default() };
    Core::new(UserId::default(), 0, loaded)
}

fn handle(core: &mut Core, input: Input) -> Vec<Effect> {
    let mut effects = Vec::new();
    core.handle(input, 0, &mut effects);
    effects
}

#[test]
fn join_that_activates_a_session_subscribes_preexisting_connections() {
    let mut core = activated(&[(ROOM, (Role::Member, 5))]);
    let effects = handle(&mut core, Input::Joined { room: ROOM, role: Role::Member, seq: 5 });
    assert_eq!(effects, vec![Effect::SubscribeConnections { room: ROOM, connections: vec![CONNECTION] }]);
}

#[test]
fn preexisting_connections_are_subscribed_only_to_missing_rooms() {
    let attachments = vec![Attachment { connection: CONNECTION, login: LoginId::default() }];
    let other = RoomId::from_bytes([2; 16]);
    let rooms = [(ROOM, (Role::Member, 5)), (other, (Role::Member, 7))].into();
    let mut core = Core::new(UserId::default(), 0, Loaded { attachments, rooms, presence_rooms: [ROOM].into(), ..Loaded::default() });
    let missed = core.missed_joins();
    assert!(matches!(missed[..], [Input::Joined { room, seq: 7, .. }] if room == other), "{missed:?}");
    let joined = |room, seq| Input::Joined { room, role: Role::Member, seq };
    assert_eq!(handle(&mut core, joined(other, 7)), vec![Effect::SubscribeConnections { room: other, connections: vec![CONNECTION] }]);
    assert_eq!(handle(&mut core, joined(other, 7)), vec![]);
}

#[test]
fn removal_that_activates_a_session_unsubscribes_preexisting_connections() {
    let effects = handle(&mut activated(&[]), Input::Left { room: ROOM, seq: 6 });
    assert_eq!(effects, vec![Effect::UnsubscribeConnections { room: ROOM, connections: vec![CONNECTION] }]);
}

#[test]
fn user_stays_online_briefly_after_disconnecting_from_a_passive_session() {
    let mut core = Core::new(UserId::default(), 20_000, Loaded::default());
    let mut effects_at = |input, elapsed_ms| {
        let mut effects = Vec::new();
        core.handle(input, elapsed_ms, &mut effects);
        effects
    };
    assert_eq!(effects_at(Input::Detached(CONNECTION), 1_000), [Effect::PublishPresence(Status::Online)]);
    assert_eq!(effects_at(Input::Tick, 20_999), [Effect::PublishPresence(Status::Online)]);
    assert_eq!(effects_at(Input::Tick, 21_000), [Effect::PublishPresence(Status::Offline)]);
}

#[test]
fn activation_after_a_disconnect_keeps_the_offline_delay() {
    let mut core = Core::new(UserId::default(), 20_000, Loaded { disconnected_at: Some(1_000), ..Loaded::default() });
    let mut effects_at = |elapsed_ms| {
        let mut effects = Vec::new();
        core.handle(Input::Tick, elapsed_ms, &mut effects);
        (effects, core.is_idle(elapsed_ms))
    };
    assert_eq!(effects_at(20_999), (vec![Effect::PublishPresence(Status::Online)], false));
    assert_eq!(effects_at(21_000), (vec![Effect::PublishPresence(Status::Offline)], true));
}

#[test]
fn return_that_the_session_has_loaded_subscribes_its_connections() {
    let attachments = vec![Attachment { connection: CONNECTION, login: LoginId::default() }];
    let loaded = Loaded { attachments, rooms: [(ROOM, (Role::Member, 7))].into(), presence_rooms: [ROOM].into(), ..Loaded::default() };
    let mut core = Core::new(UserId::default(), 0, loaded);
    assert_eq!(handle(&mut core, Input::Left { room: ROOM, seq: 6 }), vec![]);
    let effects = handle(&mut core, Input::Joined { room: ROOM, role: Role::Member, seq: 7 });
    assert_eq!(effects, vec![Effect::SubscribeConnections { room: ROOM, connections: vec![CONNECTION] }]);
}

#[test]
fn reattached_connection_gets_the_recent_mentions_that_are_unread() {
    let mut core = activated(&[(ROOM, (Role::Member, 5))]);
    for seq in [6, 7] {
        handle(&mut core, Input::Mentioned { room: ROOM, seq, by: UserId::from_bytes([2; 16]) });
    }
    handle(&mut core, Input::Read { connection: Some(CONNECTION), id: 1, room: ROOM, seq: 6, ordinal: 6 });
    let mut replayed = |elapsed_ms| {
        let mut effects = Vec::new();
        core.handle(Input::Reattached(Attachment { connection: CONNECTION, login: LoginId::default() }), elapsed_ms, &mut effects);
        let mentions = effects.into_iter().filter_map(|effect| match effect {
            Effect::Send { event: ServerEvent::Notify(notify), .. } => Some(notify.seq),
            _ => None,
        });
        mentions.collect::<Vec<_>>()
    };
    assert_eq!([replayed(14_999), replayed(15_000)], [vec![7], vec![]]);
}

#[test]
fn stored_marker_that_activates_a_session_is_sent_as_a_receipt() {
    let marker = ReadMarker { seq: 6, ordinal: 6, delivered: 6 };
    let user_state = schema::peer::UserState { read_markers: vec![(ROOM, marker)], ..Default::default() };
    let mut core = Core::new(UserId::default(), 0, Loaded { rooms: [(ROOM, (Role::Member, 5))].into(), user_state, ..Loaded::default() });
    let mut has_receipt = |connection, seq| {
        handle(&mut core, Input::Read { connection, id: 0, room: ROOM, seq, ordinal: seq })
            .contains(&Effect::Receipt { room: ROOM, marker })
    };
    assert_eq!([has_receipt(None, 6), has_receipt(None, 5), has_receipt(Some(CONNECTION), 6)], [true, false, false]);
}
