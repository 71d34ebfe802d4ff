//! The `heartbeat` frame, with which the server checks a silent connection.

use crate::wire::Format;

/// From this protocol level on, the server sends `heartbeat` and clients need not ping.
pub const HEARTBEAT_LEVEL: u16 = 5;

/// The encoded `heartbeat` of both directions. Comparing with it is much cheaper than decoding, but a client may encode it differently.
pub fn heartbeat(format: Format) -> &'static [u8] {
    match format {
        Format::Json => br#"{"heartbeat":{}}"#,
        Format::MessagePack => b"\x81\xa9heartbeat\x80",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ClientEvent, ServerEvent};

    #[test]
    fn the_constant_is_the_encoding_of_both_directions() {
        for format in [Format::Json, Format::MessagePack] {
            assert_eq!(&format.encode(&ClientEvent::Heartbeat {})[..], heartbeat(format));
            assert_eq!(&format.encode(&ServerEvent::Heartbeat {})[..], heartbeat(format));
        }
    }
}
