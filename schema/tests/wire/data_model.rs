//! The decoders are public and generic, so they must read all of Serde's data model, not only the parts that the schema uses.

use std::collections::BTreeMap;
use std::fmt::Debug;

use bytes::Bytes;
use schema::wire::{Format, from_json, from_msgpack, to_msgpack};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Unit;

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Shape {
    Unit,
    Newtype(Box<Shape>),
    Tuple(u8, (i8, char)),
    Struct { inner: Inner },
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Inner {
    pair: (u8, u8),
}

#[track_caller]
fn round_trip<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: T) {
    for format in [Format::Json, Format::MessagePack] {
        assert_eq!(format.decode::<T>(&format.encode(&value)).as_ref(), Ok(&value), "{format:?}");
    }
}

#[test]
fn every_kind_of_value_round_trips() {
    round_trip((Unit, (), u64::MAX, i64::MIN, u128::MAX, i128::MIN, 0.1f32, -1e300, None::<u8>));
    round_trip(("a\\\"\n\u{1f600}\\".to_owned(), Bytes::from_static(&[0, 0xc0, 0xff])));
    let tuple = Shape::Tuple(1, (-2, 'é'));
    round_trip(vec![Shape::Newtype(tuple.into()), Shape::Struct { inner: Inner { pair: (1, 2) } }, Shape::Unit]);
}

#[test]
fn keys_need_not_be_strings() {
    round_trip(BTreeMap::from([(-1, BTreeMap::from([(true, 1)])), (2, BTreeMap::new())]));
    round_trip(BTreeMap::from([(u128::MAX, BTreeMap::from([(Shape::Unit, 1)]))]));
    let by_pair = BTreeMap::from([((1u8, 2u8), (3u8, 4u8))]);
    assert_eq!(from_msgpack(&to_msgpack(&by_pair)), Ok(by_pair));
    for json in [r#"{" 1":1}"#, r#"{"01":1}"#, r#"{"1":"1"}"#] {
        assert!(from_json::<BTreeMap<u8, u8>>(json.as_bytes()).is_err(), "{json}");
    }
}

#[test]
fn messagepack_bytes_serve_as_text_and_as_an_array() {
    let encoded = to_msgpack(&(Bytes::from_static(b"hi"), Bytes::from_static(&[0xc0, 0x91]), 300));
    assert_eq!(from_msgpack(&encoded), Ok(("hi".to_owned(), vec![0xc0u8, 0x91], 300)));
    assert!(from_msgpack::<(u8, u8)>(&to_msgpack(&Bytes::from_static(&[1, 2, 3]))).is_err());
}

#[test]
fn an_ignored_field_is_not_converted() {
    assert_eq!(from_json(br#"{"other":["\ud800",1e999],"p\u0061ir":[1,2]}"#), Ok(Inner { pair: (1, 2) }));
    let with_extension = [b"\x82\xa1x\xd4\x00\x00\xa4pair".as_slice(), &[0x92, 1, 2]].concat();
    assert_eq!(from_msgpack(&with_extension), Ok(Inner { pair: (1, 2) }));
}

#[test]
fn an_error_names_its_field_in_both_formats() {
    for (pair, index) in [(json!([1]), ""), (json!([1, 2, 3]), ""), (json!([1, 256]), "[1]"), (json!(null), "")] {
        for format in [Format::Json, Format::MessagePack] {
            let error = format.decode::<Shape>(&format.encode(&json!({ "Struct": { "inner": { "pair": pair } } }))).unwrap_err();
            assert!(error.0.starts_with(&format!("field `inner.pair{index}`: ")), "{error}");
        }
    }
}

#[test]
fn a_json_error_has_its_position() {
    for (json, expected) in [
        ("{\n \"pair\": [1, true]}", "field `pair[1]`: invalid type: boolean `true`, expected u8 at line 2 column 17"),
        ("{\n \"pair\": [1 2]}", "field `pair`: expected `,` or `]` at line 2 column 13"),
        (r#"{"pair":[1,2],}"#, "trailing comma at line 1 column 15"),
        (r#"{"other":1,"pair":01}"#, "field `pair`: invalid number at line 1 column 20"),
        ("{}", "missing field `pair` at line 1 column 2"),
    ] {
        assert_eq!(from_json::<Inner>(json.as_bytes()).unwrap_err().0, expected);
    }
}
