//! Room operations and their visibility to other users.

use schema::client::RoomCommand;
use schema::{ErrorCode, EventBody, Role, RoomId, RoomKind, RoomSettings};
use uuid::Uuid;

use crate::support::{TestNode, header, post, user};

#[tokio::test]
async fn non_member_cannot_write_read_or_discover_a_room() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    let missing = RoomId(Uuid::now_v7());
    assert_eq!(fixture.post(user(9), room, 0, "hi").await, Err(ErrorCode::NotFound));
    assert_eq!(fixture.post(user(9), missing, 0, "hi").await, Err(ErrorCode::NotFound));
    let page = |room| fixture.node.history(user(9), actors::PageQuery { room, ..actors::PageQuery::default() });
    assert_eq!(page(room).await.map_err(|refused| refused.code), Err(ErrorCode::NotFound));
    assert_eq!(page(missing).await.map_err(|refused| refused.code), Err(ErrorCode::NotFound));
}

#[tokio::test]
async fn both_sides_open_one_direct_room() {
    let fixture = TestNode::new().await;
    let open = |me, other| {
        let create = RoomCommand::Create { kind: RoomKind::Direct, settings: RoomSettings::default(), members: vec![user(other)] };
        fixture.submit(user(me), header(RoomId::default(), 0), create)
    };
    let (a, b) = (open(1, 2), open(2, 1));
    let (a, b) = (a.await.unwrap().unwrap(), b.await.unwrap().unwrap());
    assert_eq!((a.room, a.seq), (b.room, b.seq));
    assert_eq!(fixture.events(user(2), a.room).await.len(), 1);
}

#[tokio::test]
async fn kick_applies_to_every_later_request() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.post(user(2), room, 1, "still here").await.unwrap();
    fixture.execute(user(1), header(room, 2), RoomCommand::Kick { user: user(2) }).await.unwrap();
    assert_eq!(fixture.post(user(2), room, 3, "and now?").await, Err(ErrorCode::NotFound));
}

#[tokio::test]
async fn two_owners_who_remove_each_other_leave_one() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    fixture.execute(user(1), header(room, 1), RoomCommand::Role { user: user(2), role: Role::Owner }).await.unwrap();
    let demote = |me, other| fixture.submit(user(me), header(room, 2), RoomCommand::Role { user: user(other), role: Role::Member });
    let (a, b) = (demote(1, 2), demote(2, 1));
    let outcomes = [a.await.unwrap().is_ok(), b.await.unwrap().is_ok()];
    assert_eq!(outcomes.iter().filter(|ok| **ok).count(), 1, "{outcomes:?}");
    let members = fixture.node.members(user(1), room, None, 10).await.unwrap();
    assert_eq!(members.iter().filter(|m| m.role == Role::Owner).count(), 1);
}

#[tokio::test]
async fn the_last_owner_cannot_leave_others_behind() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    assert_eq!(fixture.execute(user(1), header(room, 1), RoomCommand::Leave).await, Err(ErrorCode::LastOwner));
}

#[tokio::test]
async fn only_the_author_edits_and_deleted_text_is_erased() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let target = fixture.post(user(2), room, 1, "a secret").await.unwrap().seq;
    let edit = |author, text: &str| fixture.submit(user(author), header(room, target), RoomCommand::Edit { target, text: text.into() });
    assert_eq!(edit(1, "forged").await.unwrap().unwrap_err().code, ErrorCode::Forbidden);
    edit(2, "a secret too").await.unwrap().unwrap();
    fixture.execute(user(2), header(room, 3), RoomCommand::Delete { target, reason: None }).await.unwrap();
    let history = format!("{:?}", fixture.events(user(1), room).await);
    assert!(!history.contains("secret"), "before the projection: {history}");
    fixture.node.flush().await.unwrap();
    let history = format!("{:?}", fixture.events(user(1), room).await);
    assert!(!history.contains("secret"), "after the projection: {history}");
    assert_eq!(edit(2, "again").await.unwrap().unwrap_err().code, ErrorCode::NotFound);
}

