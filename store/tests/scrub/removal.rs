//! What a scrub removes, what it keeps, and when it stops.

use std::sync::{Arc, Barrier, Once};

use futures_util::FutureExt;
use schema::limits::SEGMENT_BLOCKS_MAX;
use schema::record::Watermark;
use store::{Error, Expect, Range, RecordsExt};

use super::*;

#[tokio::test]
async fn deleted_data_leaves_the_log_and_the_tables() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    write(&store, message(1), 1, Some("intable")).await;
    write(&store, message(2), 1, Some("survivor")).await;
    store.put(username("tablename"), Bytes::new(), Expect::Absent).await.unwrap();
    store.scrub().unwrap();

    write(&store, message(1), 2, None).await;
    write(&store, message(3), 1, Some("inlog")).await;
    write(&store, message(3), 2, Some("edited")).await;
    store.put(username("logname"), Bytes::new(), Expect::Absent).await.unwrap();
    store.delete(username("logname")).await.unwrap();
    store.delete(username("tablename")).await.unwrap();
    std::fs::write(folder.path().join("db/0.cut"), "incopy").unwrap();
    drop(store);

    let store = open(folder.path());
    let deleted = ["intable", "inlog", "tablename", "logname", "incopy"];
    assert_eq!(is_on_disk(&store, deleted).await, [true; 5]);
    assert!(grep(folder.path(), "inlog"));
    store.scrub().unwrap();
    assert_eq!(is_on_disk(&store, deleted).await, [false; 5]);
    assert!(!deleted.iter().any(|word| grep(folder.path(), word)));
    assert_eq!(is_on_disk(&store, ["survivor", "edited"]).await, [true; 2]);
    drop(store);

    let store = open(folder.path());
    write(&store, message(1), 1, Some("a late replay")).await;
    let rows = store.rows(None, 10).await.unwrap();
    assert_eq!(rows.iter().map(|row| &row.value[..]).collect::<Vec<_>>(), [&b"survivor"[..], b"edited"]);
    let (backup, restored) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    store.backup(backup.path()).await.unwrap();
    store::restore(backup.path(), restored.path()).unwrap();
}

#[tokio::test]
async fn only_projected_journal_blocks_are_removed() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    store.fence(SLOT, EPOCH).await.unwrap();
    for head in 0..2 * SEGMENT_BLOCKS_MAX {
        append(&store, head, if head < SEGMENT_BLOCKS_MAX { "projected" } else { "pending" }).await;
    }
    store.raise(&Watermark { slot: SLOT, block: SEGMENT_BLOCKS_MAX }, SEGMENT_BLOCKS_MAX).await.unwrap();
    store.trim_projected().await.unwrap();
    assert_eq!(is_on_disk(&store, ["projected", "pending"]).await, [true, true]);
    store.scrub().unwrap();
    assert_eq!(is_on_disk(&store, ["projected", "pending"]).await, [false, true]);
    drop(store);
    assert_eq!(open(folder.path()).read(SLOT, 1, 1).await.unwrap()[0].number, SEGMENT_BLOCKS_MAX + 1);
}

#[test]
fn a_scrub_is_refused_without_room_for_the_compaction() {
    let folder = tempfile::tempdir().unwrap();
    let config = EmbeddedConfig { reserve_bytes: 100 << 20, free_bytes: Box::new(|_| Ok(200 << 20)), ..config() };
    let store = Embedded::open(folder.path(), config).unwrap();
    let Err(Error::ReadOnly(reason)) = store.scrub() else { panic!("the scrub ran") };
    assert!(reason.starts_with("a scrub needs 228 MiB free"), "{reason}");
    assert!(folder.path().join("db/0.jnl").exists());
}

#[tokio::test]
async fn closing_during_the_compaction_loses_nothing() {
    const ROWS: u64 = 400;
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    let text: String = (0..3_000).map(|_| Uuid::new_v4().to_string()).collect();
    for number in 0..ROWS {
        write(&store, message(number), 1, Some(&text)).await;
    }
    std::thread::scope(|scope| {
        let scrub = scope.spawn(|| store.scrub());
        wait_until("the log is replaced", || !folder.path().join("db/0.jnl").exists());
        let before = files(folder.path());
        let is_output = |path: &PathBuf| !before.contains(path) && path.metadata().is_ok_and(|file| file.len() > 1 << 20);
        wait_until("the compaction writes", || scrub.is_finished() || files(&folder.path().join("db/keyspaces")).iter().any(is_output));
        store.close();
        // The scrub may win the race.
        let result = scrub.join().unwrap();
        assert!(result.as_ref().err().is_none_or(|error| error.to_string().contains("the store was closed")), "{result:?}");
    });
    drop(store);
    let store = open(folder.path());
    let rows = store.scan(Range::all(message(0), usize::MAX)).await.unwrap();
    assert!(rows.len() as u64 == ROWS && rows.iter().all(|row| row.value == text));
}

#[tokio::test]
async fn a_scrub_waits_for_a_backup_that_still_reads_the_deleted_data() {
    let (folder, backup) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    // The backup checks the free space while it holds its snapshot. The first check waits here twice.
    let gate = Arc::new(Barrier::new(2));
    let (backup_gate, first_check) = (gate.clone(), Once::new());
    let free_bytes = Box::new(move |_: &Path| {
        if std::thread::current().name() == Some("store-backup") {
            first_check.call_once(|| (0..2).for_each(|_| _ = backup_gate.wait()));
        }
        Ok(1 << 40)
    });
    let store = Embedded::open(folder.path(), EmbeddedConfig { free_bytes, ..config() }).unwrap();
    write(&store, message(1), 1, Some("zebrafinch")).await;
    let mut backing_up = Box::pin(store.backup(backup.path()));
    assert!(backing_up.as_mut().now_or_never().is_none());
    gate.wait();
    write(&store, message(1), 2, None).await;
    std::thread::scope(|scope| {
        let scrub = scope.spawn(|| store.scrub());
        wait_until("the log is replaced", || !folder.path().join("db/0.jnl").exists());
        let replaced = Instant::now();
        wait_until("the scrub has had time to finish", || scrub.is_finished() || replaced.elapsed() > Duration::from_millis(500));
        let has_waited = !scrub.is_finished();
        gate.wait();
        scrub.join().unwrap().unwrap();
        assert!(has_waited);
    });
    backing_up.await.unwrap();
    assert!(grep(backup.path(), "zebrafinch"));
    assert_eq!(is_on_disk(&store, ["zebrafinch"]).await, [false]);
}
