//! Routes for search, threads and saved messages.

use super::{Access, Action, CURSOR, LIMIT, Rate, Route, TOTALS, operation, optional, required};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[("search", "Search in messages, files, users and rooms."), ("threads", "Threads and saved messages.")];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_search_routes {
    ($callback:ident) => { $callback! {
        get "/v1/search" => search::query::search,
            operation("search", "search", Rate::Search, Access::User, "Search messages, file names, users and rooms")
            .query(&[
                optional("q", "string", "Words, `\"phrases\"`, `prefix*`, `-word`, `OR` and filters such as `from:`, `in:`, `has:` and `is:`."),
                optional("sort", "string", "The order of messages: `newest` (the default) or `relevance`."),
                optional("typing", "boolean", "Also match the last word of `q` as a prefix."),
                optional("type", "string", "`all` (the default), `messages`, `files`, `users` or `rooms`."),
                optional("tz", "string", "The IANA time zone of dates in `q`. The default is UTC."),
                optional("limit", "integer", "Page size: 20 by default, at most 200."),
                CURSOR,
            ])
            .response::<SearchResults>()
            .description("Finds messages in your rooms and, unless you are a guest, in the public channels of your workspaces. \
                Users and rooms are on the first page only. No query is a syntax error.");
        get "/v1/admin/search" => search::index::status,
            operation("searchStatus", "search", Rate::Read, Access::Admin, "Get the state of the search index")
            .response::<SearchStatus>().errors(&[Forbidden]);
        post "/v1/admin/search/rebuild" => search::index::rebuild,
            operation("rebuildSearch", "search", Rate::Admin, Access::Admin, "Rebuild the search index")
            .audited().errors(&[Forbidden]).description("Deletes the index and fills it from history in the background.");

        get "/v1/rooms/{room}/threads" => search::threads::summaries,
            operation("threadSummaries", "threads", Rate::Read, Access::Delegated(Action::Read), "List the threads in a seq range")
            .query(&[required("from", "integer", "The first root seq."), required("to", "integer", "The last root seq: at most `from` + 4095.")])
            .response::<ThreadSummaries>().errors(&[NotFound]);
        get "/v1/rooms/{room}/threads/{seq}" => search::threads::page,
            operation("thread", "threads", Rate::Read, Access::Delegated(Action::Read), "Read a thread")
            .query(&[CURSOR, LIMIT, TOTALS]).response::<ThreadPage>().errors(&[NotFound])
            .description("The first page has the newest replies. To reply, post a message with `thread`.");
        put "/v1/rooms/{room}/threads/{seq}/follow" => search::threads::follow,
            operation("followThread", "threads", Rate::Event, Access::Room(Action::Read), "Follow a thread")
            .errors(&[NotFound, TooLong]);
        delete "/v1/rooms/{room}/threads/{seq}/follow" => search::threads::unfollow,
            operation("unfollowThread", "threads", Rate::Event, Access::User, "Unfollow a thread")
            .errors(&[NotFound]);
        put "/v1/rooms/{room}/threads/{seq}/read" => search::threads::read,
            operation("readThread", "threads", Rate::Write, Access::Delegated(Action::Read), "Move a thread's read marker")
            .request::<ReadThread>().errors(&[NotFound, TooLong]);
        get "/v1/rooms/{room}/threads/{seq}/receipts" => search::threads::receipts,
            operation("threadReceipts", "threads", Rate::Read, Access::Room(Action::Read), "List who has read a thread")
            .query(&[CURSOR, LIMIT]).response::<ThreadReceipts>().errors(&[NotFound]);
        put "/v1/me/threads/read" => search::threads::read_all,
            operation("readAllThreads", "threads", Rate::Write, Access::User, "Mark all followed threads as read")
            .description("Clears the unread counts and creates no receipts.");
        get "/v1/me/threads" => search::threads::followed,
            operation("followedThreads", "threads", Rate::Read, Access::User, "List the threads you follow")
            .query(&[
                optional("unread", "boolean", "List only threads with unread replies."),
                CURSOR,
                LIMIT,
                optional("latest", "boolean", "Include each thread's newest replies."),
            ])
            .response::<FollowedThreads>();

        get "/v1/me/saved" => search::saved::list,
            operation("savedMessages", "threads", Rate::Read, Access::User, "List your saved messages")
            .query(&[CURSOR, LIMIT]).response::<SavedMessages>();
        get "/v1/me/saved/{room}" => search::saved::in_room,
            operation("savedInRoom", "threads", Rate::Read, Access::User, "List the seqs you saved in a room")
            .response::<SavedInRoom>();
        put "/v1/me/saved/{room}/{seq}" => search::saved::save,
            operation("saveMessage", "threads", Rate::Event, Access::Delegated(Action::Read), "Save a message")
            .errors(&[NotFound, TooLong]);
        delete "/v1/me/saved/{room}/{seq}" => search::saved::remove,
            operation("unsaveMessage", "threads", Rate::Event, Access::User, "Remove a saved message");
    } };
}

with_search_routes!(describe);
