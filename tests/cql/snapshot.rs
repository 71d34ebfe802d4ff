//! `store resume` accepts a real `nodetool snapshot` that was taken under load. `CASSANDRA_NODE_DIR` is the directory of the only node of
//! `cargo xtask cassandra --quick-tables`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use loadtest::client::{Api, Client};
use loadtest::cluster::Database;
use loadtest::process::{self, Process};
use loadtest::users::{self, TestUser};
use schema::client::RoomCommand;
use schema::{Event, EventBody, RoomId};
use scylla::client::session_builder::SessionBuilder;
use serde_json::Value;
use store::recovery::LostEvents;
use uuid::Uuid;

use super::{BINARY, connect};

const ROOMS: usize = 4;
/// For each restore, the tables that come from an earlier snapshot.
const OLDER_TABLES: [&[&str]; 3] =
    [&[], &["journal", "members", "annotations", "room_heads"], &["journal_segments", "watermarks", "room_list"]];

fn succeed(command: &mut Command) -> Vec<u8> {
    let output = tokio::task::block_in_place(|| command.output()).unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    output.stdout
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect()
}

/// The content of a snapshot's data files, whose names change with an import.
fn sstables(snapshot: &Path) -> BTreeSet<Vec<u8>> {
    let files = entries(snapshot).into_iter().filter(|file| file.to_string_lossy().ends_with("-Data.db"));
    files.map(|file| std::fs::read(file).unwrap()).collect()
}

struct Keyspace {
    address: String,
    name: String,
    node_dir: PathBuf,
}

impl Keyspace {
    fn nodetool(&self, arguments: &[&str]) {
        succeed(Command::new(self.node_dir.join("java")).current_dir(&self.node_dir).arg("@nodetool.args").args(arguments));
    }

    /// Leaves the tables alone that are as in their snapshot already, because each import starts a JVM.
    async fn restore(&self, older_tables: &[&str]) {
        let current = Uuid::now_v7().to_string();
        self.nodetool(&["snapshot", "--tag", &current, &self.name]);
        let session = SessionBuilder::new().known_node(&self.address).build().await.unwrap();
        for folder in entries(&self.node_dir.join("data").join(&self.name)) {
            let (table, _) = folder.file_name().unwrap().to_str().unwrap().rsplit_once('-').unwrap();
            let snapshots = folder.join("snapshots");
            let snapshot = snapshots.join(if older_tables.contains(&table) { "earlier" } else { "later" });
            let wanted = sstables(&snapshot);
            if wanted == sstables(&snapshots.join(&current)) {
                continue;
            }
            session.query_unpaged(format!("TRUNCATE {}.{table}", self.name), ()).await.unwrap();
            if !wanted.is_empty() {
                self.nodetool(&["import", "--copy-data", &self.name, table, snapshot.to_str().unwrap()]);
            }
        }
    }
}

/// Each message's text is its seq.
async fn post_until_stopped(client: Client, room: RoomId, acked: Arc<AtomicU64>, should_stop: Arc<AtomicBool>) {
    while !should_stop.load(Ordering::Acquire) {
        let seq = acked.load(Ordering::Acquire) + 1;
        assert_eq!(client.post(room, seq.to_string()).await.unwrap(), Some(seq));
        acked.store(seq, Ordering::Release);
    }
    client.end().await.unwrap();
}

async fn sign_in(node: &Process, user: &TestUser) -> Api {
    let tokens = Api::anonymous(node.target()).log_in(&user.name, users::PASSWORD, user.device).await.unwrap();
    Api::signed_in(node.target(), &tokens.access)
}

async fn history(api: &Api, room: RoomId) -> Vec<Event> {
    let mut events = Vec::new();
    loop {
        let page = api.page_after(room, events.len() as u64, 100).await.unwrap();
        events.extend(page.events);
        if page.to >= page.head {
            return events;
        }
    }
}

