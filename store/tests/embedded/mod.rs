//! How the embedded store handles corruption, a second process and a full disk. Kills and failing disks are in `process.rs`.

mod formats;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use schema::SlotId;
use schema::record::{Key, Record, Table, Watermark};
use store::{Append, Appended, Embedded, EmbeddedConfig, Error, Expect, Fenced, Journal, Put, Range, Records, RecordsExt, Write};
use uuid::Uuid;

const SLOT: SlotId = SlotId(9);
const EPOCH: u64 = 1 << 16;

fn config() -> EmbeddedConfig {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() }
}

fn open(folder: &Path) -> Result<Embedded, Error> {
    Embedded::open(folder, config())
}

fn block(number: u64) -> Bytes {
    Bytes::from(format!("block {number} ").repeat(100))
}

fn append(head: u64) -> Append {
    Append { slot: SLOT, epoch: EPOCH, head, batch: Uuid::from_u128(u128::from(head) + 1), block: block(head + 1) }
}

async fn fill(store: &Embedded, blocks: u64) {
    assert_eq!(store.fence(SLOT, EPOCH).await.unwrap(), Fenced::Ok { head: 0 });
    for head in 0..blocks {
        assert_eq!(store.append(append(head)).await.unwrap(), Appended::Applied);
    }
}

/// Creates a store whose blocks are in the tables, as they are after a restore.
async fn fill_tables(folder: &Path, blocks: u64) {
    let (source, backup) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let store = open(source.path()).unwrap();
    fill(&store, blocks).await;
    store.backup(backup.path()).await.unwrap();
    store::restore(backup.path(), folder).unwrap();
}

fn user() -> Key {
    Key::new(Table::Usernames, &[b"ad"], &[b"ada"])
}

/// Opens the database directly, to corrupt it as a bad disk would.
fn tamper(folder: &Path, keyspace: &str, change: impl FnOnce(&fjall::Keyspace)) {
    let db = fjall::Database::builder(folder.join("db")).open().unwrap();
    let keyspace = db.keyspace(keyspace, fjall::KeyspaceCreateOptions::default).unwrap();
    change(&keyspace);
    db.persist(fjall::PersistMode::SyncAll).unwrap();
}

fn flip_last_byte(keyspace: &fjall::Keyspace, key: &[u8]) {
    let mut value = keyspace.get(key).unwrap().expect("the row is there").to_vec();
    *value.last_mut().unwrap() ^= 1;
    keyspace.insert(key, value).unwrap();
}

fn block_key(number: u64) -> Vec<u8> {
    [&[3][..], &SLOT.0.to_be_bytes(), &number.to_be_bytes()].concat()
}

#[tokio::test]
async fn the_first_row_of_each_table_is_read_at_once_and_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let key = |table: Table| Key::new(table, &[b"partition"], &[b"sort"]);
    let mut store = open(folder.path()).unwrap();
    // Adjacent and distant tables, in every write mode. The empty ones between them must not hide the later ones.
    let tables = [Table::Usernames, Table::Users, Table::Members, Table::Markers, Table::NotifyWatchers];
    for (written, table) in tables.into_iter().enumerate() {
        assert!(store.get(key(table)).await.unwrap().is_none());
        let value = Bytes::from_static(b"value");
        match table {
            Table::Usernames | Table::Users => _ = store.put(key(table), value, Expect::Absent).await.unwrap(),
            Table::Markers => store.put_max(key(table), value, 1).await.unwrap(),
            _ => store.put_many(vec![Write { key: key(table), stamp: 1, value: Some(value) }]).await.unwrap(),
        }
        assert!(store.get(key(table)).await.unwrap().is_some(), "{table:?}");
        drop(store);
        store = open(folder.path()).unwrap();
        for (index, table) in tables.into_iter().enumerate() {
            let rows = store.scan(Range::all(key(table), 10)).await.unwrap();
            assert_eq!(rows.len(), usize::from(index <= written), "{table:?}");
        }
    }
}

#[test]
fn a_second_open_fails_and_names_the_lock_holder() {
    let folder = tempfile::tempdir().unwrap();
    let _store = open(folder.path()).unwrap();
    let Err(Error::Unusable(message)) = open(folder.path()) else { panic!("the store opened twice") };
    assert!(message.contains(&format!("in use by process {}; stop that process", std::process::id())), "{message}");
}

