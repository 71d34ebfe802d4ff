//! Tests of the pure connection state machines, for cases that need a clock or a protocol violation.

use bytes::Bytes;
use cluster::NodeId;
use cluster::link::{CallError, Frame, FrameError, Hello, Inbound, InboundEvent, Lane, Limits, Outbound, Refusal, VersionRange, Welcome};

const LIMITS: Limits = Limits { queue_bytes_max: 1_000, requests_max: 3, silence_ms: 3_000, window_bytes: 100 };

fn hello(versions: VersionRange, node: u64) -> Hello {
    Hello { versions, node: NodeId(node), lane: Lane::Chat, session: 1 }
}

fn take_all(core: &mut Outbound<u32>) -> Vec<Frame> {
    let mut frames = Vec::new();
    core.take_frames(usize::MAX, &mut frames);
    frames
}

fn connected_outbound() -> Outbound<u32> {
    let mut core = Outbound::new(LIMITS);
    core.on_connected(hello(VersionRange::SUPPORTED, 1), 0);
    assert!(matches!(take_all(&mut core)[..], [Frame::Hello(_)]));
    let welcome = Frame::Welcome(Welcome { version: 1, node: NodeId(2), window_bytes: LIMITS.window_bytes });
    assert_eq!(core.handle_frame(welcome, 0), Ok((true, None)));
    core
}

#[test]
fn pings_after_a_third_of_the_timeout_and_closes_after_all() {
    let (mut core, mut completed) = (connected_outbound(), Vec::new());
    assert!(core.tick(999, &mut completed) && take_all(&mut core).is_empty());
    assert!(core.tick(1_000, &mut completed));
    assert_eq!(take_all(&mut core), [Frame::Ping {}]);
    assert!(core.tick(2_000, &mut completed) && take_all(&mut core).is_empty(), "only one ping is sent");
    core.handle_frame(Frame::Pong {}, 2_500).unwrap();
    assert!(core.tick(5_499, &mut completed), "the timeout runs from the last received frame");
    assert!(!core.tick(5_500, &mut completed));
}

#[test]
fn expired_request_fails_and_is_never_sent() {
    let (mut core, mut completed) = (connected_outbound(), Vec::new());
    core.send(Bytes::from(vec![0; 100])).unwrap();
    core.request(Bytes::from_static(b"behind it"), 50, 7, 0).unwrap();
    assert!(matches!(take_all(&mut core)[..], [Frame::Message { .. }]), "there is no credit for more");
    core.tick(49, &mut completed);
    assert!(completed.is_empty());
    core.tick(50, &mut completed);
    assert_eq!(completed, [(7, Err(CallError::TimedOut))]);
    core.handle_frame(Frame::Credit { bytes: 100 }, 60).unwrap();
    assert_eq!(take_all(&mut core), []);
}

#[test]
fn requests_over_the_limit_are_rejected_immediately() {
    let mut core = connected_outbound();
    (0..3).for_each(|n| core.request(Bytes::new(), 1_000, n, 0).unwrap());
    assert_eq!(core.request(Bytes::new(), 1_000, 3, 0), Err((3, Err(CallError::Refused(Refusal::Busy)))));
    assert_eq!(core.on_disconnected().len(), 3);
    assert_eq!((core.pending_requests(), core.queue_bytes()), (0, 0));
}

#[test]
fn old_queue_is_not_sent_on_a_new_connection() {
    let mut core = connected_outbound();
    core.send(Bytes::from_static(b"old")).unwrap();
    core.on_disconnected();
    core.on_connected(hello(VersionRange::SUPPORTED, 1), 10);
    assert!(matches!(take_all(&mut core)[..], [Frame::Hello(_)]));
}

fn connected_inbound() -> Inbound {
    let mut core = Inbound::new(NodeId(2), NodeId(1), 100, 1_000);
    assert!(matches!(core.handle_frame(Frame::Hello(hello(VersionRange::SUPPORTED, 1))), Ok(InboundEvent::Arrived(_))));
    let mut frames = Vec::new();
    assert!(core.take_frames(usize::MAX, &mut frames));
    assert!(matches!(frames[..], [Frame::Welcome(_)]));
    core
}

fn message(bytes: usize) -> Frame {
    Frame::Message { table: 1, body: Bytes::from(vec![0; bytes]) }
}

#[test]
fn exceeding_the_window_is_a_protocol_error() {
    let mut core = connected_inbound();
    core.handle_frame(message(60)).unwrap();
    core.handle_frame(message(60)).unwrap();
    assert_eq!(core.handle_frame(message(1)), Err(FrameError::OverCredit { over: 21 }));
}

#[test]
fn consumed_bytes_are_returned_as_credit() {
    let mut core = connected_inbound();
    for _ in 0..100 {
        core.handle_frame(message(60)).unwrap();
        core.release(60);
    }
    let mut frames = Vec::new();
    core.take_frames(usize::MAX, &mut frames);
    let credit: u32 = frames.iter().map(|frame| if let Frame::Credit { bytes } = frame { *bytes } else { 0 }).sum();
    assert_eq!(credit, 6_000);
}

#[test]
fn handshake_rejects_a_wrong_node_or_unsupported_version() {
    let rejection = |hello| {
        let mut core = Inbound::new(NodeId(2), NodeId(1), 100, 1_000);
        assert_eq!(core.handle_frame(Frame::Hello(hello)), Ok(InboundEvent::Nothing));
        let mut frames = Vec::new();
        assert!(!core.take_frames(usize::MAX, &mut frames), "the connection should close");
        frames
    };
    assert_eq!(rejection(hello(VersionRange::SUPPORTED, 3)), [Frame::Refused { reason: Refusal::NotMember }]);
    let newer = VersionRange { oldest: VersionRange::SUPPORTED.newest + 1, newest: VersionRange::SUPPORTED.newest + 2 };
    assert_eq!(rejection(hello(newer, 1)), [Frame::Refused { reason: Refusal::Version }]);
}

#[test]
fn unexpected_frames_close_the_connection() {
    let mut fresh = Inbound::new(NodeId(2), NodeId(1), 100, 1_000);
    assert!(matches!(fresh.handle_frame(message(1)), Err(FrameError::Unexpected(_))), "a message before the handshake");
    let mut core = connected_inbound();
    assert!(core.handle_frame(Frame::Hello(hello(VersionRange::SUPPORTED, 1))).is_err(), "a second hello");
    assert!(core.handle_frame(Frame::Pong {}).is_err(), "an unsolicited pong");
    assert!(connected_outbound().handle_frame(message(1), 0).is_err(), "a message from the accepting side");
}
