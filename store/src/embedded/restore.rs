//! Restores a backup into a store's directory. All functions block.
//!
//! Invariant: a marker file precedes every other write and is removed after the last one. The store refuses to open while it exists, and
//! only a directory that has it is ever cleared.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use fjall::{Keyspace, OwnedWriteBatch, PersistMode};
use schema::level::Capability;
use schema::record::{ErasureRow, Installation, Key, KnownStorage, Restored, RestoredAccounts, SLOTS, StoredLevel, User};
use schema::{InstallationId, UserId};
use uuid::Uuid;

use super::backup::{PARTS, Part, cannot_write, check_manifest, check_row, rewrite};
use super::lock::{LOCK_FILE, Lock};
use super::open::{Tables, create_folder, storage_error, sync_folder, unusable};
use super::{EmbeddedConfig, layout};
use crate::clock::now_ms;
use crate::identity::StoreIdentity;
use crate::{Error, outbound_pause};

const MARKER: &str = "restoring";
const BATCH_BYTES: usize = 4 << 20;

/// Restores a backup into `to`, which must be absent or empty, or hold an unfinished restore. The restored data gets a new installation ID,
/// so that clients discard their cached state, whose heads may be higher.
pub fn restore(from: impl AsRef<Path>, to: impl AsRef<Path>) -> Result<InstallationId, Error> {
    let from = from.as_ref();
    check_manifest(from)?;
    let installation = InstallationId(Uuid::now_v7());
    let changes = RestoreChanges { installation, file_storage: None, omitted: Vec::new(), pauses_outbound: false, erased: Vec::new() };
    Restore::begin(to.as_ref())?.finish(from, &changes)?;
    Ok(installation)
}

/// Fails if a restore into the directory was interrupted. Runs at every start.
pub(crate) fn check_finished(folder: &Path) -> Result<(), Error> {
    if !folder.join(MARKER).exists() {
        return Ok(());
    }
    Err(unusable(format!("the restore into {} did not finish; empty the directory, or restore again", folder.display())))
}

/// How the restored data differs from the backup.
pub struct RestoreChanges {
    pub installation: InstallationId,
    /// The identity of the storage that the backup's files were restored into.
    pub file_storage: Option<Uuid>,
    pub omitted: Vec<Key>,
    pub pauses_outbound: bool,
    /// The users in the erasure ledger, each with the time of the erasure.
    pub erased: Vec<(UserId, u64)>,
}

/// A directory that is locked and marked as unfinished. It stays marked if this is dropped.
pub struct Restore {
    folder: PathBuf,
    _lock: Lock,
}

impl Restore {
    /// Whether [`Self::begin`] would accept the directory.
    pub fn is_possible(folder: &Path) -> bool {
        folder.join(MARKER).exists() || !contents(folder).is_ok_and(|paths| !paths.is_empty())
    }

    /// Removes what an unfinished restore has left. Errors: the directory holds other data, or is in use.
    pub fn begin(folder: &Path) -> Result<Self, Error> {
        let require_possible = || match Self::is_possible(folder) {
            true => Ok(()),
            false => Err(unusable(format!("{} is not empty; restore into a new directory", folder.display()))),
        };
        require_possible()?;
        create_folder(folder)?;
        let lock = Lock::take(folder)?;
        // Another process may have created a store or finished a restore before the lock was free.
        require_possible()?;
        let failed = |error: io::Error| cannot_write(folder, &error);
        let remains = contents(folder).map_err(failed)?;
        File::create(folder.join(MARKER)).map_err(failed)?;
        sync_folder(folder)?;
        sync_folder(&folder.join(".."))?;
        for path in remains {
            let removed = if path.is_dir() { std::fs::remove_dir_all(&path) } else { std::fs::remove_file(&path) };
            removed.map_err(failed)?;
        }
        Ok(Self { folder: folder.to_owned(), _lock: lock })
    }

    /// Writes the backup's rows, and lets the store open. Returns whether outbound deliveries are paused, as they may be in the backup.
    pub fn finish(self, from: &Path, changes: &RestoreChanges) -> Result<bool, Error> {
        let created_at = check_manifest(from)?;
        let tables = Tables::open(&self.folder, &EmbeddedConfig::default())?;
        let omitted = changes.omitted.iter().map(layout::record_key).collect();
        read_part(&tables, &tables.journal, &from.join(PARTS[0]), &BTreeSet::new())?;
        read_part(&tables, &tables.records, &from.join(PARTS[1]), &omitted)?;
        let mut batch = tables.db.batch();
        apply(&tables, &mut batch, changes, created_at)?;
        batch.commit().and_then(|()| tables.db.persist(PersistMode::SyncAll)).map_err(restoring)?;
        let is_paused = has_row(&tables, &outbound_pause::key())?;
        drop(tables);
        std::fs::remove_file(self.folder.join(MARKER)).map_err(|error| cannot_write(&self.folder, &error))?;
        sync_folder(&self.folder)?;
        Ok(is_paused)
    }
}