#[tokio::test]
async fn the_grant_rises_above_every_epoch_that_was_fenced() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path()).unwrap();
    store.fence(SLOT, 900 << 16 | 3).await.unwrap();
    drop(store);
    assert_eq!(open(folder.path()).unwrap().grant(), 901);
}

#[tokio::test]
async fn a_corrupt_block_is_reported_at_startup() {
    let folder = tempfile::tempdir().unwrap();
    fill_tables(folder.path(), 5).await;
    tamper(folder.path(), "journal", |journal| flip_last_byte(journal, &block_key(3)));
    let Err(Error::Corrupt(message)) = open(folder.path()) else { panic!("the store opened") };
    assert!(message.contains("block 3 of slot 9's journal does not match its checksum; restore the last backup, or run"), "{message}");
}

#[tokio::test]
async fn a_missing_block_is_reported_at_startup() {
    let folder = tempfile::tempdir().unwrap();
    fill_tables(folder.path(), 5).await;
    tamper(folder.path(), "journal", |journal| journal.remove(block_key(2)).unwrap());
    let Err(Error::Corrupt(message)) = open(folder.path()) else { panic!("the store opened") };
    assert!(message.contains("slot 9: block 2 is neither in the journal nor trimmed; restore the last backup, or run"), "{message}");
}

#[tokio::test]
async fn a_corrupt_block_below_the_watermark_is_reported_on_read() {
    let folder = tempfile::tempdir().unwrap();
    fill_tables(folder.path(), 5).await;
    let store = open(folder.path()).unwrap();
    store.raise(&Watermark { slot: SLOT, block: 4 }, 4).await.unwrap();
    store.sync().await.unwrap();
    drop(store);
    tamper(folder.path(), "journal", |journal| {
        flip_last_byte(journal, &block_key(3));
        journal.remove(block_key(1)).unwrap();
    });
    let store = open(folder.path()).unwrap();
    assert!(matches!(store.read(SLOT, 2, 5).await, Err(Error::Corrupt(_))));
    assert_eq!(store.read(SLOT, 1, 1).await, Err(Error::MissingBlock { slot: 9, block: 1 }));
    assert_eq!(store.read(SLOT, 4, 5).await.unwrap().len(), 2);
}

#[tokio::test]
async fn a_corrupt_row_is_reported_on_read_and_write() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path()).unwrap();
    store.put(user(), Bytes::from_static(b"whose"), Expect::Absent).await.unwrap();
    drop(store);
    let key = [&[Table::Usernames as u8, 0, 2][..], b"ad", b"ada"].concat();
    tamper(folder.path(), "records", |records| flip_last_byte(records, &key));
    let store = open(folder.path()).unwrap();
    let expected = Error::Corrupt("the row of Usernames at 6164/616461 does not match its checksum".into());
    assert_eq!(store.get(user()).await, Err(expected.clone()));
    assert_eq!(store.put(user(), Bytes::new(), Expect::Any).await, Err(expected));
}

/// Writes versions of one row, each with a synced commit to fjall's log.
async fn put_versions(store: &Embedded, versions: std::ops::RangeInclusive<u64>) {
    for version in versions {
        assert_eq!(store.put(user(), block(version), Expect::Any).await.unwrap(), Put::Done { version });
    }
}

async fn stored_version(folder: &Path) -> u64 {
    open(folder).unwrap().get(user()).await.unwrap().unwrap().stamp
}

fn log_file(folder: &Path) -> PathBuf {
    let entries = std::fs::read_dir(folder.join("db")).unwrap().map(|entry| entry.unwrap().path());
    entries.filter(|path| path.extension().is_some_and(|extension| extension == "jnl")).max().expect("there is a log")
}

/// Returns the offset of a version's bytes in fjall's log.
fn position(log: &[u8], number: u64) -> usize {
    let text = block(number);
    log.windows(text.len()).position(|window| window == text).expect("the version is in the log")
}

