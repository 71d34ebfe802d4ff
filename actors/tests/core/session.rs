//! Scripted tests of the session core for one user. A line is an input; `->` marks an effect. `c1` and `c2` are connections, `r5` a room.

use actors::session::core::{Attachment, Core, Effect, Input, Loaded};
use schema::client::Status;
use schema::peer::ReadMarker;
use schema::{ConnectionId, LoginId, Role, RoomId, ServerEvent, UserId};

pub fn user(n: u8) -> UserId {
    UserId::from_bytes([n; 16])
}
pub fn room(n: u8) -> RoomId {
    RoomId::from_bytes([n; 16])
}
pub fn connection(index: u32) -> ConnectionId {
    ConnectionId { worker: 0, generation: 0, index }
}
pub fn attached(index: u32) -> Input {
    Input::Attached(Attachment { connection: connection(index), login: LoginId::default() })
}

fn input(line: &str) -> Input {
    let words: Vec<&str> = line.split_whitespace().collect();
    let number = |index: usize| words[index].trim_start_matches(['c', 'r']).parse::<u64>().unwrap();
    let connection_at = |index: usize| connection(number(index) as u32);
    let room_at = |index: usize| room(number(index) as u8);
    match words[0] {
        "attach" => attached(number(1) as u32),
        "detach" => Input::Detached(connection_at(1)),
        "join" => Input::Joined { room: room_at(1), role: Role::Member, seq: number(2) },
        "leave" => Input::Left { room: room_at(1), seq: number(2) },
        "mention" => Input::Mentioned { room: room_at(1), seq: number(2), by: user(number(3) as u8) },
        "read" => Input::Read { connection: Some(connection_at(1)), id: 1, room: room_at(2), seq: number(3), ordinal: number(4) },
        "hadread" => {
            let delivered = words.get(4).map_or(0, |_| number(4));
            Input::ResentMarker { room: room_at(1), marker: ReadMarker { seq: number(2), ordinal: number(3), delivered } }
        }
        "unread" => Input::Unread { connection: connection_at(1), id: 1, room: room_at(2), from: words.get(3).map(|_| number(3)) },
        "draft" => Input::Draft {
            connection: connection_at(1),
            id: 1,
            room: room_at(2),
            text: words.get(3).copied().unwrap_or("").into(),
            precondition: None,
        },
        "status" => {
            let names =
                [("online", Status::Online), ("away", Status::Away), ("invisible", Status::Invisible), ("offline", Status::Offline)];
            let status = names.into_iter().find(|(name, _)| *name == words[2]).expect("a status").1;
            Input::Presence { connection: connection_at(1), id: 1, status }
        }
        "tick" => Input::Tick,
        other => panic!("no such input: {other}"),
    }
}

fn print(effect: &Effect) -> String {
    let short = |room: &RoomId| format!("r{}", room.as_bytes()[0]);
    let connections = |all: &[ConnectionId]| all.iter().map(|c| format!(" c{}", c.index)).collect::<String>();
    match effect {
        Effect::Send { connection, event } => {
            let text = match event {
                ServerEvent::Ok(_) => "ok".into(),
                ServerEvent::Error(refusal) => refusal.code.text().to_owned(),
                ServerEvent::Read(read) => {
                    let marker = &read.marks[0];
                    let unread = marker.unread_from.map(|from| format!(" unread from {from}")).unwrap_or_default();
                    format!("{} read to {} ({}){unread}", short(&read.room), marker.seq, marker.ordinal)
                }
                ServerEvent::Draft(draft) => format!("{} draft {:?}", short(&draft.room), draft.text),
                ServerEvent::Notify(notify) => format!("{} mentions you at {}", short(&notify.room), notify.seq),
                other => format!("{other:?}"),
            };
            format!("-> c{}: {text}", connection.index)
        }
        Effect::Receipt { room, marker: mark } => format!("-> receipt {} {} delivered {}", short(room), mark.seq, mark.delivered),
        Effect::SaveMarker { room, marker } => format!("-> save marker {} {}", short(room), marker.seq),
        Effect::SaveStatus(status) => format!("-> save {status:?}"),
        Effect::SaveMarkers(marks) => format!("-> save {} marks", marks.len()),
        Effect::SaveDraft { room, draft_state } => format!("-> save {} {:?} {:?}", short(room), draft_state.text, draft_state.unread_from),
        Effect::ForgetMentions { room, seqs } => format!("-> forget mentions {} {seqs:?}", short(room)),
        Effect::SubscribeConnections { room, connections: all } => format!("-> enter {}:{}", short(room), connections(all)),
        Effect::UnsubscribeConnections { room, connections: all } => format!("-> exit {}:{}", short(room), connections(all)),
        Effect::PublishPresence(status) => format!("-> seen {status:?}"),
    }
}

