//! A room with missing or unreadable rows affects no other room, and is repaired while its owner runs.

use actors::node::{InboxQuery, RepairRequest, RepairStatus};
use actors::recovery::RepairReport;
use schema::client::{Resume, RoomCommand};
use schema::peer::RoomRpc;
use schema::record::{Annotation, HistoryRow, Key, MemberRow, RoomHead, RoomListEntry, RoomRow, RoomSummary, SettingsRow};
use schema::server::{Behind, Gap};
use schema::{ErrorCode, Event, EventBody, RoomId, ServerEvent, SlotId};
use store::recovery::LostEvents;
use store::sim::Fault;
use store::{Records, SimStore, Write};
use uuid::Uuid;

use super::recording::{Recording, commit, empty_journal, start, tables_with_text};
use crate::support::{TestCluster, TestNode, header, post, user};

const KICK: u64 = 7;
const HEAD: u64 = 8;

struct Rooms {
    recording: Recording,
    damaged: RoomId,
    intact: RoomId,
    events: Vec<Event>,
}

impl Rooms {
    async fn record() -> Self {
        let (recording, node) = Recording::start().await;
        let damaged = node.create_group(user(1), &[user(2), user(3)]).await;
        let intact = node.create_group(user(1), &[user(2)]).await;
        commit(&node, user(1), intact, post("intact")).await;
        for command in [
            post("secret"),
            RoomCommand::Edit { target: 2, text: "secret edit".into() },
            post("kept"),
            RoomCommand::Edit { target: 4, text: "edited".into() },
            RoomCommand::Delete { target: 2, reason: None },
            RoomCommand::Kick { user: user(3) },
            post("last"),
        ] {
            commit(&node, user(1), damaged, command).await;
        }
        node.node.flush().await.unwrap();
        Self { recording, damaged, intact, events: node.events(user(1), damaged).await }
    }

    /// Also leaves out the room's summary, which would hide the damage from readers.
    fn without(&self, keys: &[Key]) -> SimStore {
        self.recording.replay(|_, key| key.is_none_or(|key| !keys.contains(key) && *key != RoomSummary::key_of(SlotId(0), self.damaged)))
    }

    async fn with_garbage(&self, key: Key, stamp: u64) -> SimStore {
        let store = self.without(std::slice::from_ref(&key));
        store.put_many(vec![Write { key, stamp, value: Some("garbage".into()) }]).await.unwrap();
        store
    }

    fn row(&self, seq: u64) -> Key {
        HistoryRow::key_of(self.damaged, seq)
    }
}

async fn repair(node: &TestNode, room: RoomId, is_dry_run: bool) -> Result<RepairReport, String> {
    let request = RepairRequest { room, id: Uuid::now_v7(), is_dry_run };
    loop {
        match node.node.repair_room(request).await {
            RepairStatus::Running { .. } => {}
            RepairStatus::Done { report, .. } => return Ok(report),
            RepairStatus::Failed { reason } => return Err(reason),
        }
    }
}

async fn inbox_rooms(node: &TestNode) -> Vec<RoomId> {
    let (entries, _) = node.node.inbox(user(2), InboxQuery { limit: 10, ..InboxQuery::default() }).await.unwrap();
    for entry in &entries {
        node.node.inbox_preview(user(2), entry).await.unwrap();
        assert!(entry.state.unread > Some(0));
    }
    entries.iter().map(|entry| entry.state.room).collect()
}

