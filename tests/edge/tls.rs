//! TLS inside the I/O worker, and certificate renewal while connections are open.

use std::collections::VecDeque;
use std::io::{ErrorKind, IoSlice, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use actors::worker_queue::WorkerCommand;
use hubbub_config::limits::Limits;
use hubbub_edge::tls::Session;
use hubbub_edge::{Certificates, WorkerMode};
use rustls::ClientConnection;
use schema::ServerEvent;

use super::slow::without_slow_timeout;
use crate::support::certificate::write_certificate;
use crate::support::edge::{TestEdge, message, room, user};
use crate::support::tls_client::{client, connect};
use crate::support::ws_client::TIMEOUT;

#[test]
fn slow_tls_client_loses_nothing_and_new_connections_use_a_renewed_certificate() {
    let folder = tempfile::tempdir().unwrap();
    let first = write_certificate(folder.path());
    let certificates = Certificates::load(folder.path().join("chain.pem"), folder.path().join("key.pem")).unwrap();
    let certificates = Arc::new(certificates);
    let edge = TestEdge::start(without_slow_timeout(), WorkerMode::Hubbub, Some(certificates.clone()));
    let mut client = connect(&edge, &first);
    client.send_text(r#"{"hello":{"device":"01010101-0101-0101-0101-010101010101"}}"#);
    let hubbub_edge::WorkerEvent::Hello { connection, .. } = edge.next_worker_event() else { panic!("expected a hello") };
    edge.send_command(WorkerCommand::Join { connection, user: user(1), room: room(1) });
    edge.complete_sync(connection, user(1));
    assert!(matches!(client.event(), ServerEvent::Ready(_)));

    let text = "x".repeat(16 * 1024);
    (1..=1000).for_each(|seq| edge.broadcast(room(1), vec![message(room(1), seq, &text)]));
    let mut last = 0;
    while last < 1000 {
        match client.event() {
            ServerEvent::Event(event) => {
                assert_eq!(event.seq, last + 1);
                last = event.seq;
            }
            ServerEvent::Behind(behind) => {
                assert!(behind.head > last);
                break;
            }
            other => panic!("{other:?}"),
        }
    }

    let second = write_certificate(folder.path());
    assert!(certificates.reload(true).unwrap());
    connect(&edge, &second);
    client.send_text(r#"{"ping":{"id":1}}"#);
    assert!(matches!(client.event(), ServerEvent::Pong(_)), "an open connection keeps its certificate");

    std::fs::write(folder.path().join("key.pem"), "half a file").unwrap();
    let error = certificates.reload(true).unwrap_err().to_string();
    assert!(error.starts_with("failed to read the private key in "), "{error}");
    connect(&edge, &second);
}

#[test]
fn oversized_handshake_message_is_rejected_at_the_limit() {
    let folder = tempfile::tempdir().unwrap();
    write_certificate(folder.path());
    let certificates = Certificates::load(folder.path().join("chain.pem"), folder.path().join("key.pem")).unwrap();
    // Rules out the timeout as the cause of the close.
    let limits = Limits { head_ms: 1_000_000, ..Limits::default() };
    let edge = TestEdge::start(limits, WorkerMode::Hubbub, Some(Arc::new(certificates)));
    let mut socket = TcpStream::connect(edge.address).unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    // A ClientHello of 16 MB, in handshake records of 16 KiB.
    let mut record = vec![0; 5 + 16 * 1024];
    record[..9].copy_from_slice(&[22, 3, 3, 0x40, 0, 1, 0xff, 0xff, 0xff]);
    while socket.write_all(&record).is_ok() {
        record[5..9].fill(0);
    }
    // The socket is closed, or reset because of unread input.
    if let Err(error) = socket.read_to_end(&mut Vec::new()) {
        assert!(matches!(error.kind(), ErrorKind::ConnectionReset | ErrorKind::BrokenPipe), "{error}");
    }
}

/// An in-memory socket between a client and a session.
#[derive(Default)]
struct Wire {
    inbound: VecDeque<u8>,
    outbound: Vec<u8>,
}

impl Read for Wire {
    fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
        if self.inbound.is_empty() { Err(ErrorKind::WouldBlock.into()) } else { self.inbound.read(into) }
    }
}

impl Write for Wire {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.outbound.write(bytes)
    }
    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Reads all available input and echoes it. Fails if the session has ended.
fn serve(session: &mut Session, wire: &mut Wire) -> std::io::Result<()> {
    let mut buffer = [0; 100];
    loop {
        let is_transient = |error: &std::io::Error| matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::NotConnected);
        let read = match session.read(&mut *wire, &mut buffer) {
            Ok(read) => read,
            Err(error) if is_transient(&error) => 0,
            Err(error) => return Err(error),
        };
        match session.write(&mut *wire, &[IoSlice::new(b"<"), IoSlice::new(&buffer[..read]), IoSlice::new(b">")]) {
            Err(error) if !is_transient(&error) => return Err(error),
            _ if read == 0 => return Ok(()),
            _ => {}
        }
    }
}

/// Returns the client's pending output, with handshake messages split into records of at most `payload_max` bytes.
fn take_output(client: &mut ClientConnection, payload_max: usize) -> Vec<u8> {
    let (mut bytes, mut records) = (Vec::new(), Vec::new());
    while client.wants_write() {
        client.write_tls(&mut bytes).unwrap();
    }
    let mut rest = &bytes[..];
    while let [kind, major, minor, high, low, ..] = *rest {
        let (payload, remainder) = rest[5..].split_at(usize::from(u16::from_be_bytes([high, low])));
        // Only unencrypted records can be split.
        let pieces = if kind == 22 { payload_max } else { payload.len().max(1) };
        for piece in payload.chunks(pieces) {
            records.extend([kind, major, minor]);
            records.extend((piece.len() as u16).to_be_bytes());
            records.extend(piece);
        }
        rest = remainder;
    }
    records
}

#[test]
fn session_accepts_any_record_split_and_fails_cleanly_on_corruption() {
    let folder = tempfile::tempdir().unwrap();
    let trusted = write_certificate(folder.path());
    let certificates = Certificates::load(folder.path().join("chain.pem"), folder.path().join("key.pem")).unwrap();
    let (mut failed, mut completed) = (0, 0);
    for round in 0..300_u64 {
        let mut rng = xxhash_rust::xxh3::xxh3_64(&round.to_le_bytes());
        let mut random = |below: usize| {
            rng = xxhash_rust::xxh3::xxh3_64(&rng.to_le_bytes());
            rng as usize % below
        };
        let mut client = client(&trusted);
        let (mut session, mut wire) = (Session::new(certificates.config()).unwrap(), Wire::default());
        // Every other round corrupts one byte.
        let mut corrupt_at = if round % 2 == 0 { usize::MAX } else { random(1_200) };
        let outcome = (0..12).try_for_each(|step| {
            if step == 5 {
                client.refresh_traffic_keys().ok();
            }
            if step > 3 {
                client.writer().write_all(&vec![b'x'; random(3_000)]).unwrap();
            }
            let mut bytes = take_output(&mut client, 1 + random(200));
            match bytes.get_mut(corrupt_at) {
                Some(byte) => *byte ^= 1 << random(8),
                None => corrupt_at = corrupt_at.saturating_sub(bytes.len()),
            }
            let mut rest = &bytes[..];
            while !rest.is_empty() {
                let (piece, remainder) = rest.split_at(1 + random(rest.len()));
                wire.inbound.extend(piece);
                serve(&mut session, &mut wire)?;
                rest = remainder;
            }
            let response = std::mem::take(&mut wire.outbound);
            let mut response = &response[..];
            while !response.is_empty() {
                client.read_tls(&mut response).unwrap();
                // The client may be the side that detects the corruption.
                client.process_new_packets().map_err(std::io::Error::other)?;
                client.reader().read_to_end(&mut Vec::new()).ok();
            }
            Ok::<_, std::io::Error>(())
        });
        match outcome {
            Ok(()) => completed += usize::from(!client.is_handshaking()),
            Err(error) => {
                assert!(round % 2 == 1, "{error}");
                failed += 1;
            }
        }
    }
    assert!(completed >= 150 && failed >= 100, "{completed} sessions completed, {failed} failed");
}
