//! What a backend changes as the system principal: settings, messages and custom data.

use std::sync::Arc;

use features::Host;
use features::feed::Consumer;
use features::server_api::{AppData, RoomFilter, ServerRooms};
use features::tenants::Tenants;
use features::workspaces::Cascade;
use schema::client::RoomCommand;
use schema::content::Custom;
use schema::event::SettingsUpdate;
use schema::{ErrorCode, EventBody, RoomId, RoomKind, RoomSettings, UserId};
use serde_json::json;
use store::SimStore;
use uuid::Uuid;

use crate::fixture::{self, Cluster};
use crate::moderation::{create, run, submit, user};

fn server_rooms(host: &Host) -> ServerRooms {
    ServerRooms::new(host.clone(), AppData::new(host.clone()))
}

fn update(fields: serde_json::Value) -> SettingsUpdate {
    serde_json::from_value(fields).unwrap()
}

fn offer(state: &str) -> Custom {
    serde_json::from_value(json!({ "offer": state })).unwrap()
}

fn post(text: &str) -> RoomCommand {
    RoomCommand::Post { text: text.into(), reply: None, origin: None }
}

async fn channel(host: &Host, owner: UserId, workspace: RoomId) -> RoomId {
    let settings = RoomSettings { name: "Sales".into(), workspace: Some(workspace), ..RoomSettings::default() };
    let room = RoomId(Uuid::now_v7());
    submit(host, owner, room, RoomCommand::Create { kind: RoomKind::Channel, settings, members: Vec::new() }).await.unwrap();
    room
}

/// Runs the cascade for the room's latest event.
async fn cascade(host: &Host, room: RoomId) {
    let head = host.room(room).await.unwrap().unwrap().head;
    Cascade::new(host.clone()).handle(room, &host.events_unchecked(room, head, head).await.unwrap()).await.unwrap();
}

#[test]
fn an_update_keeps_the_other_settings_and_adds_no_event_when_repeated() {
    run(async |host, _| {
        let (rooms, owner) = (server_rooms(host), user(host).await);
        let room = create(host, owner, RoomKind::Group, &[]).await.unwrap();
        rooms.update_settings(room, update(json!({ "topic": "Refunds" }))).await.unwrap();
        let archived = rooms.update_settings(room, update(json!({ "archived": true }))).await.unwrap();
        let expected = RoomSettings { name: "Name".into(), topic: "Refunds".into(), archived: true, ..RoomSettings::default() };
        assert_eq!((&archived.settings, archived.head), (&expected, 3));
        assert_eq!(rooms.update_settings(room, update(json!({ "archived": true }))).await.unwrap(), archived);
        assert_eq!(rooms.update_settings(room, update(json!({ "name": "Late" }))).await.unwrap_err().code, ErrorCode::Archived);
    });
}

#[test]
fn the_cascade_restores_only_the_channels_that_it_archived() {
    run(async |host, _| {
        let (rooms, owner) = (server_rooms(host), user(host).await);
        let workspace = create(host, owner, RoomKind::Workspace, &[]).await.unwrap();
        let (closed, open) = (channel(host, owner, workspace).await, channel(host, owner, workspace).await);
        for room in [closed, open] {
            cascade(host, room).await;
        }
        let states = async || [rooms.get(closed).await.unwrap().settings.archived, rooms.get(open).await.unwrap().settings.archived];
        rooms.update_settings(closed, update(json!({ "archived": true }))).await.unwrap();
        cascade(host, closed).await;
        assert_eq!(states().await, [true, false]);

        rooms.update_settings(workspace, update(json!({ "archived": true }))).await.unwrap();
        cascade(host, workspace).await;
        assert_eq!(states().await, [true, true]);
        assert_eq!(rooms.update_settings(open, update(json!({ "archived": false }))).await.unwrap_err().code, ErrorCode::Archived);

        rooms.update_settings(workspace, update(json!({ "archived": false }))).await.unwrap();
        cascade(host, workspace).await;
        assert_eq!(states().await, [true, false]);
    });
}

