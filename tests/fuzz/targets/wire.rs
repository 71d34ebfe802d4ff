//! The `schema` decoders: both client formats, blocks, events, records, peer messages and REST bodies. Accepted values must round-trip.

use hubbub_edge::decode;
use schema::block::Block;
use schema::peer::{PeerMessage, PeerRequest, PeerResponse};
use schema::record::*;
use schema::rest::*;
use schema::wire::{DecodeError, Format, from_json, from_msgpack, to_msgpack};
use schema::{ErrorCode, Event, ServerEvent};
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Value;

use super::super::mutate::InputFormat;
use super::{Target, assert_readable, golden};

pub const CLIENT_JSON: Target = Target {
    name: "client_json",
    format: InputFormat::Json,
    seeds: || golden("client", ".json"),
    feed: |bytes| client(Format::Json, bytes),
};
pub const CLIENT_MSGPACK: Target = Target {
    name: "client_msgpack",
    format: InputFormat::MessagePack,
    seeds: || golden("client", ".hex"),
    feed: |bytes| client(Format::MessagePack, bytes),
};
pub const SERVER_JSON: Target = Target {
    name: "server_json",
    format: InputFormat::Json,
    seeds: || golden("server", ".json"),
    feed: |bytes| check_if_decoded::<ServerEvent>(Format::Json, bytes),
};
pub const SERVER_MSGPACK: Target = Target {
    name: "server_msgpack",
    format: InputFormat::MessagePack,
    seeds: || golden("server", ".hex"),
    feed: |bytes| check_if_decoded::<ServerEvent>(Format::MessagePack, bytes),
};
pub const ANY_JSON: Target = Target { name: "any_json", format: InputFormat::Json, seeds: || golden("server", ".json"), feed: any_json };
pub const ANY_MSGPACK: Target =
    Target { name: "any_msgpack", format: InputFormat::MessagePack, seeds: || golden("server", ".hex"), feed: any_msgpack };
pub const BLOCK: Target = Target { name: "block", format: InputFormat::MessagePack, seeds: || golden("block", ".hex"), feed: block };
pub const EVENT: Target = Target {
    name: "event",
    format: InputFormat::MessagePack,
    seeds: || golden("event", ".hex"),
    feed: |bytes| check_if_decoded::<Event>(Format::MessagePack, bytes),
};
pub const RECORD: Target = Target { name: "record", format: InputFormat::MessagePack, seeds: || golden("record", ".hex"), feed: records };
pub const PEER: Target = Target { name: "peer", format: InputFormat::MessagePack, seeds: peer_seeds, feed: peer };
pub const REST: Target = Target { name: "rest", format: InputFormat::Json, seeds: || golden("rest", ".json"), feed: rest };

fn assert_round_trips<T: Serialize + DeserializeOwned + PartialEq>(value: &T) {
    for format in [Format::Json, Format::MessagePack] {
        let again: T = format.decode(&format.encode(value)).expect("an accepted value decodes again");
        assert!(again == *value, "the round trip changed the value");
    }
}

fn check_if_decoded<T: Serialize + DeserializeOwned + PartialEq>(format: Format, bytes: &[u8]) {
    if let Ok(value) = format.decode::<T>(bytes) {
        assert_round_trips(&value);
    }
}

/// Decodes as an I/O worker does. The result is an event within the length limits, or a refusal that can be sent.
fn client(format: Format, bytes: &[u8]) {
    match decode::decode(format, bytes) {
        Ok(event) => {
            assert_round_trips(&event);
            decode::event_policy(&event);
        }
        Err(refusal) => {
            assert!(matches!(refusal.code, ErrorCode::BadRequest | ErrorCode::UnknownEvent | ErrorCode::TooLong));
            assert_readable(&refusal.message);
            assert_round_trips(&ServerEvent::Error(refusal));
        }
    }
}

/// The decoder reads and skips exactly what the format's library does, apart from its lower limit on depth.
fn assert_agrees<T: PartialEq + std::fmt::Debug>(ours: Result<T, DecodeError>, library: Option<T>) {
    if !ours.as_ref().is_err_and(|error| error.0.starts_with("nested deeper")) {
        assert_eq!(ours.ok(), library);
    }
}

