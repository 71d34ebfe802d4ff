//! Routes for importing and exporting history.

use super::{Access, Action, Rate, Route, operation, optional};
use crate::ErrorCode::*;
use crate::rest::*;

pub const TAGS: &[(&str, &str)] = &[("transfer", "Import and export of history.")];

/// Like [`with_routes`](crate::with_routes).
#[macro_export]
macro_rules! with_transfer_routes {
    ($callback:ident) => {
        $callback! {
            post "/v1/admin/imports" => transfer::import,
            operation("importHistory", "transfer", Rate::Admin, Access::Admin, "Import an export file")
                .sensitive().raw().audited().errors(&[Forbidden, TooLong, ReadOnly])
                .query(&[
                    optional("workspace", "string", "Workspace name, instead of the one in the export, or the ID of an existing workspace."),
                    optional("new_workspace", "boolean", "Create the workspace even if another one has its name."),
                    optional("room", "string", "Channel name, for JSON Lines."),
                    optional("owner", "string", "Username of the workspace's owner. By default, the caller."),
                    optional("map", "string", "`author=username` pairs, one per line."),
                    optional("dry_run", "boolean", "Count only; write nothing."),
                    optional("fetch_files", "boolean", "Download files that the export only links to."),
                    optional("private", "boolean", "Make all new channels private. It takes precedence over `public`."),
                    optional("public", "boolean", "Make new channels public if the export does not say who could read them."),
                    optional("skip_bad", "boolean", "Skip invalid entries instead of stopping."),
                ])
                .description("The body is the file. The response is one JSON progress report per line; the last has `done`, and `error` \
if the import stopped. See `docs/operate/import.md`.");
            get "/v1/admin/imports" => transfer::running,
            operation("runningImports", "transfer", Rate::Read, Access::Admin, "List running imports")
                .response::<RunningImports>().errors(&[Forbidden]);
            delete "/v1/admin/imports/{run}" => transfer::cancel,
            operation("cancelImport", "transfer", Rate::Admin, Access::Admin, "Cancel an import")
                .audited().errors(&[Forbidden, NotFound, ReadOnly])
                .description("The import stops within seconds. What it has imported stays, and a rerun continues.");
            post "/v1/admin/import-invitations" => transfer::invite,
            operation("inviteImportedAuthors", "transfer", Rate::Admin, Access::Admin, "Invite imported authors to claim their accounts")
                .sensitive().audited().request::<InviteAuthors>().response::<AuthorInvitations>().errors(&[Forbidden, ReadOnly])
                .description("Handles one page of authors. With `send`, it leaves out those whose e-mailed link is still valid.");
            get "/v1/rooms/{room}/archive" => transfer::export,
            operation("exportArchive", "transfer", Rate::Archive, Access::Room(Action::Export), "Download a room or workspace as a zip")
                .raw().audited().errors(&[NotFound])
                .description("A workspace's archive contains the channels that the caller is a member of.");
        }
    };
}

with_transfer_routes!(describe);
