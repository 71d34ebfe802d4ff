//! Edited-out text: viewers never get it, and members get it unless a redaction or the configuration removes it.

use actors::{PageQuery, ViewerRequest};
use schema::client::{Messages, RequestHeader, Resume, RoomCommand};
use schema::fold::RoomFold;
use schema::record::{Annotation, HistoryRow};
use schema::wire::Format;
use schema::{Cmid, Event, EventBody, RoomId, UserId};
use store::{Range, Write};

use crate::support::{ANYONE, TestNode, anonymous, header, post, user};

const SECRET: &str = "card 4242";
const CURRENT: &str = "card masked";
const TARGET: u64 = 3;

/// An open room whose pinned message has had the secret in its post and in `edits` edits. Also returns the post's header.
async fn room_with_secret(edits: usize) -> (TestNode, RoomId, RequestHeader) {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.set_access(user(1), room, ANYONE).await.unwrap();
    let posted = header(room, 0);
    assert_eq!(fixture.execute(user(1), posted, post(SECRET)).await.unwrap().seq, TARGET);
    for number in 0..edits {
        edit(&fixture, room, &format!("{SECRET} {number}")).await;
    }
    fixture.execute(user(1), header(room, 0), RoomCommand::Pin { target: TARGET, on: true }).await.unwrap();
    (fixture, room, posted)
}

async fn edit(fixture: &TestNode, room: RoomId, text: &str) -> u64 {
    fixture.execute(user(1), header(room, 0), RoomCommand::Edit { target: TARGET, text: text.into() }).await.unwrap().seq
}

async fn redact(fixture: &TestNode, room: RoomId) -> u64 {
    let mut header = header(room, 0);
    header.cmid = header.cmid.into_redaction();
    fixture.execute(UserId::SYSTEM, header, RoomCommand::Edit { target: TARGET, text: CURRENT.into() }).await.unwrap().seq
}

async fn restart(fixture: TestNode) -> TestNode {
    fixture.store.with(|core| core.restart());
    TestNode::on_store(fixture.store.clone()).await
}

/// The whole room, each event alone, and a compact page. Viewers read as the system user.
async fn pages(fixture: &TestNode, reader: UserId, room: RoomId) -> String {
    let whole = PageQuery { room, ..PageQuery::default() };
    let head = fixture.node.head(room).await.unwrap();
    let mut read = String::new();
    for query in (0..head).map(|after| PageQuery { after: Some(after), limit: Some(1), ..whole }).chain([whole]) {
        let cached = fixture.node.cached_page(reader, query, Format::Json);
        for page in cached.into_iter().chain([fixture.node.page(reader, query, Format::Json).await.unwrap()]) {
            read += str::from_utf8(&page.bytes).unwrap();
        }
    }
    let compact = fixture.node.message_page(reader, Messages { id: 1, room, before: None, limit: None, totals: false }).await.unwrap();
    format!("{read} {compact:?}")
}

/// Uses two connections.
async fn read_as_viewer(fixture: &TestNode, room: RoomId, connection: u32) -> String {
    let recent = fixture.subscribe(anonymous(room, connection)).await.unwrap();
    let resumed = fixture.subscribe(ViewerRequest { after: Some(1), ..anonymous(room, connection + 1) }).await.unwrap();
    format!("{recent:?} {resumed:?} {}", pages(fixture, UserId::SYSTEM, room).await)
}

async fn look_up_as_member(fixture: &TestNode, room: RoomId) -> String {
    let pins = fixture.node.pins(user(2), room, 0, 10, false).await.unwrap();
    assert_eq!(pins.events.len(), 1);
    let selected = fixture.node.reader().messages_at(room, &[TARGET]).await.unwrap();
    format!("{:?} {selected:?} {}", (pins.events, pins.annotations), pages(fixture, user(2), room).await)
}

async fn resume_as_member(fixture: &TestNode, room: RoomId, connection: u32) -> String {
    fixture.connect(user(2), connection, vec![Resume { room, seq: 0 }]).await.unwrap();
    format!("{:?}", fixture.wait_for_initial_sync(connection).await)
}

async fn read_everything(fixture: &TestNode, room: RoomId, connection: u32) -> String {
    let resumed = resume_as_member(fixture, room, connection).await;
    let exported = fixture.node.export(room, 0, 100).await.unwrap();
    format!("{resumed} {exported:?} {}", look_up_as_member(fixture, room).await)
}

async fn stored_rows(fixture: &TestNode, room: RoomId) -> String {
    fixture.node.flush().await.unwrap();
    let ranges = [HistoryRow::key_of(room, TARGET), Annotation::partition(room, TARGET)].map(|partition| Range::all(partition, 100));
    let rows = fixture.node.env().records.scan_all(ranges.into()).await.unwrap();
    rows.iter().flatten().map(|row| format!("{:?}", store::records::decode::<HistoryRow>(row).unwrap())).collect()
}

#[track_caller]
fn assert_current_only(read: &str) {
    assert!(read.contains(CURRENT) && !read.contains(SECRET), "{read}");
}

