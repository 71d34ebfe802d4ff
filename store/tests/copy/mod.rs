//! Copying an installation from an embedded store to another store.

use std::collections::HashSet;

use bytes::Bytes;
use parking_lot::Mutex;
use schema::InstallationId;
use schema::level::FeatureLevel;
use schema::record::{Installation, Key, Table, Watermark};
use store::copy::{compare, completion, copy};
use store::identity::StoreIdentity;
use store::{Embedded, EmbeddedConfig, Error, Expect, Put, Range, Records, RecordsExt, Row, SimStore, StoreFuture, Write};
use tempfile::TempDir;
use uuid::Uuid;

fn key(table: Table, partition: u32, sort: u32) -> Key {
    Key::new(table, &[&partition.to_be_bytes()], &[&sort.to_be_bytes()])
}

async fn new_installation(number: u128) -> (TempDir, Embedded) {
    let folder = tempfile::tempdir().unwrap();
    let config = EmbeddedConfig { cache_bytes: 8 << 20, reserve_bytes: 0, ballast_bytes: 0, ..EmbeddedConfig::default() };
    let store = Embedded::open(folder.path(), config).unwrap();
    store.store(&installation(number), Expect::Absent).await.unwrap();
    (folder, store)
}

fn installation(number: u128) -> Installation {
    Installation { id: InstallationId(Uuid::from_u128(number)), created_at: 1, slots: 256 }
}

/// Writes 9,000 events in three rooms, versioned users, read markers, a deleted row and a watermark.
async fn fill(store: &Embedded) {
    let event =
        |number: u32| Write { key: key(Table::History, number % 3, number), stamp: number.into(), value: Some(Bytes::from("said")) };
    store.put_many((0..9_000).map(event).collect()).await.unwrap();
    store.put_many(vec![Write::delete(key(Table::History, 0, 3), 9_999)]).await.unwrap();
    for user in 0..5 {
        store.put(key(Table::Users, user, 0), Bytes::from("ada"), Expect::Absent).await.unwrap();
        store.put(key(Table::Users, user, 0), Bytes::from("ada l."), Expect::Version(1)).await.unwrap();
        store.put_max(key(Table::Markers, user, 1), Bytes::from("read"), 7).await.unwrap();
    }
    store.raise(&Watermark { slot: schema::SlotId(1), block: 40 }, 40).await.unwrap();
}

#[tokio::test]
async fn copy_transfers_everything_except_journal_state() {
    let ((_folder, from), to) = (new_installation(1).await, SimStore::default());
    fill(&from).await;
    copy(&from, &to, None, |_, _| {}).await.unwrap();
    let (source, destination) = compare(&from, &to, |_| {}).await.unwrap();
    assert_eq!(source, destination);
    assert_eq!([Table::History, Table::Users, Table::Markers].map(|table| destination[&table].rows), [8_999, 5, 5]);
    assert_eq!(to.fetch::<Watermark>(Watermark::key_of(schema::SlotId(1))).await.unwrap(), None);
}

#[tokio::test]
async fn a_halted_installation_is_not_copied() {
    let ((_folder, from), to) = (new_installation(1).await, SimStore::default());
    from.put_max(store::recovery::halt_key(installation(1).id), Bytes::from("gone backwards"), 1).await.unwrap();
    let Err(Error::Unusable(message)) = copy(&from, &to, None, |_, _| {}).await else { panic!("the copy would lose the halt") };
    assert!(message.contains("hubbub store resume"), "{message}");
    assert_eq!(to.get(Installation::key_of()).await.unwrap(), None);
}

#[tokio::test]
async fn an_interrupted_copy_resumes_from_the_last_reported_key() {
    let ((_folder, from), to) = (new_installation(1).await, SimStore::default());
    fill(&from).await;
    let mut last = None;
    copy(&from, &to, None, |key, _| _ = last.get_or_insert(key.clone())).await.unwrap();
    let rest = SimStore::default();
    copy(&from, &rest, last.clone(), |_, _| {}).await.unwrap();
    assert_eq!(rest.get(last.clone().unwrap()).await.unwrap(), None);
    let (source, destination) = compare(&from, &rest, |_| {}).await.unwrap();
    assert_ne!(source, destination, "the comparison detects missing rows");
    copy(&from, &rest, None, |_, _| {}).await.unwrap();
    let (source, destination) = compare(&from, &rest, |_| {}).await.unwrap();
    assert_eq!(source, destination);
}

