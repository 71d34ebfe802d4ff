//! The route for several reads in one request.

use super::{Access, Rate, Route, operation};
use crate::rest::*;

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_batch_routes {
    ($callback:ident) => {
        $callback! {
            post "/v1/batch" => batch::read, operation("readBatch", "rooms", Rate::Read, Access::User, "Run several reads in one request")
                .request::<ReadBatch>().response::<ReadResponses>()
                .description("Each path is authorised and rate-limited like a request of its own. Accepts `/v1/users`, `/v1/pictures`, \
`/v1/bots`, `/v1/assistant`, `/v1/me/affiliations`, `/v1/files/{file}` and, below `/v1/rooms/{room}/`, `access`, `assistant`, `members`, \
`posting`, `receipts`, `retention`, `streams`, `threads`, `assistant/answers`, `forwards/{seq}` and `messages/{seq}/preview`.");
        }
    };
}

with_batch_routes!(describe);
