//! The paged list of all rooms.

use std::sync::Arc;

use features::room_list::page;
use features::server_api::{AppData, RoomFilter, ServerRooms};
use features::tenants::Tenants;
use schema::client::RoomCommand;
use schema::{ErrorCode, RoomId, RoomKind, RoomSettings, UserId};
use store::SimStore;
use uuid::Builder;

use crate::fixture::{self, Cluster};
use crate::moderation::{submit, user};

#[test]
fn pages_of_any_size_list_every_room_once() {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let rooms: Vec<_> = (1..=12).map(|number| cluster.create_room(number)).collect();
    cluster.post(rooms[0]);
    cluster.project();
    let node = &cluster.nodes[0];
    let read = |cursor: Option<&str>, limit: usize| node.runtime.block_on(page(&node.host, cursor, limit));
    for limit in [1, 5, 12, 100] {
        let (mut listed, mut cursor, mut pages) = (Vec::new(), None::<String>, 0);
        while pages == 0 || cursor.is_some() {
            let found = read(cursor.as_deref(), limit).unwrap();
            listed.extend(found.rooms.iter().map(|room| (room.row.room, room.members, room.messages)));
            (cursor, pages) = (found.next, pages + 1);
        }
        listed.sort();
        assert_eq!(listed, rooms.iter().map(|room| (*room, 1, u64::from(*room == rooms[0]))).collect::<Vec<_>>());
        assert_eq!(pages, rooms.len().div_ceil(limit));
    }
    for cursor in ["", "x", "000é0", "0000nonsense", &format!("ffff{}", rooms[0])] {
        assert_eq!(read(Some(cursor), 5).unwrap_err().code, ErrorCode::BadRequest, "{cursor}");
    }
}

#[test]
fn a_backend_does_not_see_a_canary_room_but_sees_a_users_room_with_such_an_id() {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let host = &cluster.nodes[0].host;
    let runtime = &cluster.nodes[0].runtime;
    let id = |number: u8| Builder::from_unix_timestamp_millis(0, &[number; 10]).into_uuid();
    for (owner, room) in [(UserId(id(1)), RoomId(id(2))), (runtime.block_on(user(host)), RoomId(id(3)))] {
        let create = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members: Vec::new() };
        runtime.block_on(submit(host, owner, room, create)).unwrap();
    }
    cluster.project();
    let rooms = ServerRooms::new(host.clone(), AppData::new(host.clone()));
    let listed = runtime.block_on(rooms.list(&Tenants::new(host.clone()), &RoomFilter::default(), None, 10)).unwrap();
    assert_eq!(listed.rooms.iter().map(|room| room.id).collect::<Vec<_>>(), [RoomId(id(3))]);
}
