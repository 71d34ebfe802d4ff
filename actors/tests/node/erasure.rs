//! Once a deletion is acknowledged, no read returns the message's text or its edits, before or after projection or a restart.

use actors::PageQuery;
use schema::client::{Resume, RoomCommand};
use schema::{Event, RoomId};

use crate::support::{TestNode, header, post, user};

const SECRET: &str = "the text that must go";
const EDITED: &str = "the edit that must go too";

/// Reads the room through every path, as a member and as an operator.
async fn read_everything(fixture: &TestNode, room: RoomId, connection: u32) -> String {
    let mut read = String::new();
    for query in [
        PageQuery { room, ..PageQuery::default() },
        PageQuery { room, after: Some(0), ..PageQuery::default() },
        PageQuery { room, around: Some(2), limit: Some(2), ..PageQuery::default() },
        PageQuery { room, before: Some(4), limit: Some(1), ..PageQuery::default() },
        PageQuery { room, at: Some(0), ..PageQuery::default() },
    ] {
        read += &format!("{:?}", fixture.node.history(user(2), query).await.unwrap());
    }
    read += &format!("{:?}", fixture.node.export(room, 0, 100).await.unwrap());
    fixture.connect(user(2), connection, vec![Resume { room, seq: 0 }]).await.unwrap();
    read += &format!("{:?}", fixture.wait_for_initial_sync(connection).await);
    read
}

async fn post_and_edit(fixture: &TestNode) -> (RoomId, Vec<Event>) {
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.post(user(1), room, 1, SECRET).await.unwrap();
    fixture.execute(user(1), header(room, 2), RoomCommand::Edit { target: 2, text: EDITED.into() }).await.unwrap();
    fixture.execute(user(2), header(room, 3), post("a word between")).await.unwrap();
    (room, fixture.events(user(2), room).await)
}

fn assert_erased(read: &str) {
    assert!(!read.contains(SECRET) && !read.contains(EDITED), "{read}");
    assert!(read.contains("a word between"));
}

#[tokio::test]
async fn deleted_text_is_unreadable_once_the_deletion_is_acknowledged() {
    for is_projected in [false, true] {
        let fixture = TestNode::new().await;
        let (room, before) = post_and_edit(&fixture).await;
        assert!(format!("{before:?}").contains(SECRET) && format!("{before:?}").contains(EDITED), "readable before the deletion");
        if is_projected {
            fixture.node.flush().await.unwrap();
        }
        fixture.execute(user(1), header(room, 4), RoomCommand::Delete { target: 2, reason: None }).await.unwrap();
        assert_erased(&read_everything(&fixture, room, 1).await);
        fixture.node.flush().await.unwrap();
        assert_erased(&read_everything(&fixture, room, 2).await);
        fixture.store.with(|core| core.restart());
        let restarted = TestNode::on_store(fixture.store.clone()).await;
        assert_erased(&read_everything(&restarted, room, 3).await);
    }
}

#[tokio::test]
async fn journal_replay_does_not_restore_deleted_text() {
    let fixture = TestNode::new().await;
    let (room, _) = post_and_edit(&fixture).await;
    fixture.execute(user(1), header(room, 4), RoomCommand::Delete { target: 2, reason: None }).await.unwrap();
    fixture.store.with(|core| core.restart());
    let restarted = TestNode::on_store(fixture.store.clone()).await;
    assert_erased(&read_everything(&restarted, room, 3).await);
}
