//! The inbox, unread counts and pages of messages on one node.

use std::cmp::Reverse;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use actors::history::{AnnotatedMessages, PageStart};
use actors::node::{InboxEntry, InboxQuery, RoomSelection, UnreadFilter};
use actors::{Config, Node};
use futures_util::future::BoxFuture;
use schema::client::RoomCommand;
use schema::fate::Removal;
use schema::record::{RoomListEntry, Table};
use schema::rest::OlderUnread;
use schema::server::RoomState;
use schema::{ErrorCode, Event, Role, RoomId, RoomKind, RoomSettings, UserId, limits};
use store::{Records, SimStore, Write};
use uuid::Uuid;

use crate::node::counting_store::CountingStore;
use crate::support::{TestNode, header, post, user};

/// Returns the event's seq.
async fn append(fixture: &TestNode, author: u8, room: RoomId, command: RoomCommand) -> u64 {
    let head = fixture.node.head(room).await.unwrap();
    fixture.execute(user(author), header(room, head), command).await.unwrap().seq
}

fn delete(target: u64) -> RoomCommand {
    RoomCommand::Delete { target, reason: None }
}

fn edit(target: u64) -> RoomCommand {
    RoomCommand::Edit { target, text: "edited".into() }
}

fn page_of(limit: usize) -> InboxQuery {
    InboxQuery { limit, ..InboxQuery::default() }
}

async fn all_pages(node: &Node, user: UserId, mut query: InboxQuery) -> Vec<RoomId> {
    let mut rooms = Vec::new();
    loop {
        let (page, next) = node.inbox(user, query).await.unwrap();
        assert!(page.len() <= query.limit);
        rooms.extend(page.iter().map(|entry| entry.state.room));
        if next.is_none() {
            return rooms;
        }
        query.after = next;
    }
}

async fn unread(node: &Node, user: UserId, state: RoomState) -> Option<u64> {
    let mut states = [state];
    node.set_unread(user, &mut states).await;
    states[0].unread
}

fn seqs(events: &[Event]) -> Vec<u64> {
    events.iter().map(|event| event.seq).collect()
}

#[tokio::test]
async fn pages_list_each_room_once_by_recent_activity() {
    let (fixture, mut rooms) = (TestNode::new().await, Vec::new());
    for _ in 0..25 {
        rooms.push(fixture.create_group(user(1), &[user(2)]).await);
    }
    for room in [rooms[3], rooms[17], rooms[0]] {
        // The previous round has cached the room's activity.
        append(&fixture, 1, room, post("hello")).await;
        for _ in ["in the tail", "projected"] {
            let mut states = fixture.node.rooms(user(2)).await.unwrap();
            states.sort_by_key(|state| Reverse((state.at, state.room)));
            let expected: Vec<RoomId> = states.iter().map(|state| state.room).collect();
            assert_eq!(all_pages(&fixture.node, user(2), page_of(7)).await, expected);
            fixture.node.flush().await.unwrap();
        }
    }
}

fn silent(text: String) -> RoomCommand {
    RoomCommand::post(schema::event::Message { text, silent: true, ..Default::default() })
}

async fn only_entry(fixture: &TestNode, member: u8) -> InboxEntry {
    fixture.node.inbox(user(member), page_of(1)).await.unwrap().0.remove(0)
}

#[tokio::test]
async fn a_long_run_of_silent_and_own_messages_is_not_unread() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let hello = append(&fixture, 1, room, post("hello")).await;
    append(&fixture, 1, room, post("again")).await;
    for _ in 0..600 {
        append(&fixture, 1, room, silent(format!("<@{}>", user(2)))).await;
        append(&fixture, 2, room, post("own")).await;
    }
    let entry = only_entry(&fixture, 2).await;
    assert!(entry.state.mentions.is_empty());
    assert_eq!((entry.state.unread, entry.uncounted.len()), (Some(2), 1_000));
    assert_eq!(entry.older, Some(OlderUnread { through: 203, ordinal: 202, unread: vec![hello, hello + 1] }));
    assert_eq!(only_entry(&fixture, 1).await.state.unread, Some(600));

    // Both reach a chunk that is cached by now.
    append(&fixture, 1, room, delete(hello)).await;
    assert_eq!(only_entry(&fixture, 2).await.state.unread, Some(1));
    fixture.execute(UserId::SYSTEM, header(room, 1_204), RoomCommand::DropHistory { through: 103, ordinal: 102 }).await.unwrap();
    assert_eq!(only_entry(&fixture, 2).await.state.unread, Some(0));
    assert_eq!(only_entry(&fixture, 1).await.state.unread, Some(550));
}