fn any_json(bytes: &[u8]) {
    assert_agrees::<Value>(from_json(bytes), serde_json::from_slice(bytes).ok());
    assert_agrees::<IgnoredAny>(from_json(bytes), serde_json::from_slice(bytes).ok());
}

fn any_msgpack(bytes: &[u8]) {
    fn library<T: DeserializeOwned>(mut bytes: &[u8]) -> Option<T> {
        let mut reader = rmp_serde::Deserializer::new(&mut bytes);
        reader.set_max_depth(2 * schema::wire::DEPTH_MAX);
        T::deserialize(&mut reader).ok().filter(|_| bytes.is_empty())
    }
    assert_agrees::<Value>(from_msgpack(bytes), library(bytes));
    assert_agrees::<IgnoredAny>(from_msgpack(bytes), library(bytes));
}

fn block(bytes: &[u8]) {
    if let Ok(block) = Block::decode(bytes) {
        assert_eq!(Block::decode(&block.encode()).expect("an accepted block decodes again"), block);
    }
}

fn record<R: Record + PartialEq>(bytes: &[u8]) {
    if let Ok(record) = from_msgpack::<R>(bytes) {
        assert!(from_msgpack::<R>(&to_msgpack(&record)).expect("an accepted record decodes again") == record);
        // An annotation whose event has no target has no key. Every other record has one, whatever its content.
        if R::TABLE != Table::Annotations {
            assert_eq!(record.key().table, R::TABLE);
        }
    }
}

fn records(bytes: &[u8]) {
    record::<HistoryRow>(bytes);
    record::<Annotation>(bytes);
    record::<RequestKey>(bytes);
    record::<MemberRow>(bytes);
    record::<RoomRow>(bytes);
    record::<RoomHead>(bytes);
    record::<RoomListEntry>(bytes);
    record::<Channel>(bytes);
    record::<ChannelName>(bytes);
    record::<RoomSize>(bytes);
    record::<LastRemoval>(bytes);
    record::<Watermark>(bytes);
    record::<Installation>(bytes);
    record::<ImportCursor>(bytes);
    record::<LastGrant>(bytes);
    record::<ActiveDay>(bytes);
    record::<BackupHold>(bytes);
    record::<User>(bytes);
    record::<Username>(bytes);
    record::<Credential>(bytes);
    record::<Login>(bytes);
    record::<SigningKey>(bytes);
    record::<Revocation>(bytes);
    record::<Invite>(bytes);
    record::<DisabledAccount>(bytes);
    record::<Marker>(bytes);
    record::<Receipt>(bytes);
    record::<DraftRow>(bytes);
    record::<MentionRow>(bytes);
}

fn peer_seeds() -> Vec<Vec<u8>> {
    ["peer_question", "peer_answer", "peer_word"].into_iter().flat_map(|kind| golden(kind, ".hex")).collect()
}

fn peer(bytes: &[u8]) {
    fn read<T: Serialize + DeserializeOwned + PartialEq>(bytes: &[u8]) {
        if let Ok(message) = from_msgpack::<T>(bytes) {
            assert!(from_msgpack::<T>(&to_msgpack(&message)).expect("an accepted message decodes again") == message);
        }
    }
    read::<PeerRequest>(bytes);
    read::<PeerResponse>(bytes);
    read::<PeerMessage>(bytes);
}

fn rest(bytes: &[u8]) {
    fn body<T: Serialize + DeserializeOwned + PartialEq>(bytes: &[u8]) {
        match from_json::<T>(bytes) {
            Ok(body) => assert_round_trips(&body),
            Err(error) => assert_readable(&error.0),
        }
    }
    body::<SignUp>(bytes);
    body::<LogIn>(bytes);
    body::<Refresh>(bytes);
    body::<MakeInvite>(bytes);
    body::<ChangePassword>(bytes);
    body::<ChangeProfile>(bytes);
    body::<CreateRoom>(bytes);
    body::<PostMessage>(bytes);
    body::<EditMessage>(bytes);
    body::<schema::rest::UpdateRoom>(bytes);
    body::<PutMember>(bytes);
    body::<PutRead>(bytes);
    body::<Page>(bytes);
    body::<Problem>(bytes);
}
