//! Runs openraft's storage suite on real files.

use openraft::testing::{StoreBuilder, Suite};
use tempfile::TempDir;

use super::super::{Disk, LogStore, StateMachine, StorageError, TypeConfig};
use super::storage;

struct FileStoreBuilder;

impl StoreBuilder<TypeConfig, LogStore, StateMachine, TempDir> for FileStoreBuilder {
    async fn build(&self) -> Result<(TempDir, LogStore, StateMachine), StorageError> {
        let dir = tempfile::tempdir().expect("failed to create a temporary directory");
        let (log, machine) = storage(Disk::open(&dir.path().join("raft.redb")).expect("a new file"));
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
