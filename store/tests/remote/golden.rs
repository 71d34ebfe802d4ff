//! The wire format of earlier releases must stay readable. Each frame has one golden file, which is written once and never changed.

use std::path::PathBuf;

use bytes::Bytes;
use schema::SlotId;
use store::remote::{
    Call, Decoder, Expected, Failure, FoundRow, Frame, NumberedBlock, Refusal, Response, RowKey, RowWrite, VersionRange, Welcome, encode,
};
use uuid::Uuid;

fn frames() -> Vec<(String, Frame)> {
    let bytes = |text: &'static str| Bytes::from_static(text.as_bytes());
    let nonce = || Bytes::from_static(&[7; 32]);
    let versions = VersionRange { oldest: 1, newest: 1 };
    let mut frames = vec![
        ("hello", Frame::Hello { versions, nonce: nonce() }),
        ("challenge", Frame::Challenge { version: 1, nonce: nonce(), proof: nonce() }),
        ("proof", Frame::Proof { proof: nonce() }),
        ("welcome", Frame::Welcome(Welcome { grant: 9, calls_max: 2_048, bytes_max: 16_777_216 })),
        ("refused_version", Frame::Refused { reason: Refusal::Version }),
        ("refused_secret", Frame::Refused { reason: Refusal::Secret }),
        ("refused_full", Frame::Refused { reason: Refusal::Full }),
        ("ping", Frame::Ping {}),
        ("pong", Frame::Pong {}),
    ];
    let (slot, key) = (SlotId(255), || RowKey { table: 3, partition: bytes("room"), sort: bytes("ann") });
    let partition = || RowKey { table: 3, partition: bytes("room"), sort: Bytes::new() };
    let writes =
        vec![RowWrite { key: key(), stamp: 5, value: Some(bytes("row")) }, RowWrite { key: partition(), stamp: 1 << 40, value: None }];
    let put = |expect| Call::Put { key: key(), value: bytes("row"), expect };
    let calls = [
        ("fence", Call::Fence { slot, epoch: 9 << 16 | 1 }),
        ("append", Call::Append { slot, epoch: 9 << 16 | 1, head: 41, batch: Uuid::from_u128(7), block: bytes("block") }),
        ("read", Call::Read { slot, from: 42, limit: 64 }),
        ("trim", Call::Trim { slot, upto: 40 }),
        ("get", Call::Get { key: key() }),
        ("scan", Call::Scan { partition: partition(), from: bytes("a"), to: Bytes::new(), limit: 100, newest_first: true }),
        ("put_any", put(Expected::Any)),
        ("put_absent", put(Expected::Absent)),
        ("put_version", put(Expected::Version(3))),
        ("put_many", Call::PutMany { writes }),
        ("put_max", Call::PutMax { key: key(), value: bytes("row"), stamp: 5 }),
        ("delete", Call::Delete { key: key() }),
        ("partitions", Call::Partitions { after: partition(), limit: 100 }),
    ];
    frames.extend(calls.map(|(name, call)| (name, Frame::Request { id: 5, timeout_ms: 5_000, call })));
    let row = || FoundRow { sort: bytes("ann"), value: bytes("row"), stamp: 5 };
    let failed = Response::Failed;
    let responses = [
        ("answer_fenced", Response::Fenced { head: 41 }),
        ("answer_stale", Response::Stale { epoch: 10 << 16 }),
        ("answer_applied", Response::Applied {}),
        ("answer_moved", Response::Moved { epoch: 10 << 16, head: 42, last_batch: Some(Uuid::from_u128(7)) }),
        ("answer_moved_virgin", Response::Moved { epoch: 0, head: 0, last_batch: None }),
        ("answer_blocks", Response::Blocks { blocks: vec![NumberedBlock { number: 42, block: bytes("block") }] }),
        ("answer_row", Response::Row { row: Some(row()) }),
        ("answer_no_row", Response::Row { row: None }),
        ("answer_rows", Response::Rows { rows: vec![row()], more: true }),
        ("answer_partitions", Response::Partitions { partitions: vec![bytes("room")] }),
        ("answer_put", Response::Put { version: 4 }),
        ("answer_conflict", Response::Conflict { version: 3 }),
        ("answer_written", Response::Written {}),
        ("answer_unknown", failed(Failure::Unknown { reason: "why".into() })),
        ("answer_read_only", failed(Failure::ReadOnly { reason: "why".into() })),
        ("answer_corrupt", failed(Failure::Corrupt { reason: "why".into() })),
        ("answer_missing_block", failed(Failure::MissingBlock { slot: 255, block: 42 })),
    ];
    frames.extend(responses.map(|(name, response)| (name, Frame::Response { id: 5, response })));
    frames.into_iter().map(|(name, frame)| (name.to_owned(), frame)).collect()
}

#[test]
fn version_1_frames_match_their_golden_files() {
    let folder = PathBuf::from("tests/remote/golden/1");
    for (name, frame) in frames() {
        let (file, mut bytes) = (folder.join(format!("{name}.hex")), Vec::new());
        encode(&frame, &mut bytes);
        let written = bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>() + "\n";
        if !file.exists() && std::env::var_os("GOLDEN").is_some() {
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(&file, &written).unwrap();
        }
        let golden =
            std::fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}; GOLDEN=1 writes what is missing", file.display()));
        let digit = |at| u8::from_str_radix(&golden[at..at + 2], 16).unwrap();
        let mut decoder = Decoder::default();
        decoder.push(&(0..golden.trim().len()).step_by(2).map(digit).collect::<Vec<_>>());
        assert_eq!(decoder.frame().unwrap(), Some(frame), "{name}");
        assert_eq!(written, golden, "{name} is encoded differently");
    }
}

#[test]
fn unknown_fields_are_ignored() {
    // {"answer": {"id": 7, "answered": {"put": {"version": 1, "later": [1]}}}}
    let payload = b"\x81\xa6answer\x82\xa2id\x07\xa8answered\x81\xa3put\x82\xa7version\x01\xa5later\x91\x01";
    let mut decoder = Decoder::default();
    decoder.push(&(payload.len() as u32).to_be_bytes());
    decoder.push(payload);
    assert_eq!(decoder.frame(), Ok(Some(Frame::Response { id: 7, response: Response::Put { version: 1 } })));
}
