//! Rooms that are not in memory: what they cost in reads, and that their stored summaries are never outdated.

use std::time::Duration;

use actors::View;
use actors::node::{InboxQuery, RepairRequest, RepairStatus};
use actors::recovery::Resumption;
use schema::client::RoomCommand;
use schema::record::{BotRecord, MemberRow, RoomHead, RoomListEntry, RoomRow, RoomSize, RoomSummary, SettingsRow, Table};
use schema::{ErrorCode, Role, RoomId, RoomKind, RoomSettings, SlotId, limits};
use store::sim::SimCore;
use store::{Expect, Journal, Records, RecordsExt, SimStore, Write};
use uuid::Uuid;

use super::recording::{Recording, commit, empty_journal, start, tables_with_text};
use crate::support::{TestCluster, TestNode, header, post, user};

const ROOMS: usize = 20;
const SLOT: SlotId = SlotId(0);
/// The reads of a user's own rows, whatever the number of rooms.
const READS_PER_USER: usize = 6;

fn reads(store: &SimStore) -> usize {
    Table::ALL.iter().map(|table| store.get_count(*table) + store.scan_count(*table)).sum()
}

async fn count_reads<T>(store: &SimStore, work: impl Future<Output = T>) -> (T, usize) {
    let before = reads(store);
    let result = work.await;
    (result, reads(store) - before)
}

/// Lets background writes finish.
async fn settle() {
    tokio::time::sleep(Duration::from_millis(10)).await; // poll: paused time
}

fn rename(name: &str) -> RoomCommand {
    RoomCommand::Settings { settings: RoomSettings { name: name.into(), ..RoomSettings::default() } }
}

/// Rooms with one message, which user 2 has read and user 3 has not.
async fn dormant_rooms() -> (Recording, Vec<RoomId>) {
    let (recording, node) = Recording::start().await;
    let mut rooms = Vec::new();
    for _ in 0..ROOMS {
        let room = node.create_group(user(1), &[user(2), user(3)]).await;
        commit(&node, user(1), room, post("old")).await;
        node.node.read(user(2), room, 2, 1).await.unwrap();
        rooms.push(room);
    }
    node.node.flush().await.unwrap();
    (recording, rooms)
}

async fn summary(store: &SimStore, room: RoomId) -> Option<(RoomSummary, u64)> {
    store.fetch(RoomSummary::key_of(SLOT, room)).await.unwrap()
}

/// Reads the stored rows, whatever the node remembers.
async fn view(node: &TestNode, room: RoomId) -> View {
    node.node.reader().forget_room(room);
    let view = node.node.reader().view(room).await.unwrap().unwrap();
    settle().await;
    view
}

#[tokio::test(start_paused = true)]
async fn a_dormant_room_costs_one_read_at_a_connect_and_two_if_it_is_unread() {
    let (recording, _) = dormant_rooms().await;
    for (member, budget) in [(user(2), 1), (user(3), 2)] {
        let node = start(&recording.replay(|_, _| true)).await;
        let (ready, reads) = count_reads(&node.store, node.attach(member, 1, Vec::new())).await;
        assert_eq!(ready.rooms.iter().filter(|state| (state.head, state.members) == (2, 3)).count(), ROOMS);
        assert!(reads <= budget * ROOMS + READS_PER_USER, "{reads} reads");
    }
}