#[tokio::test]
async fn an_edit_of_a_silent_message_mentions_nobody() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let mention = |target| RoomCommand::Edit { target, text: format!("<@{}> <@channel>", user(2)) };
    let old = append(&fixture, 1, room, silent("old".into())).await;
    // The room reads a target this old from history.
    for _ in 0..4_200 {
        append(&fixture, 2, room, post("own")).await;
    }
    fixture.node.flush().await.unwrap();
    let recent = append(&fixture, 1, room, silent("recent".into())).await;
    let ordinary = append(&fixture, 1, room, post("ordinary")).await;
    for target in [old, recent, ordinary] {
        append(&fixture, 1, room, mention(target)).await;
    }
    assert_eq!(only_entry(&fixture, 2).await.state.mentions, [ordinary]);
}

#[tokio::test]
async fn a_custom_only_message_is_previewed_once_an_edit_gives_it_text() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let previewed = async || {
        let (entries, _) = fixture.node.inbox(user(2), page_of(1)).await.unwrap();
        fixture.node.inbox_preview(user(2), &entries[0]).await.unwrap().0.messages[0].seq
    };
    let hello = append(&fixture, 1, room, post("hello")).await;
    let message: schema::event::Message = schema::wire::from_json(br#"{"text":"","custom":{"a":1}}"#).unwrap();
    let edited = append(&fixture, 1, room, RoomCommand::post(message.clone())).await;
    append(&fixture, 1, room, RoomCommand::post(message)).await;
    assert_eq!(previewed().await, hello);
    append(&fixture, 1, room, edit(edited)).await;
    assert_eq!(previewed().await, edited);
}

#[tokio::test]
async fn filters_select_rooms() {
    let fixture = TestNode::new().await;
    let mut groups = Vec::new();
    for _ in 0..3 {
        groups.push(fixture.create_group(user(1), &[user(2)]).await);
    }
    let (direct, workspace) = (RoomId::direct(user(1), user(2)), RoomId(Uuid::now_v7()));
    for (room, kind, name) in [(direct, RoomKind::Direct, ""), (workspace, RoomKind::Workspace, "Team")] {
        let command =
            RoomCommand::Create { kind, settings: RoomSettings { name: name.into(), ..RoomSettings::default() }, members: vec![user(2)] };
        fixture.execute(user(1), header(room, 0), command).await.unwrap();
    }
    append(&fixture, 1, groups[0], post("unread")).await;
    append(&fixture, 2, groups[1], post("own")).await;
    append(&fixture, 1, groups[2], RoomCommand::Settings { settings: RoomSettings { archived: true, ..RoomSettings::default() } }).await;
    let all = page_of(1);
    assert_eq!(all_pages(&fixture.node, user(2), all).await.len(), 4, "a workspace is not listed");
    assert_eq!(all_pages(&fixture.node, user(2), InboxQuery { kind: Some(RoomKind::Direct), ..all }).await, [direct]);
    assert_eq!(all_pages(&fixture.node, user(2), InboxQuery { archived: Some(true), ..all }).await, [groups[2]]);
    assert_eq!(all_pages(&fixture.node, user(2), InboxQuery { unread: UnreadFilter::Unread, ..all }).await, [groups[0]]);
    assert_eq!(all_pages(&fixture.node, user(2), InboxQuery { unread: UnreadFilter::AboveMarker, ..all }).await.len(), 2);
    assert_eq!(all_pages(&fixture.node, user(2), InboxQuery { workspace: Some(workspace), ..all }).await, []);
}

/// Admits every room but the first 500 that `Uuid::from_u128` numbers, matches none, and counts the rooms that it tests.
struct NoMatches(AtomicUsize);

impl RoomSelection for NoMatches {
    fn admits(&self, room: RoomId, _: u64) -> bool {
        room.0.as_u128() > 500
    }

    fn matches<'a>(&'a self, rooms: &'a [RoomId]) -> BoxFuture<'a, Result<Vec<bool>, store::Error>> {
        self.0.fetch_add(rooms.len(), Ordering::Relaxed);
        Box::pin(std::future::ready(Ok(vec![false; rooms.len()])))
    }
}