/// Waits until history has all events of the rooms up to these seqs.
async fn wait_for_projection(node: &Process, heads: &[(RoomId, u64)], keyspace: &Keyspace) {
    let session = SessionBuilder::new().known_node(&keyspace.address).build().await.unwrap();
    let query = format!("SELECT value FROM {}.history WHERE partition_key = ? AND sort_key = ?", keyspace.name);
    let started = std::time::Instant::now();
    for (room, seq) in heads {
        let key = schema::record::HistoryRow::key_of(*room, *seq);
        while session.query_unpaged(&*query, (&key.partition, &key.sort)).await.unwrap().into_rows_result().unwrap().rows_num() == 0 {
            assert!(started.elapsed() < super::GAUGE_TIMEOUT, "{}", node.log_tail());
            tokio::time::sleep(std::time::Duration::from_millis(100)).await; // poll
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_under_load_resumes_with_all_earlier_messages() {
    let address = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL is set");
    let node_dir = std::env::var("CASSANDRA_NODE_DIR").expect("CASSANDRA_NODE_DIR is set").into();
    let mut keys = Database { contact_points: vec![address.clone()], ..Database::default() }.prepare(Path::new(BINARY)).unwrap();
    let name = keys.iter().find(|(_, key, _)| *key == "keyspace").unwrap().2.replace('"', "");
    let keyspace = Keyspace { address, name, node_dir };
    keys.extend(process::unbounded_keys());
    keys.push(("store", "segment_blocks", "16".to_owned()));
    // Every start and every resume fences each slot. Only a node that listens for peers can choose their number.
    keys.push(("cluster", "listen", format!("\"{}\"", process::free_address().unwrap())));
    keys.push(("cluster", "slots", "16".to_owned()));
    let folder = tempfile::tempdir().unwrap();
    let mut node = Process::start(Path::new(BINARY), folder.path(), &keys, None).await.unwrap();
    let users = users::sign_up(node.target(), None, "person", 2, &|_| {}).await.unwrap();
    let removed = users[1].settings(node.target()).user;
    let owner = connect(node.target(), &users[0]).await;
    let moderated = owner.create_group("moderated", vec![removed]).await.unwrap();
    owner.post(moderated, "secret").await.unwrap();
    owner.request(moderated, RoomCommand::Edit { target: 2, text: "secret edit".into() }).await.unwrap();

    let should_stop = Arc::<AtomicBool>::default();
    let mut posters = Vec::new();
    for _ in 0..ROOMS {
        let client = connect(node.target(), &users[0]).await;
        let room = client.create_group("busy", Vec::new()).await.unwrap();
        let acked = Arc::new(AtomicU64::new(1));
        posters.push((room, acked.clone(), tokio::spawn(post_until_stopped(client, room, acked, should_stop.clone()))));
    }
    let acked = || posters.iter().map(|(room, acked, _)| (*room, acked.load(Ordering::Acquire))).collect::<Vec<_>>();
    wait_for_projection(&node, &[(moderated, 3)], &keyspace).await;
    keyspace.nodetool(&["snapshot", "--tag", "earlier", &keyspace.name]);
    owner.request(moderated, RoomCommand::Delete { target: 2, reason: None }).await.unwrap();
    owner.request(moderated, RoomCommand::Kick { user: removed }).await.unwrap();
    let before = acked();
    wait_for_projection(&node, &[&before[..], &[(moderated, 5)]].concat(), &keyspace).await;
    let at_start = acked();
    keyspace.nodetool(&["snapshot", "--tag", "later", &keyspace.name]);
    assert!(acked() > at_start, "posts succeed during the snapshot");
    should_stop.store(true, Ordering::Release);
    for (.., task) in posters {
        task.await.unwrap();
    }
    owner.end().await.unwrap();

    for older_tables in OLDER_TABLES {
        node.kill().unwrap();
        keyspace.restore(older_tables).await;
        let report: Value = serde_json::from_slice(&succeed(&mut node.command(&["--json", "store", "resume"]))).unwrap();
        let lost: Vec<LostEvents> = serde_json::from_value(report["lost_events"].clone()).unwrap();
        println!("older: {older_tables:?}; acknowledged: {at_start:?}; lost: {lost:?}");
        node.restart().await.unwrap();
        assert!(sign_in(&node, &users[1]).await.page_after(moderated, 0, 10).await.is_err(), "a removed member is back");
        let api = sign_in(&node, &users[0]).await;
        assert!(!format!("{:?}", api.page_after(moderated, 0, 10).await.unwrap()).contains("secret"), "deleted text is back");
        for &(room, projected) in &before {
            let events = history(&api, room).await;
            assert!(events.len() as u64 >= projected);
            for Event { seq, body, .. } in &events[1..] {
                let is_listed = lost.iter().any(|lost| lost.room == room && (lost.first..=lost.last).contains(seq));
                let is_kept = matches!(body, EventBody::Message(message) if message.text == seq.to_string());
                assert!(is_kept || (is_listed && *seq > projected), "seq {seq} is {body:?}");
            }
            let path = format!("/v1/rooms/{room}/messages");
            let posted: Value = api.call("POST".parse().unwrap(), &path, Some(r#"{"text":"after"}"#.into())).await.unwrap();
            assert_eq!(posted["seq"], events.len() + 1);
        }
    }
}
