//! The Raft file: one redb database with the log, the vote, the last snapshot and the node's identity. Each commit is a durable two-phase
//! transaction, so a power loss leaves either the previous state or the new one. The calls block; the writer task makes them.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;

use openraft::EntryPayload;
use redb::{Database, DatabaseError, Durability, ReadableDatabase, ReadableTable, TableDefinition};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{Entry, Error, LogId, SnapshotMeta, Vote};
use crate::ring::NodeId;

const ENTRIES: TableDefinition<u64, &[u8]> = TableDefinition::new("entries");
const METADATA: TableDefinition<&str, &[u8]> = TableDefinition::new("facts");
/// Larger than the whole file in any realistic cluster. redb's default is a gigabyte.
const CACHE_BYTES: usize = 4 << 20;

/// The node's ID and cluster. It is persisted before the node sends any message under that ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    pub node: NodeId,
    pub cluster: u128,
}

/// What the file held when it was opened.
#[derive(Debug, Default)]
pub struct Stored {
    pub identity: Option<Identity>,
    pub vote: Option<Vote>,
    pub purged: Option<LogId>,
    /// Each entry with its encoded size in bytes.
    pub entries: BTreeMap<u64, (Entry, usize)>,
    pub snapshot: Option<(SnapshotMeta, Vec<u8>)>,
}

impl Stored {
    /// Makes a former leader win a new term, unless it is the only voter. openraft would resume the old term, in which a leader whose disk
    /// was rolled back would reuse the IDs of entries that its followers hold.
    pub(crate) fn forget_leadership(&mut self, node: NodeId) {
        let logged = self.entries.values().rev().find_map(|(entry, _)| match &entry.payload {
            EntryPayload::Membership(membership) => Some(membership),
            _ => None,
        });
        let membership = logged.or(self.snapshot.as_ref().map(|(meta, _)| meta.last_membership.membership()));
        let has_other_voters = membership.is_some_and(|membership| membership.voter_ids().any(|voter| voter != node.0));
        if let Some(vote) = self.vote.as_mut().filter(|vote| has_other_voters && vote.leader_id.node_id == node.0) {
            vote.committed = false;
        }
    }
}

#[derive(Debug)]
pub enum Write {
    Identity(Identity),
    Vote(Vote),
    /// Encoded entries with their indexes.
    Append(Vec<(u64, Vec<u8>)>),
    /// Deletes the entries from this index on.
    Truncate(u64),
    /// Deletes the entries up to and including this one.
    Purge(LogId),
    Snapshot(SnapshotMeta, Vec<u8>),
}

#[derive(Debug)]
pub struct Disk {
    database: Database,
}

fn describe_error(error: &DatabaseError) -> String {
    match error {
        DatabaseError::DatabaseAlreadyOpen => {
            "locked by another process; a node is already running (or hung) on this data directory".into()
        }
        error => error.to_string(),
    }
}

impl Disk {
    /// Creates the file if it is missing. Fails if another process has it open.
    pub fn open(path: &Path) -> Result<(Self, Stored), Error> {
        let open_error = |reason: String| Error::Open { path: path.display().to_string(), reason };
        if !path.exists() {
            Self::create(path).map_err(open_error)?;
        }
        Self::load(Database::builder().set_cache_size(CACHE_BYTES).create(path).map_err(|error| open_error(describe_error(&error)))?)
    }

