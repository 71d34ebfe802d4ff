//! The server-specific part of a benchmark: joining, recognising messages and posting. Counting, pacing and checking are shared.

use anyhow::Result;
use bytes::BytesMut;
use schema::RoomId;

use super::Connection;
pub use super::outbox::Post;

/// What a message is, as far as that shows without decoding it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// One event of a room, with its seq if the server numbers them.
    Event(Option<u64>),
    /// The request with this id succeeded.
    Accepted(u32),
    /// Must be answered with these bytes.
    Ping(&'static [u8]),
    Ignored,
    /// Hubbub's are decoded. From any other server, it fails the run.
    Unknown,
}

/// A member's connection, and the head of each room that it is subscribed to.
pub type Joined = (Connection, Vec<(RoomId, u64)>);

pub struct Adapter {
    pub rooms: Vec<RoomId>,
    /// Connects the member with this number, blocking.
    pub join: Box<dyn Fn(usize) -> Result<Joined> + Send>,
    pub classify: fn(&[u8]) -> Kind,
    /// Appends a post with this text, which contains nothing that JSON or XML would escape.
    pub post: fn(&mut BytesMut, &Post, &str),
    /// Whether `classify` reports the response to each post. Otherwise a post counts as accepted when it is sent.
    pub acknowledges: bool,
    pub is_hubbub: bool,
}

impl Adapter {
    /// For a server whose rooms start empty. Members are numbered room by room, and `join` gets a member's number and room.
    pub fn peer(
        (rooms, members): (usize, usize),
        join: impl Fn(usize, usize) -> Result<Connection> + Send + 'static,
        classify: fn(&[u8]) -> Kind,
        post: fn(&mut BytesMut, &Post, &str),
    ) -> Self {
        let id = |room: usize| RoomId(uuid::Uuid::from_u128(room as u128));
        let join = move |member: usize| anyhow::Ok((join(member, member / members)?, vec![(id(member / members), 0)]));
        Self { rooms: (0..rooms).map(id).collect(), join: Box::new(join), classify, post, acknowledges: false, is_hubbub: false }
    }
}

/// Returns the offset of the first occurrence of `needle`.
pub fn find(bytes: &[u8], needle: &[u8]) -> Option<usize> {
    bytes.windows(needle.len()).position(|window| window == needle)
}

/// Parses the digits that `bytes` start with.
pub(crate) fn leading_number(bytes: &[u8]) -> u64 {
    bytes.iter().take_while(|byte| byte.is_ascii_digit()).fold(0, |n, digit| n * 10 + u64::from(digit - b'0'))
}
