//! A scrub removes deleted data from the embedded store's files, and a scan finds it until then. Kills are in `process.rs`.

mod removal;
mod scan;
mod schedule;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bytes::Bytes;
use schema::SlotId;
use schema::record::{Key, Table};
use store::embedded::{Matches, scan_words};
use store::encryption::keyring::MasterKey;
use store::{Append, Appended, Embedded, EmbeddedConfig, Journal, Records, Write};
use uuid::Uuid;

const SLOT: SlotId = SlotId(3);
const EPOCH: u64 = 1 << 16;

fn config() -> EmbeddedConfig {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() }
}

fn open(folder: &Path) -> Embedded {
    Embedded::open(folder, config()).unwrap()
}

fn message(number: u64) -> Key {
    Key::new(Table::History, &[b"room"], &[&number.to_be_bytes()])
}

fn username(name: &str) -> Key {
    Key::new(Table::Usernames, &[b"na"], &[name.as_bytes()])
}

/// `None` deletes.
async fn write(store: &impl Records, key: Key, stamp: u64, text: Option<&str>) {
    store.put_many(vec![Write { key, stamp, value: text.map(|text| Bytes::from(text.to_owned())) }]).await.unwrap();
}

async fn append(store: &impl Journal, head: u64, text: &str) {
    let append = Append { slot: SLOT, epoch: EPOCH, head, batch: Uuid::from_u128(head.into()), block: text.to_owned().into() };
    assert_eq!(store.append(append).await.unwrap(), Appended::Applied);
}

async fn scan<const N: usize>(store: &Embedded, words: [&str; N], master: Option<&MasterKey>) -> [Matches; N] {
    let backup = tempfile::tempdir().unwrap();
    store.backup(backup.path()).await.unwrap();
    scan_words(&words.map(String::from), backup.path(), Some(store.folder()), master).unwrap().try_into().unwrap()
}

async fn is_on_disk<const N: usize>(store: &Embedded, words: [&str; N]) -> [bool; N] {
    scan(store, words, None).await.map(|found| found.store_files.unwrap().plain > 0)
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// Independent of the scanner. It cannot see into compressed blocks.
fn grep(folder: &Path, word: &str) -> bool {
    let status = std::process::Command::new("grep").env("LC_ALL", "C").args(["-rqaF", word]).arg(folder).status().unwrap();
    status.success()
}

fn wait_until(what: &str, is_done: impl Fn() -> bool) {
    let started = Instant::now();
    while !is_done() {
        assert!(started.elapsed() < Duration::from_secs(120), "timed out waiting until {what}");
        std::thread::sleep(Duration::from_millis(2)); // poll
    }
}
