//! Runs the raw frame cases in `frames.txt` against the parser, with many splits, and against a real I/O worker.

use std::io::Write;

use hubbub_config::limits::Limits;
use hubbub_edge::WorkerMode;
use hubbub_edge::frame::Violation;
use hubbub_edge::heartbeat::Tick;
use hubbub_edge::parser::{Item, Parser, ParserLimits};
use schema::CloseCode;
use schema::wire::Format;

use crate::support::edge::TestEdge;
use crate::support::ws_client::{Client, Received, frame};

pub struct Case {
    pub description: &'static str,
    pub bytes: Vec<u8>,
    expected: Vec<Received>,
}

pub fn cases() -> Vec<Case> {
    let lines = include_str!("frames.txt").lines().filter(|line| !line.starts_with('#'));
    lines
        .map(|line| {
            let mut parts = line.split('|').map(str::trim);
            let mut part = || parts.next().unwrap();
            let (description, sent, expected) = (part(), part(), part());
            let bytes = sent.split(' ').filter(|word| !word.is_empty()).flat_map(client_frame).collect();
            Case { description, bytes, expected: expected.split(' ').map(server_frame).collect() }
        })
        .collect()
}

/// Expands `a*5` and `\xNN` to bytes.
fn body(text: &str) -> Vec<u8> {
    if let Some((byte, count)) = text.split_once('*') {
        return byte.repeat(count.parse().unwrap()).into_bytes();
    }
    let mut parts = text.split("\\x");
    let mut bytes = parts.next().unwrap().as_bytes().to_vec();
    for part in parts {
        bytes.push(u8::from_str_radix(&part[..2], 16).unwrap());
        bytes.extend(&part.as_bytes()[2..]);
    }
    bytes
}

fn close_body(text: &str) -> Vec<u8> {
    let (code, reason) = text.split_once('+').unwrap_or((text, ""));
    let mut bytes = code.parse::<u16>().map_or(Vec::new(), |code| code.to_be_bytes().to_vec());
    bytes.extend(body(reason));
    bytes
}

fn client_frame(word: &str) -> Vec<u8> {
    if let Some(hex) = word.strip_prefix("raw") {
        return (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect();
    }
    let (kind, text) = word.split_once(':').unwrap();
    let first = match kind {
        "T" => 0x81,
        "t" => 0x01,
        "B" => 0x82,
        "b" => 0x02,
        "C" => 0x80,
        "c" => 0x00,
        "P" => 0x89,
        "O" => 0x8a,
        "X" => return frame(0x88, &close_body(text)),
        other => u8::from_str_radix(&other[1..], 16).unwrap(),
    };
    frame(first, &body(text))
}

fn server_frame(word: &str) -> Received {
    let (kind, text) = word.split_once(':').unwrap();
    match kind {
        "T" => Received::Text(body(text)),
        "B" => Received::Binary(body(text)),
        "O" => Received::Pong(body(text)),
        _ => Received::Close(text.parse().ok(), String::new()),
    }
}

/// Returns what an echo server on the bare parser would send for input in these pieces.
pub fn echo<'a>(pieces: impl Iterator<Item = &'a [u8]>) -> Vec<Received> {
    let limits = ParserLimits { message_bytes_max: 65536, fragments_max: 64 };
    let (mut parser, mut received) = (Parser::default(), Vec::new());
    for piece in pieces {
        let mut piece = piece.to_vec();
        let mut rest = &mut piece[..];
        loop {
            let item = match parser.step(&mut rest, &limits, Tick(1)) {
                Ok(Some(item)) => item,
                Ok(None) => break,
                Err(violation) => {
                    received.push(Received::Close(Some(violation.close_code().number()), String::new()));
                    return received;
                }
            };
            received.push(match item {
                Item::Message { text: true, bytes } => Received::Text(bytes.to_vec()),
                Item::Message { text: false, bytes } => Received::Binary(bytes.to_vec()),
                Item::Ping(body) => Received::Pong(body.to_vec()),
                Item::Pong => continue,
                Item::Close(code) => {
                    received.push(Received::Close(code, String::new()));
                    return received;
                }
            });
        }
        assert!(rest.is_empty(), "the parser must buffer incomplete input");
    }
    received
}

