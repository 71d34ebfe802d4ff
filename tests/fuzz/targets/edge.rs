//! The WebSocket transport: RFC 6455 frames, the opening handshake, and the HTTP fallback's conversion of frames.

use hubbub_edge::Origins;
use hubbub_edge::fallback::events::{lines_to_frames, take_events};
use hubbub_edge::handshake::Handshake;
use hubbub_edge::heartbeat::Tick;
use hubbub_edge::parser::{Item, Parser, ParserLimits};
use hyper::header::{HeaderName, HeaderValue, ORIGIN};

use super::super::mutate::InputFormat;
use super::{Target, assert_readable};

pub const FRAMES: Target = Target { name: "frames", format: InputFormat::Bytes, seeds: frame_seeds, feed: frames };
pub const HANDSHAKE: Target = Target { name: "handshake", format: InputFormat::Text(WORDS), seeds: handshake_seeds, feed: handshake };
pub const FALLBACK: Target = Target { name: "fallback", format: InputFormat::Bytes, seeds: fallback_seeds, feed: fallback };

const LIMITS: ParserLimits = ParserLimits { message_bytes_max: 4096, fragments_max: 8 };

fn frame(first: u8, body: &[u8]) -> Vec<u8> {
    let mask = [0x37, 0xfa, 0x21, 0x3d];
    let mut bytes = vec![first];
    match body.len() {
        length @ 0..=125 => bytes.push(0x80 | length as u8),
        length @ 126..=0xffff => {
            bytes.push(0x80 | 126);
            bytes.extend((length as u16).to_be_bytes());
        }
        length => {
            bytes.push(0x80 | 127);
            bytes.extend((length as u64).to_be_bytes());
        }
    }
    bytes.extend(mask);
    bytes.extend(body.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask));
    bytes
}

/// Each seed is one byte with the chunk size, followed by frames.
fn frame_seeds() -> Vec<Vec<u8>> {
    let long = "é".repeat(900);
    let sequences: [&[(u8, &[u8])]; 9] = [
        &[(0x81, b"hello"), (0x82, b"\0\xff")],
        &[(0x01, "h\u{e9}".as_bytes()), (0x89, b"ping"), (0x00, b"l"), (0x80, b"lo")],
        &[(0x01, b"\xc3"), (0x80, b"\xa9")],
        &[(0x88, b"\x03\xe8bye"), (0x81, b"after the end")],
        &[(0x88, b""), (0x8a, b"pong")],
        &[(0x81, b""), (0x8a, b"")],
        &[(0x81, &[b'x'; 126]), (0x82, &[0; 4096])],
        &[(0x01, b"a"), (0x00, b"b"), (0x00, b"c"), (0x00, b"d"), (0x00, b"e"), (0x00, b"f"), (0x00, b"g"), (0x80, b"h")],
        &[(0x81, long.as_bytes())],
    ];
    let encode = |sequence: &&[(u8, &[u8])]| sequence.iter().flat_map(|(first, body)| frame(*first, body)).collect::<Vec<_>>();
    sequences.iter().enumerate().map(|(chunk_size, sequence)| [vec![chunk_size as u8 + 1], encode(sequence)].concat()).collect()
}

#[derive(Debug, PartialEq)]
enum Parsed {
    Message(bool, Vec<u8>),
    Ping(Vec<u8>),
    Pong,
    Close(Option<u16>),
    Violation(u16),
}

fn parse<'a>(pieces: impl Iterator<Item = &'a [u8]>) -> Vec<Parsed> {
    let (mut parser, mut parsed) = (Parser::default(), Vec::new());
    for piece in pieces {
        let mut piece = piece.to_vec();
        let mut rest = &mut piece[..];
        loop {
            let item = match parser.step(&mut rest, &LIMITS, Tick(1)) {
                Ok(None) => break,
                Ok(Some(item)) => item,
                Err(violation) => {
                    parsed.push(Parsed::Violation(violation.close_code().number()));
                    return parsed;
                }
            };
            parsed.push(match item {
                Item::Message { text, bytes } => Parsed::Message(text, bytes.to_vec()),
                Item::Ping(body) => Parsed::Ping(body.to_vec()),
                Item::Pong => Parsed::Pong,
                Item::Close(code) => {
                    parsed.push(Parsed::Close(code));
                    return parsed;
                }
            });
        }
        assert!(rest.is_empty(), "the parser buffers incomplete input");
    }
    parsed
}

/// The result must not depend on how the input is split, limits must hold, and text must be valid UTF-8.
fn frames(input: &[u8]) {
    let Some((chunk_size, bytes)) = input.split_first() else { return };
    let whole = parse([bytes].into_iter());
    assert_eq!(parse(bytes.chunks(usize::from(*chunk_size).max(1))), whole, "in pieces of {chunk_size}");
    let (one, two) = bytes.split_at(usize::from(*chunk_size).min(bytes.len()));
    assert_eq!(parse([one, two].into_iter()), whole, "cut at {chunk_size}");
    for parsed in whole {
        match parsed {
            Parsed::Message(text, bytes) => {
                assert!(bytes.len() <= LIMITS.message_bytes_max);
                assert!(!text || std::str::from_utf8(&bytes).is_ok());
            }
            Parsed::Ping(body) => assert!(body.len() <= 125),
            Parsed::Close(code) => {
                assert!(code.is_none_or(|code| (1000..5000).contains(&code)), "{code:?} is invalid (RFC 6455, 7.4)")
            }
            Parsed::Pong => {}
            Parsed::Violation(code) => assert!([1002, 1007, 1008, 1009].contains(&code)),
        }
    }
}

