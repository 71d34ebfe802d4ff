//! Routes for forwarded messages and previews of links to messages.

use super::{Access, Action, Rate, Route, operation};
use crate::ErrorCode::*;
use crate::rest::*;

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_sharing_routes {
    ($callback:ident) => {
        $callback! {
            post "/v1/rooms/{room}/forwards" => sharing::forward,
            operation("forwardMessage", "messages", Rate::Event, Access::Delegated(Action::Post), "Forward a message to this room")
                .request::<ForwardMessage>().ordered()
                .description("Posts a message whose `custom.forward` refers to the original. An idempotency key applies to one original.");
            get "/v1/rooms/{room}/forwards/{seq}" => sharing::original,
            operation("forwardedMessage", "messages", Rate::Read, Access::Delegated(Action::Read), "Get the original of a forward")
                .response::<ForwardedMessage>().errors(&[NotFound])
                .description("You need not be a member of the original's room.");
            get "/v1/rooms/{room}/messages/{seq}/preview" => sharing::preview,
            operation("previewMessage", "messages", Rate::Read, Access::Delegated(Action::Read), "Get a linked message")
                .response::<CurrentMessage>().errors(&[NotFound])
                .description("Covers your rooms and the public channels that you may join, except encrypted rooms.");
        }
    };
}

with_sharing_routes!(describe);
