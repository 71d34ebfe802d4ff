//! The cached view of a room is as current as a stored one.

use schema::RoomSettings;
use schema::client::RoomCommand;
use schema::record::Table;

use crate::chat::{self, user};
use crate::counting::Counting;
use crate::fixture::Cluster;

#[test]
fn a_cached_view_follows_events_in_the_tail_and_in_history() {
    let folder = tempfile::tempdir().unwrap();
    let counting = Counting::new(crate::embedded(&folder));
    let cluster = Cluster::with_manual_projection(1, || counting.store());
    let (node, users) = (&cluster.nodes[0], [user(2), user(3)]);
    let room = chat::group(node, user(1), users.to_vec());
    let state = || {
        let view = node.runtime.block_on(node.host.room(room)).unwrap().unwrap();
        (view.head, view.settings.name.clone(), node.runtime.block_on(node.host.are_members(room, &users)).unwrap())
    };
    cluster.project();
    assert_eq!(state(), (1, String::new(), vec![true, true]));
    counting.take();
    state();
    assert_eq!(counting.take().reads, Vec::<Table>::new());

    for (index, name) in ["in the tail", "in history"].into_iter().enumerate() {
        chat::submit(node, user(1), room, RoomCommand::Kick { user: users[index] });
        let settings = RoomSettings { name: name.into(), ..RoomSettings::default() };
        let head = chat::submit(node, user(1), room, RoomCommand::Settings { settings });
        if index == 1 {
            cluster.project();
        }
        assert_eq!(state(), (head, name.into(), vec![false, index == 0]));
    }
}
