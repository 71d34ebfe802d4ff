//! The input of the state hash must never change, or every client would report a mismatch.

use schema::fold::RoomFold;
use schema::wire::to_msgpack;
use schema::{Event, EventBody};

use super::sample::*;
use super::{event, files};

fn folded() -> RoomFold {
    let events: Vec<Event> = event::bodies()
        .into_iter()
        .filter(|(_, body)| body.protocol_level() == 1)
        .zip(1..)
        .map(|((_, body), seq)| event_at(seq, body))
        .collect();
    RoomFold::of(room(), &events)
}

fn event_at(seq: u64, body: EventBody) -> Event {
    super::sample::event(seq, seq / 2, body)
}

#[test]
fn state_hash_matches_the_golden_files() {
    let fold = folded();
    files::check_json("fold", "hash", &fold.hash());
    let canonical: String = files::to_hex(&to_msgpack(&fold));
    files::check_json("fold", "canonical", &canonical.replace('\n', ""));
}
