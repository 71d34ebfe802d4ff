//! Adds stored fields to a record without changing its released type.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{Key, Record, Table};
use crate::wire::{DecodeError, from_msgpack};

/// One row with the fields of both types. Every field of `E` must have a default: older rows lack it, and older nodes drop it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extended<R, E> {
    #[serde(flatten)]
    pub record: R,
    #[serde(flatten)]
    pub extra: E,
}

impl<R: Record, E: Serialize + DeserializeOwned + Send + Sync> Record for Extended<R, E> {
    const TABLE: Table = R::TABLE;

    fn key(&self) -> Key {
        self.record.key()
    }

    /// Decodes twice, because a flattened decoder would look for ids in their text form.
    fn decode_row(value: &[u8]) -> Result<Self, DecodeError> {
        Ok(Self { record: R::decode_row(value)?, extra: from_msgpack(value)? })
    }
}
