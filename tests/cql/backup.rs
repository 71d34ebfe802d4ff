//! A backup is consistent even while the database takes writes.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use loadtest::client::Client;
use schema::RoomId;

use super::{BINARY, connect, start_node, users};

const POSTERS: u32 = 4;
const POSTS_BEFORE_BACKUP: usize = 100;

/// Posts consecutive numbers to its own room, each after the previous one is acknowledged.
struct Poster {
    room: RoomId,
    acked: Arc<AtomicUsize>,
    task: tokio::task::JoinHandle<()>,
}

impl Poster {
    async fn start(client: Client, should_stop: Arc<AtomicBool>) -> Self {
        let (room, acked) = (client.create_group("a room", Vec::new()).await.unwrap(), Arc::<AtomicUsize>::default());
        let count = acked.clone();
        let text = move |number: usize| format!("{number}");
        for number in 0..POSTS_BEFORE_BACKUP {
            client.post(room, text(number)).await.unwrap().unwrap();
        }
        count.store(POSTS_BEFORE_BACKUP, Ordering::Release);
        let task = tokio::spawn(async move {
            while !should_stop.load(Ordering::Acquire) {
                client.post(room, text(count.load(Ordering::Acquire))).await.unwrap().unwrap();
                count.fetch_add(1, Ordering::AcqRel);
            }
        });
        Self { room, acked, task }
    }
}

/// Runs a command on a data directory that no node is using.
fn run_offline(data: &Path, arguments: &[&str]) -> String {
    let output = Command::new(BINARY).args(arguments).env("HUBBUB_NODE_DATA_DIR", data).output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_under_load_has_all_earlier_messages_without_gaps() {
    let folder = tempfile::tempdir().unwrap();
    let node = start_node(&folder.path().join("node"), &[]).await;
    let should_stop = Arc::<AtomicBool>::default();
    let mut posters = Vec::new();
    for user in users::sign_up(node.target(), None, "person", POSTERS, &|_| {}).await.unwrap() {
        posters.push(Poster::start(connect(node.target(), &user).await, should_stop.clone()).await);
    }
    let before: Vec<usize> = posters.iter().map(|poster| poster.acked.load(Ordering::Acquire)).collect();
    let copy = folder.path().join("copy");
    let mut backup = node.command(&["backup", copy.to_str().unwrap()]);
    let output = tokio::task::spawn_blocking(move || backup.output().unwrap()).await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    should_stop.store(true, Ordering::Release);
    let restored = folder.path().join("restored");
    run_offline(&restored, &["restore", copy.to_str().unwrap()]);
    for (poster, before) in posters.into_iter().zip(before) {
        poster.task.await.unwrap();
        let lines = run_offline(&restored, &["export", &poster.room.to_string()]);
        let texts: Vec<String> =
            lines.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap()["text"].to_string()).collect();
        let expected: Vec<String> = (0..texts.len()).map(|number| format!("\"{number}\"")).collect();
        assert_eq!(texts, expected);
        assert!(texts.len() >= before, "{} of {before}", texts.len());
    }
}
