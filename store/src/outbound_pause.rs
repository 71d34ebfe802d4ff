//! The row that keeps a restored installation from sending webhooks, pushes and e-mail.
//!
//! Only a restore writes it, so a pause never begins while a node runs. It is not encrypted, because a restore needs no master key.

use schema::level::FeatureLevel;
use schema::record::{Key, Table};

use crate::{Error, Records, retry_unknown};

/// Stored with the row, because a release with a lower level would ignore the pause.
pub(crate) const LEVEL: FeatureLevel = FeatureLevel(4);
pub(crate) const VALUE: &[u8] = b"paused";

pub(crate) fn key() -> Key {
    Key::new(Table::Installations, &[b"outbound pause"], &[])
}

pub async fn is_paused(records: &dyn Records) -> Result<bool, Error> {
    Ok(retry_unknown(|| records.get(key())).await?.is_some())
}

pub async fn resume(records: &dyn Records) -> Result<(), Error> {
    retry_unknown(|| records.delete(key())).await.map(drop)
}
