//! History stays usable when most events are not messages.

use actors::PageQuery;
use schema::client::RoomCommand;
use schema::event::Origin;
use schema::{ErrorCode, Event, EventBody, RoomId};

use crate::support::{TestNode, header, user};

/// Posts a message and edits it `edits` times. Returns its seq.
async fn edited(fixture: &TestNode, room: RoomId, edits: u64) -> u64 {
    let target = fixture.post(user(1), room, fixture.node.head(room).await.unwrap(), "draft").await.unwrap().seq;
    for n in 0..edits {
        fixture.execute(user(1), header(room, target + n), RoomCommand::Edit { target, text: n.to_string() }).await.unwrap();
    }
    target
}

fn seqs(events: &[Event]) -> Vec<u64> {
    events.iter().map(|event| event.seq).collect()
}

#[tokio::test]
async fn compact_pages_skip_edits_in_both_directions() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    let all = [1, edited(&fixture, room, 1_200).await, edited(&fixture, room, 0).await, edited(&fixture, room, 1_200).await];
    let head = fixture.execute(user(1), header(room, all[3]), RoomCommand::Pin { target: all[1], on: true }).await.unwrap().seq;
    let newest = PageQuery { room, ..PageQuery::default() };
    let page = async |query| fixture.node.compact_page(user(1), query).await.unwrap().0;
    for _ in ["partly in the tail", "projected"] {
        let whole = page(newest).await;
        assert_eq!((whole.from, whole.to, seqs(&whole.events)), (1, head, all.to_vec()));
        assert_eq!(seqs(&whole.marks), [all[2] - 1, head - 1, head]);
        let (mut before, mut after) = (head + 1, 0);
        for n in 0..all.len() {
            let older = page(PageQuery { before: Some(before), limit: Some(1), ..newest }).await;
            let newer = page(PageQuery { after: Some(after), limit: Some(1), ..newest }).await;
            assert_eq!((older.to, seqs(&older.events)), (before - 1, vec![all[3 - n]]));
            assert_eq!((newer.from, seqs(&newer.events)), (after + 1, vec![all[n]]));
            (before, after) = (older.from, newer.to);
        }
        assert_eq!(page(PageQuery { after: Some(after), ..newest }).await.to, head);
        assert_eq!(page(PageQuery { after: Some(u64::MAX), ..newest }).await.events, []);
        assert_eq!(page(PageQuery { before: Some(0), ..newest }).await.events, []);
        assert_eq!(seqs(&page(PageQuery { around: Some(600), limit: Some(2), ..newest }).await.events), all[1..3]);
        fixture.node.flush().await.unwrap();
    }
    assert_eq!(fixture.node.compact_page(user(2), newest).await.unwrap_err().code, ErrorCode::NotFound);
}

#[tokio::test]
async fn a_deletion_erases_more_edits_than_one_store_call_returns() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    let target = edited(&fixture, room, 1_100).await;
    fixture.execute(user(1), header(room, 1_100), RoomCommand::Delete { target, reason: None }).await.unwrap();
    fixture.node.flush().await.unwrap();
    let events = fixture.node.export(room, 0, 2_000).await.unwrap().events;
    assert_eq!(events.iter().filter(|event| event.body == EventBody::Erased).count(), 1_101);
}

#[tokio::test]
async fn a_date_in_imported_history_is_found_among_joins_and_deletions() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    let mut messages = Vec::new();
    for n in 2..30 {
        fixture.execute(user(1), header(room, 1), RoomCommand::Invite { user: user(n) }).await.unwrap();
        let at = u64::from(n) * 1_000;
        let post = RoomCommand::Post { text: "old".into(), reply: None, origin: Some(Origin { at, thread: None }) };
        messages.push((at, fixture.execute(user(n), header(room, 1), post).await.unwrap().seq));
    }
    fixture.execute(user(1), header(room, 1), RoomCommand::Delete { target: messages.remove(13).1, reason: None }).await.unwrap();
    for (at, seq) in messages {
        for at in [at - 1, at] {
            let page = fixture.node.history(user(1), PageQuery { room, at: Some(at), limit: Some(1), ..PageQuery::default() }).await;
            assert_eq!(seqs(&page.unwrap().events), [seq], "at {at}");
        }
    }
}

#[tokio::test]
async fn compact_page_holds_messages_however_many_joins_lie_between_them() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    let mut messages = Vec::new();
    for joins in [1_200, 30] {
        let seq = edited(&fixture, room, 0).await;
        messages.push(seq);
        for n in 0..joins {
            fixture.execute(user(1), header(room, seq + n), RoomCommand::Invite { user: user(2) }).await.unwrap();
        }
    }
    for after in [None, Some(0)] {
        let page = fixture.node.compact_page(user(1), PageQuery { room, after, limit: Some(10), ..PageQuery::default() }).await.unwrap().0;
        let (joins, others): (Vec<_>, Vec<_>) = page.events.into_iter().partition(|event| matches!(event.body, EventBody::Member { .. }));
        assert_eq!((seqs(&others), joins.len()), ([&[1], &messages[..]].concat(), 10));
        assert_eq!((page.from, page.to), (1, page.head));
    }
}
