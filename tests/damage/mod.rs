//! A node whose store lacks rows: the features that span rooms keep working, and the CLI repairs the damage.

use std::path::Path;
use std::time::{Duration, Instant};

use loadtest::client::Api;
use loadtest::process::{self, Process};
use loadtest::users;
use schema::record::{ErasureRow, HistoryRow};
use schema::rest::{ErasureRequester, ErasureStage};
use schema::{JobId, RoomId, UserId};
use serde_json::{Value, json};
use store::{Embedded, EmbeddedConfig, Expect, Records, RecordsExt, Write};
use tempfile::TempDir;
use uuid::Uuid;

/// Only ends a test that hangs.
const TIMEOUT: Duration = Duration::from_secs(180);

/// A workspace with two channels, in each of which the author has mentioned the reader three times.
struct Fixture {
    node: Process,
    folder: TempDir,
    author: Api,
    author_id: UserId,
    reader: Api,
    workspace: RoomId,
    /// In the order in which an erasure visits them.
    channels: [RoomId; 2],
}

async fn get(api: &Api, path: &str) -> String {
    api.call::<Value>("GET".parse().unwrap(), path, None).await.unwrap_or_else(|error| panic!("{path}: {error}")).to_string()
}

async fn post(api: &Api, path: &str, body: Value) {
    api.call::<Value>("POST".parse().unwrap(), path, Some(body.to_string().into())).await.unwrap();
}

async fn wait_for(api: &Api, path: &str, condition: impl Fn(&str) -> bool) {
    let started = Instant::now();
    while !condition(&get(api, path).await) {
        assert!(started.elapsed() < TIMEOUT, "{path}: {}", get(api, path).await);
        tokio::time::sleep(Duration::from_millis(250)).await; // poll
    }
}

impl Fixture {
    async fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut keys = process::unbounded_keys();
        keys.extend([("search", "index", "false".to_owned()), ("node", "drain_ms", "1".to_owned())]);
        let node = Process::start(Path::new(env!("CARGO_BIN_EXE_hubbub")), folder.path(), &keys, None).await.unwrap();
        let mut accounts = Vec::new();
        for user in users::sign_up(node.target(), None, "person", 2, &|_| {}).await.unwrap() {
            let tokens = Api::anonymous(node.target()).log_in(&user.name, users::PASSWORD, user.device).await.unwrap();
            let api = Api::signed_in(node.target(), &tokens.access);
            accounts.push((api, user.settings(node.target()).user));
        }
        let (author, author_id) = accounts.pop().unwrap();
        let (reader, reader_id) = accounts.pop().unwrap();
        let [workspace, channels @ ..] = [(); 3].map(|()| RoomId(Uuid::now_v7()));
        post(&reader, "/v1/rooms", json!({ "kind": "workspace", "room": workspace, "settings": { "name": "w" }, "members": [author_id] }))
            .await;
        get(&reader, "/v1/activity").await;
        for (room, name) in channels.iter().zip(["first", "second"]) {
            let settings = json!({ "name": name, "workspace": workspace });
            post(&reader, "/v1/rooms", json!({ "kind": "channel", "room": room, "settings": settings, "members": [author_id] })).await;
            for _ in 0..3 {
                post(&author, &format!("/v1/rooms/{room}/messages"), json!({ "text": format!("needle <@{reader_id}>") })).await;
            }
        }
        wait_for(&reader, "/v1/activity", |body| body.matches("needle").count() == 6).await;
        Self { node, folder, author, author_id, reader, workspace, channels }
    }

    async fn stop(&mut self) -> Embedded {
        self.node.terminate().await.unwrap();
        let settings = EmbeddedConfig { reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() };
        Embedded::open(self.folder.path().join("data/store"), settings).unwrap()
    }

    fn run(&self, arguments: &[&str]) -> String {
        let output = self.node.command(arguments).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    async fn wait_until_erased(&self, room: RoomId) {
        wait_for(&self.reader, &format!("/v1/rooms/{room}/messages"), |body| !body.contains("needle")).await;
    }
}

#[tokio::test]
async fn requests_that_span_rooms_work_until_a_damaged_room_is_repaired() {
    let mut fixture = Fixture::new().await;
    let [damaged, intact] = fixture.channels;
    let store = fixture.stop().await;
    store.put_many(vec![Write::delete(HistoryRow::key_of(damaged, 4), 4)]).await.unwrap();
    store.sync().await.unwrap();
    drop(store);
    fixture.node.restart().await.unwrap();

    for path in ["/v1/inbox", "/v1/rooms", "/v1/search?q=needle", "/v1/activity"] {
        assert!(get(&fixture.reader, path).await.contains(&intact.to_string()), "{path}");
    }
    assert!(fixture.node.metric("hubbub_actors_damaged_reads_total").await.unwrap() > 0.0);
    let archive = fixture.folder.path().join("workspace.zip");
    fixture.run(&["export", &fixture.workspace.to_string(), "--archive", archive.to_str().unwrap()]);
    let archive = String::from_utf8_lossy(&std::fs::read(archive).unwrap()).into_owned();
    assert!(archive.contains("INCOMPLETE.txt") && archive.contains(&format!("rooms/{intact}")));
    post(&fixture.author, "/v1/me/export", json!({})).await;
    wait_for(&fixture.author, "/v1/me/export", |body| body.contains(r#""state":"ready""#)).await;

    let mut erasure = fixture.node.command(&["user", "delete", &fixture.author_id.to_string(), "--yes"]).spawn().unwrap();
    fixture.wait_until_erased(intact).await;
    assert!(fixture.run(&["room", "repair", &damaged.to_string(), "--dry-run"]).contains("nothing was changed"));
    assert!(fixture.reader.page_after(damaged, 0, 10).await.is_err());
    assert_eq!(erasure.try_wait().unwrap(), None, "the receipt waits for the damaged room");

    assert!(fixture.run(&["room", "repair", &damaged.to_string()]).ends_with("repaired\n"));
    fixture.wait_until_erased(damaged).await;
    assert!(erasure.wait().unwrap().success());
}

#[tokio::test]
async fn an_erasure_that_only_its_own_table_records_is_repeated_after_a_resume() {
    let mut fixture = Fixture::new().await;
    let finished = ErasureRow {
        user: fixture.author_id,
        id: JobId(Uuid::now_v7()),
        requested_by: ErasureRequester::Cli,
        requested_at: 1,
        finished_at: Some(2),
        stage: ErasureStage::Done,
        cursor: None,
        messages: 6,
        rooms_left: 3,
        rooms_handed_over: 0,
        erased: Vec::new(),
    };
    fixture.stop().await.store(&finished, Expect::Absent).await.unwrap();
    let report = fixture.run(&["store", "resume"]);
    assert!(report.contains("cannot detect") && !report.contains("lost in room"), "{report}");
    fixture.node.restart().await.unwrap();
    for room in fixture.channels {
        let started = Instant::now();
        while fixture.run(&["export", &room.to_string()]).contains("needle") {
            assert!(started.elapsed() < TIMEOUT, "erased text remains");
            tokio::time::sleep(Duration::from_millis(250)).await; // poll
        }
    }
}
