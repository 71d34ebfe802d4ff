//! Rate classes. Every route declares one, and the router enforces it before the handler runs.

/// Which budget a request counts against. A request with an API key counts against that key's budget alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Rate {
    /// Shares the user's budget with posts over the WebSocket.
    Event,
    Read,
    /// Frequent small writes, such as read markers, upload chunks and call signalling.
    Write,
    Search,
    /// Builds a zip.
    Archive,
    Admin,
    /// Needs no access token, and counts against the client's address.
    Public,
    /// Needs an API key.
    ApiKey,
    /// Open to bots only, and limited for each room by the room's owner node.
    Stream,
}

impl Rate {
    pub const ALL: [Self; 9] =
        [Self::Event, Self::Read, Self::Write, Self::Search, Self::Archive, Self::Admin, Self::Public, Self::ApiKey, Self::Stream];

    /// The default requests per minute and burst on one node. `None` if the class has its own limits.
    pub fn limit(self) -> Option<(u32, u32)> {
        match self {
            Self::Event | Self::ApiKey | Self::Stream => None,
            Self::Read => Some((12_000, 5_000)),
            Self::Write => Some((6_000, 2_000)),
            Self::Search => Some((120, 100)),
            Self::Archive => Some((6, 30)),
            Self::Admin => Some((600, 1_000)),
            Self::Public => Some((60_000, 20_000)),
        }
    }
}
