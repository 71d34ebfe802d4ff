//! openraft's state machine. It is held in memory, rebuilt at start-up from the last snapshot and the log, and changed only by entries.

use std::collections::BTreeMap;
use std::io::Cursor;
use std::sync::Arc;

use openraft::storage::RaftStateMachine;
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder, Snapshot, StorageIOError};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::disk::{Write, decode, encode};
use super::{Entry, Error, LogId, SnapshotMeta, StorageError, Stored, StoredMembership, TypeConfig, Writer};
use crate::ring::NodeId;
use crate::state::{Command, Outcome, State};

pub struct StateMachine {
    applied: Arc<Mutex<Applied>>,
    published: watch::Sender<Arc<State>>,
    writer: Writer,
}

#[derive(Default)]
struct Applied {
    last: Option<LogId>,
    membership: StoredMembership,
    state: State,
    snapshot: Option<(SnapshotMeta, Vec<u8>)>,
    /// Gives two snapshots of the same entry different IDs.
    snapshots_built: u64,
    last_drains: BTreeMap<NodeId, u64>,
}

/// The drains that this process has applied. The state does not show one once its node is marked down.
pub struct Drains(Arc<Mutex<Applied>>);

impl Drains {
    /// The log index of the node's last drain, or 0.
    pub(crate) fn last_of(&self, node: NodeId) -> u64 {
        self.0.lock().last_drains.get(&node).copied().unwrap_or(0)
    }
}

impl StateMachine {
    /// The state is that of the last snapshot until openraft has replayed the log.
    pub fn new(stored: &mut Stored, writer: Writer) -> Result<Self, Error> {
        let mut applied = Applied::default();
        if let Some((meta, bytes)) = stored.snapshot.take() {
            applied.install(meta, bytes)?;
        }
        let published = watch::Sender::new(Arc::new(applied.state.clone()));
        Ok(Self { applied: Arc::new(Mutex::new(applied)), published, writer })
    }

    pub fn watch(&self) -> watch::Receiver<Arc<State>> {
        self.published.subscribe()
    }

    pub fn drains(&self) -> Drains {
        Drains(self.applied.clone())
    }

    fn publish(&self, state: State) {
        self.published.send_if_modified(|published| {
            let changed = published.version != state.version;
            if changed {
                *published = Arc::new(state);
            }
            changed
        });
    }
}

impl Applied {
    fn install(&mut self, meta: SnapshotMeta, bytes: Vec<u8>) -> Result<(), Error> {
        self.state = decode(&bytes)?;
        self.last = meta.last_log_id;
        self.membership = meta.last_membership.clone();
        self.snapshot = Some((meta, bytes));
        Ok(())
    }

    fn apply(&mut self, entry: Entry) -> Outcome {
        self.last = Some(entry.log_id);
        match entry.payload {
            EntryPayload::Blank => Outcome::Done,
            EntryPayload::Normal(command) => {
                let outcome = self.state.apply(entry.log_id.index, &command);
                if let (Command::Drain { node }, Outcome::Done) = (command, &outcome) {
                    self.last_drains.insert(node, entry.log_id.index);
                }
                outcome
            }
            EntryPayload::Membership(membership) => {
                self.membership = StoredMembership::new(Some(entry.log_id), membership);
                Outcome::Done
            }
        }
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), StorageError> {
        let applied = self.applied.lock();
        Ok((applied.last, applied.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<Outcome>, StorageError>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let (outcomes, state) = {
            let mut applied = self.applied.lock();
            let before = applied.state.version;
            let outcomes = entries.into_iter().map(|entry| applied.apply(entry)).collect();
            (outcomes, (applied.state.version != before).then(|| applied.state.clone()))
        };
        if let Some(state) = state {
            self.publish(state);
        }
        Ok(outcomes)
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder { applied: self.applied.clone(), writer: self.writer.clone() }
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>, StorageError> {
        Ok(Box::default())
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: Box<Cursor<Vec<u8>>>) -> Result<(), StorageError> {
        let bytes = snapshot.into_inner();
        let storage_error = |error: &(dyn std::error::Error + 'static)| {
            StorageIOError::write_snapshot(Some(meta.signature()), openraft::AnyError::error(error.to_string()))
        };
        // Validate before persisting, so that an unreadable snapshot cannot replace a readable one.
        decode::<State>(&bytes).map_err(|error| storage_error(&error))?;
        self.writer.write(Write::Snapshot(meta.clone(), bytes.clone())).await.map_err(|error| storage_error(&error))?;
        let state = {
            let mut applied = self.applied.lock();
            applied.install(meta.clone(), bytes).map_err(|error| storage_error(&error))?;
            applied.state.clone()
        };
        self.publish(state);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<TypeConfig>>, StorageError> {
        let snapshot = self.applied.lock().snapshot.clone();
        Ok(snapshot.map(|(meta, bytes)| Snapshot { meta, snapshot: Box::new(Cursor::new(bytes)) }))
    }
}

pub struct SnapshotBuilder {
    applied: Arc<Mutex<Applied>>,
    writer: Writer,
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    /// The snapshot is durable when this returns, so the log below it can be purged.
    async fn build_snapshot(&mut self) -> Result<Snapshot<TypeConfig>, StorageError> {
        let (meta, bytes) = {
            let mut applied = self.applied.lock();
            applied.snapshots_built += 1;
            let index = applied.last.map_or(0, |last| last.index);
            let meta = SnapshotMeta {
                last_log_id: applied.last,
                last_membership: applied.membership.clone(),
                snapshot_id: format!("{index}-{}", applied.snapshots_built),
            };
            (meta, encode(&applied.state))
        };
        let written = self.writer.write(Write::Snapshot(meta.clone(), bytes.clone())).await;
        written.map_err(|error| StorageIOError::write_snapshot(Some(meta.signature()), &error))?;
        let mut applied = self.applied.lock();
        // A snapshot that was installed in the meantime may be newer.
        if applied.snapshot.as_ref().is_none_or(|(current, _)| current.last_log_id <= meta.last_log_id) {
            applied.snapshot = Some((meta.clone(), bytes.clone()));
        }
        Ok(Snapshot { meta, snapshot: Box::new(Cursor::new(bytes)) })
    }
}
