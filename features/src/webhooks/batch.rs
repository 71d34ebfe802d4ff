//! Pure. Packs events of one room into the body of one request.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use schema::RoomId;
use schema::wire::to_json;
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::integrations::endpoint;

const EVENTS_MAX: usize = 100;
/// Below the default body limit of common web frameworks, such as the 100 KB of Express.
const BODY_BYTES_MAX: usize = 64 * 1024;
/// More than the body needs around its events.
const ENVELOPE_BYTES: usize = 256;

#[derive(Serialize)]
struct Item<P> {
    id: String,
    #[serde(flatten)]
    payload: P,
}

#[derive(Serialize)]
pub struct Batch<P> {
    room: RoomId,
    events: Vec<Item<P>>,
    #[serde(skip)]
    bytes: usize,
}

impl<P: Serialize> Batch<P> {
    pub fn new(room: RoomId) -> Self {
        Self { room, events: Vec::new(), bytes: ENVELOPE_BYTES }
    }

    /// Returns false, and adds nothing, if the event does not fit. The first event always fits.
    pub fn push(&mut self, id: String, payload: P) -> bool {
        let item = Item { id, payload };
        let bytes = self.bytes + to_json(&item).len() + ",".len();
        let fits = self.events.is_empty() || self.events.len() < EVENTS_MAX && bytes <= BODY_BYTES_MAX;
        if fits {
            self.events.push(item);
            self.bytes = bytes;
        }
        fits
    }

    pub fn count(&self) -> usize {
        self.events.len()
    }

    /// The `webhook-id`. It covers every event, so an endpoint that drops repeated ids loses none when a retry is packed differently.
    pub fn id(&self) -> String {
        let ids: Vec<&str> = self.events.iter().map(|item| item.id.as_str()).collect();
        let hash: [u8; 32] = Sha256::digest(ids.join(" ")).into();
        format!("bat_{}", URL_SAFE_NO_PAD.encode(&hash[..18]))
    }

    pub fn body(&self, at_ms: u64) -> Bytes {
        endpoint::payload("batch", at_ms, self)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn pack(ids: impl IntoIterator<Item = u32>, text_bytes: usize) -> Batch<Value> {
        let mut batch = Batch::new(RoomId::default());
        for id in ids {
            if !batch.push(id.to_string(), json!({ "text": "x".repeat(text_bytes) })) {
                break;
            }
        }
        batch
    }

    #[test]
    fn a_batch_is_limited_in_events_and_bytes_but_never_empty() {
        assert_eq!(pack(0..500, 1).count(), EVENTS_MAX);
        let large = pack(0..500, 1_000);
        assert!((BODY_BYTES_MAX - 2_000..=BODY_BYTES_MAX).contains(&large.body(0).len()));
        assert_eq!(pack(0..500, BODY_BYTES_MAX).count(), 1);
    }

    #[test]
    fn only_the_same_events_give_the_same_id() {
        let id = pack([1, 2, 3], 1).id();
        assert_eq!(pack([1, 2, 3], 1).id(), id);
        for other in [vec![1, 2], vec![1, 3], vec![12, 3], vec![1, 2, 3, 4]] {
            assert_ne!(pack(other, 1).id(), id);
        }
    }
}
