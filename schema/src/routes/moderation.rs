//! Routes for moderation, the audit log and engagement.

use super::{Access, Action, CURSOR, LIMIT, Rate, Route, operation, optional};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[(
    "moderation",
    "Rules, reports, sanctions and the audit log. A `scope` is `server`, for administrators, or a workspace id, for its moderators.",
)];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_moderation_routes {
    ($callback:ident) => { $callback! {
        get "/v1/moderation/default-rules" => moderation::rules::defaults,
            operation("defaultModerationRules", "moderation", Rate::Read, Access::UserOrKey(ApiScope::Moderation),
                "Get the recommended rules")
            .response::<ModerationRules>().description("They have no effect until they are saved to a scope.");
        get "/v1/moderation/{scope}/rules" => moderation::rules::list,
            operation("moderationRules", "moderation", Rate::Read, Access::Moderator, "List rules")
            .response::<ModerationRules>().errors(&[Forbidden, NotFound]);
        post "/v1/moderation/{scope}/rules" => moderation::rules::save,
            operation("saveModerationRules", "moderation", Rate::Event, Access::Moderator, "Add or replace rules")
            .audited().request::<ModerationRules>().response::<ModerationRules>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Returns the given rules with their ids. Other rules stay. If one rule is invalid, none is saved.");
        delete "/v1/moderation/{scope}/rules/{rule}" => moderation::rules::delete,
            operation("deleteModerationRule", "moderation", Rate::Event, Access::Moderator, "Delete a rule")
            .audited().errors(&[Forbidden, NotFound, ReadOnly]);
        post "/v1/moderation/{scope}/dry-run" => moderation::rules::dry_run,
            operation("dryRunModerationRules", "moderation", Rate::Event, Access::Delegated(Action::ReviewModeration),
                "Test rules against a room's history")
            .request::<DryRunRules>().response::<DryRunResult>().errors(&[Forbidden, NotFound])
            .description("Examines up to 2,000 events and changes nothing. The caller must be a member or a moderator of the room.");

        post "/v1/reports" => moderation::reports::create,
            operation("createReport", "moderation", Rate::Event, Access::Delegated(Action::Report), "Report a message")
            .query(&[optional("token", "string", "A viewer token, from a signed-in viewer of a room that requires one.")])
            .request::<CreateReport>().response::<CreatedReport>().errors(&[NotFound, ReadOnly])
            .description("A channel's reports go to its workspace's moderators, all others to the server administrators.");
        post "/v1/users/{user}/report" => moderation::profiles::report,
            operation("reportProfile", "moderation", Rate::Event, Access::User, "Report a profile")
            .request::<ReportUser>().response::<CreatedReport>().errors(&[NotFound, ReadOnly])
            .description("Reports about a tenant's user go to the tenant's moderators, all others to the server administrators.");
        post "/v1/me/requests/{room}/report" => moderation::requests::report,
            operation("reportRequest", "moderation", Rate::Event, Access::User, "Report a message request")
            .request::<ReportUser>().response::<CreatedReport>().errors(&[NotFound, ReadOnly])
            .description("Moderators see the sender's profile, and the room's name, topic and first three messages.");
        get "/v1/reports" => moderation::reports::list,
            operation("reports", "moderation", Rate::Read, Access::Moderator, "List a report queue")
            .query(&[
                optional("scope", "string", "`server` (the default) or a workspace id."),
                optional("resolved", "boolean", "List the last 1,000 resolved reports, newest first, instead of open ones, oldest first."),
                CURSOR, LIMIT,
            ])
            .response::<MessageReports>().errors(&[Forbidden, NotFound]);
        get "/v1/reports/{report}" => moderation::reports::context,
            operation("report", "moderation", Rate::Read, Access::Moderator, "Get a report with its context")
            .response::<ReportContext>().errors(&[NotFound])
            .description("The author of the reported message never sees `reporters`.");
        post "/v1/reports/{report}/resolve" => moderation::reports::resolve,
            operation("resolveReport", "moderation", Rate::Event, Access::Moderator, "Close a report")
            .audited().request::<ResolveReport>().response::<MessageReport>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Only a workspace's owners, and administrators, can close a report about their own message.");

        post "/v1/moderation/{scope}/profiles/{user}/clear" => moderation::profiles::clear,
            operation("clearProfile", "moderation", Rate::Event, Access::Moderator, "Clear a user's profile")
            .audited().request::<ClearProfile>().response::<Profile>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Removes the display name, status and picture. A workspace can clear only the users of its own tenant.");

        get "/v1/moderation/{scope}/sanctions" => moderation::sanctions::list,
            operation("sanctions", "moderation", Rate::Read, Access::Moderator, "List timeouts and bans")
            .response::<Sanctions>().errors(&[Forbidden, NotFound])
            .description("`scope` may also be a channel or group id. A workspace's list includes those of its channels.");
        put "/v1/moderation/{scope}/sanctions/{user}" => moderation::sanctions::put,
            operation("putSanction", "moderation", Rate::Event, Access::Moderator, "Time out or ban a user")
            .audited().request::<PutSanction>().response::<Sanction>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("`scope` may also be a channel or group id, and the user need not be a member. A ban removes the user from \
                the room and ends their subscriptions to it; a server ban disables the account. In a group that is not open to viewers, \
                only an API key can add a sanction.");
        delete "/v1/moderation/{scope}/sanctions/{user}" => moderation::sanctions::lift,
            operation("liftSanction", "moderation", Rate::Event, Access::Moderator, "Lift a timeout or ban")
            .audited().errors(&[Forbidden, NotFound, ReadOnly]);

        get "/v1/rooms/{room}/posting" => moderation::rooms::posting,
            operation("postingStatus", "moderation", Rate::Read, Access::UserOrKey(ApiScope::Moderation), "Get your posting limits")
            .response::<PostingStatus>().errors(&[NotFound])
            .description("For members, moderators, and signed-in viewers of an open room.");
        put "/v1/rooms/{room}/posting" => moderation::rooms::set_posting,
            operation("setPostingLimits", "moderation", Rate::Event, Access::Moderator, "Set slow mode and announcement-only mode")
            .audited().request::<PostingLimits>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("For channels and groups. The limits also apply to viewers. In a group that is not open to viewers, only an API \
                key can turn them on.");
        post "/v1/rooms/{room}/bulk-delete" => moderation::rooms::bulk_delete,
            operation("bulkDelete", "moderation", Rate::Event, Access::Moderator, "Delete many messages")
            .audited().request::<BulkDelete>().response::<BulkDeleted>().errors(&[Forbidden, NotFound, Archived, ReadOnly])
            .description("Messages that are already deleted are skipped, so the request can be repeated.");

        get "/v1/me/blocks" => moderation::blocks::list,
            operation("blockedUsers", "moderation", Rate::Read, Access::User, "List the users you have blocked")
            .response::<BlockedUsers>();
        put "/v1/me/blocks/{user}" => moderation::blocks::block,
            operation("blockUser", "moderation", Rate::Event, Access::User, "Block a user")
            .errors(&[NotFound, ReadOnly]);
        delete "/v1/me/blocks/{user}" => moderation::blocks::unblock,
            operation("unblockUser", "moderation", Rate::Event, Access::User, "Unblock a user")
            .errors(&[NotFound, ReadOnly]);

        get "/v1/me/requests" => moderation::requests::list,
            operation("roomRequests", "moderation", Rate::Read, Access::User, "List the rooms that strangers added you to")
            .response::<RoomRequests>()
            .description("Pending requests, and declined direct rooms. New ones arise only while `message_requests` is on. \
                The signal `requests` announces changes.");
        put "/v1/me/requests/{room}" => moderation::requests::accept,
            operation("acceptRequest", "moderation", Rate::Event, Access::User, "Accept a request")
            .errors(&[NotFound, ReadOnly])
            .description("Posting in the room also accepts it. Accepting a room that you left lets its members add you again.");
        delete "/v1/me/requests/{room}" => moderation::requests::decline,
            operation("declineRequest", "moderation", Rate::Event, Access::User, "Decline a request")
            .errors(&[NotFound, ReadOnly])
            .description("Leaves the room, or closes it to the sender if it is a direct room. Strangers cannot add you to it again.");

        get "/v1/moderation/{scope}/audit" => moderation::audit::list,
            operation("auditLog", "moderation", Rate::Read, Access::Moderator, "Read the audit log")
            .query(&[
                optional("action", "string", "Any part of the action's name, or comma-separated alternatives. Case is ignored."),
                optional("involving", "string", "An id that must be the actor or one of the targets."),
                CURSOR, LIMIT,
            ])
            .response::<AuditEntries>().errors(&[Forbidden, NotFound]);
        get "/v1/admin/engagement" => moderation::engagement::summary,
            operation("engagement", "admin", Rate::Read, Access::Admin, "Get daily activity for 30 days")
            .response::<EngagementSummary>().errors(&[Forbidden]);
    } };
}

with_moderation_routes!(describe);
