//! Routes for a user's inbox and unread counts, for rooms' labels, and for history as finished messages.

use super::{Access, Action, CURSOR, LIMIT, Parameter, Rate, Route, operation, optional};
use crate::ErrorCode::*;
use crate::rest::*;

const TRANSCRIPT_QUERY: &[Parameter] = &[
    optional("before", "integer", "Return the newest messages before this seq."),
    optional("after", "integer", "Return the oldest messages after this seq. Use 0 to read from the start."),
    LIMIT,
];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_inbox_routes {
    ($callback:ident) => {
        $callback! {
            get "/v1/inbox" => inbox::list, operation("inbox", "rooms", Rate::Read, Access::User, "List your rooms by recent activity")
                .query(&[
                    optional("kind", "string", "Only rooms of this kind: `direct`, `group` or `channel`."),
                    optional("workspace", "string", "Only the channels of this workspace."),
                    optional("archived", "boolean", "Only archived rooms, or only the others."),
                    optional("unread", "boolean", "Only rooms with unread messages."),
                    optional("labels", "string", "Only rooms with all of these labels, separated by commas."),
                    optional("hidden", "boolean", "Only the rooms that you have hidden, which are otherwise left out."),
                    CURSOR,
                    LIMIT,
                ])
                .response::<InboxPage>()
                .description("Rooms are ordered by `at`, the time of their latest event. Workspaces are not listed. Continue until a page \
has no `cursor`.");
            put "/v1/me/hidden/{room}" => inbox::hide,
            operation("hideRoom", "rooms", Rate::Event, Access::Room(Action::Read), "Hide a room from your inbox until its next message")
                .query(&[optional("ordinal", "integer", "The room's `ordinal` as you saw it. A later message keeps the room listed.")])
                .errors(&[NotFound, QuotaExceeded, ReadOnly])
                .description("You can hide 2,000 rooms at a time. Your devices receive the signal `hidden`.");
            delete "/v1/me/hidden/{room}" => inbox::unhide,
            operation("unhideRoom", "rooms", Rate::Event, Access::User, "Return a hidden room to your inbox")
                .errors(&[ReadOnly]);
            put "/v1/server/rooms/{room}/labels" => inbox::set_labels,
            operation("setRoomLabels", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Replace a room's labels")
                .request::<RoomLabels>().errors(&[Forbidden, NotFound, ReadOnly])
                .description("Requires an API key with the `rooms` scope. Members see the labels, and receive the signal `room_data`.");
            get "/v1/me/unread" => inbox::unread, operation("unreadCounts", "reading", Rate::Read, Access::User, "List your unread counts")
                .query(&[
                    CURSOR,
                    LIMIT,
                    optional("timeline", "boolean", "Also leave out replies that were sent only to a thread, except in direct rooms."),
                ])
                .response::<UnreadCounts>()
                .description("A room whose newer messages are all your own, deleted, silent or imported is listed with `unread` 0.");
            get "/v1/rooms/{room}/transcript" => inbox::transcript,
            operation("transcript", "messages", Rate::Read, Access::Delegated(Action::Read), "Get a page of finished messages")
                .query(TRANSCRIPT_QUERY).response::<Transcript>().errors(&[NotFound])
                .description("Edits, deletions, reactions and pins are applied, and `limit` counts messages. Without `before` and `after`, \
it returns the newest messages. A page of large messages ends early.");
            get "/v1/server/rooms/{room}/transcript" => inbox::server_transcript,
            operation("serverTranscript", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Get a page of finished messages")
                .query(TRANSCRIPT_QUERY).response::<Transcript>().errors(&[Forbidden, NotFound])
                .description("Requires an API key with the `messages` scope. Edits, deletions, reactions and pins are applied, and `limit` \
counts messages.");
        }
    };
}

with_inbox_routes!(describe);
