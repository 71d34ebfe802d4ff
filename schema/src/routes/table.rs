//! The core routes. To add a route, add an entry here, its handler in `server/http` and any new body type in `rest`, then
//! run `cargo xtask gen`.

use super::{Access, Action, CURSOR, LIMIT, Rate, Route, SEARCH, TOTALS, operation, optional, required};
use crate::ErrorCode::*;
use crate::rest::*;
use crate::server::StateHash;
use crate::{Role, RoomSettings};

const REVOKE_API_KEYS: super::Parameter = optional("revoke_api_keys", "boolean", "Also revoke the API keys that the user created.");

/// Sections of the API documents, in order.
pub const TAGS: &[(&str, &str)] = &[
    ("sign-in", "Accounts, passwords and tokens."),
    ("devices", "Signed-in devices."),
    ("invites", "Invitations."),
    ("people", "Profiles and the user directory."),
    ("rooms", "Rooms and their members."),
    ("messages", "Messages, reactions and pins."),
    ("reading", "Read markers and receipts."),
    ("admin", "Account administration, for server administrators."),
];

/// Passes these routes to the macro `$callback` as `method "path" => handler, description;`.
///
/// The server resolves the handler paths in its `http` module and ignores the descriptions. This crate does the reverse, so
/// generating the API documents does not compile the server.
#[macro_export]
macro_rules! with_routes {
    ($callback:ident) => { $callback! {
        get "/v1/server" => server::info,
            operation("serverInfo", "sign-in", Rate::Public, Access::Public, "Get the sign-up policy and set-up state")
            .response::<ServerInfo>();
        post "/v1/auth/signup" => auth::sign_up,
            operation("signUp", "sign-in", Rate::Public, Access::Public, "Create an account and sign in")
            .headers(&["HubbubClient"]).request::<SignUp>().response::<Tokens>().errors(&[NameTaken, TotpSetupRequired, Forbidden, ReadOnly])
            .description("If sign-up is by invitation, `invite` must be a valid code. \
                The code of a new server's set-up link creates its administrator, under any policy. \
                The code of a workspace link also joins that workspace; accept the link afterwards to confirm the join. \
                The refresh token is set as a cookie, or returned in the body with `Hubbub-Client: native`.");
        post "/v1/auth/login" => auth::log_in, operation("logIn", "sign-in", Rate::Public, Access::Public, "Sign in on a device")
            .headers(&["HubbubClient"]).request::<LogIn>().response::<Tokens>()
            .errors(&[WrongPassword, TotpRequired, TotpSetupRequired, WrongCode, Forbidden, ReadOnly])
            .description("An unknown username and a wrong password get the same response. Failed attempts are rate limited.");
        post "/v1/auth/refresh" => auth::refresh,
            operation("refresh", "sign-in", Rate::Public, Access::Public, "Exchange a refresh token for new tokens")
            .request::<Refresh>().response::<Tokens>().errors(&[Unauthenticated, LoginRevoked, Forbidden, ReadOnly])
            .description("Refresh tokens rotate: store the new one. Reusing an old token signs the device out, except that the same \
                `device` may retry for 30 s, until the new token is used, and gets the same new token. If the body has no token, \
                the server reads and replaces the cookie.");
        post "/v1/auth/logout" => auth::log_out, operation("logOut", "sign-in", Rate::Public, Access::Public, "Sign out this device")
            .request::<Refresh>().errors(&[Unauthenticated, TokenExpired, LoginRevoked, Forbidden, ReadOnly])
            .description("Accepts the access token or, if that has expired, the refresh token in the body or cookie. \
                The device's WebSockets close with code 4102 within 2 s.");
        post "/v1/auth/ticket" => auth::ticket,
            operation("ticket", "sign-in", Rate::Write, Access::User, "Create a single-use WebSocket ticket")
            .response::<Ticket>()
            .description("A ticket replaces the access token in `hello`, so the code that opens the socket need not hold the token.");
        put "/v1/auth/password" => auth::change_password,
            operation("changePassword", "sign-in", Rate::Write, Access::User, "Change your password")
            .request::<ChangePassword>().errors(&[WrongPassword, ReadOnly])
            .description("Signs out all other devices.");
        post "/v1/auth/reauthenticate" => auth::reauthenticate,
            operation("reauthenticate", "sign-in", Rate::Write, Access::User, "Confirm your identity")
            .request::<Reauthentication>().errors(&[WrongPassword, TotpRequired, WrongCode, ReauthenticationRequired, ReadOnly])
            .description("Lets this device perform sensitive actions for 15 minutes. An account without a password must sign in again.");
        post "/v1/auth/password/reset" => auth::reset_password,
            operation("resetPassword", "sign-in", Rate::Public, Access::Public, "Set a password with a reset code")
            .request::<ResetPassword>().response::<PasswordResetDone>().errors(&[NotFound, Forbidden, ReadOnly])
            .description("Signs out all devices. An invalid, expired or used code returns `not_found`.");

        get "/v1/devices" => devices::list, operation("devices", "devices", Rate::Read, Access::User, "List your signed-in devices")
            .response::<Devices>();
        delete "/v1/devices" => devices::sign_out_others,
            operation("signOutOthers", "devices", Rate::Write, Access::User, "Sign out all other devices");
        delete "/v1/devices/{login}" => devices::sign_out,
            operation("signOutDevice", "devices", Rate::Write, Access::User, "Sign out one device")
            .errors(&[NotFound]);

        get "/v1/invites" => invites::list, operation("invites", "invites", Rate::Read, Access::Admin, "List usable sign-up invitations")
            .response::<Invites>().errors(&[Forbidden]);
        post "/v1/invites" => invites::create, operation("makeInvite", "invites", Rate::Admin, Access::Admin, "Create a sign-up invitation")
            .audited().request::<MakeInvite>().response::<MadeInvite>().errors(&[Forbidden, ReadOnly])
            .description("Administrators only. The code is returned once and cannot be retrieved later.");
        delete "/v1/invites/{invite}" => invites::revoke,
            operation("takeBackInvite", "invites", Rate::Admin, Access::Admin, "Revoke a sign-up invitation")
            .audited().errors(&[Forbidden, NotFound]);
        get "/v1/workspaces/{room}/invites" => invite_links::list,
            operation("workspaceInvites", "invites", Rate::Read, Access::Room(Action::ManageInvites), "List invitation links")
            .response::<WorkspaceInvites>().errors(&[Forbidden, NotFound]);
        post "/v1/workspaces/{room}/invites" => invite_links::create,
            operation("createWorkspaceInvite", "invites", Rate::Event, Access::Room(Action::ManageInvites), "Create an invitation link")
            .audited().request::<CreateWorkspaceInvite>().response::<CreatedWorkspaceInvite>().errors(&[Forbidden, NotFound, Archived, ReadOnly])
            .description("Workspace owners and moderators only. A link stops working when its creator can no longer grant its role. \
                If sign-up is by invitation, only the links of server administrators can create accounts.");
        delete "/v1/workspaces/{room}/invites/{invite}" => invite_links::revoke,
            operation("revokeWorkspaceInvite", "invites", Rate::Event, Access::Room(Action::ManageInvites), "Revoke an invitation link")
            .audited().errors(&[Forbidden, NotFound]);
        post "/v1/invites/preview" => invite_accept::preview,
            operation("previewInvite", "invites", Rate::Public, Access::Public, "Preview an invitation link")
            .request::<InviteCode>().response::<InvitePreview>().errors(&[NotFound, Archived]);
        post "/v1/invites/accept" => invite_accept::accept,
            operation("acceptInvite", "invites", Rate::Event, Access::User, "Join a workspace by invitation link")
            .request::<InviteCode>().response::<AcceptedInvite>().errors(&[Forbidden, NotFound, Archived, ReadOnly])
            .description("Safe to retry: each user counts once. Existing members keep their role and channels. \
                A user who left or was removed cannot reuse the link they joined with.");

        get "/v1/admin/users" => admin::users, operation("adminUsers", "admin", Rate::Read, Access::Admin, "List or search accounts")
            .query(&[SEARCH, CURSOR, LIMIT]).response::<AdminUsers>().errors(&[Forbidden]);
        patch "/v1/admin/users/{user}" => admin::update_user,
            operation("updateUser", "admin", Rate::Admin, Access::Admin, "Disable, enable, promote or demote a user")
            .sensitive().audited().query(&[REVOKE_API_KEYS]).request::<UpdateUser>().response::<AdminUser>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Administrators cannot disable or demote themselves.");
        post "/v1/admin/users/{user}/password-reset" => admin::create_password_reset,
            operation("createPasswordReset", "admin", Rate::Admin, Access::Admin, "Create a password reset code")
            .sensitive().audited().query(&[REVOKE_API_KEYS]).response::<PasswordResetCode>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("The code is valid for 24 hours and replaces any earlier one. The old password works until the code is used. \
                Administrators cannot create a code for their own account.");
        get "/v1/admin/cluster" => admin::cluster,
            operation("clusterStatus", "admin", Rate::Read, Access::Admin, "Get the cluster's nodes, health and load")
            .response::<ClusterStatus>().errors(&[Forbidden]);
        get "/v1/admin/settings" => admin::settings,
            operation("serverSettings", "admin", Rate::Read, Access::Admin, "Get the server's settings")
            .response::<ServerSettings>().errors(&[Forbidden]);
        patch "/v1/admin/settings" => admin::update_settings,
            operation("updateServerSettings", "admin", Rate::Admin, Access::Admin, "Change the server's settings")
            .sensitive().audited().request::<UpdateServerSettings>().response::<ServerSettings>().errors(&[Forbidden, ReadOnly]);
        post "/v1/admin/workspaces/{room}/owner" => ownership::assign,
            operation("assignOwner", "admin", Rate::Admin, Access::Admin, "Give an ownerless workspace an owner")
            .sensitive().audited().ordered().request::<AssignOwner>()
            .description("Refused while the workspace has an enabled owner.");

        get "/v1/me" => users::me, operation("me", "people", Rate::Read, Access::User, "Get your profile")
            .response::<Profile>();
        patch "/v1/me" => users::change_me, operation("changeMe", "people", Rate::Event, Access::Publish, "Update your profile")
            .request::<ChangeProfile>().response::<Profile>().errors(&[NameTaken, ReadOnly])
            .description("The signal `profile` announces a new name or status to your devices and rooms.");
        get "/v1/users" => users::users, operation("users", "people", Rate::Read, Access::User, "Look up or search users")
            .query(&[
                optional("ids", "string", "Up to 200 comma-separated user ids. Unknown ids are skipped."),
                SEARCH,
                optional("workspace", "string", "Search only the members of this workspace."),
                optional("limit", "integer", "Maximum number of search results: 20 by default, at most 200."),
            ])
            .response::<Profiles>().errors(&[NotFound, TooLong])
            .description("Pass exactly one of `ids` and `q`. The server may limit searches to users who share a workspace with you.");
        get "/v1/me/affiliations" => users::affiliations,
            operation("affiliations", "people", Rate::Read, Access::User, "Get the workspaces that you share with users")
            .query(&[required("ids", "string", "Up to 200 comma-separated user ids.")])
            .response::<Affiliations>().errors(&[TooLong])
            .description("A workspace whose message request you have not accepted does not count.");

        get "/v1/rooms" => rooms::list, operation("rooms", "rooms", Rate::Read, Access::User, "List your rooms")
            .response::<Rooms>()
            .description("Returns the list of the `ready` event, with `unread`. If over 200 rooms have new messages, the least recently active \
                of them lack it. `GET /v1/inbox` returns pages.");
        post "/v1/rooms" => rooms::create,
            operation("createRoom", "rooms", Rate::Event, Access::Delegated(Action::CreateRoom), "Create a room")
            .ordered().request::<CreateRoom>().errors(&[NameTaken])
            .description("Two users share one direct room. Creating it again returns the position of its first event.");
        post "/v1/groups" => rooms::open_group,
            operation("openGroup", "rooms", Rate::Event, Access::Delegated(Action::CreateRoom),
                "Find or create the group of a set of users")
            .request::<OpenGroup>().response::<OpenedGroup>().errors(&[Forbidden, NotFound, TooLong, ReadOnly])
            .description("Returns the group of exactly these users and you that has no name, is not archived and admits no viewers. \
                Concurrent requests get the same group.");
        get "/v1/rooms/{room}" => rooms::show,
            operation("room", "rooms", Rate::Read, Access::Delegated(Action::Read), "Get a room and your state in it")
            .response::<RoomDetails>().errors(&[NotFound])
            .description("A member can also name the room by `ext:` and its percent-encoded external id.");
        patch "/v1/rooms/{room}" => rooms::change,
            operation("changeRoom", "rooms", Rate::Event, Access::Delegated(Action::ChangeSettings), "Update a room's settings")
            .ordered().request::<RoomSettings>().merge_patch().errors(&[NameTaken])
            .description("`application/json` replaces all settings, so omitted fields are reset. `application/merge-patch+json` \
                changes only the given fields, and `null` resets one. Of two simultaneous updates, the later replaces the earlier.");
        delete "/v1/rooms/{room}" => ownership::delete,
            operation("deleteRoom", "rooms", Rate::Event, Access::Delegated(Action::DeleteRoom), "Delete a group, channel or workspace")
            .ordered()
            .description("For the room's owners, and in a channel also the workspace's owners and moderators. All members are removed, \
                nobody can join again, and the content is purged. Deleting a workspace deletes its channels.");
        post "/v1/rooms/{room}/transfer" => ownership::transfer,
            operation("transferRoom", "rooms", Rate::Event, Access::Room(Action::Read), "Transfer ownership of a room")
            .audited().ordered().request::<TransferRoom>()
            .description("Makes another member an owner, then makes you a moderator.");
        post "/v1/rooms/{room}/recover" => ownership::recover,
            operation("recoverRoom", "rooms", Rate::Event, Access::Delegated(Action::Recover), "Become the owner of a channel")
            .audited().ordered()
            .description("Workspace owners and moderators can recover any of its channels. The channel's members see the event.");
        get "/v1/rooms/{room}/preview" => channel_preview::show,
            operation("previewChannel", "rooms", Rate::Read, Access::Delegated(Action::Join), "Preview a channel before joining")
            .response::<ChannelPreview>().errors(&[NotFound]);
        post "/v1/rooms/{room}/join" => rooms::join,
            operation("join", "rooms", Rate::Event, Access::Delegated(Action::Join), "Join a public channel in one of your workspaces")
            .ordered();
        post "/v1/rooms/{room}/leave" => rooms::leave,
            operation("leave", "rooms", Rate::Event, Access::Delegated(Action::Leave), "Leave a room")
            .ordered().errors(&[LastOwner]);

        get "/v1/rooms/{room}/members" => members::list,
            operation("members", "rooms", Rate::Read, Access::Delegated(Action::Read), "List a room's members")
            .query(&[CURSOR, LIMIT, SEARCH, optional("ids", "string", "Up to 200 comma-separated user ids. Non-members are skipped.")])
            .response::<Members>().errors(&[NotFound, TooLong])
            .description("Pass at most one of `cursor`, `q` and `ids`. `q` returns the best `limit` matches, and `ids` ignores `limit`.");
        put "/v1/rooms/{room}/members/{user}" => members::invite_or_promote,
            operation("putMember", "rooms", Rate::Event, Access::Delegated(Action::Invite { role: Role::Member }),
                "Add a member or set a role")
            .ordered().request::<PutMember>().errors(&[LastOwner])
            .description("Without `role`, a new member gets the role `member` and an existing member keeps theirs.");
        delete "/v1/rooms/{room}/members/{user}" => members::kick,
            operation("kick", "rooms", Rate::Event, Access::Delegated(Action::Remove { target: Role::Member }), "Remove a member")
            .ordered().errors(&[LastOwner]);
        get "/v1/workspaces/{room}/channels" => channels::list,
            operation("channels", "rooms", Rate::Read, Access::Delegated(Action::Read), "List a workspace's channels")
            .query(&[CURSOR, LIMIT, optional("all", "boolean", "Include every private channel. For owners and moderators.")])
            .response::<Channels>().errors(&[NotFound, Forbidden])
            .description("Lists public channels and those you belong to. Guests see only those they belong to.");

        get "/v1/rooms/{room}/messages" => history::page,
            operation("messages", "messages", Rate::Read, Access::Delegated(Action::Read), "Get a page of history")
            .query(&[
                optional("before", "integer", "Return the newest events before this seq."),
                optional("after", "integer", "Return the oldest events after this seq."),
                optional("around", "integer", "Return events on both sides of this seq."),
                optional("at", "integer", "Return events from this time on, in Unix milliseconds."),
                optional("compact", "boolean", "Omit edits, reactions, pins and deletions from `events`; `marks` has the latest of each. \
                    `limit` then counts messages. A page also holds up to `limit` other events, such as joins, and omits further ones."),
                optional("level", "integer", "Your protocol level, 1 by default. Newer event kinds are returned as `erased`."),
                LIMIT,
                TOTALS,
            ])
            .response::<Page>().errors(&[NotFound])
            .description("Pass at most one of `before`, `after`, `around` and `at`; the default is the newest page. \
                Apply `events`, then `marks`.");
        post "/v1/rooms/{room}/messages" => messages::post,
            operation("post", "messages", Rate::Event, Access::Delegated(Action::Post), "Post a message")
            .ordered().request::<PostMessage>();
        patch "/v1/rooms/{room}/messages/{seq}" => messages::edit,
            operation("edit", "messages", Rate::Event, Access::Delegated(Action::EditMessage { own: true }), "Edit your message")
            .ordered().request::<EditMessage>()
            .description("Replaces the text, the custom data, or both. Each makes one event, and the response describes the last.");
        delete "/v1/rooms/{room}/messages/{seq}" => messages::delete,
            operation("deleteMessage", "messages", Rate::Event, Access::Delegated(Action::DeleteMessage { own: true }), "Delete a message")
            .ordered().query(&[optional("reason", "string", "The moderator's reason. It is ignored for other users.")]).errors(&[TooLong])
            .description("Authors can delete their own messages; moderators can delete any. A direct room has no moderator.");
        get "/v1/rooms/{room}/reactions" => reactions::totals,
            operation("reactionTotals", "messages", Rate::Read, Access::Delegated(Action::Read), "Get the reaction totals of messages")
            .query(&[required("seqs", "string", "The seqs of up to 200 messages, separated by commas.")])
            .response::<RoomReactions>().errors(&[NotFound]);
        get "/v1/rooms/{room}/messages/{seq}/reactions" => reactions::list,
            operation("listReactions", "messages", Rate::Read, Access::Delegated(Action::Read), "List the reactions to a message")
            .query(&[optional("emoji", "string", "List only the reactions with this emoji."), CURSOR, LIMIT])
            .response::<ReactionPage>().errors(&[NotFound]);
        put "/v1/rooms/{room}/messages/{seq}/reactions/{emoji}" => reactions::react,
            operation("react", "messages", Rate::Event, Access::Delegated(Action::React), "Add a reaction")
            .ordered().errors(&[TooLong]);
        delete "/v1/rooms/{room}/messages/{seq}/reactions/{emoji}" => reactions::remove,
            operation("unreact", "messages", Rate::Event, Access::Delegated(Action::RemoveReaction), "Remove your reaction")
            .ordered().errors(&[TooLong]);
        put "/v1/rooms/{room}/messages/{seq}/pin" => messages::pin,
            operation("pin", "messages", Rate::Event, Access::Delegated(Action::Pin), "Pin a message")
            .ordered();
        delete "/v1/rooms/{room}/messages/{seq}/pin" => messages::unpin,
            operation("unpin", "messages", Rate::Event, Access::Delegated(Action::Pin), "Unpin a message")
            .ordered();
        get "/v1/rooms/{room}/pins" => history::pins,
            operation("pins", "messages", Rate::Read, Access::Room(Action::Read), "List pinned messages")
            .query(&[CURSOR, LIMIT, TOTALS]).response::<Pins>().errors(&[NotFound])
            .description("Oldest first. Apply `events`, then `marks`. The events are not contiguous, so they do not advance your seq.");
        get "/v1/rooms/{room}/state_hash" => history::state_hash,
            operation("stateHash", "messages", Rate::Read, Access::Room(Action::Read), "Get the state hash of an event range")
            .query(&[required("from", "integer", "The first seq."), required("to", "integer", "The last seq.")])
            .response::<StateHash>().errors(&[NotFound, TooLong])
            .description("The algorithm and an example are in `docs/integrate/protocol/state-hash.md`.");

        put "/v1/rooms/{room}/read" => reading::read,
            operation("read", "reading", Rate::Write, Access::Delegated(Action::Read), "Advance your read marker")
            .request::<PutRead>().errors(&[NotFound])
            .description("The marker only moves forward; an earlier position is ignored.");
        get "/v1/rooms/{room}/receipts" => reading::receipts,
            operation("receipts", "reading", Rate::Read, Access::Delegated(Action::Read), "List members' read receipts")
            .query(&[CURSOR, LIMIT]).response::<Receipts>().errors(&[NotFound]);
    } };
}

with_routes!(describe);