#[test]
fn only_the_author_and_the_system_user_edit_a_message() {
    run(async |host, _| {
        let (owner, author) = (user(host).await, user(host).await);
        let room = create(host, owner, RoomKind::Group, &[author]).await.unwrap();
        let target = submit(host, author, room, post("40 euros?")).await.unwrap();
        let edit = |state: &str| RoomCommand::EditCustom { target, custom: offer(state) };
        assert_eq!(submit(host, owner, room, edit("forged")).await.unwrap_err().code, ErrorCode::Forbidden);
        submit(host, author, room, edit("withdrawn")).await.unwrap();
        submit(host, author, room, RoomCommand::Leave).await.unwrap();
        submit(host, UserId::SYSTEM, room, RoomCommand::Edit { target, text: "Sold".into() }).await.unwrap();
        submit(host, UserId::SYSTEM, room, edit("accepted")).await.unwrap();
        let marks: Vec<EventBody> =
            host.messages_at_unchecked(room, &[target]).await.unwrap().1.into_iter().map(|mark| mark.body).collect();
        assert_eq!(
            marks,
            [EventBody::Edit { target, text: "Sold".into(), silent: false }, EventBody::EditCustom { target, custom: offer("accepted") }]
        );
        let not_a_message = RoomCommand::EditCustom { target: 1, custom: offer("open") };
        assert_eq!(submit(host, UserId::SYSTEM, room, not_a_message).await.unwrap_err().code, ErrorCode::NotFound);
    });
}

#[test]
fn names_are_limited_in_characters() {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let (node, host) = (&cluster.nodes[0], &cluster.nodes[0].host);
    node.runtime.block_on(async {
        let owner = user(host).await;
        let room = create(host, owner, RoomKind::Group, &[]).await.unwrap();
        let attempt = async |command: RoomCommand| submit(host, owner, room, command).await.err().map(|rejected| rejected.code);
        let set = |name: String, topic: String| RoomCommand::Settings { settings: RoomSettings { name, topic, ..RoomSettings::default() } };
        assert_eq!(attempt(set("x".repeat(80), "x".repeat(500))).await, None);
        assert_eq!(attempt(set("x".repeat(81), String::new())).await, Some(ErrorCode::TooLong));
        assert_eq!(attempt(set("語".repeat(80), "😀".repeat(500))).await, None);
        assert_eq!(attempt(set("語".repeat(81), String::new())).await, Some(ErrorCode::TooLong));
        assert_eq!(attempt(set(String::new(), "語".repeat(501))).await, Some(ErrorCode::TooLong));
    });
}

#[test]
fn paging_with_a_filter_finds_each_matching_room_once() {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let (runtime, host) = (&cluster.nodes[0].runtime, &cluster.nodes[0].host);
    let rooms = server_rooms(host);
    let (ann, workspace, sales, [shared, archived]) = runtime.block_on(async {
        let (ann, bob) = (user(host).await, user(host).await);
        let workspace = create(host, bob, RoomKind::Workspace, &[]).await.unwrap();
        let group = async |members: &[UserId]| create(host, bob, RoomKind::Group, members).await.unwrap();
        let (shared, archived, deleted) = (group(&[ann]).await, group(&[]).await, group(&[ann]).await);
        rooms.update_settings(archived, update(json!({ "name": "Étude", "archived": true }))).await.unwrap();
        submit(host, UserId::SYSTEM, deleted, RoomCommand::DeleteRoom).await.unwrap();
        (ann, workspace, channel(host, bob, workspace).await, [shared, archived])
    });
    cluster.project();
    let all = RoomFilter::default;
    for (filter, mut expected) in [
        (all(), vec![workspace, sales, shared, archived]),
        (RoomFilter { kind: Some(RoomKind::Group), archived: Some(false), ..all() }, vec![shared]),
        (RoomFilter { name: "étu".into(), ..all() }, vec![archived]),
        (RoomFilter { member: Some(ann), ..all() }, vec![shared]),
        (RoomFilter { workspace: Some(workspace), ..all() }, vec![sales]),
        (RoomFilter { tenant: Some(workspace), ..all() }, vec![workspace, sales]),
        (RoomFilter { tenant: Some(workspace), member: Some(ann), ..all() }, vec![]),
    ] {
        let (tenants, mut found, mut cursor) = (Tenants::new(host.clone()), Vec::new(), None::<String>);
        loop {
            let page = runtime.block_on(rooms.list(&tenants, &filter, cursor.as_deref(), 1)).unwrap();
            found.extend(page.rooms.iter().map(|room| room.id));
            cursor = page.cursor;
            if cursor.is_none() {
                break;
            }
        }
        found.sort();
        expected.sort();
        assert_eq!(found, expected, "{filter:?}");
    }
}
