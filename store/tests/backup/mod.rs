//! Online backup and restore of the embedded store.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use schema::record::{Installation, Key, Table, Watermark};
use schema::{InstallationId, SlotId};
use store::{Append, Appended, Embedded, EmbeddedConfig, Error, Expect, Fenced, Journal, Range, Records, RecordsExt, Write};
use uuid::Uuid;

const SLOT: SlotId = SlotId(4);
const EPOCH: u64 = 1 << 16;

fn open(folder: &Path) -> Result<Embedded, Error> {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    Embedded::open(folder, EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() })
}

fn row(number: u64) -> Key {
    Key::new(Table::History, &[b"room"], &[&number.to_be_bytes()])
}

/// Writes a block, its row and the watermark.
async fn write(store: &Embedded, number: u64) {
    let block = Bytes::from(format!("block {number}"));
    let append = Append { slot: SLOT, epoch: EPOCH, head: number - 1, batch: Uuid::from_u128(u128::from(number)), block };
    assert_eq!(store.append(append).await.unwrap(), Appended::Applied);
    store.put_many(vec![Write { key: row(number), stamp: number, value: Some(Bytes::from_static(b"row")) }]).await.unwrap();
    store.sync().await.unwrap();
    store.raise(&Watermark { slot: SLOT, block: number }, number).await.unwrap();
}

async fn fill(store: &Embedded, blocks: u64) {
    assert_eq!(store.fence(SLOT, EPOCH).await.unwrap(), Fenced::Ok { head: 0 });
    for number in 1..=blocks {
        write(store, number).await;
    }
}

/// Checks that blocks, rows and watermark are consistent, and returns the number of blocks.
async fn check(store: &Embedded) -> u64 {
    let blocks = store.read(SLOT, 1, 500).await.unwrap();
    assert!(blocks.iter().zip(1..).all(|(block, number)| block.number == number && block.block == format!("block {number}")));
    let (watermark, _) = store.fetch::<Watermark>(Watermark::key_of(SLOT)).await.unwrap().expect("there is a watermark");
    let rows = store.scan(Range::all(row(0), 500)).await.unwrap().len() as u64;
    let head = blocks.len() as u64;
    assert!(watermark.block <= rows && rows <= head, "watermark {}, {rows} rows, {head} blocks", watermark.block);
    head
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_during_writes_is_consistent() {
    let (data, copies) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let store = Arc::new(open(data.path()).unwrap());
    fill(&store, 50).await;
    let (writing, stop) = (store.clone(), Arc::new(tokio::sync::Notify::new()));
    let done = stop.clone();
    let writer = tokio::spawn(async move {
        let mut number = 51;
        let mut done = std::pin::pin!(done.notified());
        while std::future::poll_fn(|context| std::task::Poll::Ready(done.as_mut().poll(context).is_pending())).await {
            write(&writing, number).await;
            number += 1;
        }
    });
    for copy in ["1", "2", "3"] {
        store.backup(copies.path().join(copy)).await.unwrap();
    }
    stop.notify_one();
    writer.await.unwrap();
    for copy in ["1", "2", "3"] {
        let restored = copies.path().join(format!("restored {copy}"));
        store::restore(copies.path().join(copy), &restored).unwrap();
        assert!(check(&open(&restored).unwrap()).await >= 50);
    }
}

#[tokio::test]
async fn restored_data_gets_a_new_installation_id_and_stays_usable() {
    let folder = tempfile::tempdir().unwrap();
    let [data, copy, restored] = ["data", "copy", "restored"].map(|name| folder.path().join(name));
    let store = open(&data).unwrap();
    let first = Installation { id: InstallationId(Uuid::from_u128(1)), created_at: 1, slots: 4_096 };
    store.store(&first, Expect::Absent).await.unwrap();
    fill(&store, 5).await;
    let summary = store.backup(&copy).await.unwrap();
    for folder in [&data, &copy] {
        assert_eq!(std::fs::metadata(folder).unwrap().permissions().mode() & 0o777, 0o700, "the directory holds keys");
    }
    assert!(summary.rows > 10 && summary.bytes > 500, "{summary:?}");
    write(&store, 6).await;
    let id = store::restore(&copy, &restored).unwrap();
    let other = open(&restored).unwrap();
    let (installation, version) = other.fetch::<Installation>(Installation::key_of()).await.unwrap().unwrap();
    assert_eq!((installation.id, installation.slots, version), (id, first.slots, 2));
    assert_ne!(installation.id, first.id);
    assert_eq!(check(&other).await, 5);
    assert!(other.grant() << 16 > EPOCH);
    assert_eq!(other.fence(SLOT, other.grant() << 16).await.unwrap(), Fenced::Ok { head: 5 });
    assert_eq!(check(&store).await, 6);
}

#[tokio::test]
async fn a_corrupt_backup_is_rejected_and_its_partial_restore_cannot_open() {
    let folder = tempfile::tempdir().unwrap();
    let copy = folder.path().join("copy");
    let store = open(&folder.path().join("data")).unwrap();
    fill(&store, 20).await;
    store.backup(&copy).await.unwrap();
    let intact = std::fs::read(copy.join("journal")).unwrap();
    for (number, at) in [2, intact.len() / 2, intact.len() - 6].into_iter().enumerate() {
        let mut bytes = intact.clone();
        bytes[at] ^= 1;
        std::fs::write(copy.join("journal"), bytes).unwrap();
        let target = folder.path().join(number.to_string());
        assert!(matches!(store::restore(&copy, &target), Err(Error::Corrupt(_))), "byte {at}");
        let Err(Error::Unusable(message)) = open(&target) else { panic!("a partial restore was opened") };
        assert!(message.contains("did not finish; empty the directory"), "{message}");
    }
    std::fs::write(copy.join("journal"), &intact[..intact.len() - 1]).unwrap();
    assert!(matches!(store::restore(&copy, folder.path().join("cut")), Err(Error::Corrupt(_))));
}

#[tokio::test]
async fn incomplete_backups_and_non_empty_targets_are_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let (data, copy) = (folder.path().join("data"), folder.path().join("copy"));
    let store = open(&data).unwrap();
    fill(&store, 1).await;
    store.backup(&copy).await.unwrap();
    let Err(Error::Unusable(message)) = store.backup(&copy).await else { panic!("the backup was overwritten") };
    assert!(message.contains("is not empty; back up into a new directory"), "{message}");
    let Err(Error::Unusable(message)) = store::restore(&copy, &data) else { panic!("the data was overwritten") };
    assert!(message.contains("is not empty; restore into a new directory"), "{message}");
    std::fs::remove_file(copy.join("manifest")).unwrap();
    let Err(Error::Unusable(message)) = store::restore(&copy, folder.path().join("new")) else { panic!("a partial backup was restored") };
    assert!(message.contains("is not a complete backup"), "{message}");
}