/// The directory's entries, except the lock file and the marker.
fn contents(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| !path.ends_with(LOCK_FILE) && !path.ends_with(MARKER));
    Ok(paths)
}

fn read_part(tables: &Tables, keyspace: &Keyspace, path: &Path, omitted: &BTreeSet<Vec<u8>>) -> Result<(), Error> {
    let mut part = Part::open(path)?;
    let mut batch = tables.db.batch();
    let mut bytes = 0;
    while let Some((key, value)) = part.read_row(path)? {
        check_row(keyspace, &key, &value)?;
        if omitted.contains(&key) {
            continue;
        }
        bytes += key.len() + value.len();
        batch.insert(keyspace, key, value);
        if bytes > BATCH_BYTES {
            std::mem::replace(&mut batch, tables.db.batch()).commit().map_err(restoring)?;
            bytes = 0;
        }
    }
    batch.commit().map_err(restoring)
}

/// `created_at` is the time of the backup.
fn apply(tables: &Tables, batch: &mut OwnedWriteBatch, changes: &RestoreChanges, created_at: u64) -> Result<(), Error> {
    let now = now_ms();
    let mut unrecorded = None;
    rewrite(tables, batch, &Installation::key_of(), |previous: Option<Installation>| {
        unrecorded = previous.as_ref().map(StoreIdentity::from);
        // The slot count must be preserved, because it determines each room's slot.
        Installation { id: changes.installation, created_at: now, slots: previous.map_or(SLOTS, |previous| previous.slots) }
    })?;
    rewrite(tables, batch, &StoreIdentity::key_of(), |recorded: Option<StoreIdentity>| {
        recorded.or(unrecorded).unwrap_or_else(StoreIdentity::generate).successor()
    })?;
    // No event lies between the backup and the restore. The middle tolerates the most clock skew on either side.
    let restored = Restored { seqs_reused_after: created_at.min(now).midpoint(now) };
    rewrite(tables, batch, &Restored::key_of(), |first: Option<Restored>| first.unwrap_or(restored))?;
    if let Some(identity) = changes.file_storage {
        rewrite(tables, batch, &KnownStorage::key_of(), |_| KnownStorage { identity })?;
    }
    // An older release would ignore each of the following rows.
    let mut required_level = None;
    if changes.pauses_outbound {
        let key = layout::record_key(&outbound_pause::key());
        batch.insert(&tables.records, &key[..], layout::encode_cell(&key, 1, Some(outbound_pause::VALUE)));
        required_level = Some(outbound_pause::LEVEL);
    }
    let mut erased = Vec::new();
    for &(user, at) in &changes.erased {
        if has_row(tables, &User::key_of(user))? && !has_row(tables, &ErasureRow::key_of(user))? {
            erased.push((user, at));
        }
    }
    if !erased.is_empty() {
        rewrite(tables, batch, &RestoredAccounts::key_of(), |earlier: Option<RestoredAccounts>| {
            erased.extend(earlier.into_iter().flat_map(|earlier| earlier.erased));
            erased.truncate(RestoredAccounts::USERS_MAX);
            RestoredAccounts { erased }
        })?;
        required_level = Some(Capability::SafeDefaults.level());
    }
    if let Some(level) = required_level {
        rewrite(tables, batch, &StoredLevel::key_of(), |stored: Option<StoredLevel>| StoredLevel {
            level: stored.map_or(level, |stored| stored.level.max(level)),
        })?;
    }
    Ok(())
}

fn has_row(tables: &Tables, key: &Key) -> Result<bool, Error> {
    let key = layout::record_key(key);
    let cell = tables.records.get(&key).map_err(restoring)?;
    Ok(cell.map(|cell| layout::decode_cell(&key, &cell)).transpose()?.is_some_and(|cell| cell.value.is_some()))
}

fn restoring(error: fjall::Error) -> Error {
    storage_error("restoring", error)
}
