//! Different spellings of an emoji are one reaction.

use actors::projector::project;
use actors::worker_queue::WorkerCommand;
use cluster::{Kind, slot_of};
use schema::client::RoomCommand;
use schema::fold::RoomFold;
use schema::{Event, EventBody, RoomId};
use store::Records;

use crate::support::{TestNode, header, user};

async fn reactions(fixture: &TestNode, room: RoomId) -> Vec<(String, usize)> {
    let fold = RoomFold::of(room, &fixture.events(user(1), room).await);
    fold.messages[&2].reactions.iter().map(|(emoji, users)| (emoji.clone(), users.len())).collect()
}

#[tokio::test]
async fn new_reactions_are_fully_qualified() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let target = fixture.post(user(1), room, 1, "vote").await.unwrap().seq;
    for (n, emoji) in [(1, "👍"), (2, "👍\u{fe0f}"), (1, "\u{2764}"), (2, "\u{2764}\u{fe0f}"), (1, "👍🏽"), (1, ":ship:"), (1, "1")]
    {
        fixture.execute(user(n), header(room, 1), RoomCommand::React { target, emoji: emoji.into(), on: true }).await.unwrap();
    }
    let expected = [("1", 1), (":ship:", 1), ("\u{2764}\u{fe0f}", 2), ("👍", 2), ("👍🏽", 1)];
    assert_eq!(reactions(&fixture, room).await, expected.map(|(emoji, count)| (emoji.to_owned(), count)));
}

#[tokio::test]
async fn a_removal_clears_the_users_stored_spellings_and_nothing_else() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let target = fixture.post(user(1), room, 1, "vote").await.unwrap().seq;
    fixture.node.flush().await.unwrap();
    let stored = [(3, 1, "👍"), (4, 1, "👍\u{fe0f}"), (5, 2, "👍\u{fe0f}"), (6, 1, "👍🏽")].map(|(seq, n, emoji)| {
        let body = EventBody::React { target, emoji: emoji.into(), on: true };
        Event { room, seq, ordinal: 1, at: seq, user: user(n), cmid: header(room, 0).cmid, body }
    });
    fixture.store.put_many(project(slot_of(Kind::Room, room.as_bytes(), 4), &stored)).await.unwrap();
    fixture.store.sync().await.unwrap();
    fixture.store.with(|core| core.restart());

    let fixture = TestNode::on_store(fixture.store.clone()).await;
    fixture.connect(user(1), 1, Vec::new()).await.unwrap();
    fixture.execute(user(1), header(room, 6), RoomCommand::React { target, emoji: "👍\u{fe0f}".into(), on: false }).await.unwrap();
    fixture.wait_for_nth(1, |command| matches!(command, WorkerCommand::Batch { .. }).then_some(())).await;
    assert_eq!(reactions(&fixture, room).await, [("👍\u{fe0f}".to_owned(), 1), ("👍🏽".to_owned(), 1)]);
}
