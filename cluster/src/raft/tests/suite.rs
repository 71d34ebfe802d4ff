//! Runs openraft's storage suite on real files.

use openraft::storage::RaftLogStorageExt;
use openraft::testing::{StoreBuilder, Suite, blank_ent};
use tempfile::TempDir;

use super::super::{Disk, LogStore, StateMachine, StorageError, TypeConfig};
use super::storage;

struct FileStoreBuilder;

impl StoreBuilder<TypeConfig, LogStore, StateMachine, TempDir> for FileStoreBuilder {
    async fn build(&self) -> Result<(TempDir, LogStore, StateMachine), StorageError> {
        let dir = tempfile::tempdir().expect("failed to create a temporary directory");
        let (mut log, machine) = storage(Disk::open(&dir.path().join("raft.redb")).expect("a new file"));
        log.refuses_gaps = false;
        Ok((dir, log, machine))
    }
}

#[test]
fn storage_passes_the_openraft_suite() {
    Suite::test_all(FileStoreBuilder).expect("the suite passes");
}

#[test]
fn second_open_of_the_same_file_fails() {
    let dir = tempfile::tempdir().expect("failed to create a temporary directory");
    let path = dir.path().join("raft.redb");
    let _first = Disk::open(&path).expect("a new file");
    let error = Disk::open(&path).expect_err("the file should be locked");
    assert!(error.to_string().contains("cannot open the Raft log"), "{error}");
}

#[test]
fn partially_created_file_is_recreated() {
    let dir = tempfile::tempdir().expect("failed to create a temporary directory");
    std::fs::write(dir.path().join("raft.new"), [0; 4096]).expect("written");
    let (_disk, stored) = Disk::open(&dir.path().join("raft.redb")).expect("a new file");
    assert!(stored.identity.is_none() && !dir.path().join("raft.new").exists());
}

#[tokio::test]
async fn a_gap_is_refused_with_the_remedy() {
    let (mut log, _machine) = storage(Disk::open_on(redb::backends::InMemoryBackend::new()).expect("a new file"));
    let entry = |index: u64| blank_ent::<TypeConfig>(1, 1, index);
    log.blocking_append([entry(0), entry(1)]).await.expect("there is no gap");
    let refused = log.blocking_append([entry(5)]).await.expect_err("there is a gap").to_string();
    assert!(refused.contains("entries 2 to 4 are missing") && refused.contains("hubbub cluster remove"), "{refused}");
    log.verify().expect("the entry was not stored");

    log.refuses_gaps = false;
    log.blocking_append([entry(5)]).await.expect("gaps are accepted");
    assert!(log.verify().expect_err("there is a gap").to_string().contains("hubbub cluster remove"));
}
