//! The names of the search cursors, which nodes of different releases share, and what a search reads.

use std::sync::Arc;
use std::time::Duration;

use cluster::Kind;
use features::search::{Search, index_dir};
use schema::client::RoomCommand;
use schema::record::{FeedCursor, Table};
use schema::{RoomId, RoomKind, RoomSettings};
use store::{RecordsExt, SimStore};

use crate::chat;
use crate::counting::Counting;
use crate::fixture::{AUTHOR, Cluster, store, until};

#[test]
fn cursors_are_named_after_the_generation_and_revision_of_the_index() {
    let shared = Arc::<SimStore>::default();
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::start(1, || store(shared.clone()));
    let node = &cluster.nodes[0];
    let search = Search::embedded(node.host.clone(), folder.path(), None, Duration::ZERO);
    node.runtime.spawn(search.run());
    let room = cluster.create_room(1);
    let head = cluster.post(room);
    let cursor = || {
        let meta: serde_json::Value = serde_json::from_slice(&std::fs::read(index_dir(folder.path()).join("meta.json")).ok()?).ok()?;
        let name = format!("search-{}=r3", meta["payload"].as_str()?);
        let key = FeedCursor::key_of(&name, node.ring.slot(Kind::Room, room.as_bytes()), room);
        node.runtime.block_on(shared.fetch::<FeedCursor>(key)).unwrap().map(|(row, _)| row.seq)
    };
    until("the cursor is stored", || cursor() == Some(head));
}

#[test]
fn public_channels_are_listed_once_and_follow_changes() {
    let counting = Counting::new(Arc::<SimStore>::default());
    let cluster = Cluster::with_manual_projection(1, || counting.store());
    let node = &cluster.nodes[0];
    let _tasks = node.runtime.block_on(async { features::start(&node.host) });
    let create = |kind: RoomKind, settings: RoomSettings| {
        let room = RoomId(uuid::Uuid::new_v4());
        chat::submit(node, AUTHOR, room, RoomCommand::Create { kind, settings, members: Vec::new() });
        room
    };
    let workspace = create(RoomKind::Workspace, RoomSettings { name: "team".into(), ..RoomSettings::default() });
    let settings =
        |name: &str, public: bool| RoomSettings { name: name.into(), workspace: Some(workspace), public, ..RoomSettings::default() };
    let first = create(RoomKind::Channel, settings("first", true));
    create(RoomKind::Channel, settings("private", false));
    cluster.settle("workspaces");
    let search = Search::without_index(node.host.clone());
    let listed = || {
        let channels = node.runtime.block_on(search.public_channels(AUTHOR, workspace)).unwrap();
        channels.iter().map(|channel| channel.room).collect::<Vec<_>>()
    };
    assert_eq!(listed(), [first]);

    counting.take();
    let second = create(RoomKind::Channel, settings("second", true));
    chat::submit(node, AUTHOR, first, RoomCommand::Settings { settings: settings("first", false) });
    assert!(node.runtime.block_on(search.public_settings(first)).unwrap().is_none());
    until("both changes are listed", || listed() == [second]);
    assert!(!counting.take().reads.contains(&Table::Channels));
    assert!(node.runtime.block_on(search.public_channels(chat::user(9), workspace)).unwrap().is_empty());
}

#[test]
fn listing_rooms_for_a_search_looks_up_no_mentions() {
    let counting = Counting::new(Arc::<SimStore>::default());
    let cluster = Cluster::with_manual_projection(1, || counting.store());
    let node = &cluster.nodes[0];
    let reader = chat::user(2);
    let room = chat::group(node, AUTHOR, vec![reader]);
    chat::post(node, AUTHOR, room, &format!("<@{reader}>"));
    cluster.project();
    // Loading the session reads mentions too.
    node.runtime.block_on(node.node.listed_rooms(reader)).unwrap();
    counting.take();
    assert_eq!(node.runtime.block_on(node.node.listed_rooms(reader)).unwrap().len(), 1);
    assert!(!counting.take().reads.contains(&Table::Mentions));
    assert_eq!(node.runtime.block_on(node.node.rooms(reader)).unwrap().len(), 1);
    assert!(counting.take().reads.contains(&Table::Mentions));
}
