//! One non-generic decoder for each large wire type.
//!
//! A generic decoder is compiled again in every crate that calls it, with everything that the type contains. These are compiled here.

use super::{DecodeError, Format};
use crate::peer::{PeerMessage, PeerRequest, PeerResponse};
use crate::rest::Page;
use crate::{ClientEvent, ServerEvent};

macro_rules! decoders {
    ($function:ident: $($type:ty),*) => { $(
        impl $type {
            #[doc = concat!("[`", stringify!($function), "`](crate::wire::", stringify!($function), ") for this type.")]
            #[inline(never)]
            pub fn $function(bytes: &[u8]) -> Result<Self, DecodeError> {
                super::$function(bytes)
            }
        }
    )* };
}

decoders!(from_json: ClientEvent, ServerEvent);
decoders!(from_msgpack: ClientEvent, ServerEvent, PeerMessage, PeerRequest, PeerResponse, Page);

impl ClientEvent {
    pub fn decode(format: Format, bytes: &[u8]) -> Result<Self, DecodeError> {
        match format {
            Format::Json => Self::from_json(bytes),
            Format::MessagePack => Self::from_msgpack(bytes),
        }
    }
}

impl ServerEvent {
    pub fn decode(format: Format, bytes: &[u8]) -> Result<Self, DecodeError> {
        match format {
            Format::Json => Self::from_json(bytes),
            Format::MessagePack => Self::from_msgpack(bytes),
        }
    }
}
