//! Yjs updates and state vectors: whatever passes validation must be safe to give to yrs.

use features::documents::{Replica, TextUpdate, parse_state_vector};
use schema::UserId;

use super::super::mutate::InputFormat;
use super::Target;

pub const UPDATE: Target = Target { name: "document_update", format: InputFormat::Bytes, seeds, feed };

/// Client 1 writes "hello".
const BASE: &[u8] = b"\x01\x01\x01\x00\x04\x01\x04text\x05hello\x00";
/// Client 2 inserts "xy" after "he" and deletes "lo".
const EDIT: &[u8] = b"\x01\x01\x02\x00\xc4\x01\x01\x01\x02\x02xy\x01\x01\x01\x03\x02";

fn seeds() -> Vec<Vec<u8>> {
    vec![BASE.to_vec(), EDIT.to_vec(), vec![1, 1, 3]]
}

fn feed(bytes: &[u8]) {
    let mut replica = Replica::load(&[BASE.to_vec()], vec![(1, UserId::SYSTEM)]).expect("the base update loads");
    if let Some(clocks) = parse_state_vector(bytes) {
        assert!(TextUpdate::parse(&replica.diff(&clocks)).is_some());
    }
    let Some(update) = TextUpdate::parse(bytes) else { return };
    assert_eq!(TextUpdate::parse(&update.encode()).as_ref(), Some(&update));
    let Ok(authors) = replica.check(&update, UserId::SYSTEM) else { return };
    replica.apply(&update, &authors).expect("a checked update applies");
    assert_eq!(replica.text().encode_utf16().count(), replica.length() as usize);
}
