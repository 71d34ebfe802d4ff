//! Every value must round-trip in both formats.

use proptest::collection::vec;
use proptest::prelude::*;
use schema::block::Block;
use schema::wire::Format;
use schema::{ClientEvent, Event, ServerEvent};
use serde::{Serialize, de::DeserializeOwned};

use super::strategies;

const FORMATS: [Format; 2] = [Format::Json, Format::MessagePack];

fn assert_round_trips<T: Serialize + DeserializeOwned + PartialEq + std::fmt::Debug>(value: &T) {
    for format in FORMATS {
        let bytes = format.encode(value);
        let decoded: T = format.decode(&bytes).unwrap_or_else(|error| panic!("{format:?} cannot decode its own output: {error}"));
        assert_eq!(decoded, *value);
        assert_eq!(format.encode(&decoded), bytes, "the encoding must be canonical");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn client_events_round_trip(event in strategies::client_event()) {
        assert_round_trips::<ClientEvent>(&event);
    }

    #[test]
    fn server_events_round_trip(event in strategies::server_event()) {
        assert_round_trips::<ServerEvent>(&event);
    }

    #[test]
    fn room_events_round_trip(event in strategies::event()) {
        assert_round_trips::<Event>(&event);
    }

    #[test]
    fn blocks_round_trip(events in vec(strategies::event(), 0..8)) {
        let block = Block { events };
        prop_assert_eq!(Block::decode(&block.encode()).unwrap(), block);
    }

    #[test]
    fn truncated_block_is_rejected(events in vec(strategies::event(), 1..4), cut in 0.0..1.0f64) {
        let bytes = Block { events }.encode();
        let length = (bytes.len() as f64 * cut) as usize;
        prop_assert!(Block::decode(&bytes[..length]).is_err());
    }
}