#[test]
fn parser_passes_every_case_for_any_split() {
    let cases = cases();
    assert!(cases.len() >= 120);
    for case in cases {
        let check = |pieces: Vec<&[u8]>, how: &str| assert_eq!(echo(pieces.into_iter()), case.expected, "{}, {how}", case.description);
        check(vec![&case.bytes], "whole");
        check(case.bytes.chunks(1).collect(), "byte by byte");
        check(case.bytes.chunks(7).collect(), "in sevens");
        for at in 0..case.bytes.len().min(300) {
            check(vec![&case.bytes[..at], &case.bytes[at..]], "in two");
        }
    }
}

#[test]
fn worker_passes_every_case_whole_and_byte_by_byte() {
    let limits = Limits { connections_per_address_max: 2000, unauthenticated_per_address_max: 2000, ..Limits::default() };
    let edge = TestEdge::start(limits, WorkerMode::Echo, None);
    for case in cases() {
        for piece in [usize::MAX, 1] {
            if case.bytes.len() > 2000 && piece == 1 {
                continue;
            }
            let mut client = Client::connect(edge.address, Format::Json);
            for part in case.bytes.chunks(piece.min(case.bytes.len())) {
                // After a violation, the worker may not accept the rest.
                if client.socket.write_all(part).is_err() {
                    break;
                }
            }
            for expected in &case.expected {
                let received = match client.next() {
                    Received::Close(code, _) => Received::Close(code, String::new()),
                    received => received,
                };
                assert_eq!(&received, expected, "{}", case.description);
            }
            if matches!(case.expected.last(), Some(Received::Close(..))) {
                assert_eq!(client.next(), Received::End, "{}", case.description);
            }
        }
    }
}

#[test]
fn parser_holds_no_memory_between_messages() {
    let limits = ParserLimits { message_bytes_max: 65536, fragments_max: 64 };
    let mut parser = Parser::default();
    let whole: Vec<u8> = [frame(0x01, b"a"), frame(0x89, b"ping"), frame(0x80, b"b"), frame(0x81, b"c")].concat();
    for piece in whole.chunks(3) {
        let mut piece = piece.to_vec();
        let mut rest = &mut piece[..];
        while parser.step(&mut rest, &limits, Tick(1)).unwrap().is_some() {}
    }
    assert!(!parser.has_partial());
}

#[test]
fn fragment_floods_and_unfinished_messages_close_the_connection() {
    let edge = TestEdge::start(Limits { message_ms: 200, ..Limits::default() }, WorkerMode::Echo, None);
    let mut flood = Client::connect(edge.address, Format::Json);
    let mut first = frame(0x01, b"");
    (0..10_000).for_each(|_| first.extend(frame(0x00, b"")));
    // The worker may close the connection during the write.
    drop(flood.socket.write_all(&first));
    assert!(matches!(flood.next(), Received::Close(Some(code), _) if code == CloseCode::Policy.number()));

    let mut endless = Client::connect(edge.address, Format::Json);
    endless.write(&frame(0x01, b"one fragment, and never another"));
    assert_eq!(endless.close_code(), CloseCode::Policy.number());

    let mut half = Client::connect(edge.address, Format::Json);
    half.write(&frame(0x81, &[b'x'; 100])[..50]);
    assert_eq!(half.close_code(), CloseCode::Policy.number());
}

#[test]
fn every_violation_has_its_close_code() {
    assert_eq!(Violation::Protocol("").close_code().number(), 1002);
    assert_eq!(Violation::BadText.close_code().number(), 1007);
    assert_eq!(Violation::TooManyFragments.close_code().number(), 1008);
    assert_eq!(Violation::TooBig.close_code().number(), 1009);
}
