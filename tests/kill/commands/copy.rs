//! `store copy` is interrupted while it copies rows and encrypts files.

use std::path::Path;

use store::identity::StoreIdentity;
use store::remote::{Remote, RemoteConfig, Secret};

use super::{DATA_DIR, FILES_DIR, Fixture, KEY};
use crate::support::interrupt::{kill_at, kill_when, seeded_points};
use crate::support::store_process::StoreProcess;

const INCOMPLETE: &str = "holds a copy that is incomplete";
const TO_REMOTE: &[&str] = &["store", "copy", "--to", "remote"];

/// Gives a round its own source, and a `files.dir` that has the source's files.
fn prepare(fixture: &mut Fixture, round: &str) {
    fixture.clone_directory("source", &format!("source-{round}"));
    fixture.clone_directory("source/files", &format!("files-{round}"));
    fixture.set(DATA_DIR, &format!("source-{round}"));
    fixture.set(FILES_DIR, &format!("files-{round}"));
}

/// Serves the destination from `data_dir`, after repeating the copy unless it was complete. Returns whether a node refused it.
async fn finish(fixture: &mut Fixture, round: &str, copy: &[&str], data_dir: &str, is_empty: bool) -> bool {
    fixture.set(DATA_DIR, data_dir);
    let is_refused = !is_empty && !fixture.starts(INCOMPLETE);
    if is_empty || is_refused {
        fixture.set(DATA_DIR, &format!("source-{round}"));
        fixture.succeed(copy);
        fixture.set(DATA_DIR, data_dir);
        fixture.node().start_and_wait();
    }
    fixture.assert_serves_everything().await;
    assert_eq!(fixture.readable(&format!("files-{round}")), [""; 0]);
    is_refused
}

#[tokio::test]
async fn a_killed_copy_into_a_directory_is_not_served_until_it_is_repeated() {
    let mut fixture = Fixture::new(12).await;
    fixture.use_key(1);
    prepare(&mut fixture, "trial");
    let points = seeded_points(&mut fixture.command(&["store", "copy", "--to", "embedded", "--into", &fixture.path("trial")]), 4);
    let mut was_refused = false;
    for (round, point) in points.into_iter().enumerate() {
        let round = round.to_string();
        prepare(&mut fixture, &round);
        let into = format!("into-{round}");
        let path = fixture.path(&into);
        let copy = ["store", "copy", "--to", "embedded", "--into", &path];
        kill_at(&mut fixture.command(&copy), point);
        let is_empty = match fixture.inspect(&into) {
            Some(store) => store.rows(None, 1).await.unwrap().is_empty(),
            None => true,
        };
        was_refused |= finish(&mut fixture, &round, &copy, &into, is_empty).await;
        assert_eq!(fixture.readable(&into), [""; 0]);
    }
    assert!(was_refused);
}

#[tokio::test]
async fn a_killed_copy_into_a_store_process_is_not_served_until_it_is_repeated() {
    let mut fixture = Fixture::new(12).await;
    fixture.use_key(1);
    let next_store = |fixture: &mut Fixture, round: &str| {
        prepare(fixture, round);
        let store = StoreProcess::start(Path::new(&fixture.path(&format!("store-{round}"))));
        fixture.use_store(&store);
        store
    };
    let _trial = next_store(&mut fixture, "trial");
    let mut was_refused = false;
    for (round, point) in seeded_points(&mut fixture.command(TO_REMOTE), 4).into_iter().enumerate() {
        let round = round.to_string();
        let store = next_store(&mut fixture, &round);
        kill_at(&mut fixture.command(TO_REMOTE), point);
        let records = Remote::open(RemoteConfig::new(store.address.to_string(), Secret::read(&store.secret()).unwrap())).await.unwrap();
        let is_empty = StoreIdentity::read(&records).await.unwrap().is_none();
        was_refused |= finish(&mut fixture, &round, TO_REMOTE, &format!("node-{round}"), is_empty).await;
    }
    assert!(was_refused);
}

#[tokio::test]
async fn the_destination_is_marked_before_the_source_is_read() {
    let mut fixture = Fixture::new(1).await;
    prepare(&mut fixture, "early");
    let store = StoreProcess::start(Path::new(&fixture.path("destination")));
    fixture.use_store(&store);
    let lock = fixture.path("source-early/store/lock");
    kill_when(&mut fixture.command(TO_REMOTE), |pid| std::fs::read_to_string(&lock).is_ok_and(|holder| holder.trim() == pid.to_string()));
    fixture.set(DATA_DIR, "node");
    if fixture.starts(INCOMPLETE) {
        fixture.assert_serves_everything().await;
    }
}

#[tokio::test]
async fn a_copy_is_repeated_after_a_kill_during_the_creation_of_its_store() {
    let mut fixture = Fixture::new(1).await;
    let into = fixture.path("into");
    let has_log = |_| ["db", "db.new"].iter().any(|name| Path::new(&format!("{into}/store/{name}/0.jnl")).exists());
    kill_when(&mut fixture.command(&["store", "copy", "--to", "embedded", "--into", &into]), has_log);
    fixture.copy_into("into");
    fixture.set(DATA_DIR, "into");
    fixture.node().start_and_wait();
    fixture.assert_serves_everything().await;
}

#[tokio::test]
async fn files_that_an_abandoned_copy_encrypted_are_not_lost() {
    let mut fixture = Fixture::new(0).await;
    fixture.set(FILES_DIR, "files");
    fixture.post_files(3).await;
    let object = fixture.readable("files").remove(0);
    let intact = std::fs::read(&object).unwrap();
    std::fs::write(&object, [b"!", &intact[1..]].concat()).unwrap();
    fixture.use_key(1);
    fixture.assert_fails(&["store", "copy", "--to", "embedded", "--into", &fixture.path("first")], "cannot be encrypted: 1 in all");
    assert_eq!(fixture.readable("files").len(), 1);

    std::fs::remove_dir_all(fixture.path("first")).unwrap();
    std::fs::write(&object, intact).unwrap();
    fixture.node().remove_env(KEY);
    fixture.post_files(1).await;
    fixture.use_key(2);
    fixture.assert_fails(&["store", "copy", "--to", "embedded", "--into", &fixture.path("second")], "keyring of an unfinished copy");
    fixture.use_key(1);
    fixture.copy_into("second");
    assert!(!Path::new(&fixture.path("source/copy-keyring")).exists());
    fixture.set(DATA_DIR, "second");
    fixture.node().start_and_wait();
    fixture.assert_serves_everything().await;
}

#[tokio::test]
async fn one_repetition_restores_the_rows_that_the_destination_lost_before_the_checkpoint() {
    let mut fixture = Fixture::new(1).await;
    let into = fixture.path("into");
    let copy = ["store", "copy", "--to", "embedded", "--into", &into];
    // A missing file stops the copy after its last row.
    std::fs::rename(fixture.path("source/files"), fixture.path("aside")).unwrap();
    fixture.assert_fails(&copy, "lacks files");
    std::fs::rename(fixture.path("aside"), fixture.path("source/files")).unwrap();
    let (identity, _) = StoreIdentity::read(&fixture.inspect("into").unwrap()).await.unwrap().unwrap();
    std::fs::remove_dir_all(&into).unwrap();
    let emptied = super::open_store(&format!("{into}/store"));
    assert!(identity.write(&emptied, store::Expect::Absent).await.unwrap());
    drop(emptied);

    fixture.succeed(&copy);
    fixture.set(DATA_DIR, "into");
    fixture.node().start_and_wait();
    fixture.assert_serves_everything().await;
}
