//! Frames from earlier releases must stay readable. Each frame has a golden file that is written once and never changed.

use std::path::PathBuf;

use bytes::Bytes;
use cluster::NodeId;
use cluster::link::{Decoder, Frame, Hello, Lane, Refusal, ResponseBody, VersionRange, Welcome, encode};

fn frames() -> Vec<(&'static str, Frame)> {
    let body = || Bytes::from_static(b"body");
    let versions = VersionRange { oldest: 1, newest: 1 };
    vec![
        ("hello", Frame::Hello(Hello { versions, node: NodeId(7), lane: Lane::Chat, session: 9 })),
        ("hello_group", Frame::Hello(Hello { versions, node: NodeId(7), lane: Lane::Cluster, session: 9 })),
        ("welcome", Frame::Welcome(Welcome { version: 1, node: NodeId(8), window_bytes: 4_194_304 })),
        ("refused", Frame::Refused { reason: Refusal::Version }),
        ("say", Frame::Message { table: 3, body: body() }),
        ("ask", Frame::Request { id: 5, table: 3, timeout_ms: 2_000, body: body() }),
        ("answer_done", Frame::Response { id: 5, table: 4, response: ResponseBody::Done(body()) }),
        ("answer_refused", Frame::Response { id: 6, table: 4, response: ResponseBody::Refused(Refusal::Busy) }),
        ("credit", Frame::Credit { bytes: 65_536 }),
        ("ping", Frame::Ping {}),
        ("pong", Frame::Pong {}),
    ]
}

#[test]
fn version_1_frames_match_the_golden_files() {
    let dir = PathBuf::from("tests/link/golden/1");
    for (name, frame) in frames() {
        let (file, mut bytes) = (dir.join(format!("{name}.hex")), Vec::new());
        encode(&frame, &mut bytes);
        let encoded = bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>() + "\n";
        if !file.exists() && std::env::var_os("GOLDEN").is_some() {
            std::fs::write(&file, &encoded).unwrap();
        }
        let golden =
            std::fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}; GOLDEN=1 writes what is missing", file.display()));
        let digit = |at| u8::from_str_radix(&golden[at..at + 2], 16).unwrap();
        let mut decoder = Decoder::default();
        decoder.push(&(0..golden.trim().len()).step_by(2).map(digit).collect::<Vec<_>>());
        assert_eq!(decoder.next_frame().unwrap(), Some(frame), "{name}");
        assert_eq!(encoded, golden, "{name} is encoded differently");
    }
}

#[test]
fn unknown_field_from_a_later_release_is_ignored() {
    // {"credit": {"bytes": 7, "later": [1]}}
    let payload = b"\x81\xa6credit\x82\xa5bytes\x07\xa5later\x91\x01";
    let mut decoder = Decoder::default();
    decoder.push(&(payload.len() as u32).to_be_bytes());
    decoder.push(payload);
    assert_eq!(decoder.next_frame(), Ok(Some(Frame::Credit { bytes: 7 })));
}
