//! The work that `resume` saves: it skips the rooms whose tables agree, and continues an interrupted attempt.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use actors::projector::author_spans;
use actors::recovery::{ResumeOptions, ResumeWork, Resumption};
use bytes::Bytes;
use schema::client::{RequestHeader, RoomCommand};
use schema::fate::Removal;
use schema::record::{AuthorSpan, ExpiredRange, HistoryRow, Key, MemberRow, Record, RetentionRow, RoomHead, RoomRow, RoomSummary, Table};
use schema::{Cmid, Role, RoomId, RoomKind, RoomSettings, SlotId, UserId};
use store::recovery::{LostEvents, halt_key};
use store::sim::{Fault, SimCore};
use store::{Error, Expect, Journal, Range, Records, RecordsExt, SimStore, Write};
use uuid::Uuid;

use super::paged_store::PagedStore;
use super::recording::{Recording, commit, empty_journal, header_at_head, tables_with_text};
use super::snapshot::{create, events_of, expire_first_message, rename};
use crate::support::{TestNode, post, user};

const ROOMS: usize = 6;
const REPAIRED_TABLES: [Table; 14] = [
    Table::History,
    Table::Annotations,
    Table::Members,
    Table::Rooms,
    Table::RoomHeads,
    Table::RoomList,
    Table::Channels,
    Table::Mentions,
    Table::RequestKeys,
    Table::RoomSizes,
    Table::RoomSettings,
    Table::Removals,
    Table::AuthorSpans,
    Table::DroppedEvents,
];

async fn commit_each(node: &TestNode, room: RoomId, commands: impl IntoIterator<Item = RoomCommand>) {
    for command in commands {
        commit(node, user(1), room, command).await;
        node.node.flush().await.unwrap();
        let events = events_of(node, room).await;
        let spans = events.last().into_iter().flat_map(author_spans).map(|span| Write::put(&span, 1)).collect::<Vec<Write>>();
        if !spans.is_empty() {
            node.store.put_many(spans).await.unwrap();
        }
    }
}

/// Rooms with every kind of derived row. Returns the one with the most events.
async fn record() -> (Recording, RoomId) {
    let (recording, node) = Recording::start().await;
    let [group, expiring, workspace, channel, deleted] = [(); 5].map(|()| RoomId(Uuid::now_v7()));
    let mention = |text: &str| format!("{text} <@{}>", user(2));
    let edit = |target, text: &str| RoomCommand::Edit { target, text: text.into() };
    let react = |on| RoomCommand::React { target: 3, emoji: "👍".into(), on };
    let pin = |target, on| RoomCommand::Pin { target, on };

    commit_each(&node, group, [create(RoomKind::Group, None, &[user(2), user(3)]), post(&mention("secret")), post(&mention("kept"))]).await;
    let keyed = RequestHeader { cmid: Cmid(Uuid::new_v8([7; 16])), ..header_at_head(&node, group).await };
    node.execute(user(1), keyed, post("keyed")).await.unwrap();
    let changes = [
        edit(2, "secret edit"),
        edit(3, "first"),
        edit(3, "second"),
        react(true),
        react(false),
        pin(2, true),
        pin(3, true),
        pin(3, false),
        pin(4, true),
        RoomCommand::Delete { target: 2, reason: None },
        RoomCommand::Invite { user: user(4) },
        RoomCommand::Role { user: user(2), role: Role::Moderator },
        RoomCommand::Kick { user: user(3) },
        rename("renamed"),
        post("last"),
    ];
    commit_each(&node, group, changes).await;

    commit_each(&node, expiring, [create(RoomKind::Group, None, &[]), post("outdated"), edit(2, "outdated edit"), post("kept")]).await;
    expire_first_message(&node, expiring).await;
    commit_each(&node, RoomId::direct(user(1), user(2)), [create(RoomKind::Direct, None, &[user(2)]), post("direct")]).await;
    commit_each(&node, workspace, [create(RoomKind::Workspace, None, &[])]).await;
    commit_each(&node, channel, [create(RoomKind::Channel, Some(workspace), &[]), post("public")]).await;

    let deletion = RoomCommand::Delete { target: 2, reason: Some("reason".into()) };
    let settings = RoomSettings { name: "deleted".into(), workspace: Some(workspace), ..RoomSettings::default() };
    let creation = RoomCommand::Create { kind: RoomKind::Channel, settings, members: Vec::new() };
    commit_each(&node, deleted, [creation, post("gone"), deletion]).await;
    let events = events_of(&node, deleted).await;
    commit(&node, user(1), deleted, RoomCommand::DeleteRoom).await;
    node.node.flush().await.unwrap();
    let redacted = events.iter().filter_map(|event| Some((event, event.redacted(Removal::RoomDeletion)?)));
    node.node.reader().redact(redacted.collect()).await.unwrap();
    (recording, group)
}