/// `@ms` before an input sets the clock. The user is 1, in room r5 from its first event, with connections c1 and c2.
fn check(script: &str) {
    let mut core = Core::new(user(1), 20_000, Loaded { rooms: [(room(5), (Role::Member, 1))].into(), ..Loaded::default() });
    [1, 2].into_iter().for_each(|n| core.handle(attached(n), 0, &mut Vec::new()));
    let (mut printed, mut now_ms) = (Vec::new(), 0);
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("->")) {
        printed.push(line.to_owned());
        let rest = match line.strip_prefix('@').and_then(|rest| rest.split_once(' ')) {
            Some((at, rest)) => {
                now_ms = at.parse().unwrap();
                rest
            }
            None => line,
        };
        let mut effects = Vec::new();
        core.handle(input(rest), now_ms, &mut effects);
        printed.extend(effects.iter().map(print));
    }
    crate::core::assert_lines_eq(&printed, script);
}

#[test]
fn read_marker_only_rises_and_syncs_to_other_devices() {
    check(
        "read c1 r5 10 8
         -> c1: ok
         -> c2: r5 read to 10 (8)
         -> receipt r5 10 delivered 10
         read c2 r5 7 6
         -> c2: ok
         tick
         -> save 1 marks
         -> seen Online
         tick
         -> seen Online",
    );
}

#[test]
fn room_stays_unread_on_all_devices_until_read_again() {
    check(
        "read c1 r5 10 8
         -> c1: ok
         -> c2: r5 read to 10 (8)
         -> receipt r5 10 delivered 10
         unread c2 r5 9
         -> save r5 \"\" Some(9)
         -> c2: ok
         -> c1: r5 read to 10 (8) unread from 9
         -> c2: r5 read to 10 (8) unread from 9
         read c1 r5 10 8
         -> save r5 \"\" None
         -> c1: ok
         -> c2: r5 read to 10 (8)",
    );
}

#[test]
fn marker_from_the_previous_owner_does_not_clear_a_later_unread_flag() {
    check(
        "unread c1 r5 3
         -> save r5 \"\" Some(3)
         -> c1: ok
         -> c1: r5 read to 0 (0) unread from 3
         -> c2: r5 read to 0 (0) unread from 3
         hadread r5 10 8
         -> c1: r5 read to 10 (8) unread from 3
         -> c2: r5 read to 10 (8) unread from 3
         -> receipt r5 10 delivered 10
         hadread r5 10 8
         -> c1: r5 read to 10 (8) unread from 3
         -> c2: r5 read to 10 (8) unread from 3
         -> receipt r5 10 delivered 10
         hadread r5 9 7
         -> receipt r5 10 delivered 10
         hadread r5 0 0 12
         -> receipt r5 10 delivered 12",
    );
}

#[test]
fn resent_marker_of_a_non_member_is_saved_and_its_receipt_waits_for_the_join() {
    check(
        "hadread r6 10 8
         -> save marker r6 10
         join r6 12
         -> enter r6: c1 c2
         -> receipt r6 10 delivered 10",
    );
}

#[test]
fn room_without_membership_is_not_found() {
    check("read c1 r6 1 1\n-> c1: not_found\nunread c1 r6\n-> c1: not_found\ndraft c1 r6 hi\n-> c1: not_found\nmention r6 3 2");
}

#[test]
fn mention_notifies_once_and_is_cleared_when_read() {
    check(
        "mention r5 6 2
         -> c1: r5 mentions you at 6
         -> c2: r5 mentions you at 6
         mention r5 6 2
         mention r5 7 1
         read c1 r5 6 5
         -> c1: ok
         -> c2: r5 read to 6 (5)
         -> receipt r5 6 delivered 6
         -> forget mentions r5 [6]
         mention r5 4 2",
    );
}

#[test]
fn draft_syncs_to_other_devices_and_empty_text_clears_it() {
    check(
        "draft c1 r5 hello
         -> save r5 \"hello\" None
         -> c1: ok
         -> c2: r5 draft \"hello\"
         draft c2 r5
         -> save r5 \"\" None
         -> c2: ok
         -> c1: r5 draft \"\"",
    );
}

#[test]
fn user_goes_offline_a_while_after_the_last_device_disconnects() {
    check(
        "@1000 detach c1
         -> seen Online
         @2000 detach c2
         -> seen Online
         @21999 tick
         -> seen Online
         @22000 tick
         -> seen Offline
         @23000 attach c3
         -> seen Online",
    );
}

#[test]
fn choosing_offline_means_invisible_and_appears_offline() {
    check(
        "status c1 away\n-> save Away\n-> c1: ok\n-> seen Away\nstatus c2 offline\n-> save Invisible\n-> c2: ok\n-> seen Offline\nattach c3\n-> seen Offline",
    );
}

#[test]
fn joins_and_leaves_are_ordered_by_seq() {
    check(
        "join r6 3
         -> enter r6: c1 c2
         join r6 2
         join r6 4
         -> enter r6: c1 c2
         join r6 4
         leave r6 4
         leave r6 5
         -> exit r6: c1 c2
         join r6 4
         read c1 r6 1 1
         -> c1: not_found",
    );
}
