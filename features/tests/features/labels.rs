//! The names and room data of an inbox page cost no read until they change.

use features::inbox::{ExternalIds, participants, stored_room_data};
use features::server_api::AppData;
use schema::record::User;
use serde_json::json;
use store::{Expect, RecordsExt};

use crate::chat::{self, user};
use crate::counting::Counting;
use crate::fixture::Cluster;

#[test]
fn names_and_room_data_are_read_again_only_after_a_change() {
    let folder = tempfile::tempdir().unwrap();
    let counting = Counting::new(crate::embedded(&folder));
    let cluster = Cluster::with_manual_projection(1, || counting.store());
    let node = &cluster.nodes[0];
    let (host, room) = (&node.host, chat::direct(node, user(1), user(2)));
    cluster.project();
    node.runtime.block_on(async {
        let labels = async || {
            let users = participants(host, [user(1), user(2)].into(), ExternalIds::All, "").await.unwrap();
            (users[&user(2)].display.clone(), stored_room_data(host, &[room]).await.unwrap().remove(0).custom)
        };
        assert_eq!(labels().await, ("User".into(), None));
        counting.take();
        labels().await;
        assert_eq!(counting.take().reads, []);

        let renamed = User { id: user(2), name: "bea".into(), display: "Bea".into(), admin: false, created_at: 0, last_seen: None };
        host.records().store(&renamed, Expect::Any).await.unwrap();
        features::people::changes::publish(host, user(2));
        let custom = || serde_json::from_value(json!({ "state": "open" })).unwrap();
        AppData::new(host.clone()).set_room(room, custom()).await.unwrap();
        assert_eq!(labels().await, ("Bea".into(), Some(custom())));
    });
}