/// The journal is empty, as it is for rooms that have long been quiet.
fn restore(recording: &Recording, keeps: impl Fn(usize, &Key) -> bool) -> SimStore {
    let store = recording.replay(|time, key| key.is_none_or(|key| keeps(time, key)));
    empty_journal(&store);
    store
}

#[derive(Debug, PartialEq)]
struct Outcome {
    lost_events: Vec<LostEvents>,
    uncertain_members: Vec<RoomId>,
    rows: BTreeMap<Key, Bytes>,
}

fn room_rows(store: &SimStore) -> BTreeMap<Key, Bytes> {
    let rows: Vec<_> = store.with(|core| {
        let partitions = REPAIRED_TABLES.into_iter().flat_map(|table| core.partitions(&Key::new(table, &[], &[]), usize::MAX));
        partitions.flat_map(|partition| core.scan(&Range::all(partition, usize::MAX))).collect()
    });
    let mut values = BTreeMap::new();
    for mut row in rows {
        // A replaced event may get a random cmid and the current time.
        if row.key.table == Table::History
            && let Ok(HistoryRow(mut event)) = HistoryRow::decode_row(&row.value)
            && event.user == UserId::SYSTEM
        {
            event.cmid = Cmid::default();
            event.at = 0;
            row.value = HistoryRow(event).encode_row();
        }
        if row.key.table == Table::RoomHeads
            && let Ok(head) = RoomHead::decode_row(&row.value)
        {
            row.value = RoomHead { at: 0, ..head }.encode_row();
        }
        values.insert(row.key, row.value);
    }
    values
}

async fn resume(store: &SimStore, options: ResumeOptions<'_>) -> Result<(Outcome, ResumeWork), Error> {
    resume_through(store, store, options).await
}

async fn resume_paged(store: &SimStore, page_rows: usize) -> (Outcome, ResumeWork) {
    resume_through(store, &PagedStore { inner: store.clone(), page_rows }, ResumeOptions::default()).await.unwrap()
}

async fn resume_through(store: &SimStore, records: &dyn Records, options: ResumeOptions<'_>) -> Result<(Outcome, ResumeWork), Error> {
    store.with(SimCore::restart);
    let epoch = store.grant() << 16;
    let resumption = Resumption { journal: store, records, epoch, keeps_edit_history: true, on_progress: &|_, _, _| {} };
    let (resumed, work) = resumption.run_with(options).await?;
    Ok((Outcome { lost_events: resumed.lost_events, uncertain_members: resumed.uncertain_members, rows: room_rows(store) }, work))
}

/// Resumes two copies of a store. Returns whether the default run changed any row. In that run, both audits must fail a damaged room.
async fn assert_same_as_full(store: &SimStore, copy: &SimStore) -> bool {
    let before = room_rows(store);
    let (outcome, work) = resume_paged(store, 3).await;
    let (full, full_work) = resume(copy, ResumeOptions { is_full: true, ..ResumeOptions::default() }).await.unwrap();
    assert_eq!((full_work.skipped_rooms, full_work.rebuilt_rooms), (0, work.skipped_rooms + work.rebuilt_rooms));
    let keys = outcome.rows.keys().chain(full.rows.keys());
    assert_eq!(keys.filter(|key| outcome.rows.get(*key) != full.rows.get(*key)).collect::<Vec<&Key>>(), Vec::<&Key>::new());
    assert_eq!(outcome, full);
    outcome.rows != before
}