    /// Builds the file under a temporary name, because a file left incomplete by a power loss could never be opened.
    fn create(path: &Path) -> Result<(), String> {
        let temp_path = path.with_extension("new");
        let dir = path.parent().unwrap_or(Path::new("."));
        let move_into_place = || {
            fs::rename(&temp_path, path)?;
            fs::File::open(dir)?.sync_all()
        };
        let created = match fs::remove_file(&temp_path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.to_string()),
            _ => Database::builder().set_cache_size(CACHE_BYTES).create(&temp_path),
        };
        Self::load(created.map_err(|error| error.to_string())?).map_err(|error| error.to_string())?;
        move_into_place().map_err(|error: io::Error| error.to_string())
    }

    #[cfg(test)]
    pub(crate) fn open_on(backend: impl redb::StorageBackend) -> Result<(Self, Stored), Error> {
        let opened = Database::builder().create_with_backend(backend);
        Self::load(opened.map_err(|error| Error::Open { path: "in memory".into(), reason: error.to_string() })?)
    }

    fn load(database: Database) -> Result<(Self, Stored), Error> {
        let disk = Self { database };
        // Creates the tables, and detects an unwritable file early.
        disk.commit(&[]).map_err(|error| Error::Write(error.to_string()))?;
        let stored = disk.read().map_err(|error| Error::Damaged(error.to_string()))??;
        Ok((disk, stored))
    }

    fn read(&self) -> Result<Result<Stored, Error>, redb::Error> {
        let transaction = self.database.begin_read()?;
        let metadata = transaction.open_table(METADATA)?;
        let mut entries = BTreeMap::new();
        for row in transaction.open_table(ENTRIES)?.range(0u64..)? {
            let (index, bytes) = row?;
            match decode::<Entry>(bytes.value()) {
                Ok(entry) => drop(entries.insert(index.value(), (entry, bytes.value().len()))),
                Err(error) => return Ok(Err(error)),
            }
        }
        let get = |name: &str| metadata.get(name).map(|found| found.map(|bytes| bytes.value().to_vec()));
        let identity = get("identity")?;
        let vote = get("vote")?;
        let purged = get("purged")?;
        let meta = get("snapshot_meta")?;
        let snapshot = get("snapshot")?;
        let decoded = || {
            Ok(Stored {
                identity: decode_optional(identity)?,
                vote: decode_optional(vote)?,
                purged: decode_optional(purged)?,
                entries,
                snapshot: decode_optional(meta)?.zip(snapshot),
            })
        };
        Ok(decoded())
    }

    /// Applies the writes atomically. They are durable when this returns.
    pub fn commit(&self, writes: &[Write]) -> Result<(), redb::Error> {
        let mut transaction = self.database.begin_write()?;
        transaction.set_durability(Durability::Immediate).expect("there are no savepoints");
        transaction.set_two_phase_commit(true);
        {
            let mut entries = transaction.open_table(ENTRIES)?;
            let mut metadata = transaction.open_table(METADATA)?;
            for write in writes {
                match write {
                    Write::Identity(identity) => drop(metadata.insert("identity", encode(identity).as_slice())?),
                    Write::Vote(vote) => drop(metadata.insert("vote", encode(vote).as_slice())?),
                    Write::Append(rows) => {
                        for (index, bytes) in rows {
                            entries.insert(index, bytes.as_slice())?;
                        }
                    }
                    Write::Truncate(from) => entries.retain_in(*from.., |_, _| false)?,
                    Write::Purge(upto) => {
                        metadata.insert("purged", encode(upto).as_slice())?;
                        entries.retain_in(..=upto.index, |_, _| false)?;
                    }
                    Write::Snapshot(meta, bytes) => {
                        // openraft builds and installs snapshots concurrently, and the log may be purged up to the newer one.
                        let stored = metadata.get("snapshot_meta")?.and_then(|stored| decode::<SnapshotMeta>(stored.value()).ok());
                        if stored.is_some_and(|stored| stored.last_log_id > meta.last_log_id) {
                            continue;
                        }
                        metadata.insert("snapshot_meta", encode(meta).as_slice())?;
                        metadata.insert("snapshot", bytes.as_slice())?;
                    }
                }
            }
        }
        transaction.commit()?;
        Ok(())
    }
}

fn decode_optional<T: DeserializeOwned>(bytes: Option<Vec<u8>>) -> Result<Option<T>, Error> {
    bytes.map(|bytes| decode(&bytes)).transpose()
}

pub fn encode(value: &impl Serialize) -> Vec<u8> {
    rmp_serde::to_vec_named(value).expect("Raft types are serialisable")
}

/// Trailing bytes are an error.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    schema::wire::from_msgpack(bytes).map_err(|error| Error::Damaged(error.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_older_snapshot_does_not_replace_a_newer_one() {
        let (disk, _) = Disk::open_on(redb::backends::InMemoryBackend::new()).unwrap();
        for (written, expected) in [(9_u8, 9_u8), (5, 9), (10, 10)] {
            let last_log_id = Some(LogId { index: written.into(), ..LogId::default() });
            disk.commit(&[Write::Snapshot(SnapshotMeta { last_log_id, ..SnapshotMeta::default() }, vec![written])]).unwrap();
            assert_eq!(disk.read().unwrap().unwrap().snapshot.unwrap().1, [expected]);
        }
    }
}