fn fallback_seeds() -> Vec<Vec<u8>> {
    let long = [&b"\x81\x7e\x00\x80"[..], &[b'x'; 128]].concat();
    vec![b"{}\n\n{\"ping\":{}}\r\n".to_vec(), b"\x81\x04{\n\r}\x81\x03\xef\xbb\xbf\x88\x05\x03\xe8a\nb\x88\x00".to_vec(), long]
}

/// As a client's body, each line becomes one message. As a worker's output, no payload can forge an event, however the input is split.
fn fallback(input: &[u8]) {
    let lines = input.split_inclusive(|byte| *byte == b'\n').map(|line| line.strip_suffix(b"\n").unwrap_or(line));
    let valid = lines.take_while(|line| line.len() <= LIMITS.message_bytes_max && std::str::from_utf8(line).is_ok());
    let expected: Vec<Parsed> = valid.map(|line| Parsed::Message(true, line.to_vec())).collect();
    let mut parsed = parse([&lines_to_frames(input)[..]].into_iter());
    parsed.retain(|item| !matches!(item, Parsed::Violation(1007 | 1009)));
    assert_eq!(parsed, expected);

    let events = take_events(&mut input.to_vec());
    let mut buffer = Vec::new();
    let mut in_pieces = String::new();
    for piece in input.chunks(3) {
        buffer.extend_from_slice(piece);
        in_pieces += &take_events(&mut buffer);
    }
    assert_eq!(in_pieces, events);
    for event in events.split_terminator("\n\n") {
        let data = event.strip_prefix("event: close\n").unwrap_or(event);
        assert!(data.starts_with("data: ") && !data.contains(['\n', '\r', '\u{feff}']), "{event:?}");
    }
}

const WORDS: &[&str] = &[
    "GET ",
    "POST ",
    "host: ",
    "upgrade: websocket\n",
    "connection: ",
    "Upgrade",
    "sec-websocket-version: 13\n",
    "sec-websocket-key: ",
    "dGhlIHNhbXBsZSBub25jZQ==",
    "sec-websocket-protocol: ",
    "hubbub.v1.json",
    "hubbub.v1.msgpack",
    "origin: ",
    "http://",
    "https://",
    "null",
    "chat.example",
    ":80",
    ":443",
    "@",
    "#",
    "\n",
];

fn handshake_seeds() -> Vec<Vec<u8>> {
    let good = "GET /v1/ws\nhost: chat.example\nupgrade: websocket\nconnection: keep-alive, Upgrade\nsec-websocket-version: 13\n\
                sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\n";
    let more =
        ["", "sec-websocket-protocol: chat, hubbub.v1.msgpack\n", "origin: https://chat.example\n", "origin: https://pages.example:443\n"];
    more.iter().map(|more| format!("{good}{more}").into_bytes()).collect()
}

/// A rejection must have a readable message. An accepted handshake must return the hash of its key and have an allowed origin.
fn handshake(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let mut lines = text.lines();
    let mut first = lines.next().unwrap_or_default().split(' ');
    let builder = hyper::Request::builder().method(first.next().unwrap_or_default()).uri(first.next().unwrap_or_default());
    let Ok(request) = builder.body(()) else { return };
    let (mut parts, ()) = request.into_parts();
    for (name, value) in lines.filter_map(|line| line.split_once(": ")) {
        if let (Ok(name), Ok(value)) = (HeaderName::from_bytes(name.as_bytes()), HeaderValue::from_str(value)) {
            // hyper also limits the number of header fields.
            if parts.headers.len() < 100 {
                parts.headers.append(name, value);
            }
        }
    }
    let origins = Origins::new(["https://pages.example".to_owned()]).expect("an origin");
    match Handshake::read(&parts, &origins) {
        Err(refused) => assert_readable(&refused.to_string()),
        Ok(handshake) => {
            let headers = handshake.headers();
            let accept = headers.iter().find(|(name, _)| name == "sec-websocket-accept").expect("an accept header");
            assert_eq!(accept.1.len(), 28, "20 bytes in base64");
            let origin = parts.headers.get(ORIGIN).map(|origin| origin.to_str().expect("an accepted origin is text").to_ascii_lowercase());
            let host = parts.headers.get("host").and_then(|host| host.to_str().ok()).unwrap_or_default().trim().to_ascii_lowercase();
            let bare = |text: &str| text.trim_end_matches(":443").trim_end_matches(":80").to_owned();
            let own = |origin: &str| origin.split_once("://").is_some_and(|(_, page)| bare(page) == bare(&host));
            assert!(origin.is_none_or(|origin| bare(&origin) == "https://pages.example" || own(&origin)), "accepted a disallowed origin");
        }
    }
}
