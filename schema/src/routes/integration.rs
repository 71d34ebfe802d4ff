//! Routes for the server API, webhooks and bots.

use super::{Access, Action, CURSOR, LIMIT, Parameter, Rate, Route, SEARCH, operation, optional, required};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[
    ("server", "The server API, for your backend. Send an API key as the bearer token. `ext:` and an external id can replace an id."),
    ("webhooks", "Outgoing webhooks. These routes require an administrator, or an API key with the `webhooks` scope."),
    ("bots", "Bots, incoming webhooks and slash commands. Managing them requires an administrator, or an API key with the `bots` scope."),
];

const AFTER: Parameter = optional("after", "integer", "Return the events after this seq. Defaults to 0.");
const USER_FILTERS: &[Parameter] = &[SEARCH, optional("disabled", "boolean", "Only disabled users, or only the others."), CURSOR, LIMIT];
const ROOM_FILTERS: &[Parameter] = &[
    optional("q", "string", "Any part of the room's name. Case is ignored."),
    optional("kind", "string", "`direct`, `group`, `channel` or `workspace`."),
    optional("archived", "boolean", "Only archived rooms, or only the others."),
    optional("workspace", "string", "Only the channels of this workspace, named by its id or as `ext:ID`."),
    optional("member", "string", "Only the rooms of this user, named by their id or as `ext:ID`."),
    CURSOR,
    LIMIT,
];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_integration_routes {
    ($callback:ident) => { $callback! {
        get "/v1/admin/api-keys" => integration::api_keys::list,
            operation("apiKeys", "admin", Rate::Read, Access::Admin, "List API keys")
            .response::<ApiKeys>().errors(&[Forbidden])
            .description("Requires an administrator.");
        post "/v1/admin/api-keys" => integration::api_keys::create,
            operation("createApiKey", "admin", Rate::Admin, Access::Admin, "Create an API key")
            .sensitive().audited().request::<CreateApiKey>().response::<CreatedApiKey>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an administrator.");
        delete "/v1/admin/api-keys/{key}" => integration::api_keys::revoke,
            operation("revokeApiKey", "admin", Rate::Admin, Access::Admin, "Revoke an API key")
            .audited().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an administrator.");

        post "/v1/server/users" => integration::users::upsert,
            operation("upsertUser", "server", Rate::ApiKey, Access::Key(ApiScope::Users), "Create or update a user by your own id")
            .request::<UpsertUser>().response::<ServerUser>().errors(&[Forbidden, NotFound, ReadOnly, NameTaken])
            .description("Requires an API key with the `users` scope.");
        get "/v1/server/users" => integration::lists::users,
            operation("serverUsers", "server", Rate::ApiKey, Access::Key(ApiScope::Users), "List users")
            .query(USER_FILTERS).response::<ServerUsers>().errors(&[Forbidden])
            .description("Requires an API key with the `users` scope. Continue until a page has no `cursor`, also after an empty page.");
        post "/v1/server/users/{user}/signals" => integration::signals::to_user,
            operation("signalUser", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Send a signal to a user's connections")
            .request::<SendSignal>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `messages` scope. Delivery is best effort, and the signal has the nil room id.");
        get "/v1/server/users/{user}" => integration::users::show,
            operation("serverUser", "server", Rate::ApiKey, Access::Key(ApiScope::Users), "Get a user")
            .response::<ServerUser>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `users` scope.");
        put "/v1/server/users/{user}/custom" => integration::users::set_custom,
            operation("setUserCustom", "server", Rate::ApiKey, Access::Key(ApiScope::Users), "Replace a user's custom data")
            .request::<CustomData>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an API key with the `users` scope.");
        post "/v1/server/users/{user}/tokens" => integration::users::issue_token,
            operation("issueToken", "server", Rate::ApiKey, Access::Key(ApiScope::Tokens), "Issue a user's tokens")
            .request::<IssueToken>().response::<Tokens>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an API key with the `tokens` scope. Refused for administrators.");
        post "/v1/server/users/{user}/disconnect" => integration::users::disconnect,
            operation("disconnectUser", "server", Rate::ApiKey, Access::Key(ApiScope::Users), "Sign a user out on all devices")
            .audited().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an API key with the `users` scope. The user's WebSockets close with code 4102.");
        post "/v1/server/rooms" => integration::rooms::ensure,
            operation("ensureRoom", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Get or create a room")
            .request::<EnsureRoom>().response::<ServerRoom>().errors(&[Forbidden, NotFound, ReadOnly, Archived, NameTaken, IdConflict])
            .description("Requires an API key with the `rooms` scope.");
        get "/v1/server/rooms/{room}" => integration::rooms::show,
            operation("serverRoom", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Get a room")
            .response::<ServerRoom>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `rooms` scope.");
        get "/v1/server/rooms" => integration::lists::rooms,
            operation("serverRooms", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "List rooms")
            .query(ROOM_FILTERS).response::<ServerRoomList>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `rooms` scope. Continue until a page has no `cursor`, also after an empty page. \
                A new room can take a few seconds to appear.");
        patch "/v1/server/rooms/{room}" => integration::rooms::update,
            operation("updateServerRoom", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms),
                "Rename, archive or restore a room, or set its type")
            .audited().request::<UpdateRoom>().response::<ServerRoom>().errors(&[Forbidden, NotFound, Archived, ReadOnly])
            .description("Requires an API key with the `rooms` scope. A direct room has no settings.");
        delete "/v1/server/rooms/{room}" => integration::rooms::delete,
            operation("deleteServerRoom", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Delete a room")
            .ordered().audited()
            .description("Requires an API key with the `rooms` scope. It permanently deletes a group, a channel, or a workspace with its \
                channels. The external id cannot be used again.");
        put "/v1/server/rooms/{room}/picture" => files::assets::set_room_by_key,
            operation("setServerRoomPicture", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Set a room's picture")
            .raw().audited().errors(&[Forbidden, NotFound, Archived, TooLong, QuotaExceeded, ReadOnly])
            .description("Requires an API key with the `rooms` scope. The request body is a JPEG, PNG, WebP or GIF image.");
        delete "/v1/server/rooms/{room}/picture" => files::assets::remove_room_by_key,
            operation("removeServerRoomPicture", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Remove a room's picture")
            .audited().errors(&[Forbidden, NotFound, Archived])
            .description("Requires an API key with the `rooms` scope.");
        post "/v1/server/rooms/{room}/signals" => integration::signals::to_room,
            operation("signalRoom", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Send a signal to a room")
            .request::<SendSignal>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `messages` scope. Delivery is best effort.");
        put "/v1/server/rooms/{room}/custom" => integration::rooms::set_custom,
            operation("setRoomCustom", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Replace a room's custom data")
            .request::<CustomData>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an API key with the `rooms` scope.");
        get "/v1/server/room-types" => integration::room_types::list,
            operation("roomTypes", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "List room types")
            .response::<RoomTypeList>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `rooms` scope. It lists the tenant's own types, or without a tenant the server's.");
        put "/v1/server/room-types/{room_type}" => integration::room_types::put,
            operation("putRoomType", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Create or replace a room type")
            .audited().request::<PutRoomType>().response::<RoomType>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an API key with the `rooms` scope. The name has 1 to 64 ASCII letters, digits, `-` or `_`. Each tenant \
                and the server can have 100 types.");
        delete "/v1/server/room-types/{room_type}" => integration::room_types::delete,
            operation("deleteRoomType", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Delete a room type")
            .audited().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an API key with the `rooms` scope. Its rooms keep the name, but are no longer limited by this type.");
        get "/v1/server/rooms/{room}/members" => integration::rooms::members,
            operation("serverMembers", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "List members")
            .query(&[CURSOR, LIMIT]).response::<Members>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `rooms` scope.");
        post "/v1/server/rooms/{room}/members" => integration::rooms::change_members,
            operation("changeMembers", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Add and remove members")
            .audited().request::<ChangeMembers>().response::<BatchResults>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `rooms` scope. The results list the additions, then the removals.");
        get "/v1/server/rooms/{room}/messages" => integration::messages::history,
            operation("serverHistory", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Read history, oldest first")
            .query(&[AFTER, LIMIT]).response::<Page>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `messages` scope.");
        post "/v1/server/rooms/{room}/messages" => integration::messages::post_system,
            operation("postSystemMessage", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Post a system message")
            .ordered().request::<SystemMessage>()
            .description("Requires an API key with the `messages` scope. The author is the system user, who needs no membership.");
        patch "/v1/server/rooms/{room}/messages/{seq}" => integration::messages::edit,
            operation("serverEdit", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Edit any message's text or custom data")
            .ordered().audited().request::<EditMessage>()
            .description("Requires an API key with the `messages` scope. Each field makes one event, and the response describes the last.");
        delete "/v1/server/rooms/{room}/messages/{seq}" => integration::messages::delete,
            operation("serverDelete", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Delete a message")
            .ordered().audited()
            .description("Requires an API key with the `messages` scope.");
        post "/v1/server/messages" => integration::messages::post,
            operation("serverPost", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Post as a user or bot")
            .ordered().request::<ServerMessage>()
            .description("Requires an API key with the `messages` scope.");
        post "/v1/server/messages/batch" => integration::message_batch::post,
            operation("postBatch", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Post up to 1,000 messages")
            .headers(&["Idempotency-Key"]).request::<MessageBatch>().response::<BatchResults>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `messages` scope. Each room's messages are stored in the order given. Unless the \
                batch is `ordered`, each succeeds or fails on its own. A batch that imports messages with `origin` is ordered by default, \
                and the audit log records it.");
        post "/v1/server/rooms/{room}/users/{user}/files" => integration::files::upload,
            operation("serverUploadFile", "server", Rate::ApiKey, Access::Key(ApiScope::Messages), "Upload a file for a message of a batch")
            .query(&[required("name", "string", "The file name.")])
            .raw().response::<FileInfo>().errors(&[Forbidden, NotFound, TooLong, QuotaExceeded, ReadOnly])
            .description("Requires an API key with the `messages` scope. The request body is the file's content, with a \
                `Content-Length`. The user owns the file, and need not be a member. Then post the returned `attachment` as that user.");
        get "/v1/users/{user}/custom" => integration::users::custom,
            operation("userCustom", "people", Rate::Read, Access::User, "Get a user's custom data")
            .response::<CustomData>().errors(&[NotFound]);
        get "/v1/rooms/{room}/custom" => integration::rooms::custom,
            operation("roomCustom", "rooms", Rate::Read, Access::Room(Action::Read), "Get a room's custom data")
            .response::<CustomData>().errors(&[NotFound]);

        get "/v1/webhooks" => integration::webhooks::list,
            operation("webhooks", "webhooks", Rate::Read, Access::Operator(ApiScope::Webhooks), "List webhooks and the before-send hook")
            .response::<Webhooks>().errors(&[Forbidden]);
        post "/v1/webhooks" => integration::webhooks::create,
            operation("createWebhook", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks), "Create a webhook")
            .sensitive().audited().request::<CreateWebhook>().response::<CreatedWebhook>().errors(&[Forbidden, ReadOnly]);
        patch "/v1/webhooks/{webhook}" => integration::webhooks::update,
            operation("updateWebhook", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks), "Change, pause or resume a webhook")
            .sensitive().audited().request::<UpdateWebhook>().response::<Webhook>().errors(&[Forbidden, NotFound, ReadOnly]);
        delete "/v1/webhooks/{webhook}" => integration::webhooks::delete,
            operation("deleteWebhook", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks), "Delete a webhook")
            .audited().errors(&[Forbidden, NotFound, ReadOnly]);
        post "/v1/webhooks/{webhook}/secret" => integration::webhooks::rotate,
            operation("rotateWebhookSecret", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks), "Rotate the signing secret")
            .sensitive().audited().response::<SigningSecret>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requests carry signatures of both secrets for 24 hours.");
        get "/v1/webhooks/{webhook}/deliveries" => integration::webhooks::deliveries,
            operation("webhookDeliveries", "webhooks", Rate::Read, Access::Operator(ApiScope::Webhooks), "Read the delivery log")
            .response::<WebhookDeliveries>().errors(&[Forbidden, NotFound]);
        post "/v1/webhooks/{webhook}/replay" => integration::webhooks::replay,
            operation("replayWebhook", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks), "Send a room's events again")
            .sensitive().audited().request::<ReplayWebhook>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("The replay runs in the background and survives restarts.");
        put "/v1/webhooks/{webhook}/dead-letters/policy" => integration::webhooks::set_dead_letter_policy,
            operation("setDeadLetterPolicy", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks),
                "Set refused events aside, or stop doing so")
            .sensitive().audited().request::<DeadLetterPolicy>().errors(&[Forbidden, NotFound, ReadOnly]);
        get "/v1/webhooks/{webhook}/dead-letters" => integration::webhooks::dead_letters,
            operation("deadLetters", "webhooks", Rate::Read, Access::Operator(ApiScope::Webhooks), "List the events that were set aside")
            .response::<DeadLetters>().errors(&[Forbidden, NotFound]);
        post "/v1/webhooks/{webhook}/dead-letters/replay" => integration::webhooks::replay_dead_letters,
            operation("replayDeadLetters", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks),
                "Send the events that were set aside")
            .sensitive().audited().errors(&[Forbidden, NotFound, ReadOnly])
            .description("They are sent in the background, oldest first. Each leaves the list when the endpoint accepts it.");
        delete "/v1/webhooks/{webhook}/dead-letters" => integration::webhooks::discard_dead_letters,
            operation("discardDeadLetters", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks),
                "Discard the events that were set aside")
            .audited().errors(&[Forbidden, NotFound, ReadOnly]);
        put "/v1/webhooks/before-send" => integration::webhooks::set_before_send,
            operation("setBeforeSendHook", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks), "Set the before-send hook")
            .sensitive().audited().request::<SetBeforeSendHook>().response::<SigningSecret>().errors(&[Forbidden, ReadOnly])
            .description("An existing hook keeps its secret.");
        delete "/v1/webhooks/before-send" => integration::webhooks::delete_before_send,
            operation("deleteBeforeSendHook", "webhooks", Rate::Admin, Access::Operator(ApiScope::Webhooks), "Remove the before-send hook")
            .audited().errors(&[Forbidden, ReadOnly]);

        get "/v1/bots" => integration::bots::list,
            operation("bots", "bots", Rate::Read, Access::UserOrKey(ApiScope::Bots), "List bot accounts")
            .response::<Bots>().errors(&[Forbidden])
            .description("Open to every signed-in user.");
        post "/v1/bots" => integration::bots::create,
            operation("createBot", "bots", Rate::Admin, Access::Operator(ApiScope::Bots), "Create a bot account")
            .audited().request::<CreateBot>().response::<Bot>().errors(&[Forbidden, NameTaken, ReadOnly]);
        delete "/v1/bots/{user}" => integration::bots::delete,
            operation("deleteBot", "bots", Rate::Admin, Access::Operator(ApiScope::Bots), "Delete a bot")
            .audited().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Disables the account and deletes its incoming webhooks and commands. Its messages stay.");
        post "/v1/bots/{user}/tokens" => integration::bots::issue_token,
            operation("issueBotToken", "bots", Rate::Admin, Access::Operator(ApiScope::Bots), "Issue a bot's tokens")
            .sensitive().audited().request::<IssueToken>().response::<Tokens>().errors(&[Forbidden, NotFound, ReadOnly]);
        get "/v1/incoming-webhooks" => integration::incoming::list,
            operation("incomingWebhooks", "bots", Rate::Read, Access::Operator(ApiScope::Bots), "List incoming webhooks")
            .response::<IncomingWebhooks>().errors(&[Forbidden]);
        post "/v1/incoming-webhooks" => integration::incoming::create,
            operation("createIncomingWebhook", "bots", Rate::Admin, Access::Operator(ApiScope::Bots), "Create an incoming webhook")
            .audited().request::<CreateIncomingWebhook>().response::<CreatedIncomingWebhook>().errors(&[Forbidden, NotFound, ReadOnly, Archived])
            .description("Adds the bot to the room if needed. For that, an administrator must be allowed to invite it, and a key needs \
                the `rooms` scope.");
        delete "/v1/incoming-webhooks/{webhook}" => integration::incoming::delete,
            operation("deleteIncomingWebhook", "bots", Rate::Admin, Access::Operator(ApiScope::Bots), "Delete an incoming webhook")
            .audited().errors(&[Forbidden, NotFound, ReadOnly]);
        post "/v1/hooks/{secret}" => integration::incoming::receive,
            operation("postToIncomingWebhook", "bots", Rate::Public, Access::Public, "Post through an incoming webhook")
            .raw().headers(&["Idempotency-Key"]).errors(&[Forbidden, NotFound, ReadOnly, Archived, IdConflict, TooLong])
            .description("Accepts Slack's JSON payload, as the body or as the form field `payload`. Returns the text `ok`.");
        get "/v1/rooms/{room}/streams" => integration::streams::list,
            operation("messageStreams", "bots", Rate::Read, Access::Delegated(Action::Read), "List the messages that bots are streaming")
            .response::<MessageStreams>().errors(&[NotFound])
            .description("Open to members. Call it after connecting and after a missed `stream` signal.");
        post "/v1/rooms/{room}/streams" => integration::streams::open,
            operation("openStream", "bots", Rate::Stream, Access::Delegated(Action::Post), "Start streaming a message")
            .request::<OpenStream>().response::<StreamStatus>().errors(&[Forbidden, NotFound, Archived, IdConflict])
            .description("Open to bots that may post in the room. After 60 s without a request, the text so far is stored.");
        post "/v1/rooms/{room}/streams/{stream}/append" => integration::streams::append,
            operation("appendToStream", "bots", Rate::Stream, Access::Delegated(Action::Post), "Add text to a stream")
            .request::<AppendToStream>().response::<StreamStatus>().errors(&[Forbidden, NotFound, IdConflict])
            .description("Open to the stream's bot. After `not_found`, open the stream again with the same `key` and the text so far.");
        post "/v1/rooms/{room}/streams/{stream}/finish" => integration::streams::finish,
            operation("finishStream", "bots", Rate::Stream, Access::Delegated(Action::Post), "Store a stream as a message")
            .request::<FinishStream>().response::<StreamStatus>().errors(&[Forbidden, NotFound, ReadOnly, Archived])
            .description("Open to the stream's bot. A retry returns the same message.");
        delete "/v1/rooms/{room}/streams/{stream}" => integration::streams::cancel,
            operation("cancelStream", "bots", Rate::Stream, Access::Delegated(Action::Read), "Discard a stream")
            .errors(&[Forbidden, NotFound])
            .description("Open to the stream's bot.");
        post "/v1/rooms/{room}/messages/{seq}/clicks" => integration::streams::click,
            operation("clickButton", "bots", Rate::Event, Access::Room(Action::ClickButton), "Click a message's button")
            .headers(&["Idempotency-Key"]).request::<ClickButton>().response::<ButtonClick>().errors(&[Forbidden, NotFound, ReadOnly, Archived])
            .description("Open to members who may react. The click reaches the bot as a signal, and webhooks that name `button.clicked`.");
        get "/v1/commands" => integration::commands::list,
            operation("slashCommands", "bots", Rate::Read, Access::User, "List slash commands")
            .response::<SlashCommands>()
            .description("Open to every signed-in user.");
        post "/v1/rooms/{room}/commands" => integration::commands::run,
            operation("runSlashCommand", "bots", Rate::Event, Access::Room(Action::RunCommand), "Run a slash command")
            .headers(&["Idempotency-Key"]).request::<RunSlashCommand>().response::<SlashCommandResult>().errors(&[Forbidden, NotFound, ReadOnly, Archived, IdConflict])
            .description("Open to users who may post in the room.");
        get "/v1/admin/commands" => integration::commands::list_remote,
            operation("remoteCommands", "bots", Rate::Read, Access::Operator(ApiScope::Bots), "List slash command endpoints")
            .response::<RemoteCommands>().errors(&[Forbidden]);
        put "/v1/admin/commands/{command}" => integration::commands::set,
            operation("setSlashCommand", "bots", Rate::Admin, Access::Operator(ApiScope::Bots), "Create or replace a slash command")
            .sensitive().audited().request::<SetSlashCommand>().response::<SigningSecret>().errors(&[Forbidden, NotFound, ReadOnly, NameTaken])
            .description("An existing command keeps its secret.");
        delete "/v1/admin/commands/{command}" => integration::commands::delete,
            operation("deleteSlashCommand", "bots", Rate::Admin, Access::Operator(ApiScope::Bots), "Delete a slash command")
            .audited().errors(&[Forbidden, NotFound, ReadOnly]);
    } };
}

with_integration_routes!(describe);
