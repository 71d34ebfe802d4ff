//! Caches the small rows that label users and rooms in lists: accounts, external identities and an application's data about rooms.
//!
//! A change evicts its rows on every node. Nothing that grants access may be read through this cache, because that notice can be lost.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use schema::record::{Key, ManagedAccount, Record, RoomAppData, Table, User};
use schema::{RoomId, UserId};
use store::records::decode;
use store::{Error, Range, Row};
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::TryRecvError;
use tokio::time::Instant;
use uuid::Uuid;

use super::Host;
use crate::platform::cache::Expiring;

pub(super) const TOPIC: &str = "labels";
const ROWS_MAX: usize = 50_000;
/// A larger row is read every time.
const ROW_BYTES_MAX: usize = 1_024;
/// Bounds the effect of a lost notice.
const LIFETIME: Duration = Duration::from_secs(300);

/// A row's value, or `None` for an absent row. It is cached while still empty, so an eviction during the read also discards the result.
type Cell = Arc<OnceLock<Option<Bytes>>>;

pub(super) struct Labels {
    rows: Expiring<Key, Cell>,
    /// Applied before each use, so that a node sees its own changes at once.
    changes: Mutex<Receiver<String>>,
}

impl Labels {
    pub fn new(changes: Receiver<String>) -> Self {
        Self { rows: Expiring::new(ROWS_MAX, LIFETIME), changes: Mutex::new(changes) }
    }

    fn evict_changed(&self) {
        let mut changes = self.changes.lock();
        loop {
            match changes.try_recv().map(|id| Uuid::try_parse(&id)) {
                Ok(Ok(id)) => {
                    for key in [User::key_of(UserId(id)), ManagedAccount::key_of(UserId(id)), RoomAppData::key_of(RoomId(id))] {
                        self.rows.remove(&key);
                    }
                }
                Ok(Err(_)) | Err(TryRecvError::Lagged(_)) => self.rows.clear(),
                Err(TryRecvError::Empty | TryRecvError::Closed) => return,
            }
        }
    }

    fn cell(&self, key: &Key) -> Cell {
        self.rows.get(key).filter(|cell| cell.get().is_some()).unwrap_or_else(|| {
            let cell = Cell::default();
            self.rows.insert(key.clone(), cell.clone(), Instant::now());
            cell
        })
    }
}

impl Host {
    /// The row of each key, in the same order.
    pub(crate) async fn labels<R: Record>(&self, keys: Vec<Key>) -> Result<Vec<Option<R>>, Error> {
        self.labels.evict_changed();
        let cells: Vec<Cell> = keys.iter().map(|key| self.labels.cell(key)).collect();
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

    /// Must follow every change of a user's names or external identities, or of a room's application data.
    #[doc(hidden)]
    pub fn labels_changed(&self, user_or_room: Uuid) {
        self.broadcast(TOPIC, user_or_room.to_string());
    }
}
