//! Confines an API key that is limited to a workspace.
//!
//! Invariant: a handler gets such a key only from `confine`, which knows the operation and has checked every id in the request. A new
//! route is therefore closed to these keys until it is listed in `rule`, and a new field is checked until it is listed in `ids::NOT_IDS`.

use std::collections::HashSet;

use axum::body::Body;
use axum::extract::Request;
use features::tenants::Tenants;
use schema::routes::Route;
use schema::{ErrorCode, RoomId, UserId};
use uuid::Uuid;

use super::ids::{BodyIds, ids_in_query};
use super::{no_user, path_params};
use crate::integration::ServerKey;
use crate::{Http, Problem, json};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Rule {
    /// Every id must be that of one of the tenant's rooms or users.
    Own,
    /// Like `Own`, but it may also be that of any member of the workspace, such as a shared bot.
    Members,
    /// Like `Members`, for the path alone: the body is a file, or means something only inside that room or scope.
    Path,
    /// The handler's `Moderator` confines the scope, and looks up all other ids inside it.
    Scoped,
}

fn rule(route: &Route) -> Option<Rule> {
    Some(match route.name {
        "upsertUser" | "serverUser" | "setUserCustom" | "issueToken" | "disconnectUser" | "serverDeleteUser" => Rule::Own,
        "serverExportStatus" | "serverStartExport" | "serverPost" | "postBatch" => Rule::Own,
        "serverRoom" | "setRoomCustom" | "serverMembers" | "serverHistory" | "serverDelete" | "serverTranscript" => Rule::Own,
        "serverRoomAccess" | "setServerRoomAccess" | "createViewerToken" | "setRoomLabels" => Rule::Own,
        "viewerCount" | "sendFloatingReactions" => Rule::Own,
        "serverUsers" | "signalUser" | "updateServerRoom" | "deleteServerRoom" | "signalRoom" => Rule::Own,
        "postSystemMessage" | "serverEdit" | "removeServerRoomPicture" => Rule::Own,
        "roomTypes" | "putRoomType" | "deleteRoomType" => Rule::Own,
        "tenantStatus" | "updateTenant" | "eraseTenant" | "retention" | "updateRetention" => Rule::Own,
        "serverRooms" | "ensureRoom" | "changeMembers" => Rule::Members,
        "putSanction" | "bulkDelete" | "postingStatus" | "setPostingLimits" | "setServerRoomPicture" => Rule::Path,
        "serverUploadFile" => Rule::Path,
        "sanctions" | "liftSanction" | "auditLog" | "reports" | "report" | "resolveReport" | "clearProfile" => Rule::Scoped,
        "defaultModerationRules" | "moderationRules" | "saveModerationRules" | "deleteModerationRule" => Rule::Scoped,
        _ => return None,
    })
}

/// Attaches a limited key to the request, if the request stays inside its workspace. Errors: `not_found` for any other id.
pub(crate) async fn confine(http: &Http, route: &Route, request: Request) -> Result<Request, Problem> {
    let Some(rule) = rule(route).filter(|_| !request.headers().contains_key("hubbub-user")) else { return Ok(request) };
    let (mut parts, mut body) = request.into_parts();
    let key = ServerKey::authenticate(http, &parts.headers).await?;
    super::lifecycle::admit_key(http, route, &key).await?;
    if let Some(workspace) = key.workspace().filter(|_| rule != Rule::Scoped) {
        let check = Check { tenants: http.service()?, workspace, rule };
        // An external id is not a UUID, and is resolved in the tenant's namespace.
        for (name, value) in path_params(http, &mut parts).await? {
            match (name.as_str(), value.parse::<Uuid>()) {
                ("user", Ok(id)) if !check.users(vec![UserId(id)]).await? => return Err(no_user()),
                ("room", Ok(id)) if !check.room(RoomId(id)).await? => return Err(ErrorCode::NotFound.into()),
                _ => {}
            }
        }
        if rule != Rule::Path {
            let bytes = json::read_for(route, body).await?;
            let mut ids = ids_in_query(parts.uri.query().unwrap_or_default());
            if !bytes.is_empty() {
                ids.extend(json::parse::<BodyIds>(&bytes)?.0);
            }
            // The system user can write in any tenant's rooms.
            if route.name == "postBatch" {
                ids.remove(&UserId::SYSTEM.0);
            }
            check.ids(ids).await?;
            body = Body::from(bytes);
        }
    }
    parts.extensions.insert(key);
    Ok(Request::from_parts(parts, body))
}

struct Check {
    tenants: Tenants,
    workspace: RoomId,
    rule: Rule,
}

impl Check {
    async fn room(&self, room: RoomId) -> Result<bool, Problem> {
        Ok(self.tenants.of_room(room).await? == Some(self.workspace))
    }

    async fn users(&self, users: Vec<UserId>) -> Result<bool, Problem> {
        let mut others = Vec::new();
        for user in users {
            if self.tenants.of_user(user).await? != Some(self.workspace) {
                others.push(user);
            }
        }
        Ok(others.is_empty() || self.rule != Rule::Own && self.tenants.outside(&[self.workspace], others).await?.is_empty())
    }

    async fn ids(&self, ids: HashSet<Uuid>) -> Result<(), Problem> {
        for id in ids {
            if !self.users(vec![UserId(id)]).await? && !self.room(RoomId(id)).await? {
                return Err(Problem::new(ErrorCode::NotFound, format!("no user or room of this workspace has the id {id}")));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_route_of_the_server_api_has_a_rule() {
        for route in schema::routes::ROUTES.iter().filter(|route| route.path.starts_with("/v1/server/")) {
            assert!(rule(route).is_some(), "{} is closed to keys that are limited to a workspace", route.name);
        }
    }
}