#[tokio::test(start_paused = true)]
async fn a_dormant_room_costs_two_reads_in_the_inbox_of_any_node() {
    for entry in [1, 2] {
        let mut cluster = TestCluster::new(3).await;
        for _ in 0..ROOMS {
            cluster.create_group(3, 3, user(1), &[]).await;
        }
        cluster.node(3).node.flush().await.unwrap();
        cluster.fail_over(3, 1);
        tokio::time::sleep(Duration::from_secs(5)).await; // poll: paused time
        let inbox = cluster.node(entry).node.inbox(user(1), InboxQuery { limit: ROOMS, ..InboxQuery::default() });
        let (page, reads) = count_reads(&cluster.store, inbox).await;
        assert_eq!(page.unwrap().0.len(), ROOMS);
        assert!(reads <= 2 * ROOMS + READS_PER_USER, "{reads} reads on node {entry}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_post_loads_a_cold_room_with_five_reads_and_keeps_its_summary() {
    let (recording, rooms) = dormant_rooms().await;
    let node = start(&recording.replay(|_, _| true)).await;
    let (_, reads) = count_reads(&node.store, async {
        node.post(user(1), rooms[0], 2, "new").await.unwrap();
        node.node.flush().await.unwrap();
    })
    .await;
    assert!(reads <= 5, "{reads} reads");
    let (view, reads) = count_reads(&node.store, view(&node, rooms[0])).await;
    assert_eq!((view.head, view.ordinal, reads), (3, 2, 1));
}

#[tokio::test(start_paused = true)]
async fn a_room_without_a_summary_gains_one_at_its_first_read() {
    let (recording, rooms) = dormant_rooms().await;
    let node = start(&recording.replay(|_, key| !key.is_some_and(RoomSummary::is_key))).await;
    let (first, first_reads) = count_reads(&node.store, view(&node, rooms[0])).await;
    let (second, second_reads) = count_reads(&node.store, view(&node, rooms[0])).await;
    assert_eq!((first, first_reads, second_reads), (second, 5, 1));
}

#[tokio::test(start_paused = true)]
async fn a_late_write_cannot_bring_back_a_summary_that_an_event_has_outdated() {
    let (_, node) = Recording::start().await;
    let room = node.create_group(user(1), &[user(2)]).await;
    let changes =
        [rename("renamed"), RoomCommand::Invite { user: user(3) }, RoomCommand::Kick { user: user(2) }, RoomCommand::EnableEncryption];
    node.node.flush().await.unwrap();
    for change in changes {
        let (old, stamp) = summary(&node.store, room).await.unwrap();
        commit(&node, user(1), room, change).await;
        let from_tail = view(&node, room).await;
        node.node.flush().await.unwrap();
        node.store.put_many(vec![Write::put(&old, stamp)]).await.unwrap();
        assert_eq!(summary(&node.store, room).await, None);
        assert_eq!(view(&node, room).await, from_tail);
        assert_eq!(count_reads(&node.store, view(&node, room)).await, (from_tail, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_deleted_room_keeps_no_copy_of_its_name() {
    let (_, node) = Recording::start().await;
    let room = node.create_group(user(1), &[]).await;
    commit(&node, user(1), room, rename("secret")).await;
    node.node.flush().await.unwrap();
    view(&node, room).await;
    assert!(tables_with_text(&node.store, "secret").contains(&Table::RoomHeads));
    commit(&node, user(1), room, RoomCommand::DeleteRoom).await;
    node.node.flush().await.unwrap();
    view(&node, room).await;
    assert!(!tables_with_text(&node.store, "secret").contains(&Table::RoomHeads));
}

async fn repair(node: &TestNode, room: RoomId) -> u64 {
    let request = RepairRequest { room, id: Uuid::now_v7(), is_dry_run: false };
    loop {
        match node.node.repair_room(request).await {
            RepairStatus::Running { .. } => {}
            RepairStatus::Done { report, .. } => return report.restored_rows,
            RepairStatus::Failed { reason } => panic!("{reason}"),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn repair_and_resume_remove_a_summary_that_missed_a_change() {
    let (recording, node) = Recording::start().await;
    let room = node.create_group(user(1), &[]).await;
    node.node.flush().await.unwrap();
    let created = recording.now();
    commit(&node, user(1), room, rename("renamed")).await;
    node.node.flush().await.unwrap();
    let with_old_summary = || recording.replay(|time, key| time < created || !key.is_some_and(RoomSummary::is_key));

    let node = start(&with_old_summary()).await;
    assert_eq!(view(&node, room).await.settings.name, "");
    assert_eq!(repair(&node, room).await, 1);
    assert_eq!(node.node.reader().view(room).await.unwrap().unwrap().settings.name, "renamed", "the owner has forgotten the old view");
    settle().await;
    assert_eq!(repair(&node, room).await, 0);

    let store = with_old_summary();
    empty_journal(&store);
    store.with(SimCore::restart);
    let epoch = store.grant() << 16;
    let resumption = Resumption { journal: &store, records: &store, epoch, keeps_edit_history: true, on_progress: &|_, _, _| {} };
    assert_eq!(resumption.run().await.unwrap().lost_events, []);
    let resumed = view(&start(&store).await, room).await;
    assert_eq!((resumed.head, resumed.settings.name.as_str()), (2, "renamed"));
}

#[tokio::test(start_paused = true)]
async fn a_damaged_summary_is_ignored_and_damaged_rows_are_not_copied() {
    let (recording, rooms) = dormant_rooms().await;
    let missing = [SettingsRow::key_of(rooms[1]), RoomSize::key_of(rooms[2])];
    let node = start(&recording.replay(|_, key| key.is_none_or(|key| !RoomSummary::is_key(key) && !missing.contains(key)))).await;
    let garbage = Write { key: RoomSummary::key_of(SLOT, rooms[0]), stamp: 1, value: Some("garbage".into()) };
    node.store.put_many(vec![garbage]).await.unwrap();
    assert_eq!(view(&node, rooms[0]).await.members, 3);
    assert!(summary(&node.store, rooms[0]).await.is_some());
    for room in [rooms[1], rooms[2]] {
        view(&node, room).await;
        assert_eq!(summary(&node.store, room).await, None);
    }
}

#[tokio::test(start_paused = true)]
async fn a_scan_of_heads_fills_its_pages_without_the_summaries() {
    let (recording, mut rooms) = dormant_rooms().await;
    let store = recording.replay(|_, _| true);
    rooms.sort_unstable();
    let after_first = [rooms[0].as_bytes().as_slice(), &[0]].concat();
    for limit in [1, 7, ROOMS] {
        let range = store::Range::all(RoomHead::key_of(SLOT, rooms[0]), limit).from(after_first.clone());
        let heads = store::records::room_heads(&store, range).await.unwrap();
        assert_eq!(heads.iter().map(|head| head.room).collect::<Vec<_>>(), rooms[1..ROOMS.min(limit + 1)]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_oldest_direct_rooms_give_way_at_the_limit_of_a_connection() {
    let node = start(&SimStore::default()).await;
    let member = user(1);
    let direct = |at: u64| RoomId(Uuid::new_v8(u128::from(at).to_be_bytes()));
    let mut writes = Vec::new();
    for at in 1..=limits::CONNECTED_ROOMS_MAX as u64 + 1 {
        let room = direct(at);
        writes.push(Write::put(&RoomRow { room, kind: RoomKind::Direct, pair: Some((user(2), member)) }, 1));
        writes.push(Write::put(&RoomHead { slot: SLOT, room, head: 1, ordinal: 0, at, sent_at: None }, 1));
        writes.push(Write::put(&MemberRow { room, user: member, role: Role::Owner, seq: 1 }, 1));
        writes.push(Write::put(&RoomListEntry { user: member, room, role: Role::Owner, seq: 1 }, 1));
    }
    node.store.put_many(writes).await.unwrap();
    let group = RoomId(Uuid::now_v7());
    let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() };
    node.execute(member, header(group, 0), create).await.unwrap();

    let ready = node.attach(member, 1, Vec::new()).await;
    let is_listed = |room| ready.rooms.iter().any(|state| state.room == room);
    assert_eq!(ready.rooms.len(), limits::CONNECTED_ROOMS_MAX);
    assert_eq!([group, direct(1), direct(2), direct(3)].map(is_listed), [true, false, false, true]);

    node.store.put(BotRecord::key_of(&member), "bot".into(), Expect::Absent).await.unwrap();
    assert_eq!(node.connect(member, 2, Vec::new()).await.unwrap_err().code, ErrorCode::TooLong);
}
