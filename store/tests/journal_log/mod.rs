//! The embedded store's journal log: recovery, deletion of its files, and data from before it existed. Kills are in `process.rs`.

mod model;
mod reclaim;
mod recovery;
mod repair;

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use schema::SlotId;
use store::{Append, Appended, Embedded, EmbeddedConfig, Fenced, Journal, Records};
use uuid::Uuid;

const SLOT: SlotId = SlotId(5);
const EPOCH: u64 = 1 << 16;
const SMALL: usize = 300;
/// Four such blocks fill a log file.
const LARGE: usize = 20_000;

/// The memtable size is also the size of a log file.
fn config() -> EmbeddedConfig {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    EmbeddedConfig { cache_bytes: 8 << 20, memtable_bytes: 64 << 10, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() }
}

fn open(folder: &Path) -> Embedded {
    Embedded::open(folder, config()).unwrap()
}

fn label(slot: SlotId, number: u64) -> String {
    format!("<{} {number}>", slot.0)
}

fn append(slot: SlotId, epoch: u64, number: u64, bytes: usize) -> Append {
    let mut block = label(slot, number).into_bytes();
    block.resize(bytes, b'.');
    Append { slot, epoch, head: number - 1, batch: Uuid::from_u128(number.into()), block: Bytes::from(block) }
}

/// Writes each block as a group of its own.
async fn fill(store: &Embedded, slot: SlotId, epoch: u64, numbers: RangeInclusive<u64>, bytes: usize) {
    assert_eq!(store.fence(slot, epoch).await.unwrap(), Fenced::Ok { head: numbers.start() - 1 });
    for number in numbers {
        assert_eq!(store.append(append(slot, epoch, number, bytes)).await.unwrap(), Appended::Applied);
    }
}

/// Checks that the slot has exactly these blocks, each with its own content.
async fn assert_blocks(store: &Embedded, slot: SlotId, expected: impl IntoIterator<Item = u64>) {
    let mut numbers: Vec<u64> = Vec::new();
    loop {
        let page = store.read(slot, numbers.last().map_or(1, |last| last + 1), 150).await.unwrap();
        if page.is_empty() {
            return assert_eq!(numbers, expected.into_iter().collect::<Vec<_>>(), "slot {}", slot.0);
        }
        for block in page {
            assert!(block.block.starts_with(label(slot, block.number).as_bytes()), "block {}", block.number);
            numbers.push(block.number);
        }
    }
}

/// Backs the store up, and opens the restored data in `folder`.
async fn restored(store: &Embedded, folder: &Path) -> Embedded {
    let backup = tempfile::tempdir().unwrap();
    store.backup(backup.path()).await.unwrap();
    store::restore(backup.path(), folder).unwrap();
    open(folder)
}

fn log_file(folder: &Path, first_group: u64) -> PathBuf {
    folder.join(format!("journal/{first_group}.blocks"))
}

/// The name and content of each log file, except one that is still empty.
fn log_files(folder: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let paths = std::fs::read_dir(folder.join("journal")).into_iter().flatten().map(|entry| entry.unwrap().path());
    let mut files: Vec<(PathBuf, Vec<u8>)> = paths.map(|path| (path.clone(), std::fs::read(path).unwrap())).collect();
    files.retain(|(_, bytes)| !bytes.is_empty());
    files.sort();
    files
}

fn find(bytes: &[u8], text: &str) -> Option<usize> {
    bytes.windows(text.len()).position(|window| window == text.as_bytes())
}
