//! Pure. The frames that nodes exchange. Fields are encoded by name and unknown fields are ignored, so adjacent releases interoperate.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::NodeId;

/// A chat-lane request that fills a packet, and that the link echoes itself. No MessagePack value starts with this byte.
pub(crate) static PROBE: [u8; 2_048] = [0xc1; 2_048];

/// The inclusive range of link protocol versions that a build supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionRange {
    pub oldest: u16,
    pub newest: u16,
}

impl VersionRange {
    pub const SUPPORTED: Self = Self { oldest: 1, newest: 1 };

    /// Returns the newest version in both ranges, or `None` if they do not overlap.
    pub fn negotiate(self, other: Self) -> Option<u16> {
        let newest = self.newest.min(other.newest);
        (newest >= self.oldest.max(other.oldest)).then_some(newest)
    }
}

/// A class of traffic. Each lane has its own connection, so that a burst of chat cannot delay heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Lane {
    /// The cluster lane: heartbeats and Raft.
    #[serde(rename = "group")]
    Cluster,
    /// The chat lane: requests and events.
    Chat,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Frame {
    /// The first frame from the dialling side.
    Hello(Hello),
    /// Accepts a `Hello`.
    Welcome(Welcome),
    /// Rejects a `Hello`. The connection then closes.
    Refused {
        #[serde(rename = "why")]
        reason: Refusal,
    },
    /// A one-way message. Here and in `Request` and `Response`, `table` is the newest slot table version known to the sender.
    #[serde(rename = "say")]
    Message {
        table: u64,
        body: Bytes,
    },
    /// A request. The caller stops waiting for the response `timeout_ms` after the request arrives.
    #[serde(rename = "ask")]
    Request {
        id: u64,
        table: u64,
        #[serde(rename = "within_ms")]
        timeout_ms: u32,
        body: Bytes,
    },
    /// The response to the request with this `id`.
    #[serde(rename = "answer")]
    Response {
        id: u64,
        table: u64,
        #[serde(rename = "answered")]
        response: ResponseBody,
    },
    /// Flow control: the receiver of this frame may send this many more body bytes.
    Credit {
        bytes: u32,
    },
    Ping {},
    Pong {},
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello {
    /// The protocol versions that the dialling side supports.
    #[serde(rename = "speaks")]
    pub versions: VersionRange,
    pub node: NodeId,
    pub lane: Lane,
    /// Unique to each connection.
    pub session: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    pub version: u16,
    pub node: NodeId,
    /// The maximum body bytes in flight.
    pub window_bytes: u32,
}

/// The link-level result of a request. The application's own result is inside the body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResponseBody {
    Done(Bytes),
    Refused(Refusal),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    /// The nodes have no protocol version in common.
    Version,
    /// The certificate belongs to another node, or to no member of the cluster.
    #[serde(rename = "stranger")]
    NotMember,
    /// Too many requests or bytes are pending.
    Busy,
    /// The handler dropped the request without responding.
    Gone,
}

impl Frame {
    /// Whether the frame is a message, request or response, as opposed to a control frame or a probe.
    pub(crate) fn is_peer_message(&self) -> bool {
        matches!(self, Self::Message { .. } | Self::Response { .. }) || matches!(self, Self::Request { body, .. } if body[..] != PROBE)
    }

    /// The flow-control credit that the frame consumes.
    pub fn body_bytes(&self) -> usize {
        match self {
            Self::Message { body, .. } | Self::Request { body, .. } => body.len(),
            _ => 0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn negotiation_picks_the_newest_common_version_or_fails() {
        let range = |oldest, newest| VersionRange { oldest, newest };
        assert_eq!(range(1, 2).negotiate(range(2, 3)), Some(2));
        assert_eq!(range(1, 4).negotiate(range(1, 4)), Some(4));
        assert_eq!(range(1, 2).negotiate(range(3, 4)), None);
    }
}
