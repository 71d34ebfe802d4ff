//! Reactions as totals, and the limits on what reads hold.

use std::time::Duration;

use actors::PageQuery;
use schema::client::{RequestHeader, RoomCommand};
use schema::fate::Removal;
use schema::record::Annotation;
use schema::rest::{MessageReactions, Page};
use schema::wire::Format;
use schema::{Cmid, ErrorCode, Event, EventBody, RoomId, UserId};
use store::Write;

use crate::support::{TestNode, header, user};

const TARGET: u64 = 2;

async fn room_with_message() -> (TestNode, RoomId) {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &(2..=30).map(user).collect::<Vec<_>>()).await;
    fixture.post(user(1), room, 1, "announcement").await.unwrap();
    (fixture, room)
}

async fn append(fixture: &TestNode, author: u8, room: RoomId, command: RoomCommand) -> u64 {
    let head = fixture.node.head(room).await.unwrap();
    fixture.execute(user(author), header(room, head), command).await.unwrap().seq
}

fn reaction(emoji: &str, on: bool) -> RoomCommand {
    RoomCommand::React { target: TARGET, emoji: emoji.into(), on }
}

/// Writes the rows of reactions by non-members, as an earlier release would have left them.
async fn store_reactions(fixture: &TestNode, room: RoomId, count: u128) {
    let seq = append(fixture, 1, room, RoomCommand::Pin { target: TARGET, on: true }).await;
    fixture.node.flush().await.unwrap();
    let row = |number: u128| {
        let body = EventBody::React { target: TARGET, emoji: "👍".into(), on: true };
        let user = UserId::from_bytes((number + 1).to_be_bytes());
        Write::put(&Annotation(Event { room, seq, ordinal: 1, at: 0, user, cmid: Cmid::default(), body }), seq)
    };
    for start in (0..count).step_by(100) {
        fixture.node.env().records.put_many((start..start + 100).map(row).collect()).await.unwrap();
    }
}

fn counts(reactions: &[MessageReactions]) -> Vec<(&str, u32, bool)> {
    reactions.iter().flat_map(|message| &message.totals).map(|total| (total.emoji.as_str(), total.count, total.own)).collect()
}

#[tokio::test]
async fn totals_are_exact_despite_repeats_whether_or_not_events_are_projected() {
    let (fixture, room) = room_with_message().await;
    for member in 1..=25 {
        append(&fixture, member, room, reaction("👍", true)).await;
    }
    let steps = [(25, true, 25), (30, false, 25), (24, false, 24), (24, false, 24), (26, true, 25), (1, false, 24)];
    for (index, (member, on, count)) in steps.into_iter().enumerate() {
        let seq = append(&fixture, member, room, reaction("👍", on)).await;
        if index % 2 == 1 {
            fixture.node.flush().await.unwrap();
        }
        let reactions = fixture.node.reaction_totals(user(member), room, &[TARGET, 9_999]).await.unwrap();
        assert_eq!((counts(&reactions), reactions[0].as_of), (vec![("👍", count, on)], seq));
    }
    let reactions = fixture.node.reaction_totals(user(1), room, &[TARGET]).await.unwrap();
    assert_eq!(reactions[0].totals[0].users, (2..=21).map(user).collect::<Vec<_>>());
    assert_eq!(fixture.node.reaction_totals(user(99), room, &[TARGET]).await.unwrap_err().code, ErrorCode::NotFound);

    append(&fixture, 1, room, RoomCommand::Delete { target: TARGET, reason: None }).await;
    assert_eq!(fixture.node.reaction_totals(user(1), room, &[TARGET]).await.unwrap(), []);
    assert_eq!(fixture.node.reactions(user(1), (room, TARGET), None, None, 10).await.unwrap_err().code, ErrorCode::NotFound);
}

#[tokio::test]
async fn every_form_of_page_counts_more_reactions_than_marks_can_hold() {
    let (fixture, room) = room_with_message().await;
    store_reactions(&fixture, room, 24_000).await;
    append(&fixture, 2, room, reaction("👍", true)).await;
    let node = &fixture.node;
    let query = PageQuery { room, before: Some(TARGET + 1), totals: true, ..PageQuery::default() };
    let encoded = node.page(user(2), query, Format::Json).await.unwrap().bytes;
    assert!(encoded.len() < 20_000);
    let page: Page = Format::Json.decode(&encoded).unwrap();
    let (compact, _) = node.compact_page(user(2), query).await.unwrap();
    let pins = node.pins(user(2), room, 0, 10, true).await.unwrap();
    let transcript = node.transcript(Some(user(2)), room, actors::history::PageStart::NEWEST, 10).await.unwrap();
    for (marks, reactions) in [
        (page.marks, page.reactions),
        (compact.marks, compact.reactions),
        (pins.annotations, pins.reactions),
        (transcript.annotations, transcript.reactions),
    ] {
        assert_eq!((marks.len(), counts(&reactions)), (1, vec![("👍", 24_001, true)]));
    }

    let mut listed = Vec::new();
    loop {
        let page = node.reactions(user(2), (room, TARGET), Some("👍"), listed.last(), 5_000).await.unwrap();
        if page.is_empty() {
            break;
        }
        listed.extend(page);
    }
    assert!(listed.len() == 24_001 && listed.is_sorted_by(|a, b| a.user < b.user));
}