#[tokio::test]
async fn a_truncated_log_is_rejected_and_preserved() {
    let folder = tempfile::tempdir().unwrap();
    put_versions(&open(folder.path()).unwrap(), 1..=5).await;
    let log = std::fs::read(log_file(folder.path())).unwrap();
    // The last case leaves no group number that shows how much is missing, so the store saves a copy before it truncates.
    for (end, remaining) in [(position(&log, 4), None), (position(&log, 3) + 10, None), (20, Some(0))] {
        std::fs::write(log_file(folder.path()), &log[..end]).unwrap();
        let Err(Error::Corrupt(message)) = open(folder.path()) else { panic!("a log cut at {end} was opened") };
        assert!(message.contains("restore the last backup"), "{message}");
        assert_eq!(std::fs::metadata(log_file(folder.path())).unwrap().len(), remaining.unwrap_or(end as u64));
    }
    assert_eq!(std::fs::read(log_file(folder.path()).with_extension("cut")).unwrap(), &log[..20]);
    std::fs::write(log_file(folder.path()), &log).unwrap();
    assert_eq!(stored_version(folder.path()).await, 5);
}

#[tokio::test]
async fn a_log_corrupted_in_the_middle_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    put_versions(&open(folder.path()).unwrap(), 1..=5).await;
    let mut log = std::fs::read(log_file(folder.path())).unwrap();
    let at = position(&log, 2);
    log[at + 7] ^= 1;
    std::fs::write(log_file(folder.path()), &log).unwrap();
    let Err(Error::Corrupt(message)) = open(folder.path()) else { panic!("the store opened") };
    assert!(message.contains("writes were acknowledged; restore the last backup"), "{message}");
}

/// Simulates a power cut during a write, whose pages reach the disk in any order.
#[tokio::test]
async fn an_unacknowledged_torn_tail_is_truncated() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path()).unwrap();
    put_versions(&store, 1..=3).await;
    let marked = std::fs::read(folder.path().join("mark")).unwrap();
    put_versions(&store, 4..=4).await;
    drop(store);
    std::fs::write(folder.path().join("mark"), marked).unwrap();
    let mut log = std::fs::read(log_file(folder.path())).unwrap();
    let at = position(&log, 4);
    log[at..at + 200].fill(0);
    std::fs::write(log_file(folder.path()), &log).unwrap();
    put_versions(&open(folder.path()).unwrap(), 4..=4).await;
    assert_eq!(stored_version(folder.path()).await, 4);
}

const MIB: u64 = 1 << 20;

/// A store on a disk whose free space the test sets.
fn open_on_disk(folder: &Path) -> (Embedded, Arc<AtomicU64>) {
    let free = Arc::new(AtomicU64::new(1000 * MIB));
    let reported = free.clone();
    let config = EmbeddedConfig {
        reserve_bytes: 100 * MIB,
        ballast_bytes: MIB,
        disk_interval: Duration::ZERO,
        free_bytes: Box::new(move |_| Ok(reported.load(Ordering::Relaxed))),
        ..config()
    };
    (Embedded::open(folder, config).unwrap(), free)
}

fn member(stamp: u64) -> Vec<Write> {
    vec![Write { key: Key::new(Table::Members, &[b"room"], &[b"user"]), stamp, value: Some(Bytes::from_static(b"row")) }]
}

#[tokio::test]
async fn a_nearly_full_disk_rejects_new_data_but_finishes_accepted_work() {
    let folder = tempfile::tempdir().unwrap();
    let (store, free) = open_on_disk(folder.path());
    fill(&store, 2).await;
    assert!(folder.path().join("ballast").exists());
    free.store(99 * MIB, Ordering::Relaxed);
    let Err(Error::ReadOnly(message)) = store.append(append(2)).await else { panic!("the append was accepted") };
    assert!(message.contains("has 99 MiB left and 100 MiB are reserved; free some space"), "{message}");
    assert!(!folder.path().join("ballast").exists() && store.is_read_only());
    assert!(matches!(store.put(user(), Bytes::new(), Expect::Any).await, Err(Error::ReadOnly(_))));
    store.put_many(member(1)).await.unwrap();
    store.raise(&Watermark { slot: SLOT, block: 2 }, 2).await.unwrap();
    store.sync().await.unwrap();
    store.trim(SLOT, 2).await.unwrap();
    assert_eq!(store.fence(SLOT, EPOCH + 1).await.unwrap(), Fenced::Ok { head: 2 });
    assert_eq!(store.read(SLOT, 1, 10).await.unwrap().len(), 2);
}

