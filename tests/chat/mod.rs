//! Clients of a real server process converge on the same room state, even if they connect while the room changes.

use std::path::Path;
use std::time::Duration;

use loadtest::client::{Client, Core};
use loadtest::history::{Clock, Recorder};
use loadtest::process::{self, Process};
use loadtest::users;

async fn node(folder: &Path) -> Process {
    let keys = process::unbounded_keys();
    Process::start(Path::new(env!("CARGO_BIN_EXE_hubbub")), folder, &keys, None).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_room_created_while_its_members_connect_reaches_all_of_them() {
    let folder = tempfile::tempdir().unwrap();
    let node = node(folder.path()).await;
    let users = users::sign_up(node.target(), Some(0), "early", 60, &|_| {}).await.unwrap();
    let owner = Client::start(users[0].settings(node.target()), Clock::start(), Recorder::disabled());
    for round in 0..10 {
        let members: Vec<_> =
            users[1..].iter().map(|user| Client::start(user.settings(node.target()), Clock::start(), Recorder::disabled())).collect();
        let (first, later) = members.split_at(30);
        let room = owner.create_group(&format!("round {round}"), first.iter().map(|member| member.user).collect()).await.unwrap();
        for member in later {
            owner.request(room, schema::client::RoomCommand::Invite { user: member.user }).await.unwrap();
        }
        let head = later.len() as u64 + 1;
        let mut missing = Vec::new();
        for (number, member) in members.iter().enumerate() {
            let caught_up = member.wait_until(move |core: &Core| core.last_seq(room) == head);
            if tokio::time::timeout(Duration::from_secs(120), caught_up).await.is_err() {
                let state = member
                    .inspect(move |core| {
                        (core.is_ready(), core.last_seq(room), core.room(room).map(|log| log.head()), core.rooms().count())
                    })
                    .await
                    .unwrap();
                missing.push((number, state));
            }
        }
        assert!(
            missing.is_empty(),
            "round {round}: these members never got all of the room (number, (ready, have, head, rooms)): {missing:?}"
        );
        for member in members {
            member.end().await.unwrap();
        }
    }
    owner.end().await.unwrap();
}
