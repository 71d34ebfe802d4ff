//! The trailer of an unencrypted part: the part's id and the CRC-32 of its content. Encrypted parts are authenticated instead.
//!
//! Parts from release 0.2.0 have no trailer, and that release never reads beyond the content. The id is random and secret until the
//! part is written, so no content ends like its own trailer.

use std::io;

use bytes::Bytes;

use super::PartName;

pub(crate) const TRAILER_BYTES: usize = 12;

pub fn trailer(name: PartName, crc: u32) -> Vec<u8> {
    [&name.part.to_be_bytes()[..], &crc.to_be_bytes()].concat()
}

/// Verifies and removes the trailer, if there is one.
pub fn content(name: PartName, stored: &Bytes) -> io::Result<Bytes> {
    let length = stored.len().checked_sub(TRAILER_BYTES).filter(|length| stored[*length..].starts_with(&name.part.to_be_bytes()));
    let Some(length) = length else { return Ok(stored.clone()) };
    if stored[length..] == trailer(name, crc32fast::hash(&stored[..length])) { Ok(stored.slice(..length)) } else { Err(damaged(name)) }
}

pub fn damaged(name: PartName) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("the stored part {} is damaged", name.path(false)))
}
