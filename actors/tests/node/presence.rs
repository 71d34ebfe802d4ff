//! A user's presence is visible only to users who share a room.

use actors::Config;
use actors::worker_queue::WorkerCommand;
use schema::client::{ClientEvent, Presence, RoomCommand, Status, Watch};
use schema::record::UserSettings;
use schema::server::UserStatus;
use schema::{ServerEvent, UserId};
use store::{Expect, RecordsExt, SimStore};

use crate::support::{TestNode, connection_id, header, user};

/// Waits for the connection's next presence update after the first `skip`.
async fn nth_update(fixture: &TestNode, connection: u32, skip: usize) -> Vec<UserStatus> {
    fixture.wait_for_nth(skip, |command| presence(connection, command)).await
}

fn presence(connection: u32, command: &WorkerCommand) -> Option<Vec<UserStatus>> {
    match command {
        WorkerCommand::Send { connection: c, event } if *c == connection_id(connection) => match event.event() {
            ServerEvent::Presence(presence) => Some(presence.users.clone()),
            _ => None,
        },
        _ => None,
    }
}

fn watch(fixture: &TestNode, connection: u32, watcher: UserId, users: &[UserId]) {
    fixture.node.handle_client_event(watcher, connection_id(connection), ClientEvent::Watch(Watch { id: 5, users: users.to_vec() }));
}

fn status(user: UserId, status: Status) -> UserStatus {
    UserStatus { user, status, last_seen: None }
}

async fn connect_users(fixture: &TestNode, users: &[u8]) {
    for n in users {
        fixture.connect(user(*n), u32::from(*n), vec![]).await.unwrap();
        fixture.wait_for_initial_sync(u32::from(*n)).await;
    }
}

#[tokio::test]
async fn online_stranger_is_indistinguishable_from_an_unknown_user() {
    let fixture = TestNode::new().await;
    let unknown = UserId::from_bytes([0xee; 16]);
    fixture.create_group(user(1), &[user(2)]).await;
    connect_users(&fixture, &[1, 2, 3]).await;
    watch(&fixture, 3, user(3), &[user(1), unknown]);
    let mut statuses = nth_update(&fixture, 3, 0).await;
    statuses.sort_by_key(|entry| entry.user);
    assert_eq!(statuses, [status(user(1), Status::Offline), status(unknown, Status::Offline)]);
    let queried = fixture.node.presence_of(user(3), &[user(1), unknown, user(3)]).await.unwrap();
    assert_eq!(queried.iter().map(|entry| entry.status).collect::<Vec<_>>(), [Status::Offline, Status::Offline, Status::Online]);
    assert_eq!(fixture.node.presence_of(user(2), &[user(1)]).await.unwrap()[0].status, Status::Online, "they share a room");
    // User 4 has no connection, so visibility depends only on their rooms.
    let room = fixture.create_group(user(4), &[user(1)]).await;
    assert_eq!(fixture.node.presence_of(user(4), &[user(1)]).await.unwrap()[0].status, Status::Online);
    fixture.execute(user(1), header(room, 1), RoomCommand::Leave).await.unwrap();
    assert_eq!(fixture.node.presence_of(user(4), &[user(1)]).await.unwrap()[0].status, Status::Offline);
}

#[tokio::test]
async fn presence_is_visible_only_while_a_room_is_shared() {
    let fixture = TestNode::new().await;
    connect_users(&fixture, &[1, 2]).await;
    watch(&fixture, 2, user(2), &[user(1)]);
    assert_eq!(nth_update(&fixture, 2, 0).await, [status(user(1), Status::Offline)]);
    let change = |to| {
        fixture.node.handle_client_event(user(1), connection_id(1), ClientEvent::Presence(schema::client::Presence { id: 9, status: to }))
    };
    change(Status::Busy);
    let room = fixture.create_group(user(1), &[user(2)]).await;
    assert_eq!(nth_update(&fixture, 2, 1).await, [status(user(1), Status::Busy)], "the status is revealed only once a room is shared");
    change(Status::Away);
    let update = nth_update(&fixture, 2, 2).await;
    assert_eq!((update[0].user, update[0].status), (user(1), Status::Away));
    fixture.execute(user(1), header(room, 1), RoomCommand::Kick { user: user(2) }).await.unwrap();
    assert_eq!(nth_update(&fixture, 2, 3).await, [status(user(1), Status::Offline)]);
    watch(&fixture, 1, user(1), &[user(1)]);
    nth_update(&fixture, 1, 0).await;
    change(Status::Online);
    nth_update(&fixture, 1, 1).await;
    assert_eq!(fixture.find_all(|command| presence(2, command)).len(), 4, "the removed user receives no further update");
}

#[tokio::test]
async fn invisible_status_survives_a_restart() {
    let fixture = TestNode::new().await;
    fixture.create_group(user(1), &[user(2)]).await;
    connect_users(&fixture, &[1]).await;
    fixture.node.handle_client_event(user(1), connection_id(1), ClientEvent::Presence(Presence { id: 6, status: Status::Invisible }));
    let ok = |command: &WorkerCommand| match command {
        WorkerCommand::Send { event, .. } => matches!(event.event(), ServerEvent::Ok(done) if done.id == 6).then_some(()),
        _ => None,
    };
    fixture.wait_for(ok).await;
    fixture.store.with(|core| core.restart());
    let next = TestNode::on_store(fixture.store.clone()).await;
    connect_users(&next, &[1]).await;
    assert_eq!(next.node.presence_of(user(2), &[user(1)]).await.unwrap()[0].status, Status::Offline);
    next.node.handle_client_event(user(1), connection_id(1), ClientEvent::Presence(Presence { id: 6, status: Status::Online }));
    next.wait_for(ok).await;
    let last = TestNode::on_store(fixture.store.clone()).await;
    connect_users(&last, &[1]).await;
    assert_eq!(last.node.presence_of(user(2), &[user(1)]).await.unwrap()[0].status, Status::Online);
}

#[tokio::test(start_paused = true)]
async fn last_seen_is_omitted_for_a_user_who_hides_it() {
    for (hide_last_seen, disconnects) in [(false, false), (false, true), (true, false), (true, true)] {
        let fixture =
            TestNode::with_config(Config { slots: 4, offline_after: Default::default(), ..Config::default() }, SimStore::default()).await;
        fixture.store.store(&UserSettings { user: user(1), hide_last_seen, ..UserSettings::default() }, Expect::Any).await.unwrap();
        fixture.create_group(user(1), &[user(2)]).await;
        connect_users(&fixture, &[1, 2]).await;
        watch(&fixture, 2, user(2), &[user(1)]);
        match disconnects {
            true => fixture.node.detach(user(1), connection_id(1)),
            false => fixture.node.handle_client_event(
                user(1),
                connection_id(1),
                ClientEvent::Presence(Presence { id: 6, status: Status::Invisible }),
            ),
        }
        let update = nth_update(&fixture, 2, 1).await.remove(0);
        assert_eq!((update.status, update.last_seen.is_none()), (Status::Offline, hide_last_seen));
    }
}
