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
async fn a_deletion_erases_every_version_of_the_custom_data() {
    for is_projected in [false, true] {
        let fixture = TestNode::new().await;
        let (room, _) = post_and_edit(&fixture).await;
        for version in 1..=2 {
            let custom = schema::wire::from_json(format!(r#"{{"note{version}":"{EDITED}"}}"#).as_bytes()).unwrap();
            fixture.execute(user(1), header(room, 3 + version), RoomCommand::EditCustom { target: 2, custom }).await.unwrap();
        }
        if is_projected {
            fixture.node.flush().await.unwrap();
        }
        let marks = fixture.node.compact_page(user(2), PageQuery { room, ..PageQuery::default() }).await.unwrap().0.marks;
        assert_eq!(marks.iter().map(|mark| mark.seq).collect::<Vec<_>>(), [3, 6], "the latest text and the latest custom data");
        fixture.execute(user(1), header(room, 6), RoomCommand::Delete { target: 2, reason: None }).await.unwrap();
        assert_erased(&read_everything(&fixture, room, 1).await);
        fixture.node.flush().await.unwrap();
        assert_erased(&read_everything(&fixture, room, 2).await);
        let annotations = store::Range::all(schema::record::Annotation::partition(room, 2), 100);
        for row in fixture.node.env().records.scan(annotations).await.unwrap() {
            let schema::record::Annotation(event) = store::records::decode(&row).unwrap();
            assert!(!format!("{event:?}").contains(EDITED), "{event:?}");
        }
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

#[tokio::test]
async fn deletions_that_are_projected_together_erase_any_number_of_edits() {
    let fixture = TestNode::new().await;
    let (room, _) = post_and_edit(&fixture).await;
    let (mut head, mut targets) = (4, vec![2]);
    let mut execute = async |command| {
        head = fixture.execute(user(1), header(room, head), command).await.unwrap().seq;
        head
    };
    for edits in [20, 0, 16] {
        let target = execute(post(SECRET)).await;
        for number in 0..edits {
            execute(RoomCommand::Edit { target, text: format!("{EDITED} {number}") }).await;
        }
        targets.push(target);
    }
    for target in targets {
        execute(RoomCommand::Delete { target, reason: None }).await;
    }
    fixture.node.flush().await.unwrap();
    assert_erased(&read_everything(&fixture, room, 1).await);
}