#[tokio::test(start_paused = true)]
async fn large_reads_wait_for_memory_and_do_not_delay_small_ones() {
    let (fixture, room) = room_with_message().await;
    store_reactions(&fixture, room, 2_000).await;
    let query = PageQuery { room, ..PageQuery::default() };
    let mut held = Vec::new();
    let refusal = loop {
        match fixture.node.compact_page(user(1), query).await {
            Ok((page, permit)) => held.push((page.marks.len(), permit)),
            Err(refusal) => break refusal,
        }
        assert!(held.len() < 10 && held[0].0 == 2_001);
    };
    assert_eq!(refusal.code, ErrorCode::Unavailable);
    fixture.node.compact_page(user(1), PageQuery { totals: true, ..query }).await.unwrap();
    held.pop();
    fixture.node.compact_page(user(1), query).await.unwrap();
}

#[tokio::test]
async fn compact_pages_end_early_among_deleted_messages() {
    let (fixture, room) = room_with_message().await;
    for _ in 0..1_100 {
        let target = append(&fixture, 1, room, RoomCommand::Post { text: "spam".into(), reply: None, origin: None }).await;
        append(&fixture, 1, room, RoomCommand::Delete { target, reason: None }).await;
    }
    let query = PageQuery { room, ..PageQuery::default() };
    let (newest, _) = fixture.node.compact_page(user(1), query).await.unwrap();
    let (older, _) = fixture.node.compact_page(user(1), PageQuery { before: Some(newest.from), ..query }).await.unwrap();
    assert_eq!((newest.marks.len(), older.marks.len(), older.from, older.events.len()), (1_000, 100, 1, 2));
}

#[tokio::test]
async fn pages_end_early_if_their_edits_are_large() {
    let (fixture, room) = room_with_message().await;
    let mut targets = Vec::new();
    for _ in 0..190 {
        targets.push(append(&fixture, 1, room, RoomCommand::Post { text: "short".into(), reply: None, origin: None }).await);
    }
    for target in targets.clone() {
        append(&fixture, 1, room, RoomCommand::Edit { target, text: "x".repeat(3_900) }).await;
    }
    let query = PageQuery { room, before: targets.last().map(|last| last + 1), limit: Some(190), ..PageQuery::default() };
    let page = fixture.node.history(user(1), query).await.unwrap();
    let (compact, _) = fixture.node.compact_page(user(1), query).await.unwrap();
    for page in [&*page, &compact] {
        assert_eq!((page.events.len(), page.marks.len(), Some(&page.to)), (95, 95, targets.last()));
    }
}

#[tokio::test]
async fn a_page_that_ends_early_keeps_its_reactions() {
    let (fixture, room) = room_with_message().await;
    let mut targets = Vec::new();
    for _ in 0..40 {
        targets.push(append(&fixture, 1, room, RoomCommand::Post { text: "short".into(), reply: None, origin: None }).await);
    }
    for target in targets {
        append(&fixture, 1, room, RoomCommand::Edit { target, text: "x".repeat(16_000) }).await;
    }
    store_reactions(&fixture, room, 16_000).await;
    let query = PageQuery { room, after: Some(TARGET - 1), limit: Some(41), ..PageQuery::default() };
    let page = fixture.node.history(user(1), query).await.unwrap();
    let (compact, _) = fixture.node.compact_page(user(1), query).await.unwrap();
    for page in [&*page, &compact] {
        let reactions = page.marks.iter().filter(|mark| matches!(mark.body, EventBody::React { .. })).count();
        assert_eq!((page.events.len() < 41, reactions), (true, 16_000));
    }
}

async fn shows_secret(fixture: &TestNode, room: RoomId) -> [bool; 2] {
    let query = PageQuery { room, before: Some(TARGET + 1), ..PageQuery::default() };
    let marks = fixture.node.page(user(1), query, Format::Json).await.unwrap().bytes;
    let totals = fixture.node.page(user(1), PageQuery { totals: true, ..query }, Format::Json).await.unwrap().bytes;
    [marks, totals].map(|bytes| String::from_utf8_lossy(&bytes).contains("secret"))
}

#[tokio::test(start_paused = true)]
async fn a_redacted_reaction_leaves_the_caches() {
    for is_on_other_node in [false, true] {
        let (fixture, room) = room_with_message().await;
        let seq = append(&fixture, 2, room, reaction("secret", true)).await;
        fixture.node.flush().await.unwrap();
        assert_eq!(shows_secret(&fixture, room).await, [true; 2]);
        let event = fixture.node.reader().events(room, seq, seq).await.unwrap().remove(0);
        if is_on_other_node {
            let deletion = Write::delete(schema::record::Record::key(&Annotation(Event::clone(&event))), u64::from(u32::MAX));
            fixture.node.env().records.put_many(vec![deletion]).await.unwrap();
            tokio::time::advance(Duration::from_secs(60)).await;
        } else {
            fixture.node.reader().redact(vec![(&*event, event.redacted(Removal::Erasure).unwrap())]).await.unwrap();
        }
        assert_eq!(shows_secret(&fixture, room).await, [false; 2]);
    }
}

#[tokio::test]
async fn totals_follow_the_removal_that_an_erasure_appends() {
    let (fixture, room) = room_with_message().await;
    let seq = append(&fixture, 2, room, reaction("secret", true)).await;
    assert_eq!(shows_secret(&fixture, room).await, [true; 2]);
    let plain = header(room, seq);
    fixture.execute(user(2), RequestHeader { cmid: plain.cmid.into_erasure(), ..plain }, reaction("secret", false)).await.unwrap();
    assert_eq!(counts(&fixture.node.reaction_totals(user(1), room, &[TARGET]).await.unwrap()), []);
}