#[tokio::test]
async fn a_page_tests_at_most_a_thousand_rooms_and_the_next_continues_there() {
    let fixture = TestNode::new().await;
    let entry = |number| RoomListEntry { user: user(1), room: RoomId(Uuid::from_u128(number)), role: Role::Member, seq: 1 };
    fixture.store.put_many((1..=1_700).map(|number| Write::put(&entry(number), 1)).collect()).await.unwrap();
    let selection = NoMatches(AtomicUsize::new(0));
    let (page, after) = fixture.node.selected_inbox(user(1), page_of(50), &selection).await.unwrap();
    assert_eq!((page.len(), after.is_some(), selection.0.swap(0, Ordering::Relaxed)), (0, true, 1_000));
    let (page, after) = fixture.node.selected_inbox(user(1), InboxQuery { after, ..page_of(50) }, &selection).await.unwrap();
    assert_eq!((page.len(), after, selection.0.into_inner()), (0, None, 200));
}

#[tokio::test(start_paused = true)]
async fn a_repeated_page_reads_the_heads_of_no_other_rooms() {
    let fixture = TestNode::new().await;
    for _ in 0..100 {
        fixture.create_group(user(1), &[]).await;
    }
    fixture.node.flush().await.unwrap();
    fixture.store.with(|core| core.restart());
    let counting = CountingStore::new(&fixture.store);
    counting.may_read.add_permits(10_000);
    let config = Config { slots: 4, ..Config::default() };
    let node = Node::start(config, Arc::new(fixture.store.clone()), counting.clone(), Vec::new()).await.unwrap();
    node.inbox(user(1), page_of(10)).await.unwrap();
    let before = counting.reads(Table::RoomHeads);
    assert_eq!(node.inbox(user(1), page_of(10)).await.unwrap().0.len(), 10);
    assert!(counting.reads(Table::RoomHeads) - before <= 10);
}

#[tokio::test]
async fn unread_leaves_out_own_and_deleted_messages() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let first = append(&fixture, 1, room, post("first")).await;
    let own = append(&fixture, 2, room, post("own")).await;
    let deleted = append(&fixture, 1, room, post("deleted")).await;
    let own_deleted = append(&fixture, 2, room, post("own, deleted")).await;
    append(&fixture, 1, room, edit(deleted)).await;
    append(&fixture, 1, room, delete(deleted)).await;
    append(&fixture, 2, room, delete(own_deleted)).await;
    let last = append(&fixture, 1, room, post("last")).await;
    for _ in ["in the tail", "projected"] {
        let entry = fixture.node.inbox(user(2), page_of(1)).await.unwrap().0.remove(0);
        assert_eq!((entry.state.unread, entry.state.ordinal), (Some(2), 5));
        assert_eq!(entry.uncounted, [own, deleted, own_deleted]);
        let state = RoomState { unread: None, ..entry.state };
        let read_up_to = |read_seq, read_ordinal| RoomState { read_seq, read_ordinal, ..state.clone() };
        assert_eq!(unread(&fixture.node, user(1), state.clone()).await, Some(1));
        assert_eq!(unread(&fixture.node, user(2), read_up_to(deleted, 3)).await, Some(1));
        assert_eq!(unread(&fixture.node, user(2), read_up_to(last, 5)).await, Some(0));
        assert_eq!(unread(&fixture.node, user(2), RoomState { unread_from: Some(first), ..read_up_to(last, 5) }).await, Some(2));
        assert_eq!(unread(&fixture.node, user(1), RoomState { unread_from: Some(last), ..read_up_to(last, 5) }).await, Some(1));
        fixture.node.flush().await.unwrap();
    }
}

#[tokio::test]
async fn a_count_is_exact_up_to_its_cap() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    for _ in 0..limits::UNREAD_MAX + 5 {
        append(&fixture, 1, room, post("hello")).await;
    }
    assert_eq!(only_entry(&fixture, 1).await.state.unread, Some(0));
    let entry = only_entry(&fixture, 2).await;
    assert_eq!(
        (entry.state.unread, entry.older),
        (Some(limits::UNREAD_MAX), Some(OlderUnread { through: 6, ordinal: 5, unread: Vec::new() }))
    );
    let state = RoomState { read_seq: 7, read_ordinal: 6, ..entry.state };
    assert_eq!(unread(&fixture.node, user(2), state).await, Some(limits::UNREAD_MAX - 1));
}