#[tokio::test]
async fn only_workspace_members_find_and_join_a_public_channel() {
    let fixture = TestNode::new().await;
    let workspace = RoomId(Uuid::now_v7());
    let settings = RoomSettings { name: "home".into(), ..RoomSettings::default() };
    let create = RoomCommand::Create { kind: RoomKind::Workspace, settings, members: vec![user(2)] };
    fixture.execute(user(1), header(workspace, 0), create).await.unwrap();
    assert_eq!(fixture.execute(user(1), header(workspace, 1), post("no")).await, Err(ErrorCode::Forbidden));
    let channel = RoomId(Uuid::now_v7());
    let settings = RoomSettings { name: "tea".into(), workspace: Some(workspace), public: true, ..RoomSettings::default() };
    let create = RoomCommand::Create { kind: RoomKind::Channel, settings, members: vec![] };
    fixture.execute(user(1), header(channel, 0), create).await.unwrap();
    let listed = fixture.node.channels(user(1), workspace, None, 10).await.unwrap();
    assert_eq!(
        listed.iter().map(|c| (c.room, c.joined)).collect::<Vec<_>>(),
        vec![(channel, true)],
        "the creator sees the channel at once"
    );
    assert!(fixture.node.channels(user(1), workspace, Some(channel), 10).await.unwrap().is_empty(), "the channel is on one page only");
    assert_eq!(fixture.execute(user(9), header(channel, 0), RoomCommand::Join).await, Err(ErrorCode::NotFound));
    fixture.execute(user(2), header(channel, 0), RoomCommand::Join).await.unwrap();
    fixture.node.flush().await.unwrap();
    let channels = fixture.node.channels(user(2), workspace, None, 10).await.unwrap();
    assert_eq!(channels.iter().map(|c| (c.room, c.joined)).collect::<Vec<_>>(), vec![(channel, true)]);
}

#[tokio::test]
async fn pages_are_contiguous_and_include_later_annotations() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    for n in 2..=60 {
        fixture.post(user(1), room, n - 1, &format!("message {n}")).await.unwrap();
    }
    fixture.execute(user(2), header(room, 60), RoomCommand::React { target: 5, emoji: "👍".into(), on: true }).await.unwrap();
    for flushed in [false, true] {
        let query = actors::PageQuery { room, before: Some(11), limit: Some(10), ..actors::PageQuery::default() };
        let page = fixture.node.history(user(2), query).await.unwrap();
        assert_eq!(page.events.iter().map(|e| e.seq).collect::<Vec<_>>(), (1..=10).collect::<Vec<_>>());
        assert!(matches!(&page.marks[..], [e] if matches!(e.body, EventBody::React { target: 5, .. })), "flushed: {flushed}");
        fixture.node.flush().await.unwrap();
    }
}

#[tokio::test]
async fn user_without_a_connection_sees_a_new_room_at_once() {
    let fixture = TestNode::new().await;
    let first = fixture.create_group(user(1), &[user(2)]).await;
    assert_eq!(fixture.node.rooms(user(2)).await.unwrap().len(), 1, "this call activates the session");
    let second = fixture.create_group(user(1), &[user(2)]).await;
    assert_eq!(fixture.node.room(user(2), second).await.unwrap().role, Role::Member);
    fixture.execute(user(1), header(first, 1), RoomCommand::Kick { user: user(2) }).await.unwrap();
    let rooms = fixture.node.rooms(user(2)).await.unwrap();
    assert_eq!(rooms.iter().map(|state| state.room).collect::<Vec<_>>(), [second]);
}

#[tokio::test]
async fn oversized_page_is_trimmed_away_from_its_focus() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[]).await;
    for n in 1..=100 {
        fixture.post(user(1), room, n, &"x".repeat(15_000)).await.unwrap();
    }
    let page = |query| fixture.node.history(user(1), actors::PageQuery { room, limit: Some(101), ..query });
    let default = actors::PageQuery::default();
    let newest = page(default).await.unwrap();
    assert!(newest.from > 60 && newest.to == 101, "{}..={}", newest.from, newest.to);
    let oldest = page(actors::PageQuery { after: Some(0), ..default }).await.unwrap();
    assert!(oldest.from == 1 && oldest.to < 40, "{}..={}", oldest.from, oldest.to);
    let middle = page(actors::PageQuery { around: Some(50), ..default }).await.unwrap();
    assert!(middle.from > 20 && middle.from < 50 && middle.to > 50 && middle.to < 80, "{}..={}", middle.from, middle.to);
}