#[tokio::test]
async fn copy_raises_the_feature_level_of_the_destination() {
    let ((_folder, from), to) = (new_installation(1).await, SimStore::default());
    store::level::raise(&from, FeatureLevel(2)).await.unwrap();
    store::level::raise(&to, FeatureLevel(1)).await.unwrap();
    copy(&from, &to, None, |_, _| {}).await.unwrap();
    assert_eq!(store::level::read(&to).await, Ok(FeatureLevel(2)));
    let (source, destination) = compare(&from, &to, |_| {}).await.unwrap();
    assert_eq!(source, destination);
}

#[tokio::test]
async fn copy_does_not_overwrite_another_installation() {
    let ((_folder, from), to) = (new_installation(1).await, SimStore::default());
    to.store(&installation(2), Expect::Absent).await.unwrap();
    assert!(matches!(copy(&from, &to, None, |_, _| {}).await, Err(Error::Unusable(_))));
}

#[tokio::test]
async fn a_copy_is_incomplete_until_it_is_finished_and_continues_only_from_the_same_rows() {
    let (_folder, from) = new_installation(1).await;
    let to = SimStore::default();
    fill(&from).await;
    let started = completion::begin(&from, &to, false, |_| {}).await.unwrap();
    assert!(!started.is_complete() && started.is_successor() && started.claim.is_none());
    assert_eq!(started.origin, installation(1).id.0);
    copy(&from, &to, None, |_, _| {}).await.unwrap();
    assert_eq!(completion::begin(&from, &to, false, |_| {}).await, Ok(started));
    assert!(matches!(completion::begin(&from, &to, true, |_| {}).await, Err(Error::Unusable(_))));

    // A comparison would not notice the row that only the destination still has.
    from.delete(key(Table::Users, 0, 0)).await.unwrap();
    assert!(matches!(completion::begin(&from, &to, false, |_| {}).await, Err(Error::Unusable(_))));
    completion::finish(&to).await.unwrap();
    assert!(StoreIdentity::read(&to).await.unwrap().unwrap().0.is_complete());
}

/// Fails a conditional write while another one to the same partition is in flight.
#[derive(Default)]
struct ContendedStore {
    store: SimStore,
    busy: Mutex<HashSet<Vec<u8>>>,
    /// The current and the peak number of `put_max` calls in flight.
    max_writes: Mutex<(usize, usize)>,
}

impl Records for ContendedStore {
    fn get(&self, key: Key) -> StoreFuture<'_, Result<Option<Row>, Error>> {
        self.store.get(key)
    }
    fn scan(&self, range: Range) -> StoreFuture<'_, Result<Vec<Row>, Error>> {
        self.store.scan(range)
    }
    fn put(&self, key: Key, value: Bytes, expect: Expect) -> StoreFuture<'_, Result<Put, Error>> {
        let partition = key.partition.to_vec();
        Box::pin(async move {
            if !self.busy.lock().insert(partition.clone()) {
                return Err(Error::Unknown("concurrent write to the partition".into()));
            }
            tokio::task::yield_now().await;
            self.busy.lock().remove(&partition);
            self.store.put(key, value, expect).await
        })
    }
    fn put_many(&self, writes: Vec<Write>) -> StoreFuture<'_, Result<(), Error>> {
        self.store.put_many(writes)
    }
    fn put_max(&self, key: Key, value: Bytes, stamp: u64) -> StoreFuture<'_, Result<(), Error>> {
        Box::pin(async move {
            let enter = |(current, peak): &mut (usize, usize)| {
                *current += 1;
                *peak = (*peak).max(*current);
            };
            enter(&mut self.max_writes.lock());
            tokio::task::yield_now().await;
            self.max_writes.lock().0 -= 1;
            self.store.put_max(key, value, stamp).await
        })
    }
    fn delete(&self, key: Key) -> StoreFuture<'_, Result<(), Error>> {
        self.store.delete(key)
    }
    fn sync(&self) -> StoreFuture<'_, Result<(), Error>> {
        self.store.sync()
    }
}

#[tokio::test(start_paused = true)]
async fn only_conditional_rows_of_one_partition_are_copied_sequentially() {
    let ((_folder, from), to) = (new_installation(1).await, ContendedStore::default());
    for name in 0..200 {
        from.put(key(Table::Usernames, name / 50, name), Bytes::from("ada"), Expect::Absent).await.unwrap();
        from.put_max(key(Table::Receipts, 1, name), Bytes::from("read"), 7).await.unwrap();
    }
    copy(&from, &to, None, |_, _| {}).await.unwrap();
    assert_eq!(compare(&from, &to, |_| {}).await.map(|(source, destination)| source == destination), Ok(true));
    assert!(to.max_writes.lock().1 > 16, "max rows of one partition are written concurrently");
}