/// A node whose unread counts examine 200 events.
async fn with_short_scans() -> TestNode {
    TestNode::with_config(Config { slots: 4, unread_scan_events: 200, ..Config::default() }, SimStore::default()).await
}

#[tokio::test]
async fn a_message_beyond_the_scan_limit_still_counts() {
    let fixture = with_short_scans().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let hello = append(&fixture, 1, room, post("hello")).await;
    for _ in 0..450 {
        append(&fixture, 1, room, edit(hello)).await;
    }
    append(&fixture, 2, room, post("own")).await;
    let entry = only_entry(&fixture, 2).await;
    assert_eq!((entry.state.unread, entry.uncounted, entry.older), (Some(1), vec![453], None));
    assert_eq!(unread(&fixture.node, user(2), entry.state).await, Some(1));
}

#[tokio::test]
async fn a_page_ends_where_its_counts_have_spent_the_budget() {
    let fixture = with_short_scans().await;
    for _ in 0..6 {
        let room = fixture.create_group(user(1), &[user(2)]).await;
        for _ in 0..210 {
            append(&fixture, 1, room, post("hello")).await;
        }
    }
    let (mut counts, next) = fixture.node.inbox(user(2), page_of(10)).await.unwrap();
    assert!((1..6).contains(&counts.len()), "{} rooms", counts.len());
    let mut query = InboxQuery { after: next, ..page_of(10) };
    while query.after.is_some() {
        let (page, next) = fixture.node.inbox(user(2), query).await.unwrap();
        counts.extend(page);
        query.after = next;
    }
    assert_eq!(counts.iter().map(|entry| entry.state.unread).collect::<Vec<_>>(), [Some(210); 6]);
}

#[tokio::test]
async fn the_preview_has_the_newest_undeleted_message_with_its_edit() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &(2..=15).map(user).collect::<Vec<_>>()).await;
    let (kept, deleted) = (append(&fixture, 1, room, post("kept")).await, append(&fixture, 1, room, post("deleted")).await);
    let edited = append(&fixture, 1, room, edit(kept)).await;
    append(&fixture, 1, room, delete(deleted)).await;
    let entry = fixture.node.inbox(user(2), page_of(1)).await.unwrap().0.remove(0);
    let (last, members) = fixture.node.inbox_preview(user(2), &entry).await.unwrap();
    assert_eq!((seqs(&last.messages), seqs(&last.annotations)), (vec![kept], vec![edited]));
    assert_eq!(members, (1..=10).map(user).collect::<Vec<_>>());
}

#[tokio::test]
async fn transcript_pages_count_messages_in_both_directions() {
    let fixture = TestNode::new().await;
    let (room, mut kept) = (fixture.create_group(user(1), &[]).await, Vec::new());
    for number in 0..9 {
        let seq = append(&fixture, 1, room, post("text")).await;
        append(&fixture, 1, room, edit(seq)).await;
        if number % 3 == 1 {
            append(&fixture, 1, room, delete(seq)).await;
        } else {
            kept.push(seq);
        }
    }
    let page = async |start| fixture.node.transcript(Some(user(1)), room, start, 4).await.unwrap();
    for _ in ["in the tail", "projected"] {
        let newest = page(PageStart::NEWEST).await;
        let older = page(PageStart::Before(newest.before.unwrap())).await;
        assert_eq!((seqs(&older.messages), seqs(&newest.messages)), (kept[..2].to_vec(), kept[2..].to_vec()));
        assert_eq!((older.before, newest.after), (None, None));
        assert_eq!(page(PageStart::After(older.after.unwrap())).await.messages, newest.messages);
        assert!(kept[2..].iter().all(|seq| seqs(&newest.annotations).contains(&(seq + 1))), "each message has its edit");
        let oldest = page(PageStart::After(0)).await;
        let newer = page(PageStart::After(oldest.after.unwrap())).await;
        assert_eq!((seqs(&oldest.messages), seqs(&newer.messages)), (kept[..4].to_vec(), kept[4..].to_vec()));
        assert_eq!((oldest.before, newer.after), (None, None));
        assert!(page(PageStart::After(u64::MAX)).await.messages.is_empty() && page(PageStart::Before(0)).await.messages.is_empty());
        fixture.node.flush().await.unwrap();
    }
    assert_eq!(fixture.node.transcript(Some(user(2)), room, PageStart::NEWEST, 4).await.unwrap_err().code, ErrorCode::NotFound);
}