#[tokio::test]
async fn a_nearly_full_disk_is_noticed_without_a_write_and_accepts_sign_ins_and_removals() {
    let folder = tempfile::tempdir().unwrap();
    let (store, free) = open_on_disk(folder.path());
    fill(&store, 2).await;
    free.store(99 * MIB, Ordering::Relaxed);
    store.check_disk().await;
    assert!(store.is_read_only() && !store.is_full());
    store.put(Key::new(Table::Logins, &[b"login"], &[]), Bytes::new(), Expect::Absent).await.unwrap();
    assert_eq!(store.append(append(2).into_removal()).await.unwrap(), Appended::Applied);
    free.store(49 * MIB, Ordering::Relaxed);
    assert!(matches!(store.append(append(3).into_removal()).await, Err(Error::ReadOnly(_))) && store.is_full());
}

#[tokio::test]
async fn a_full_disk_allows_only_reads() {
    let folder = tempfile::tempdir().unwrap();
    let (store, free) = open_on_disk(folder.path());
    fill(&store, 2).await;
    free.store(49 * MIB, Ordering::Relaxed);
    assert!(matches!(store.append(append(2)).await, Err(Error::ReadOnly(_))));
    assert!(matches!(store.put_many(member(1)).await, Err(Error::ReadOnly(_))));
    assert!(matches!(store.fence(SLOT, EPOCH + 1).await, Err(Error::ReadOnly(_))));
    store.sync().await.unwrap();
    assert_eq!(store.read(SLOT, 1, 10).await.unwrap().len(), 2);
    assert_eq!(store.get(member(1).remove(0).key).await.unwrap(), None);
}

#[tokio::test]
async fn writes_resume_when_space_is_freed() {
    let folder = tempfile::tempdir().unwrap();
    let (store, free) = open_on_disk(folder.path());
    fill(&store, 2).await;
    free.store(10 * MIB, Ordering::Relaxed);
    assert!(matches!(store.append(append(2)).await, Err(Error::ReadOnly(_))));
    free.store(105 * MIB, Ordering::Relaxed);
    assert!(matches!(store.append(append(2)).await, Err(Error::ReadOnly(_))), "the status must not flap at the threshold");
    free.store(200 * MIB, Ordering::Relaxed);
    assert_eq!(store.append(append(2)).await.unwrap(), Appended::Applied);
    assert!(folder.path().join("ballast").exists());
}

#[test]
fn a_full_disk_is_reported_before_the_database_opens() {
    let folder = tempfile::tempdir().unwrap();
    let with_free = |free: u64| EmbeddedConfig { reserve_bytes: 100 * MIB, free_bytes: Box::new(move |_| Ok(free)), ..config() };
    let Err(Error::Unusable(message)) = Embedded::open(folder.path(), with_free(MIB)) else { panic!("the store opened") };
    assert!(message.ends_with("has 1024 KiB left; free some space and restart"), "{message}");
    assert!(!folder.path().join("db").exists());
    Embedded::open(folder.path(), with_free(20 * MIB)).unwrap();
}

/// A store whose writer blocks in its free-space check, once per group, until the test releases it.
struct GatedStore {
    /// Declared first so that it is dropped first, which releases the writer for good.
    release: std::sync::mpsc::Sender<()>,
    store: Embedded,
    is_gated: Arc<AtomicBool>,
    /// Groups started while the gate was active.
    groups_started: Arc<AtomicU64>,
}

impl GatedStore {
    fn open(folder: &Path) -> Self {
        let (release, on_release) = std::sync::mpsc::channel::<()>();
        let (on_release, is_gated) = (std::sync::Mutex::new(on_release), Arc::new(AtomicBool::new(false)));
        let groups_started = Arc::new(AtomicU64::new(0));
        let (probe_is_gated, probe_groups) = (is_gated.clone(), groups_started.clone());
        let free_bytes = Box::new(move |_: &Path| {
            if probe_is_gated.load(Ordering::SeqCst) {
                probe_groups.fetch_add(1, Ordering::SeqCst);
                // An error means that the test is over and the gate is open.
                let _ = on_release.lock().unwrap().recv();
            }
            Ok(1 << 40)
        });
        let store = Embedded::open(folder, EmbeddedConfig { disk_interval: Duration::ZERO, free_bytes, ..config() }).unwrap();
        Self { release, store, is_gated, groups_started }
    }

