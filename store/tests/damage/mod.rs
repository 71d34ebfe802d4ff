//! Corrupts or truncates every file at several positions. The store may report an error, but must never return wrong data or panic.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use schema::SlotId;
use schema::record::{Key, Table};
use store::{Append, Appended, Embedded, EmbeddedConfig, Error, Fenced, Journal, Records, Write};
use uuid::Uuid;

const SLOT: SlotId = SlotId(1);
const BLOCKS: u64 = 60;

fn open(folder: &Path) -> Result<Embedded, Error> {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    // Small memtables put some rows in tables and some in fjall's log, and spread the blocks over several files.
    let config =
        EmbeddedConfig { cache_bytes: 8 << 20, memtable_bytes: 1 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() };
    Embedded::open(folder, config)
}

fn block(number: u64) -> Bytes {
    Bytes::from((0..40_000).map(|at: u64| (at * number % 251) as u8).collect::<Vec<_>>())
}

fn row(number: u64) -> Key {
    Key::new(Table::Members, &[b"room"], &[&number.to_be_bytes()])
}

async fn fill(folder: &Path) {
    let store = open(folder).unwrap();
    assert_eq!(store.fence(SLOT, 1 << 16).await.unwrap(), Fenced::Ok { head: 0 });
    for number in 1..=BLOCKS {
        let append = Append { slot: SLOT, epoch: 1 << 16, head: number - 1, batch: Uuid::from_u128(number.into()), block: block(number) };
        assert_eq!(store.append(append).await.unwrap(), Appended::Applied);
        store.put_many(vec![Write { key: row(number), stamp: number, value: Some(block(number)) }]).await.unwrap();
    }
    store.sync().await.unwrap();
}

/// Returns the store's error, or asserts that all data is as written.
async fn read_all(folder: &Path) -> Result<(), Error> {
    let store = open(folder)?;
    let blocks = store.read(SLOT, 1, 500).await?;
    assert_eq!(blocks.len() as u64, BLOCKS);
    for (number, found) in (1..).zip(blocks) {
        assert!(found.number == number && found.block == block(number), "block {number} is not what was written");
        let found = store.get(row(number)).await?.expect("the row is there");
        assert!(found.value == block(number), "row {number} is not what was written");
    }
    Ok(())
}

fn files(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { files(&path, found) } else { found.push(path) }
    }
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let target = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy(&path, &target);
        } else {
            std::fs::write(target, std::fs::read(&path).unwrap()).unwrap();
        }
    }
}

#[tokio::test]
async fn damage_anywhere_is_an_error_or_harmless() {
    let folder = tempfile::tempdir().unwrap();
    let intact = folder.path().join("whole");
    fill(&intact).await;
    read_all(&intact).await.unwrap();
    let mut paths = Vec::new();
    files(&intact, &mut paths);
    paths.sort();
    let mut detected = 0;
    for path in &paths {
        for quarter in 0..=4 {
            let damaged = folder.path().join("hurt");
            copy(&intact, &damaged);
            damage(&damaged.join(path.strip_prefix(&intact).unwrap()), quarter);
            detected += usize::from(read_all(&damaged).await.is_err());
            std::fs::remove_dir_all(&damaged).unwrap();
        }
    }
    assert!(detected > paths.len(), "only {detected} errors were reported for {} files", paths.len());
}

/// Flips a byte or truncates the file, at a quarter of its used length.
fn damage(path: &Path, quarter: usize) {
    let mut bytes = std::fs::read(path).unwrap();
    let used = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    let at = (used * quarter / 4).min(used.saturating_sub(1));
    match bytes.get_mut(at) {
        Some(byte) if quarter.is_multiple_of(2) => *byte ^= 0x55,
        _ => bytes.truncate(at),
    }
    std::fs::write(path, bytes).unwrap();
}
