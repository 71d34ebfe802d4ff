//! Cuts the power after each disk write in turn. Data reported as durable must survive. Other data may be lost, but never in part.

use std::io;
use std::sync::Arc;

use openraft::entry::FromAppData;
use openraft::storage::{RaftLogStorage, RaftLogStorageExt, RaftStateMachine};
use openraft::testing::log_id;
use openraft::{RaftLogReader, RaftSnapshotBuilder};
use parking_lot::Mutex;
use redb::{BackendError, StorageBackend};

use super::super::{Disk, Entry, Vote};
use super::storage;
use crate::ring::NodeId;
use crate::state::Command;

/// A disk with a volatile write cache. It fails after `writes_left` writes, as if it had lost power.
#[derive(Clone, Debug)]
struct SimDisk(Arc<Mutex<DiskContents>>);

#[derive(Debug, Default)]
struct DiskContents {
    synced: Vec<u8>,
    cached: Vec<u8>,
    /// The writes since the last sync.
    unsynced: Vec<(usize, Vec<u8>)>,
    writes_left: usize,
}

impl SimDisk {
    /// Creates a disk with a valid file. The power fails after `writes` more writes.
    fn new(writes: usize) -> Self {
        let disk = Self(Arc::new(Mutex::new(DiskContents { writes_left: usize::MAX, ..DiskContents::default() })));
        drop(Disk::open_on(disk.clone()).expect("the disk still has power"));
        disk.0.lock().writes_left = writes;
        disk
    }
    /// Returns the disk's contents once power is restored. Every second unsynced write survives.
    fn after_power_cut(&self) -> Self {
        let contents = self.0.lock();
        let mut bytes = contents.synced.clone();
        for (at, data) in contents.unsynced.iter().skip(1).step_by(2) {
            if at + data.len() <= bytes.len() {
                bytes[*at..at + data.len()].copy_from_slice(data);
            }
        }
        Self(Arc::new(Mutex::new(DiskContents { synced: bytes.clone(), cached: bytes, unsynced: Vec::new(), writes_left: usize::MAX })))
    }
    fn has_power(&self) -> bool {
        self.0.lock().writes_left > 0
    }
}

impl DiskContents {
    fn count_write(&mut self) -> io::Result<()> {
        self.writes_left = self.writes_left.saturating_sub(1);
        if self.writes_left == 0 { Err(io::Error::other("no power")) } else { Ok(()) }
    }
}

impl StorageBackend for SimDisk {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.0.lock().cached.len() as u64)
    }
    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let contents = self.0.lock();
        let found = contents.cached.get(offset as usize..offset as usize + out.len());
        out.copy_from_slice(found.ok_or_else(|| io::Error::other("read past the end"))?);
        Ok(())
    }
    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let mut contents = self.0.lock();
        contents.count_write()?;
        contents.cached.resize(len as usize, 0);
        contents.synced.resize(len as usize, 0);
        Ok(())
    }
    fn sync_data(&self) -> Result<(), BackendError> {
        let mut contents = self.0.lock();
        contents.count_write()?;
        contents.synced = contents.cached.clone();
        contents.unsynced.clear();
        Ok(())
    }
    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let mut contents = self.0.lock();
        contents.count_write()?;
        contents.cached[offset as usize..offset as usize + data.len()].copy_from_slice(data);
        contents.unsynced.push((offset as usize, data.to_vec()));
        Ok(())
    }
}

/// What the storage reported as durable before the power cut.
#[derive(Debug, Default)]
struct Durable {
    vote: Option<Vote>,
    last: u64,
    purged: u64,
    snapshot: u64,
}

fn entry(index: u64) -> Entry {
    let mut entry = Entry::from_app_data(Command::Drain { node: NodeId(index) });
    entry.log_id = log_id(1, 1, index);
    entry
}

/// Votes, appends, truncates and compacts until the power fails or the workload ends.
async fn run_workload(disk: &SimDisk) -> Durable {
    let mut durable = Durable::default();
    let Ok(opened) = Disk::open_on(disk.clone()) else { return durable };
    let (mut log, mut machine) = storage(opened);
    for round in 1..=6 {
        let vote = Vote::new(round, 1);
        if log.save_vote(&vote).await.is_err() {
            return durable;
        }
        durable.vote = Some(vote);
        let first = durable.last + 1;
        let entries: Vec<_> = (first..first + 5).map(entry).collect();
        if log.blocking_append(entries.clone()).await.is_err() {
            return durable;
        }
        durable.last = first + 4;
        if round == 3 {
            // Simulates a new leader overwriting entries, which may be lost from here on.
            durable.last -= 2;
            let truncated = log.truncate(log_id(1, 1, durable.last + 1)).await;
            let appended = log.blocking_append([entry(durable.last + 1)]).await;
            if truncated.is_err() || appended.is_err() {
                return durable;
            }
            durable.last += 1;
        }
        if round % 2 == 0 {
            let upto = first + 1;
            let applied = machine.applied_state().await.expect("in memory").0.map_or(0, |last| last.index);
            machine.apply((applied + 1..=upto).map(entry)).await.expect("in memory");
            if machine.get_snapshot_builder().await.build_snapshot().await.is_err() {
                return durable;
            }
            durable.snapshot = upto;
            if log.purge(log_id(1, 1, upto)).await.is_err() {
                return durable;
            }
            durable.purged = upto;
        }
    }
    durable
}

#[tokio::test]
async fn durable_data_survives_a_power_cut_at_any_write() {
    let mut cuts = 0;
    for writes in 1.. {
        let disk = SimDisk::new(writes);
        let durable = run_workload(&disk).await;
        let finished = disk.has_power();
        let (mut log, mut machine) = storage(Disk::open_on(disk.after_power_cut()).expect("the file opens after a cut"));
        let vote = log.read_vote().await.expect("in memory");
        assert!(vote >= durable.vote, "cut {writes}: the vote {:?} was lost: {vote:?}", durable.vote);
        let state = log.get_log_state().await.expect("in memory");
        let (last, purged) = (state.last_log_id.map_or(0, |id| id.index), state.last_purged_log_id.map_or(0, |id| id.index));
        assert!(last >= durable.last, "cut {writes}: entry {} was lost, the last is {last}", durable.last);
        let snapshot = machine.applied_state().await.expect("in memory").0.map_or(0, |id| id.index);
        assert!(snapshot >= durable.snapshot && snapshot >= purged, "cut {writes}: purged to {purged}, snapshot at {snapshot}");
        let entries = log.try_get_log_entries(..).await.expect("in memory");
        let indexes: Vec<_> = entries.iter().map(|entry| entry.log_id.index).collect();
        assert_eq!(indexes, (purged + 1..=last).collect::<Vec<_>>(), "cut {writes}: the log has a gap");
        assert!(entries.iter().all(|found| *found == entry(found.log_id.index)), "cut {writes}: an entry changed");
        if finished {
            break;
        }
        cuts += 1;
    }
    assert!(cuts > 30, "the power was cut only {cuts} times");
}