    /// Returns once that many groups have started, and the results of the earlier ones have reached their callers.
    async fn wait_for_group(&self, number: u64) {
        while self.groups_started.load(Ordering::SeqCst) < number {
            std::thread::yield_now();
        }
        // A task on this runtime delivers the results.
        tokio::task::yield_now().await;
    }

    /// Queues a flood of rows and then the appends, and releases two groups: the first may hold only rows, in which case the appends are in
    /// the second. Returns the number of rows written by then.
    async fn rows_written_with(&self, flood: u64, appends: Vec<Append>) -> usize {
        self.is_gated.store(true, Ordering::SeqCst);
        let row = |number: u64| Key::new(Table::History, &[b"room"], &[&number.to_be_bytes()]);
        let write = |number| self.store.put_many(vec![Write { key: row(number), stamp: 1, value: Some(vec![0; 60_000].into()) }]);
        let mut plain: Vec<_> = (0..flood).map(write).collect();
        let mut context = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(plain.iter_mut().all(|call| call.as_mut().poll(&mut context).is_pending()));
        let mut appends: Vec<_> = appends.into_iter().map(|append| self.store.append(append)).collect();
        assert!(appends.iter_mut().all(|append| append.as_mut().poll(&mut context).is_pending()));
        self.release.send(()).unwrap();
        self.release.send(()).unwrap();
        for append in appends {
            assert_eq!(append.await.unwrap(), Appended::Applied);
        }
        self.wait_for_group(3).await;
        let mut is_written = |call: &mut store::StoreFuture<'_, Result<(), Error>>| {
            matches!(call.as_mut().poll(&mut context), std::task::Poll::Ready(Ok(())))
        };
        plain.iter_mut().map(|call| usize::from(is_written(call))).sum()
    }
}

#[tokio::test]
async fn an_append_does_not_wait_for_a_flood_of_projections() {
    let folder = tempfile::tempdir().unwrap();
    let gated = GatedStore::open(folder.path());
    fill(&gated.store, 1).await;
    let written = gated.rows_written_with(100, vec![append(1)]).await;
    assert!(written < 10, "{written} of 100 rows were written before the append");
}

/// Projected rows are larger than their blocks, and must keep pace with a flood of appends.
#[tokio::test]
async fn with_large_appends_projections_get_twice_as_many_bytes() {
    let folder = tempfile::tempdir().unwrap();
    let gated = GatedStore::open(folder.path());
    fill(&gated.store, 1).await;
    let large = |head| Append { block: vec![0; 60_000].into(), ..append(head) };
    let written = gated.rows_written_with(100, (1..=5).map(large).collect()).await;
    assert!((10..20).contains(&written), "{written} of 100 rows were written with 5 blocks of the same size");
}

#[tokio::test]
async fn a_sync_lets_three_groups_of_appends_pass() {
    let folder = tempfile::tempdir().unwrap();
    let gated = GatedStore::open(folder.path());
    fill(&gated.store, 0).await;
    gated.store.put_many(member(1)).await.unwrap();
    gated.is_gated.store(true, Ordering::SeqCst);
    // The first poll queues a call, which then completes even if it is dropped.
    assert!(gated.store.append(append(0)).now_or_never().is_none());
    gated.wait_for_group(1).await;
    let (mut sync, mut is_synced) = (gated.store.sync(), Vec::new());
    assert!(sync.as_mut().now_or_never().is_none());
    // The writer takes its jobs before it reaches the gate, so each group has one append, and the sync arrives with the second.
    for group in 1..=5 {
        assert!(gated.store.append(append(group)).now_or_never().is_none());
        gated.release.send(()).unwrap();
        gated.wait_for_group(group + 1).await;
        is_synced.push(sync.as_mut().now_or_never());
    }
    assert_eq!(is_synced, [None, None, None, None, Some(Ok(()))]);
}

#[tokio::test]
async fn a_typed_row_round_trips() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path()).unwrap();
    let watermark = Watermark { slot: SLOT, block: 77 };
    store.raise(&watermark, 77).await.unwrap();
    assert_eq!(store.fetch::<Watermark>(watermark.key()).await.unwrap(), Some((watermark, 77)));
}
