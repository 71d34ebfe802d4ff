//! Peer link frames: input decodes to a frame or closes the connection, and no frame corrupts the accounting of either side's core.

use cluster::NodeId;
use cluster::link::{Decoder, Frame, Hello, Inbound, Lane, Limits, Outbound, VersionRange, encode};

use super::super::mutate::InputFormat;
use super::{Target, golden_in};

pub const LINK: Target = Target { name: "link", format: InputFormat::MessagePack, seeds, feed };

/// The seeds omit the length prefix, which mutation would only invalidate.
fn seeds() -> Vec<Vec<u8>> {
    golden_in("cluster/tests/link/golden/1", ".hex").into_iter().map(|frame| frame[4..].to_vec()).collect()
}

fn feed(bytes: &[u8]) {
    let mut decoder = Decoder::default();
    decoder.push(&(bytes.len() as u32).to_be_bytes());
    decoder.push(bytes);
    let Ok(Some(frame)) = decoder.next_frame() else { return };
    let (mut again, mut written) = (Decoder::default(), Vec::new());
    encode(&frame, &mut written);
    again.push(&written);
    assert_eq!(again.next_frame(), Ok(Some(frame.clone())), "the round trip changed the frame");

    let hello = Hello { versions: VersionRange::SUPPORTED, node: NodeId(1), lane: Lane::Chat, session: 1 };
    let mut inbound = Inbound::new(NodeId(2), NodeId(1), 1 << 20, 1 << 20);
    let _ = inbound.handle_frame(frame.clone());
    let _ = inbound.handle_frame(Frame::Hello(hello.clone()));
    let _ = inbound.handle_frame(frame.clone());
    inbound.take_frames(usize::MAX, &mut Vec::new());

    let mut outbound = Outbound::<()>::new(Limits::default());
    outbound.on_connected(hello, 0);
    for now_ms in 0..3 {
        let _ = outbound.handle_frame(frame.clone(), now_ms);
        let _ = outbound.send(bytes.to_vec().into());
        let _ = outbound.request(bytes.to_vec().into(), 1, (), now_ms);
        outbound.take_frames(usize::MAX, &mut Vec::new());
    }
    outbound.on_disconnected();
    assert_eq!((outbound.pending_requests(), outbound.queue_bytes()), (0, 0));
}
