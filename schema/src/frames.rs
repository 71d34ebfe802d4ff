//! The WebSocket frames that 0.3.0 lacks. `ClientEvent` and `ServerEvent` are released and cannot gain variants, so a decoder tries these
//! types for a tag that they do not have. The API documents show them as variants of the released types.

use serde::{Deserialize, Serialize};

use crate::wire::Format;

/// From this protocol level on, the server sends `heartbeat` and clients need not ping.
pub const HEARTBEAT_LEVEL: u16 = 5;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ExtraClientEvent {
    /// Answer the server's `heartbeat`. No response. Requires level 5.
    Heartbeat {},
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ExtraServerEvent {
    /// The client has been silent. Answer with `heartbeat` at once. Requires level 5.
    Heartbeat {},
}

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

    #[test]
    fn the_constant_is_the_encoding_of_both_directions() {
        for format in [Format::Json, Format::MessagePack] {
            assert_eq!(&format.encode(&ExtraClientEvent::Heartbeat {})[..], heartbeat(format));
            assert_eq!(&format.encode(&ExtraServerEvent::Heartbeat {})[..], heartbeat(format));
        }
    }
}
