//! A restore into a keyspace can be killed at any moment.

use std::path::Path;

use loadtest::cluster::Database;
use loadtest::process::{self, Process};
use loadtest::users;

use super::{BINARY, connect};
use crate::support::interrupted_restore::{assert_survives_kills, succeed};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_restore_into_a_keyspace_is_not_served_until_it_is_repeated() {
    let points = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL names a database, like 127.0.0.1:9042");
    let database = Database { contact_points: points.split(',').map(str::to_owned).collect(), processes: Vec::new() };
    let folder = tempfile::tempdir().unwrap();
    let backup = folder.path().join("backup");
    let node = Process::start(Path::new(BINARY), &folder.path().join("node"), &process::unbounded_keys(), None).await.unwrap();
    let users = users::sign_up(node.target(), None, "person", 1, &|_| {}).await.unwrap();
    let author = connect(node.target(), &users[0]).await;
    let room = author.create_group("a room", Vec::new()).await.unwrap();
    for text in (0..200).map(|number| format!("message {number}")).chain(["last".to_owned()]) {
        author.post(room, text).await.unwrap().unwrap();
    }
    tokio::task::block_in_place(|| {
        succeed(node.command(&["backup", backup.to_str().unwrap()]));
        assert_survives_kills(&backup, &room.to_string(), |_| {
            let keyspace = database.create_keyspace(Path::new(BINARY)).unwrap();
            ((), database.environment(&keyspace).to_vec())
        });
    });
}
