//! The names of the search cursors, which nodes of different releases share.

use std::sync::Arc;
use std::time::Duration;

use cluster::Kind;
use features::search::{Search, index_dir};
use schema::record::FeedCursor;
use store::{RecordsExt, SimStore};

use crate::fixture::{Cluster, store, until};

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