#[tokio::test(start_paused = true)]
async fn the_inbox_and_a_connect_work_beside_a_missing_or_unreadable_event() {
    let rooms = Rooms::record().await;
    for store in [rooms.without(&[rooms.row(HEAD)]), rooms.with_garbage(rooms.row(HEAD), HEAD).await] {
        let node = start(&store).await;
        assert!(node.try_events(user(2), rooms.damaged).await.is_err());
        assert_eq!(inbox_rooms(&node).await.len(), 2);
        let positions = [rooms.damaged, rooms.intact].map(|room| Resume { room, seq: 1 });
        node.connect(user(2), 1, positions.to_vec()).await.unwrap();
        let (ready, missed) = node.wait_for_initial_sync(1).await;
        assert_eq!(ready.rooms.len(), 2);
        assert!(missed.iter().any(|frame| matches!(frame, ServerEvent::Event(event) if event.room == rooms.intact)));
        assert!(missed.contains(&ServerEvent::Gap(Gap { room: rooms.damaged, from: 2, to: HEAD })), "{missed:?}");
        assert_eq!(repair(&node, rooms.damaged, false).await.unwrap().recovered_events, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn lists_leave_out_a_room_whose_summary_is_unreadable() {
    let rooms = Rooms::record().await;
    for key in [SettingsRow::key_of(rooms.damaged), RoomHead::key_of(SlotId(0), rooms.damaged)] {
        let node = start(&rooms.with_garbage(key, 1).await).await;
        assert_eq!(inbox_rooms(&node).await, [rooms.intact]);
        assert_eq!(node.node.rooms(user(2)).await.unwrap().len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_connect_defers_a_room_until_its_summary_is_readable() {
    let rooms = Rooms::record().await;
    let room = rooms.damaged;
    for key in [SettingsRow::key_of(room), RoomRow::key_of(room), RoomHead::key_of(SlotId(0), room)] {
        let original = rooms.without(&[]).get(key.clone()).await.unwrap().unwrap();
        let node = start(&rooms.with_garbage(key.clone(), 1).await).await;
        node.connect(user(2), 1, vec![Resume { room, seq: HEAD - 1 }]).await.unwrap();
        let (ready, following) = node.wait_for_initial_sync(1).await;
        assert_eq!(ready.rooms.len(), 2, "a client leaves the rooms that `ready` omits");
        assert_eq!(following, [ServerEvent::Behind(Behind { room, head: 0 })]);
        assert_eq!(commit(&node, user(1), rooms.intact, post("live")).await, 3);
        node.wait_for_broadcast(rooms.intact, 3).await;

        node.store.put_many(vec![Write { key, stamp: HEAD, value: Some(original.value) }]).await.unwrap();
        let replayed = node.wait_for_event(1, |frame| if let ServerEvent::Event(event) = frame { Some(event.clone()) } else { None });
        assert_eq!(Some(&replayed.await), rooms.events.last());
    }
}

#[tokio::test(start_paused = true)]
async fn a_removal_erases_an_edit_whose_annotation_is_unreadable() {
    let rooms = Rooms::record().await;
    let key = Annotation::key_of(rooms.damaged, 4, &[b"h".as_slice(), &5_u64.to_be_bytes()].concat());
    for removal in [RoomCommand::Delete { target: 4, reason: None }, RoomCommand::Edit { target: 4, text: "replaced".into() }] {
        let node = start(&rooms.with_garbage(key.clone(), 5).await).await;
        node.node.reader().set_edit_history(false);
        commit(&node, user(1), rooms.damaged, removal).await;
        let seq = commit(&node, user(1), rooms.intact, post("in the same slot")).await;
        node.node.flush().await.unwrap();
        assert!(node.store.get(HistoryRow::key_of(rooms.intact, seq)).await.unwrap().is_some());
        assert_eq!(tables_with_text(&node.store, "edited"), []);
        assert_eq!(tables_with_text(&node.store, "garbage"), []);
    }
}

#[tokio::test(start_paused = true)]
async fn any_event_is_recovered_from_the_journal_without_its_deleted_text() {
    let rooms = Rooms::record().await;
    for seq in 1..=HEAD {
        let node = start(&rooms.without(&[rooms.row(seq)])).await;
        let expected = RepairReport { recovered_events: 1, ..RepairReport::default() };
        node.store.set_faults(|op| panic!("a dry run wrote {op:?}"));
        assert_eq!(repair(&node, rooms.damaged, true).await.unwrap(), expected);
        node.store.set_faults(|_| Fault::None);
        assert!(!matches!(node.submit(user(1), header(rooms.damaged, HEAD), post("refused")).await, Ok(Ok(_))));

        assert_eq!(repair(&node, rooms.damaged, false).await.unwrap(), expected);
        assert_eq!(node.events(user(1), rooms.damaged).await, rooms.events);
        assert_eq!(tables_with_text(&node.store, "secret"), []);
        assert_eq!(commit(&node, user(1), rooms.damaged, post("new")).await, HEAD + 1);
        assert_eq!(repair(&node, rooms.damaged, false).await.unwrap(), RepairReport::default());
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_event_is_listed_and_keeps_its_effect() {
    let rooms = Rooms::record().await;
    let room = rooms.damaged;
    for seq in 1..=HEAD {
        // The database has forgotten the deletions of these rows.
        let store = rooms.without(&[rooms.row(seq), MemberRow::key_of(room, user(3)), RoomListEntry::key_of(user(3), room)]);
        empty_journal(&store);
        let node = start(&store).await;
        let report = repair(&node, room, false).await.unwrap();
        let is_lost = [1, 2, 4, KICK, HEAD].contains(&seq);
        assert_eq!(report.lost_events, Vec::from_iter(is_lost.then_some(LostEvents { room, first: seq, last: seq })));
        for (event, original) in node.events(user(2), room).await.iter().zip(&rooms.events) {
            assert!(event == original || (is_lost && (event.seq == seq || original.body.edited() == Some(seq))), "{event:?}");
        }
        assert_eq!(tables_with_text(&store, "edited").is_empty(), seq == 4, "edits are erased with their lost message");
        assert!(node.post(user(3), room, HEAD, "removed").await.is_err(), "seq {seq}");
        assert_eq!(node.node.role(room, user(3)).await, Ok(None));
        assert_eq!(commit(&node, user(2), room, post("new")).await, HEAD + 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_message_takes_along_an_edit_whose_annotation_is_unreadable() {
    let rooms = Rooms::record().await;
    let room = rooms.damaged;
    let node = start(&rooms.without(&[])).await;
    let seq = commit(&node, user(1), room, RoomCommand::Edit { target: 4, text: "edited again".into() }).await;
    node.node.flush().await.unwrap();
    let key = Annotation::key_of(room, 4, &[b"h".as_slice(), &seq.to_be_bytes()].concat());
    let damage = vec![Write { key, stamp: seq + 1, value: Some("garbage".into()) }, Write::delete(rooms.row(4), 4)];
    node.store.put_many(damage).await.unwrap();
    empty_journal(&node.store);
    assert_eq!(repair(&node, room, false).await.unwrap().lost_events.len(), 1);
    assert_eq!(tables_with_text(&node.store, "edited"), []);
}

#[tokio::test(start_paused = true)]
async fn a_room_without_its_head_reuses_no_seq_and_gets_its_rows_back() {
    let rooms = Rooms::record().await;
    let room = rooms.damaged;
    let node = start(&rooms.without(&[RoomHead::key_of(SlotId(0), room), MemberRow::key_of(room, user(2))])).await;
    assert!(!matches!(node.submit(user(1), header(room, 0), post("refused")).await, Ok(Ok(_))));
    assert_eq!(repair(&node, room, false).await.unwrap().restored_rows, 2);
    assert_eq!(commit(&node, user(2), room, post("new")).await, HEAD + 1);

    let node = start(&rooms.without(&[RoomRow::key_of(room), SettingsRow::key_of(room)])).await;
    assert_eq!(repair(&node, room, false).await.unwrap().restored_rows, 2);
    assert_eq!(node.events(user(2), room).await, rooms.events);
}

#[tokio::test(start_paused = true)]
async fn a_row_that_was_deleted_with_a_database_shell_gets_a_placeholder() {
    let rooms = Rooms::record().await;
    let node = start(&rooms.without(&[])).await;
    node.store.put_many(vec![Write::delete(rooms.row(HEAD), actors::now_ms() * 1_000)]).await.unwrap();
    assert_eq!(repair(&node, rooms.damaged, false).await.unwrap().lost_events.len(), 1);
    assert_eq!(node.events(user(1), rooms.damaged).await.pop().unwrap().body, EventBody::Erased);
}

#[tokio::test(start_paused = true)]
async fn a_repair_refuses_clients_and_unknown_rooms_and_stops_at_a_failed_read() {
    let rooms = Rooms::record().await;
    let node = start(&rooms.without(&[rooms.row(HEAD)])).await;
    let request = RepairRequest { room: rooms.damaged, id: Uuid::now_v7(), is_dry_run: false };
    let data = String::from_utf8(schema::wire::to_json(&request).to_vec()).unwrap();
    let rpc = RoomRpc { room: rooms.damaged, user: user(1), from_client: true, service: "room.repair".into(), data };
    assert_eq!(node.node.rpc(rpc).await.unwrap_err().code, ErrorCode::NotFound);
    assert!(repair(&node, RoomId(Uuid::now_v7()), false).await.unwrap_err().contains("no room has this id"));
    node.store.fail_reads(1);
    assert!(repair(&node, rooms.damaged, false).await.unwrap_err().contains("every database node"));
    assert_eq!(node.store.get(rooms.row(HEAD)).await, Ok(None));
}

#[tokio::test(start_paused = true)]
async fn any_node_repairs_an_active_room_and_leaves_its_tail_alone() {
    let cluster = TestCluster::without_projection(2).await;
    let room = cluster.create_group(1, 2, user(1), &[]).await;
    commit(cluster.node(1), user(1), room, post("in history")).await;
    cluster.node(2).node.flush().await.unwrap();
    cluster.store.put_many(vec![Write::delete(HistoryRow::key_of(room, 2), 2)]).await.unwrap();
    commit(cluster.node(1), user(1), room, post("in the tail")).await;

    assert_eq!(repair(cluster.node(1), room, false).await.unwrap(), RepairReport { recovered_events: 1, ..RepairReport::default() });
    assert_eq!(cluster.store.get(HistoryRow::key_of(room, 3)).await, Ok(None));
    assert_eq!(cluster.node(1).events(user(1), room).await.iter().filter(|event| event.body.is_message()).count(), 2);
}