/// The free-space probe pauses the backup between two rows.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_running_backup_rejects_a_second_and_is_cancelled_by_close() {
    let folder = tempfile::tempdir().unwrap();
    let (data, copy) = (folder.path().join("data"), folder.path().join("copy"));
    let (paused, on_paused) = std::sync::mpsc::channel();
    let (resume, on_resume) = std::sync::mpsc::channel::<()>();
    let (target, on_resume) = (copy.clone(), std::sync::Mutex::new(on_resume));
    let free_bytes = Box::new(move |path: &Path| {
        if path == target {
            paused.send(()).unwrap();
            on_resume.lock().unwrap().recv().expect_err("the test drops the sender");
        }
        Ok(1 << 40)
    });
    let config = EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 1, ballast_bytes: 0, free_bytes, ..EmbeddedConfig::default() };
    let store = Arc::new(Embedded::open(&data, config).unwrap());
    fill(&store, 5).await;
    let (backing_up, to) = (store.clone(), copy.clone());
    let backup = tokio::spawn(async move { backing_up.backup(to).await });
    on_paused.recv().unwrap();
    let second = store.backup(folder.path().join("other")).await;
    assert_eq!(second, Err(Error::Unusable("a backup is already running; wait for it to finish".into())));
    store.close();
    drop(resume);
    assert_eq!(backup.await.unwrap(), Err(Error::Unusable("the store was closed before the backup finished".into())));
    assert_eq!(std::fs::read_dir(&copy).unwrap().count(), 0, "an unfinished backup was left");
    assert!(matches!(store.sync().await, Err(Error::Unusable(_))));
    drop(store);
    assert_eq!(open(&data).unwrap().read(SLOT, 1, 10).await.unwrap().len(), 5);
}

#[tokio::test]
async fn a_backup_does_not_fill_the_disk() {
    let folder = tempfile::tempdir().unwrap();
    let (data, copy) = (folder.path().join("data"), folder.path().join("copy"));
    let target = copy.clone();
    let free_bytes = Box::new(move |path: &Path| Ok(if path == target { 0 } else { 1 << 40 }));
    let config = EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 1 << 20, ballast_bytes: 0, free_bytes, ..EmbeddedConfig::default() };
    let store = Embedded::open(&data, config).unwrap();
    fill(&store, 1).await;
    assert!(matches!(store.backup(&copy).await, Err(Error::ReadOnly(_))));
    assert_eq!(std::fs::read_dir(&copy).unwrap().count(), 0);
}

#[tokio::test]
async fn a_restore_replaces_only_an_unfinished_one_and_a_pause_locks_out_earlier_releases() {
    use store::embedded::{Restore, RestoreChanges};
    use store::outbound_pause::{is_paused, resume};

    let folder = tempfile::tempdir().unwrap();
    let [data, copy, restored, second_copy] = ["data", "copy", "restored", "second copy"].map(|name| folder.path().join(name));
    let store = open(&data).unwrap();
    fill(&store, 2).await;
    store.backup(&copy).await.unwrap();
    let unfinished = Restore::begin(&restored).unwrap();
    assert!(Restore::begin(&restored).is_err(), "the first restore still runs");
    drop(unfinished);
    std::fs::write(restored.join("db"), "left by the first restore").unwrap();
    assert!(open(&restored).is_err());

    let installation = InstallationId(Uuid::now_v7());
    let changes = RestoreChanges { installation, file_storage: None, omitted: vec![row(1)], pauses_outbound: true, erased: Vec::new() };
    assert_eq!(Restore::begin(&restored).unwrap().finish(&copy, &changes), Ok(true));
    assert!(Restore::begin(&restored).is_err(), "the restore has finished");
    let store = open(&restored).unwrap();
    assert!(store.get(row(1)).await.unwrap().is_none() && store.get(row(2)).await.unwrap().is_some());
    assert_eq!(store::level::read(&store).await, Ok(schema::level::FeatureLevel(4)));

    store.backup(&second_copy).await.unwrap();
    let changes = RestoreChanges { pauses_outbound: false, ..changes };
    assert_eq!(Restore::begin(&folder.path().join("again")).unwrap().finish(&second_copy, &changes), Ok(true), "the pause is inherited");
    assert_eq!(is_paused(&store).await, Ok(true));
    resume(&store).await.unwrap();
    assert_eq!(is_paused(&store).await, Ok(false));
}
