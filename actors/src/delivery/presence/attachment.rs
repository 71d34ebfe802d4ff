//! Values that the presence table stores on behalf of sessions.

use schema::{ConnectionId, LoginId};

/// One of the user's connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attachment {
    pub connection: ConnectionId,
    pub login: LoginId,
}

/// Rises whenever this node may have missed a room's notification. A cached room list is valid only in the generation it was read in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CacheGeneration(pub(crate) u32);