#[tokio::test(start_paused = true)]
async fn intact_rooms_are_skipped() {
    let (recording, _) = record().await;
    let store = restore(&recording, |_, _| true);
    let before = room_rows(&store);
    let (outcome, work) = resume(&store, ResumeOptions::default()).await.unwrap();
    assert_eq!((work.skipped_rooms, work.rebuilt_rooms), (ROOMS, 0));
    assert_eq!(outcome, Outcome { lost_events: Vec::new(), uncertain_members: Vec::new(), rows: before });
}

/// Returns the rooms, each of which has two events.
async fn record_small_rooms(count: usize) -> (Recording, Vec<RoomId>) {
    let (recording, node) = Recording::start().await;
    let rooms: Vec<RoomId> = (0..count).map(|_| RoomId(Uuid::now_v7())).collect();
    for &room in &rooms {
        commit_each(&node, room, [create(RoomKind::Group, None, &[user(2)]), post("message")]).await;
    }
    (recording, rooms)
}

#[tokio::test(start_paused = true)]
async fn an_intact_small_room_costs_no_read_beyond_the_table_scans() {
    let mut reads = Vec::new();
    for count in [10, 100] {
        let (recording, _) = record_small_rooms(count).await;
        let store = restore(&recording, |_, _| true);
        let (_, work) = resume_paged(&store, 3).await;
        assert_eq!((work.skipped_rooms, work.rebuilt_rooms), (count, 0));
        assert_eq!(store.scan_count(Table::History), 0);
        reads.push(REPAIRED_TABLES.map(|table| store.scan_count(table) + store.get_count(table)));
    }
    assert_eq!(reads[0], reads[1]);
}

#[tokio::test(start_paused = true)]
async fn a_room_is_not_skipped_if_its_history_continues_on_a_later_page() {
    let (recording, rooms) = record_small_rooms(1).await;
    for page_rows in 1..=3 {
        let store = restore(&recording, |_, _| true);
        let (HistoryRow(mut event), _) = store.fetch::<HistoryRow>(HistoryRow::key_of(rooms[0], 2)).await.unwrap().unwrap();
        event.seq += 1;
        event.ordinal += 1;
        event.at += 1;
        store.put_many(vec![Write::put(&HistoryRow(event), 3)]).await.unwrap();
        let (outcome, work) = resume_paged(&store, page_rows).await;
        assert_eq!((work.rebuilt_rooms, outcome.lost_events), (1, Vec::new()));
    }
}

#[tokio::test(start_paused = true)]
async fn any_missing_stale_or_extra_row_is_repaired_as_by_a_full_rebuild() {
    let (recording, _) = record().await;
    let writes = RefCell::new(BTreeSet::new());
    recording.replay(|time, key| key.is_some_and(|key| writes.borrow_mut().insert((time, key.clone()))));
    let mut repaired = BTreeSet::new();
    for (since, damaged) in writes.into_inner().into_iter().filter(|(_, key)| REPAIRED_TABLES.contains(&key.table)) {
        // An older row misses its creation, a change or its deletion. A newer one is ahead of all others.
        for is_newer in [false, true] {
            println!("{damaged:?} from write {since}, newer: {is_newer}");
            let damage = || restore(&recording, |time, key| time < since || (*key == damaged) == is_newer);
            if assert_same_as_full(&damage(), &damage()).await && !is_newer {
                repaired.insert(damaged.table);
            }
        }
    }
    assert!(repaired.is_superset(&REPAIRED_TABLES.into()), "{repaired:?}");
}

