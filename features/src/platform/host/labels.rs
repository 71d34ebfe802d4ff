//! Caches the small rows that label users and rooms in lists: accounts, external identities and an application's data about rooms.
//!
//! A change evicts its rows on every node. Nothing that grants access may be read through this cache, because notices take time.

use std::hash::Hash;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use schema::record::{Key, ManagedAccount, Record, RoomAppData, Table, User};
use schema::{RoomId, UserId};
use store::memory::Bounds;
use store::records::decode;
use store::{Error, Range, Row};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::TryRecvError;
use tokio::sync::watch;
use tokio::time::Instant;
use uuid::Uuid;

use super::{Host, take_revalidation};
use crate::platform::cache::Expiring;
use crate::platform::rows;

pub(super) const TOPIC: &str = "labels";
/// An estimate, because an entry is cached before its row is read.
const ENTRY_BYTES: usize = 384;
/// A larger row is read every time.
const ROW_BYTES_MAX: usize = 1_024;
/// For the changes of offline commands, which send no notice.
const LIFETIME: Duration = Duration::from_secs(300);

/// It is cached while still empty, so an eviction during the read also discards the result.
type Cell<T> = Arc<OnceLock<T>>;

pub(super) struct Labels {
    /// A row's value, or `None` for an absent row.
    rows: Expiring<Key, Cell<Option<Bytes>>>,
    /// Apart from the rows, because a filter tests many rooms, also those whose rows are too large to cache.
    room_labels: Expiring<RoomId, Cell<Vec<String>>>,
    /// Applied before each use, so that a node sees its own changes at once.
    changes: Mutex<Receiver<String>>,
    revalidations: Mutex<watch::Receiver<()>>,
}

impl Labels {
    pub fn new(changes: Receiver<String>, revalidations: watch::Receiver<()>) -> Self {
        Self {
            rows: Expiring::new(Bounds::LARGE, LIFETIME, |_, _| ENTRY_BYTES),
            room_labels: Expiring::new(Bounds::LARGE, LIFETIME, |_, _| ENTRY_BYTES),
            changes: Mutex::new(changes),
            revalidations: Mutex::new(revalidations),
        }
    }

    fn clear(&self) {
        self.rows.clear();
        self.room_labels.clear();
    }

    fn evict_changed(&self) {
        let mut changes = self.changes.lock();
        if take_revalidation(&mut self.revalidations.lock()) {
            self.clear();
        }
        loop {
            match changes.try_recv().map(|id| Uuid::try_parse(&id)) {
                Ok(Ok(id)) => {
                    for key in [User::key_of(UserId(id)), ManagedAccount::key_of(UserId(id)), RoomAppData::key_of(RoomId(id))] {
                        self.rows.remove(&key);
                    }
                    self.room_labels.remove(&RoomId(id));
                }
                Ok(Err(_)) | Err(TryRecvError::Lagged(_)) => self.clear(),
                Err(TryRecvError::Empty | TryRecvError::Closed) => return,
            }
        }
    }
}

fn cell_of<K: Clone + Eq + Hash, T>(cache: &Expiring<K, Cell<T>>, key: &K) -> Cell<T> {
    cache.get(key).filter(|cell| cell.get().is_some()).unwrap_or_else(|| {
        let cell: Cell<T> = Arc::default();
        cache.insert(key.clone(), cell.clone(), Instant::now());
        cell
    })
}

impl Host {
    /// The row of each key, in the same order.
    pub(crate) async fn labels<R: Record>(&self, keys: Vec<Key>) -> Result<Vec<Option<R>>, Error> {
        self.labels.evict_changed();
        let cells: Vec<_> = keys.iter().map(|key| cell_of(&self.labels.rows, key)).collect();
        let mut values: Vec<Option<Bytes>> = cells.iter().map(|cell| cell.get().cloned().flatten()).collect();
        let missing: Vec<usize> = (0..keys.len()).filter(|index| cells[*index].get().is_none()).collect();
        if !missing.is_empty() {
            let ranges = missing.iter().map(|index| Range::one(keys[*index].clone())).collect();
            for (index, rows) in missing.into_iter().zip(self.records().scan_all(ranges).await?) {
                // Copied, so that the cache does not keep the buffer of a whole response alive.
                values[index] = rows.first().map(|row| Bytes::copy_from_slice(&row.value));
                // Nothing announces a new account, so its absence is not cached.
                if values[index].as_ref().map_or(R::TABLE != Table::Users, |value| value.len() <= ROW_BYTES_MAX) {
                    cells[index].get_or_init(|| values[index].clone());
                }
            }
        }
        keys.into_iter().zip(values).map(|(key, value)| value.map(|value| decode(&Row { key, value, stamp: 0 })).transpose()).collect()
    }

    /// Whether each room has all of the `wanted` labels, in the same order.
    pub(crate) async fn have_labels(&self, rooms: &[RoomId], wanted: &[String]) -> Result<Vec<bool>, Error> {
        self.labels.evict_changed();
        let cells: Vec<_> = rooms.iter().map(|room| cell_of(&self.labels.room_labels, room)).collect();
        let missing: Vec<usize> = (0..rooms.len()).filter(|index| cells[*index].get().is_none()).collect();
        let keys: Vec<Key> = missing.iter().map(|index| RoomAppData::key_of(rooms[*index])).collect();
        let stored = rows::get_all::<RoomAppData>(self, keys).await?;
        for (index, row) in missing.into_iter().zip(stored) {
            cells[index].get_or_init(|| row.unwrap_or_default().labels);
        }
        let has_all = |labels: &Vec<String>| wanted.iter().all(|label| labels.contains(label));
        Ok(cells.iter().map(|cell| cell.get().is_some_and(has_all)).collect())
    }

    /// Must follow every change of a user's names or external identities, or of a room's application data.
    pub fn labels_changed(&self, user_or_room: Uuid) {
        self.broadcast(TOPIC, user_or_room.to_string());
    }
}
