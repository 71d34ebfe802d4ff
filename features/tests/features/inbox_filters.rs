//! An inbox that is filtered by labels and leaves out hidden rooms, and what both cost.

use actors::node::InboxQuery;
use features::inbox::{HiddenRooms, Selection, stored_room_data};
use features::platform::lifecycle::PersonalData;
use features::sections::Sections;
use features::server_api::AppData;
use schema::id::SectionId;
use schema::record::{SectionsRow, Table};
use schema::rest::{SetSidebarSections, SidebarSection};
use schema::{ErrorCode, RoomId};
use serde_json::json;
use store::{Expect, RecordsExt};
use uuid::Uuid;

use crate::chat::user;
use crate::counting::Counting;
use crate::fixture::{Cluster, Process};

/// Loads every page as the handler does. Returns the rooms in the order of their IDs.
fn listed(node: &Process, labels: &str, hidden: bool, limit: usize) -> Vec<RoomId> {
    node.runtime.block_on(async {
        let mut rooms = Vec::new();
        let mut query = InboxQuery { limit, ..InboxQuery::default() };
        loop {
            let selection = Selection::load(&node.host, user(1), labels, hidden).await.unwrap();
            let (entries, next) = node.node.selected_inbox(user(1), query, &selection).await.unwrap();
            assert!(entries.len() == limit || (entries.len() < limit && next.is_none()), "only the last page may be short");
            for entry in &entries {
                node.node.inbox_preview(user(1), entry).await.unwrap();
            }
            let page: Vec<RoomId> = entries.iter().map(|entry| entry.state.room).collect();
            stored_room_data(&node.host, &page).await.unwrap();
            rooms.extend(page);
            if next.is_none() {
                rooms.sort_unstable();
                return rooms;
            }
            query.after = next;
        }
    })
}

#[test]
fn labels_select_each_room_once_and_an_unchanged_one_costs_at_most_two_reads() {
    let folder = tempfile::tempdir().unwrap();
    let counting = Counting::new(crate::embedded(&folder));
    let cluster = Cluster::with_manual_projection(1, || counting.store());
    let node = &cluster.nodes[0];
    let data = AppData::new(node.host.clone());
    let rooms: Vec<RoomId> = (1..=60).map(|number| cluster.create_room(number)).collect();
    for (index, room) in rooms.iter().enumerate() {
        let labels = [(3, "open"), (2, "billing")].into_iter().filter(|(step, _)| index.is_multiple_of(*step));
        node.runtime.block_on(data.set_labels(*room, labels.map(|(_, label)| label.to_owned()).collect())).unwrap();
        // Too large for the cache of rows.
        let custom = serde_json::from_value(json!({ "note": "x".repeat(2_000) })).unwrap();
        node.runtime.block_on(data.set_room(*room, custom)).unwrap();
    }
    cluster.project();
    let every = |step: usize| rooms.iter().copied().step_by(step).collect::<Vec<_>>();
    for limit in [1, 7, 50] {
        assert_eq!(listed(node, "open", false, limit), every(3));
        assert_eq!(listed(node, "open,billing", false, limit), every(6));
    }
    assert_eq!(listed(node, "", false, 50), rooms);
    assert_eq!(listed(node, "ope", false, 50), []);

    counting.take();
    let open = listed(node, "open", false, 50).len();
    let reads = counting.take().reads;
    assert!(reads.len() <= 2 * open, "{reads:?}");

    node.runtime.block_on(data.set_labels(rooms[0], Vec::new())).unwrap();
    assert_eq!(listed(node, "open", false, 50), every(3)[1..]);
}

#[test]
fn a_room_is_hidden_until_its_next_message_which_writes_nothing_for_it() {
    let folder = tempfile::tempdir().unwrap();
    let counting = Counting::new(crate::embedded(&folder));
    let cluster = Cluster::start(1, || counting.store());
    let node = &cluster.nodes[0];
    let hidden = HiddenRooms::new(node.host.clone());
    let hide = |member: u8, room, seen| node.runtime.block_on(hidden.hide(user(member), room, seen)).map_err(|error| error.code);
    let hidden_rooms = || listed(node, "", true, 50);
    let [room, other] = [1, 2].map(|number| cluster.create_room(number));
    cluster.post(room);
    assert_eq!(hide(2, room, None), Err(ErrorCode::NotFound));
    assert_eq!(hide(1, room, Some(2)), Err(ErrorCode::BadRequest));
    hide(1, room, Some(0)).unwrap();
    assert_eq!(hidden_rooms(), [], "the user had not seen the message");

    hide(1, room, None).unwrap();
    assert_eq!((listed(node, "", false, 50), hidden_rooms()), (vec![other], vec![room]));
    counting.take();
    cluster.post(room);
    cluster.project();
    assert_eq!((listed(node, "", false, 50), hidden_rooms()), (vec![room, other], vec![]));
    assert!(!counting.take().conditional.contains(&Table::SidebarSections));

    hide(1, room, Some(2)).unwrap();
    assert_eq!(hidden_rooms(), [room]);
    node.runtime.block_on(hidden.unhide(user(1), room)).unwrap();
    assert_eq!(hidden_rooms(), []);
}

#[test]
fn ended_entries_are_dropped_and_the_rest_survive_a_change_of_sections_until_erasure() {
    let folder = tempfile::tempdir().unwrap();
    let store = crate::embedded(&folder);
    let cluster = Cluster::start(1, || crate::fixture::store(store.clone()));
    let node = &cluster.nodes[0];
    let [quiet, answered, new] = [1, 2, 3].map(|number| cluster.create_room(number));
    cluster.post(answered);
    cluster.project();
    node.runtime.block_on(async {
        let left = (3..=2_000).map(|number| RoomId(Uuid::from_u128(number)));
        let hidden = [quiet, answered].into_iter().chain(left).map(|room| (room, 0)).collect();
        let full = SectionsRow { user: user(1), hidden, ..SectionsRow::default() };
        node.host.records().store(&full, Expect::Absent).await.unwrap();
        let hidden = HiddenRooms::new(node.host.clone());
        hidden.hide(user(1), new, None).await.unwrap();

        let id = SectionId::from_bytes([8; 16]);
        let sections = vec![SidebarSection { id, workspace: None, name: "Work".into(), collapsed: false, rooms: Vec::new() }];
        Sections::new(node.host.clone()).set(user(1), SetSidebarSections { version: 0, sections }).await.unwrap();
        assert_eq!(hidden.export(user(1)).await.unwrap(), json!([{ "room": quiet, "ordinal": 0 }, { "room": new, "ordinal": 0 }]));
        hidden.erase(user(1)).await.unwrap();
        assert!(hidden.export(user(1)).await.unwrap().is_null());
    });
}
