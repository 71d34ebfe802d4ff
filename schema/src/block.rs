//! A journal block: a batch of events from any rooms of one slot, written and read as a unit.

use bytes::Bytes;
use serde::{Deserialize, Serialize, Serializer};

use crate::event::Event;
use crate::wire::{DecodeError, from_msgpack, to_msgpack};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    /// At most `limits::BLOCK_EVENTS_MAX`, in the order in which they happened.
    pub events: Vec<Event>,
}

impl Block {
    pub fn encode(&self) -> Bytes {
        Self::encode_events(self.events.iter())
    }
    /// Encodes the block of these events without copying them.
    pub fn encode_events<'a>(events: impl ExactSizeIterator<Item = &'a Event> + Clone) -> Bytes {
        struct Events<I>(I);
        impl<'a, I: Iterator<Item = &'a Event> + Clone> Serialize for Events<I> {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_seq(self.0.clone())
            }
        }
        #[derive(Serialize)]
        struct Borrowed<T> {
            events: T,
        }
        to_msgpack(&Borrowed { events: Events(events) })
    }
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        from_msgpack(bytes)
    }
}