#[tokio::test(start_paused = true)]
async fn tables_of_any_age_are_repaired_as_by_a_full_rebuild() {
    let (recording, _) = record().await;
    let mut groups: Vec<Vec<Table>> = REPAIRED_TABLES.into_iter().map(|table| vec![table]).collect();
    groups.extend([vec![Table::History, Table::Annotations], vec![Table::Members, Table::RoomList]]);
    for tables in groups {
        for since in (0..recording.now()).step_by(16) {
            println!("{tables:?} from write {since}");
            let damage = || restore(&recording, |time, key| time < since || !tables.contains(&key.table));
            assert_same_as_full(&damage(), &damage()).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn rows_that_no_event_wrote_are_repaired_as_by_a_full_rebuild() {
    let (recording, room) = record().await;
    let settings = RoomSettings::default();
    let summary =
        RoomSummary { slot: SlotId(0), room, kind: RoomKind::Group, pair: None, settings, members: 9, removed: 0, encrypted_since: None };
    let unreadable = |key, stamp| Write { key, stamp, value: Some(Bytes::from("unreadable")) };
    for write in [
        Write::put(&summary, 1_000),
        unreadable(summary.key(), 1_000),
        unreadable(HistoryRow::key_of(room, 4), 5),
        Write::put(&MemberRow { room, user: user(9), role: Role::Member, seq: 21 }, 21),
        Write::delete(MemberRow::key_of(room, user(4)), 21),
    ] {
        println!("{write:?}");
        let stores = [(); 2].map(|()| restore(&recording, |_, _| true));
        for store in &stores {
            store.put_many(vec![write.clone()]).await.unwrap();
        }
        assert!(assert_same_as_full(&stores[0], &stores[1]).await);
    }
}

#[tokio::test(start_paused = true)]
async fn a_room_is_not_skipped_if_only_retention_knows_of_an_expiry() {
    let (recording, room) = record().await;
    let store = restore(&recording, |_, _| true);
    let expired = vec![ExpiredRange { after: 3, after_ordinal: 2, seq: 4, ordinal: 3 }];
    store.store(&RetentionRow { room, expired, ..RetentionRow::default() }, Expect::Absent).await.unwrap();
    assert_eq!(resume(&store, ResumeOptions::default()).await.unwrap().1.rebuilt_rooms, 1);
    assert_eq!(tables_with_text(&store, "keyed"), []);
}

#[tokio::test(start_paused = true)]
async fn a_long_history_is_checked_across_pages_and_buckets() {
    let (recording, node) = Recording::start().await;
    let room = node.create_group(user(1), &[]).await;
    commit(&node, user(1), room, post("message")).await;
    node.node.flush().await.unwrap();
    let mut event = events_of(&node, room).await.pop().unwrap();
    let mut events = Vec::new();
    while event.seq < 4_200 {
        event.seq += 1;
        event.ordinal += 1;
        event.at += 1;
        events.push(event.clone());
    }
    for part in events.chunks(100) {
        node.store.put_many(actors::projector::project(SlotId(0), part)).await.unwrap();
    }
    let store = restore(&recording, |_, _| true);
    assert_eq!(resume(&store, ResumeOptions::default()).await.unwrap().1.skipped_rooms, 1);
    assert!(store.get(AuthorSpan { user: user(1), room, span: 16 }.key()).await.unwrap().is_some());
    for seq in [512, 513, 4_096, 4_097, 4_200] {
        let store = restore(&recording, |_, key| *key != HistoryRow::key_of(room, seq));
        assert_eq!(resume(&store, ResumeOptions::default()).await.unwrap().0.lost_events, [LostEvents { room, first: seq, last: seq }]);
    }
    let store = restore(&recording, |_, key| key.table != Table::RoomHeads);
    assert_eq!(resume(&store, ResumeOptions::default()).await.unwrap().0.lost_events, []);
    assert_eq!(super::recording::start(&store).await.node.head(room).await, Ok(4_200));
}

fn with_checkpoint(path: &Path) -> ResumeOptions<'_> {
    ResumeOptions { checkpoint: Some(path), ..ResumeOptions::default() }
}

/// Returns whether the attempt was interrupted.
async fn interrupt(store: &SimStore, path: &Path, allowed_writes: usize) -> bool {
    let mut writes = 0..allowed_writes;
    store.set_faults(move |_| if writes.next().is_some() { Fault::None } else { Fault::ReadOnly });
    let result = resume(store, with_checkpoint(path)).await;
    store.set_faults(|_| Fault::None);
    result.is_err()
}

#[tokio::test(start_paused = true)]
async fn an_attempt_that_is_interrupted_at_any_write_is_continued() {
    let (recording, group) = record().await;
    // Whether a correct summary survives depends on where a rebuild was interrupted.
    let is_lost = |key: &Key| key.table == Table::RoomSizes || RoomSummary::is_key(key) || *key == HistoryRow::key_of(group, 4);
    let damage = || restore(&recording, |_, key| !is_lost(key));
    let (expected, _) = resume(&damage(), ResumeOptions::default()).await.unwrap();
    assert_eq!(expected.lost_events, [LostEvents { room: group, first: 4, last: 4 }]);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("checkpoint");
    let mut repeated_reads = BTreeSet::new();
    for allowed in 1.. {
        println!("after {allowed} writes");
        let store = damage();
        if !interrupt(&store, &path, allowed).await {
            break;
        }
        assert!(store.get(halt_key(Default::default())).await.unwrap().is_some());
        let has_checkpoint = path.exists();
        let before = store.scan_count(Table::History);
        let (outcome, work) = resume(&store, with_checkpoint(&path)).await.unwrap();
        assert_eq!(outcome, expected);
        assert_eq!((work.is_continued, work.skipped_rooms + work.rebuilt_rooms), (has_checkpoint, ROOMS));
        assert!(!path.exists());
        repeated_reads.insert(store.scan_count(Table::History) - before);
    }
    assert!(repeated_reads.len() > ROOMS && repeated_reads.contains(&0), "finished rooms are read again: {repeated_reads:?}");
}

#[tokio::test(start_paused = true)]
async fn a_checkpoint_does_not_apply_to_another_restore() {
    let (recording, group) = record().await;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("checkpoint");
    let other = folder.path().join("other");
    for has_own_attempt in [false, true] {
        // This attempt has found the table `Rooms` complete.
        assert!(interrupt(&restore(&recording, |_, _| true), &path, 20).await && path.exists());
        let store = restore(&recording, |_, key| *key != RoomRow::key_of(group));
        assert!(!has_own_attempt || interrupt(&store, &other, 20).await);
        let (outcome, work) = resume(&store, with_checkpoint(&path)).await.unwrap();
        assert!(!work.is_continued && outcome.rows.contains_key(&RoomRow::key_of(group)));
    }
}

#[tokio::test(start_paused = true)]
async fn a_missing_directory_is_created_and_an_unusable_path_does_not_stop_the_run() {
    let (recording, _) = record_small_rooms(1).await;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("absent/checkpoint");
    assert!(interrupt(&restore(&recording, |_, _| true), &path, 20).await && path.exists());
    // A directory can be neither read, replaced nor removed as a file.
    let (_, work) = resume(&restore(&recording, |_, _| true), with_checkpoint(path.parent().unwrap())).await.unwrap();
    assert_eq!((work.is_continued, work.skipped_rooms), (false, 1));
}

#[tokio::test(start_paused = true)]
async fn a_truncated_checkpoint_or_one_with_other_flags_is_ignored() {
    let (recording, _) = record().await;
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("checkpoint");
    for is_full in [false, true] {
        let store = restore(&recording, |_, _| true);
        assert!(interrupt(&store, &path, 20).await);
        if !is_full {
            let bytes = std::fs::read(&path).unwrap();
            std::fs::write(&path, &bytes[..bytes.len() - 1]).unwrap();
        }
        let (_, work) = resume(&store, ResumeOptions { is_full, ..with_checkpoint(&path) }).await.unwrap();
        assert_eq!((work.is_continued, work.skipped_rooms + work.rebuilt_rooms), (false, ROOMS));
    }
}
