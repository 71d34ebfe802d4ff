//! Runs a node's kinds of store calls on scratch items, to check a shared store before a node uses it.

use bytes::Bytes;
use schema::SlotId;
use schema::record::{Key, Table};
use uuid::Uuid;

use crate::{Append, Error, Expect, Journal, Records};

/// An append that every store rejects only after it has checked permissions and space, because no slot has this number or head.
pub(crate) fn append() -> Append {
    Append { slot: SlotId(u16::MAX), epoch: 1, head: 1, batch: Uuid::now_v7(), block: Bytes::from_static(b"check") }
}

/// Appends, and writes, reads and deletes a row. Returns the error of the deletion, which does not fail the check.
///
/// The row is in the table of grants, which no release lists, encrypts or copies.
pub async fn check(store: &(impl Journal + Records)) -> Result<Option<Error>, Error> {
    store.append(append()).await?;
    let key = Key::new(Table::Grants, &[b"check", Uuid::now_v7().as_bytes()], &[]);
    store.put(key.clone(), Bytes::from_static(b"check"), Expect::Absent).await?;
    let read = store.get(key.clone()).await;
    let deleted = store.delete(key).await;
    read.map(|_| deleted.err())
}
