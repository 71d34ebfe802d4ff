//! Routes for open rooms, which viewers read without joining, and for a room's online members.

use super::{Access, Action, CURSOR, LIMIT, Rate, Route, operation, optional};
use crate::ErrorCode::*;
use crate::rest::*;

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_audience_routes {
    ($callback:ident) => { $callback! {
        get "/v1/rooms/{room}/access" => audience::access,
            operation("roomAccess", "rooms", Rate::Read, Access::Room(Action::Read), "Get who may view a room")
            .response::<RoomAccessSettings>().errors(&[NotFound])
            .description("For members. A viewer gets the policy in `subscribed`.");
        put "/v1/rooms/{room}/access" => audience::set_access,
            operation("setRoomAccess", "rooms", Rate::Event, Access::Delegated(Action::SetAccess), "Open a room to viewers, or close it")
            .audited().ordered().request::<RoomAccessSettings>()
            .description("For the room's owners. Any `viewers` other than `closed` also requires a server administrator. Only groups and \
                channels without end-to-end encryption can be opened, and viewers can read their whole history. Omitted fields are reset.");
        get "/v1/rooms/{room}/online" => audience::online,
            operation("onlineMembers", "rooms", Rate::Read, Access::Room(Action::Read), "List a room's online members")
            .query(&[CURSOR, LIMIT]).response::<OnlineMembers>().errors(&[NotFound])
            .description("For members. Viewers are counted, but never listed. Continue until a page has no `cursor`.");
        post "/v1/rooms/{room}/attachment-tokens" => viewers::create_attachment_token,
            operation("createAttachmentToken", "files", Rate::Read, Access::Delegated(Action::Read), "Get a token to download as a viewer")
            .response::<ViewerToken>().errors(&[Forbidden, NotFound])
            .description("For signed-in viewers. The token lasts 15 minutes, and only `downloadAttachment` accepts it.");
        get "/v1/rooms/{room}/messages/{seq}/attachments/{file}/{variant}" => viewers::attachment,
            operation("downloadAttachment", "files", Rate::Public, Access::Public, "Download an attachment as a viewer")
            .raw().errors(&[NotFound, Forbidden, Unauthenticated, TokenExpired])
            .query(&[
                optional("token", "string", "A viewer token or an attachment token. Not needed if `viewers` is `anyone`."),
                optional("download", "boolean", "Makes browsers save the file instead of displaying it."),
            ])
            .description(concat!(
                "Requires `show_attachments`. Serves only files that the message's author uploaded to the room. The original stands in ",
                "for a missing `web` variant, and for an image's missing `preview`. Supports `Range` and `If-None-Match`.",
            ));

        get "/v1/server/rooms/{room}/viewers" => integration::viewers::count,
            operation("viewerCount", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Count a room's viewers")
            .response::<ViewerCount>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `rooms` scope. In a cluster, the count can be eight seconds old.");
        post "/v1/server/rooms/{room}/floating-reactions" => integration::viewers::send_floating_reactions,
            operation("sendFloatingReactions", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Send floating reactions")
            .request::<FloatingReactions>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `messages` scope. They are shown and never stored, at most 100,000 in all.");
        get "/v1/server/rooms/{room}/access" => integration::viewers::access,
            operation("serverRoomAccess", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Get who may view a room")
            .response::<RoomAccessSettings>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `rooms` scope.");
        put "/v1/server/rooms/{room}/access" => integration::viewers::set_access,
            operation("setServerRoomAccess", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Open a room to viewers, or close it")
            .audited().request::<RoomAccessSettings>().response::<RoomAccessSettings>()
            .errors(&[Forbidden, NotFound, Archived, ReadOnly])
            .description("Requires an API key with the `rooms` scope. Omitted fields are reset. A request that changes nothing adds no \
                event.");
        post "/v1/server/rooms/{room}/viewer-tokens" => integration::viewers::create_token,
            operation("createViewerToken", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Issue a token to view one room")
            .request::<CreateViewerToken>().response::<ViewerToken>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `rooms` scope. The token only reads, and only while the room's `viewers` is not \
                `closed`. Its connection closes when the token expires, unless the client renews it, or when the key is revoked.");
    } };
}

with_audience_routes!(describe);
