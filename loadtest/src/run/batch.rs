//! Pure. Splits a frame of several events into single-event frames, so that the delivery checks need not handle batches. All members of a
//! room receive the same bytes, so the last split is cached.

use std::sync::Arc;

use schema::wire::Format;
use schema::{RoomId, ServerEvent};
use xxhash_rust::xxh3::xxh3_64;

/// An event encoded as its own frame.
#[derive(Debug)]
pub struct SingleEvent {
    pub room: RoomId,
    pub seq: u64,
    pub hash: u64,
    pub body: Vec<u8>,
}

#[derive(Debug, Default)]
pub struct BatchSplitter {
    /// The hash and events of the last batch, for each format.
    last: [Option<(u64, Arc<[SingleEvent]>)>; 2],
}

impl BatchSplitter {
    /// Returns `None` if the frame is not a batch or cannot be decoded.
    pub fn split(&mut self, body: &[u8], format: Format) -> Option<Arc<[SingleEvent]>> {
        let (prefix, last): (&[u8], _) = match format {
            Format::Json => (br#"{"events":"#, &mut self.last[0]),
            Format::MessagePack => (b"\x81\xa6events", &mut self.last[1]),
        };
        if !body.starts_with(prefix) {
            return None;
        }
        let hash = xxh3_64(body);
        if let Some((cached_hash, singles)) = last
            && *cached_hash == hash
        {
            return Some(singles.clone());
        }
        let Ok(ServerEvent::Events(batch)) = ServerEvent::decode(format, body) else { return None };
        let singles = batch.events.into_iter().map(|event| {
            let room = event.room;
            let seq = event.seq;
            let body = format.encode(&ServerEvent::Event(event)).to_vec();
            SingleEvent { room, seq, hash: xxh3_64(&body), body }
        });
        let singles: Arc<[SingleEvent]> = singles.collect();
        *last = Some((hash, singles.clone()));
        Some(singles)
    }
}

#[cfg(test)]
mod tests {
    use schema::server::Events;
    use schema::{Event, EventBody};

    use super::*;
    use crate::fixtures::{event, room};
    use crate::run::wire::{PeekedFrame, peek_frame};

    fn reaction(seq: u64) -> Event {
        event(seq, EventBody::React { target: 1, emoji: "👋".into(), on: true })
    }

    #[test]
    fn split_events_equal_their_single_event_frames() {
        let mut splitter = BatchSplitter::default();
        for format in [Format::Json, Format::MessagePack] {
            for seqs in [[2, 3], [2, 3], [4, 5]] {
                let batch = Events { room: room(), events: seqs.map(reaction).to_vec() };
                let singles = splitter.split(&format.encode(&ServerEvent::Events(batch)), format).expect("several events");
                for (single, seq) in singles.iter().zip(seqs) {
                    let single_frame = format.encode(&ServerEvent::Event(reaction(seq)));
                    let PeekedFrame::Delivered { room, hash, .. } = peek_frame(&single_frame, format) else { panic!() };
                    assert_eq!((single.room, single.seq, single.hash, &single.body[..]), (room, seq, hash, &single_frame[..]));
                }
                assert_eq!(singles.len(), 2);
            }
            assert!(splitter.split(&format.encode(&ServerEvent::Event(reaction(1))), format).is_none());
        }
    }
}
