//! The embedded store's on-disk formats: checksummed rows, fjall's log, the journal log and backups.

use std::path::Path;

use bytes::Bytes;
use schema::SlotId;
use schema::record::{Key, Table};
use store::embedded::decoders;
use store::{Append, Embedded, EmbeddedConfig, Error, Journal, Records, Write};
use uuid::Uuid;

use super::super::mutate::InputFormat;
use super::{Target, assert_readable, folder};

pub const STORE_ROW: Target = Target { name: "store_row", format: InputFormat::Bytes, seeds: row_seeds, feed: row };
pub const STORE_LOG: Target = Target { name: "store_log", format: InputFormat::Bytes, seeds: log_seeds, feed: log };
pub const JOURNAL_LOG: Target = Target { name: "journal_log", format: InputFormat::Bytes, seeds: journal_log_seeds, feed: journal_log };
pub const BACKUP: Target = Target { name: "backup", format: InputFormat::Bytes, seeds: backup_seeds, feed: backup };

/// Builds a small data set, and returns its files with this extension and the parts of its backup.
fn data(extension: &str) -> (Vec<Vec<u8>>, Vec<Vec<u8>>) {
    let folder = folder();
    let config =
        EmbeddedConfig { cache_bytes: 8 << 20, memtable_bytes: 1 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() };
    let store = Embedded::open(folder.path().join("data"), config).expect("a data set");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let backup = folder.path().join("backup");
    runtime.block_on(async {
        store.fence(SlotId(1), 1 << 16).await.expect("fenced");
        for number in 1..=3u64 {
            let block = Bytes::from(vec![number as u8; 40]);
            let batch = Uuid::from_u128(number.into());
            store
                .append(Append { slot: SlotId(1), epoch: 1 << 16, head: number - 1, batch, block: block.clone() })
                .await
                .expect("appended");
            let key = Key::new(Table::Members, &[b"room"], &[&number.to_be_bytes()]);
            store.put_many(vec![Write { key, stamp: number, value: Some(block) }]).await.expect("put");
        }
        store.sync().await.expect("synced");
        store.backup(&backup).await.expect("a backup");
    });
    drop(store);
    let mut logs = Vec::new();
    collect(&folder.path().join("data"), extension, &mut logs);
    let parts = ["journal", "records"].map(|name| std::fs::read(backup.join(name)).expect("a part of the backup"));
    (logs, parts.to_vec())
}

fn collect(folder: &Path, wanted: &str, logs: &mut Vec<Vec<u8>>) {
    for entry in std::fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            collect(&path, wanted, logs);
        } else if path.extension().is_some_and(|extension| extension == wanted) {
            let mut bytes = std::fs::read(path).expect("a log file");
            // Log files are preallocated, so most of the trailing zeros are dropped.
            let end = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |at| at + 1);
            bytes.truncate(end + 64);
            logs.push(bytes);
        }
    }
}

/// Each seed is the key's length, the key, and the value without its checksum.
fn row_seeds() -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    for part in data("").1 {
        let mut rest = &part[..];
        while let Some((lengths, after)) = rest.split_at_checked(8) {
            let length = |at: usize| u32::from_be_bytes(lengths[at..at + 4].try_into().expect("four bytes")) as usize;
            let (key, value) = (length(0), length(4));
            let Some((row, more)) = after.split_at_checked(key.saturating_add(value)) else { break };
            seeds.push([&[key as u8], &row[..key], &row[key + 4..]].concat());
            rest = more;
        }
    }
    seeds
}

fn assert_readable_error(result: Result<(), Error>) {
    if let Err(error) = result {
        assert_readable(&error.to_string());
    }
}

/// Decodes the row as it is, where the checksum fails, and with a valid checksum, as if it was corrupted before being written.
fn row(input: &[u8]) {
    let Some((length, rest)) = input.split_first() else { return };
    let (key, value) = rest.split_at(usize::from(*length).min(rest.len()));
    assert_readable_error(decoders::row(key, value));
    assert_readable_error(decoders::row(key, &decoders::with_checksum(key, value)));
}

fn log_seeds() -> Vec<Vec<u8>> {
    data("jnl").0
}

/// With or without acknowledged commit groups, the log is either rejected with a readable error, or repaired so that it opens again.
fn log(input: &[u8]) {
    let folder = folder();
    std::fs::write(folder.path().join("0.jnl"), input).expect("the log is written");
    for acknowledged in [0, 2] {
        let result = decoders::log(folder.path(), acknowledged);
        if result.is_ok() {
            assert_eq!(decoders::log(folder.path(), acknowledged), Ok(()), "a repaired log is valid");
        }
        assert_readable_error(result);
    }
}

fn journal_log_seeds() -> Vec<Vec<u8>> {
    data("blocks").0
}

/// The file is either rejected and unchanged, or cut back to a start that yields the same blocks again.
fn journal_log(input: &[u8]) {
    let folder = folder();
    let file = folder.path().join("journal/1.blocks");
    std::fs::create_dir(folder.path().join("journal")).expect("the directory is created");
    for acknowledged in [0, 2] {
        std::fs::write(&file, input).expect("the log is written");
        let result = decoders::journal_log(folder.path(), acknowledged);
        let remaining = std::fs::read(&file).unwrap_or_default();
        match result {
            Ok(blocks) => {
                assert!(blocks >= acknowledged && input.starts_with(&remaining));
                assert_eq!(decoders::journal_log(folder.path(), acknowledged), Ok(blocks), "a repaired log is valid");
            }
            Err(error) => {
                assert!(remaining == input, "a rejected log was changed");
                assert_readable(&error.to_string());
            }
        }
    }
}

fn backup_seeds() -> Vec<Vec<u8>> {
    data("").1
}

/// Only a completely written backup is read to its end.
fn backup(input: &[u8]) {
    let folder = folder();
    let file = folder.path().join("records");
    std::fs::write(&file, input).expect("the part is written");
    match decoders::backup_part(&file) {
        Ok(rows) => assert!(rows * 8 <= input.len() as u64),
        Err(error) => {
            let text = error.to_string();
            assert_readable(&text);
            assert!(!text.contains("os error"), "{text}");
        }
    }
}
