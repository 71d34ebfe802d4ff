//! Scheduled scrubs run without a caller, and their schedule survives a restart.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::*;

const HOUR: Duration = Duration::from_secs(3600);

/// Returns the stored time of the last scrub, after replacing it with `set`.
fn last_scrub(folder: &Path, set: Option<u64>) -> Option<u64> {
    const KEY: &[u8] = b"\0scrubbed";
    let db = fjall::Database::builder(folder.join("db")).open().unwrap();
    let journal = db.keyspace("journal", fjall::KeyspaceCreateOptions::default).unwrap();
    if let Some(ms) = set {
        journal.insert(KEY, store::embedded::decoders::with_checksum(KEY, &ms.to_be_bytes())).unwrap();
    }
    journal.get(KEY).unwrap().map(|value| u64::from_be_bytes(value[4..].try_into().unwrap()))
}

#[tokio::test]
async fn restarts_do_not_postpone_a_scrub() {
    let folder = tempfile::tempdir().unwrap();
    let restart = |interval| open(folder.path()).schedule_scrubs(interval).unwrap();
    restart(Duration::ZERO);
    assert_eq!(last_scrub(folder.path(), None), None);
    restart(HOUR);
    let first = last_scrub(folder.path(), None).unwrap();
    restart(HOUR);
    assert_eq!(last_scrub(folder.path(), None), Some(first));

    // Overdue, and then in the future because the clock was set back.
    for (log, last) in [("db/0.jnl", first - 3_600_000), ("db/1.jnl", first + 36_000_000)] {
        last_scrub(folder.path(), Some(last));
        assert!(folder.path().join(log).exists());
        let store = open(folder.path());
        store.schedule_scrubs(HOUR).unwrap();
        wait_until("the log is replaced", || !folder.path().join(log).exists());
    }
}

#[tokio::test]
async fn a_scrub_that_lacked_space_is_retried() {
    let folder = tempfile::tempdir().unwrap();
    let refusals = Arc::new(AtomicUsize::new(0));
    let counted = refusals.clone();
    let free_bytes = Box::new(move |_: &Path| {
        let is_scrub = std::thread::current().name() == Some("store-scrub");
        Ok(if is_scrub && counted.fetch_add(1, Ordering::Relaxed) < 2 { 0 } else { 1 << 40 })
    });
    let store = Embedded::open(folder.path(), EmbeddedConfig { free_bytes, ..config() }).unwrap();
    write(&store, message(1), 1, Some("zebrafinch")).await;
    write(&store, message(1), 2, None).await;
    store.schedule_scrubs(Duration::from_millis(20)).unwrap();
    wait_until("a second scrub starts", || refusals.load(Ordering::Relaxed) > 3);
    assert_eq!(is_on_disk(&store, ["zebrafinch"]).await, [false]);
}
