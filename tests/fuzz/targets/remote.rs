//! Store process frames, in both directions: input decodes to a frame or closes the connection, and no accepted call panics in a store.

use store::SimStore;
use store::remote::{Decoder, Frame, check, encode};

use super::super::mutate::InputFormat;
use super::{Target, golden_in};

pub const REMOTE: Target = Target { name: "remote", format: InputFormat::MessagePack, seeds, feed };

/// The seeds omit the length prefix, which mutation would only invalidate.
fn seeds() -> Vec<Vec<u8>> {
    golden_in("store/tests/remote/golden/1", ".hex").into_iter().map(|frame| frame[4..].to_vec()).collect()
}

fn feed(bytes: &[u8]) {
    let mut decoder = Decoder::default();
    decoder.trust();
    decoder.push(&(bytes.len() as u32).to_be_bytes());
    decoder.push(bytes);
    let Ok(Some(frame)) = decoder.frame() else { return };
    let (mut again, mut written) = (Decoder::default(), Vec::new());
    again.trust();
    encode(&frame, &mut written);
    again.push(&written);
    assert_eq!(again.frame(), Ok(Some(frame.clone())), "the round trip changed the frame");
    if let Frame::Request { call, .. } = frame {
        check(call, &SimStore::default());
    }
}