#[tokio::test]
async fn a_user_in_too_many_rooms_gets_an_error_when_connecting() {
    let fixture = TestNode::new().await;
    let entry = |number| RoomListEntry { user: user(1), room: RoomId(Uuid::from_u128(number)), role: Role::Member, seq: 1 };
    let writes = (0..=limits::CONNECTED_ROOMS_MAX as u128).map(|number| Write::put(&entry(number), 1)).collect();
    fixture.store.put_many(writes).await.unwrap();
    let refusal = fixture.connect(user(1), 1, Vec::new()).await.unwrap_err();
    assert_eq!(refusal.code, ErrorCode::TooLong);
    assert!(refusal.message.contains("is in 55001 rooms"), "{}", refusal.message);
}

async fn previews(node: &Node, user: UserId) -> Vec<(RoomState, AnnotatedMessages, Vec<UserId>)> {
    let mut rows = Vec::new();
    for entry in node.inbox(user, page_of(50)).await.unwrap().0 {
        let (last, members) = node.inbox_preview(user, &entry).await.unwrap();
        rows.push((entry.state, last, members));
    }
    rows
}

#[tokio::test(start_paused = true)]
async fn unchanged_rooms_with_one_unread_mention_each_are_not_read_again() {
    let fixture = TestNode::new().await;
    for _ in 0..27 {
        let room = fixture.create_group(user(1), &[user(2)]).await;
        append(&fixture, 1, room, post(&format!("<@{}>", user(2)))).await;
    }
    fixture.node.flush().await.unwrap();
    fixture.store.with(|core| core.restart());
    let counting = CountingStore::new(&fixture.store);
    counting.may_read.add_permits(10_000);
    let config = Config { slots: 4, ..Config::default() };
    let node = Node::start(config, Arc::new(fixture.store.clone()), counting.clone(), Vec::new()).await.unwrap();
    let first = previews(&node, user(2)).await;
    assert_eq!(first.len(), 27);
    assert!(first.iter().all(|(state, last, _)| state.unread == Some(1) && state.mentions == [2] && seqs(&last.messages) == [2]));

    let before = counting.total_reads();
    assert_eq!(previews(&node, user(2)).await, first);
    let reads = counting.total_reads() - before;
    assert!(reads < 10, "{reads} reads; only loading the user's session may cost any");

    let rooms = node.rooms(user(2)).await.unwrap();
    assert!(rooms.iter().all(|state| state.mentions == [2]));
    let reads = counting.total_reads() - before;
    assert!(reads < 20, "{reads} reads; the room list must not look up the mentions again either");
}

#[tokio::test]
async fn a_cached_row_follows_reads_edits_erasure_deletion_and_removal() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2), user(3)]).await;
    let row = async |member: u8| {
        fixture.node.flush().await.unwrap();
        previews(&fixture.node, user(member)).await.remove(0)
    };
    let (older, newer) = (append(&fixture, 1, room, post("older")).await, append(&fixture, 3, room, post("newer")).await);
    assert_eq!((row(2).await.0.unread, row(3).await.0.unread), (Some(2), Some(1)));
    fixture.node.read(user(2), room, older, 1).await.unwrap();
    assert_eq!(row(2).await.0.unread, Some(1));

    let edited = append(&fixture, 3, room, edit(newer)).await;
    assert_eq!(seqs(&row(2).await.1.annotations), [edited]);
    let seq = append(&fixture, 1, room, RoomCommand::React { target: newer, emoji: "private".into(), on: true }).await;
    assert_eq!(row(2).await.1.reactions[0].totals[0].emoji, "private");
    let reaction = fixture.node.reader().events(room, seq, seq).await.unwrap().remove(0);
    fixture.node.reader().redact(vec![(&*reaction, reaction.redacted(Removal::Erasure).unwrap())]).await.unwrap();
    assert_eq!(row(2).await.1.reactions, []);

    append(&fixture, 3, room, delete(newer)).await;
    let (state, last, _) = row(2).await;
    assert_eq!((state.unread, seqs(&last.messages)), (Some(0), vec![older]));
    append(&fixture, 1, room, RoomCommand::Kick { user: user(3) }).await;
    assert_eq!(row(2).await.2, [user(1), user(2)]);
    assert!(previews(&fixture.node, user(3)).await.is_empty());
}