#[tokio::test]
async fn viewers_get_the_current_text_and_members_the_history() {
    let (fixture, room, _) = room_with_secret(2).await;
    assert!(read_as_viewer(&fixture, room, 1).await.contains(SECRET));
    edit(&fixture, room, CURRENT).await;
    // Members read first, so that their pages are cached.
    assert!(pages(&fixture, user(2), room).await.contains(SECRET));
    assert_current_only(&read_as_viewer(&fixture, room, 3).await);

    assert!(stored_rows(&fixture, room).await.contains(SECRET));
    let fixture = restart(fixture).await;
    assert_current_only(&read_as_viewer(&fixture, room, 1).await);
    assert!(pages(&fixture, user(2), room).await.contains(&format!("{SECRET} 0")));
}

#[tokio::test]
async fn a_message_before_the_window_loses_its_earlier_text_too() {
    let (fixture, room, _) = room_with_secret(1).await;
    for _ in 0..schema::limits::RESUME_ROOM_EVENTS_MAX {
        fixture.execute(user(1), header(room, 0), RoomCommand::Pin { target: TARGET, on: true }).await.unwrap();
    }
    edit(&fixture, room, CURRENT).await;
    assert_current_only(&format!("{:?}", fixture.subscribe(anonymous(room, 1)).await.unwrap()));
}

#[tokio::test]
async fn reactions_to_another_message_do_not_displace_an_edit() {
    let (fixture, room, _) = room_with_secret(0).await;
    let target = fixture.post(user(1), room, 0, "later text").await.unwrap().seq;
    fixture.execute(user(1), header(room, 0), RoomCommand::Edit { target, text: CURRENT.into() }).await.unwrap();
    fixture.node.flush().await.unwrap();
    let reaction = |number: u128| {
        let body = EventBody::React { target: TARGET, emoji: "👍".into(), on: true };
        let user = UserId::from_bytes(number.to_be_bytes());
        Write::put(&Annotation(Event { room, seq: 4, ordinal: 1, at: 0, user, cmid: Cmid::default(), body }), 4)
    };
    for start in (0..22_000).step_by(100) {
        fixture.node.env().records.put_many((start..start + 100).map(reaction).collect()).await.unwrap();
    }
    let (page, _) = fixture.node.compact_page(UserId::SYSTEM, PageQuery { room, ..PageQuery::default() }).await.unwrap();
    assert!(page.marks.len() < 21_000);
    assert!(matches!(&page.events.last().unwrap().body, EventBody::Message(message) if message.text == CURRENT));
}

#[tokio::test]
async fn a_redaction_removes_the_earlier_text_once_it_is_acknowledged() {
    for (is_projected, restarts) in [(false, false), (true, false), (false, true)] {
        let (mut fixture, room, _) = room_with_secret(20).await;
        if is_projected {
            assert!(stored_rows(&fixture, room).await.contains(SECRET));
        }
        redact(&fixture, room).await;
        edit(&fixture, room, "a later edit").await;
        if restarts {
            fixture = restart(fixture).await;
        }
        assert_current_only(&read_everything(&fixture, room, 1).await);
        assert_current_only(&stored_rows(&fixture, room).await);
        let read = read_everything(&restart(fixture).await, room, 2).await;
        assert_current_only(&read);
        assert!(read.contains("a later edit"));
    }
}

#[tokio::test]
async fn a_client_that_saw_the_earlier_text_keeps_the_same_state_hash() {
    let (fixture, room, _) = room_with_secret(2).await;
    let mut seen = fixture.events(user(2), room).await;
    let head = redact(&fixture, room).await;
    seen.extend(fixture.events(user(2), room).await.pop());
    for from in 1..=head {
        let own = RoomFold::of(room, seen.iter().filter(|event| event.seq >= from)).hash();
        assert_eq!(fixture.node.state_hash(user(2), room, from, head).await.unwrap(), own);
    }
}

#[tokio::test]
async fn a_retry_of_a_redacted_post_gets_its_original_seq() {
    let (fixture, room, posted) = room_with_secret(0).await;
    redact(&fixture, room).await;
    fixture.node.flush().await.unwrap();
    let fixture = restart(fixture).await;
    assert_eq!(fixture.execute(user(1), posted, post(SECRET)).await.unwrap().seq, TARGET);
}

#[tokio::test]
async fn a_deletion_erases_what_a_redaction_left() {
    for is_projected in [false, true] {
        let (fixture, room, _) = room_with_secret(1).await;
        redact(&fixture, room).await;
        if is_projected {
            fixture.node.flush().await.unwrap();
        }
        fixture.execute(user(1), header(room, 0), RoomCommand::Delete { target: TARGET, reason: None }).await.unwrap();
        let read = pages(&fixture, user(2), room).await + &stored_rows(&fixture, room).await;
        assert!(!read.contains("card"), "{read}");
    }
}

#[tokio::test]
async fn without_edit_history_old_edits_are_hidden_and_new_ones_remove() {
    let (fixture, room, _) = room_with_secret(2).await;
    edit(&fixture, room, CURRENT).await;
    fixture.node.flush().await.unwrap();
    fixture.node.reader().set_edit_history(false);
    assert_current_only(&look_up_as_member(&fixture, room).await);
    assert_current_only(&resume_as_member(&fixture, room, 3).await);
    assert!(stored_rows(&fixture, room).await.contains(SECRET), "the setting alone erases nothing");

    for connection in 1..=2 {
        edit(&fixture, room, SECRET).await;
        edit(&fixture, room, CURRENT).await;
        assert_current_only(&read_everything(&fixture, room, connection).await);
        assert_current_only(&stored_rows(&fixture, room).await);
    }
}
