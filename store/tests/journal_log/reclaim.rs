//! Where blocks are written, and when log files go away.

use std::io::Read;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use schema::limits::SEGMENT_BLOCKS_MAX;

use super::*;

#[tokio::test]
async fn appends_write_only_the_log_and_count_as_disk_usage() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    store.fence(SLOT, EPOCH).await.unwrap();
    let tables_log = || {
        let mut start = Vec::new();
        std::fs::File::open(folder.path().join("db/0.jnl")).unwrap().take(4096).read_to_end(&mut start).unwrap();
        start
    };
    let (before, bytes_before) = (tables_log(), store.disk_bytes().unwrap());
    fill(&store, SLOT, EPOCH, 1..=6, LARGE).await;
    assert!(tables_log() == before);
    let log_bytes: usize = log_files(folder.path()).iter().map(|(_, bytes)| bytes.len()).sum();
    assert!(log_bytes > 6 * LARGE);
    assert_eq!(store.disk_bytes().unwrap() - bytes_before, log_bytes as u64);
}

#[tokio::test]
async fn a_file_is_deleted_once_all_of_its_blocks_are_trimmed() {
    const END: u64 = SEGMENT_BLOCKS_MAX;
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    fill(&store, SLOT, EPOCH, 1..=END + 1, SMALL).await;
    store.trim(SLOT, END - 1).await.unwrap();
    assert_eq!(log_files(folder.path()).len(), 3);
    store.trim(SLOT, END).await.unwrap();
    assert_eq!(log_files(folder.path()).len(), 1);
    drop(store);

    // A power cut may bring a deleted file back.
    std::fs::write(log_file(folder.path(), 1), "released").unwrap();
    assert_blocks(&open(folder.path()), SLOT, [END + 1]).await;
    assert_eq!(log_files(folder.path()).len(), 1);
}

#[tokio::test]
async fn blocks_that_are_never_trimmed_move_to_the_tables() {
    const HEAD: u64 = 160;
    let (folder, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let store = open(folder.path());
    fill(&store, SlotId(6), EPOCH, 1..=1, SMALL).await;
    fill(&store, SLOT, EPOCH, 1..=HEAD, LARGE).await;
    store.sync().await.unwrap();
    assert_eq!(std::fs::read_dir(folder.path().join("journal")).unwrap().count(), 32);
    assert_blocks(&store, SLOT, 1..=HEAD).await;
    drop(store);

    let store = open(folder.path());
    for store in [restored(&store, copy.path()).await, store] {
        fill(&store, SlotId(6), EPOCH, 2..=2, SMALL).await;
        assert_blocks(&store, SlotId(6), 1..=2).await;
        assert_blocks(&store, SLOT, 1..=HEAD).await;
    }
}

#[tokio::test]
async fn the_log_is_backed_up_from_a_full_disk() {
    let (folder, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let free = Arc::new(AtomicU64::new(1 << 40));
    let (reported, data) = (free.clone(), folder.path().to_owned());
    let free_bytes = Box::new(move |path: &Path| Ok(if path == data { reported.load(Ordering::Relaxed) } else { 1 << 40 }));
    let config = EmbeddedConfig { reserve_bytes: 1 << 20, disk_interval: Duration::ZERO, free_bytes, ..config() };
    let store = Embedded::open(folder.path(), config).unwrap();
    fill(&store, SLOT, EPOCH, 1..=6, LARGE).await;
    free.store(0, Ordering::Relaxed);
    assert!(store.append(append(SLOT, EPOCH, 7, SMALL)).await.is_err());
    assert_blocks(&restored(&store, copy.path()).await, SLOT, 1..=6).await;
}
