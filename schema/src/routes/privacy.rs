//! Routes for data export, erasure and retention.

use super::{Access, Rate, Route, operation, optional};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[("privacy", "Data export, account erasure and message retention.")];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_privacy_routes {
    ($callback:ident) => { $callback! {
        post "/v1/me/export" => privacy::export::start_own,
            operation("startExport", "privacy", Rate::Archive, Access::User, "Start an export of your data")
            .sensitive().response::<DataExport>().errors(&[NotFound])
            .description("Replaces your previous archive. While an export is running, returns that export.");
        get "/v1/me/export" => privacy::export::show_own,
            operation("exportStatus", "privacy", Rate::Read, Access::User, "Get your latest export")
            .response::<DataExport>();
        post "/v1/server/users/{user}/export" => privacy::export::start_for_user,
            operation("serverStartExport", "server", Rate::ApiKey, Access::Key(ApiScope::Privacy), "Start an export of a user's data")
            .audited().response::<DataExport>().errors(&[Forbidden, NotFound]).description("Requires the `privacy` scope.");
        get "/v1/server/users/{user}/export" => privacy::export::show_for_user,
            operation("serverExportStatus", "server", Rate::ApiKey, Access::Key(ApiScope::Privacy), "Get a user's latest export")
            .response::<DataExport>().errors(&[Forbidden, NotFound]).description("Requires the `privacy` scope.");

        delete "/v1/me" => privacy::erasure::erase_own, operation("deleteMe", "privacy", Rate::Write, Access::User, "Delete your account")
            .request::<Reauthentication>().response::<ErasureReceipt>()
            .errors(&[Forbidden, NotFound, WrongPassword, TotpRequired, WrongCode, ReauthenticationRequired])
            .description("Signs out every device and starts the erasure, which cannot be undone. The last administrator is refused.");
        delete "/v1/admin/users/{user}" => privacy::erasure::erase_as_admin,
            operation("deleteUser", "privacy", Rate::Admin, Access::Admin, "Delete a user's account")
            .sensitive().audited().response::<ErasureReceipt>().errors(&[Forbidden, NotFound])
            .description("Administrators only. A repeated request returns the same receipt.");
        delete "/v1/server/users/{user}" => privacy::erasure::erase_with_key,
            operation("serverDeleteUser", "server", Rate::ApiKey, Access::Key(ApiScope::Privacy), "Delete a user's account")
            .audited().response::<ErasureReceipt>().errors(&[Forbidden, NotFound])
            .description("Requires the `privacy` scope. Administrators are refused. A repeated request returns the same receipt.");
        get "/v1/erasures/{receipt}" => privacy::erasure::show,
            operation("erasureReceipt", "privacy", Rate::Public, Access::Public, "Get an erasure's progress or receipt")
            .response::<ErasureReceipt>().errors(&[NotFound]);
        get "/v1/admin/erasures" => privacy::erasure::list, operation("erasures", "privacy", Rate::Read, Access::Admin, "List erasures")
            .query(&[optional("cursor", "string", "The `cursor` of the previous page."), optional("limit", "integer", "The page size.")])
            .response::<ErasureReceipts>().errors(&[Forbidden]).description("Administrators only.");

        get "/v1/server/tenants/{room}" => tenants::lifecycle::show,
            operation("tenantStatus", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms),
                "Get a tenant's state and the progress of its erasure")
            .response::<TenantStatus>().errors(&[Forbidden, NotFound])
            .description("Requires an API key with the `rooms` scope. `room` is the tenant's workspace, which may be deleted.");
        patch "/v1/server/tenants/{room}" => tenants::lifecycle::update,
            operation("updateTenant", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Suspend or resume a tenant")
            .audited().request::<UpdateTenant>().response::<TenantStatus>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an unlimited API key with the `rooms` scope. A suspended tenant keeps its data, but its users are \
                signed out, and it has no new tokens, users, rooms or posts.");
        delete "/v1/server/tenants/{room}" => tenants::lifecycle::erase,
            operation("eraseTenant", "server", Rate::ApiKey, Access::Key(ApiScope::Rooms), "Erase a tenant")
            .audited().response::<TenantStatus>().errors(&[Forbidden, NotFound, ReadOnly])
            .description("Requires an unlimited API key with the `rooms` and `privacy` scopes. It suspends the tenant, and then revokes \
                its keys, deletes its rooms and workspace, and erases its users in the background. This cannot be undone.");

        get "/v1/rooms/{room}/retention" => privacy::retention::show,
            operation("retention", "privacy", Rate::Read, Access::UserOrKey(ApiScope::Privacy),
                "Get the retention policy of a room or workspace")
            .response::<RetentionPolicy>().errors(&[Forbidden, NotFound]).description("An API key needs the `privacy` scope.");
        patch "/v1/rooms/{room}/retention" => privacy::retention::update,
            operation("updateRetention", "privacy", Rate::Event, Access::UserOrKey(ApiScope::Privacy),
                "Change the retention policy of a room or workspace")
            .audited().request::<UpdateRetention>().response::<RetentionPolicy>().errors(&[Forbidden, NotFound, Archived])
            .description("Owners set the maximum age, and moderators the timer. In a direct room, both members can set either. \
                An API key needs the `privacy` scope. A workspace's maximum age also covers its tenant's groups and direct rooms.");
    } };
}

with_privacy_routes!(describe);
