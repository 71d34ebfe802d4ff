//! Pure. A request that a room has not decided yet.

use schema::client::RequestHeader;

use super::{Facts, RoomRequest};

/// A request that is being decided, with the facts fetched for it so far. It is undecided only if it must wait, and the same user's later
/// requests then wait behind it, to preserve their order.
#[derive(Debug)]
pub(super) struct UndecidedRequest {
    pub request: RoomRequest,
    pub facts: Facts,
    /// The tokens of retries that arrived meanwhile. Each gets the same response.
    pub retries: Vec<u64>,
}

impl UndecidedRequest {
    pub fn new(request: RoomRequest) -> Self {
        Self { request, facts: Facts::new(), retries: Vec::new() }
    }
    /// Whether `other` is a retry of this request: identical except for its per-connection ID.
    pub(crate) fn is_same_request(&self, other: &RoomRequest) -> bool {
        self.request.header == RequestHeader { id: self.request.header.id, ..other.header } && self.request.command == other.command
    }
    pub fn tokens(&self) -> impl Iterator<Item = u64> {
        std::iter::once(self.request.token).chain(self.retries.iter().copied())
    }
}
