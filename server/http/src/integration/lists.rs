//! Lists an application's users and rooms. Each page examines up to `limit` candidates, so filters can leave it short.

use axum::Json;
use axum::extract::State;
use features::server_api::RoomFilter;
use features::tenants::Tenants;
use futures_util::future::try_join_all;
use hubbub_auth::{UserOrder, UserQuery};
use schema::record::User;
use schema::rest::{ServerRoomList, ServerUsers};
use schema::{ErrorCode, RoomId, RoomKind, UserId};
use serde::Deserialize;

use super::external::Resolver;
use super::{Api, ServerKey, users};
use crate::request::{List, QueryParams, cursor, page_limit};
use crate::service::Service;
use crate::{Http, Problem};

const READS_IN_FLIGHT: usize = 32;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct UserParams {
    q: String,
    disabled: Option<bool>,
    cursor: String,
    limit: Option<usize>,
}

pub async fn users(
    State(http): State<Http>,
    key: ServerKey,
    Service(api): Api,
    QueryParams(params): QueryParams<UserParams>,
) -> Result<Json<ServerUsers>, Problem> {
    let UserParams { q, disabled, cursor, limit } = params;
    let (found, cursor) = match key.workspace() {
        Some(workspace) => tenant_users(&http, workspace, q, List { cursor, limit }).await?,
        None => {
            let auth = &http.0.auth;
            let limit = page_limit(limit)?;
            let page = match q.is_empty() {
                true => auth.accounts.list_users((!cursor.is_empty()).then_some(cursor.as_str()), limit).await?,
                false => auth.accounts.search_page(&q, &cursor, limit).await?,
            };
            (page.users, page.next)
        }
    };
    let mut described = Vec::with_capacity(found.len());
    for batch in found.chunks(READS_IN_FLIGHT) {
        let reads: Vec<_> = batch.iter().map(|user| users::describe_stored(&http, &api, user.clone())).collect();
        described.extend(try_join_all(reads).await?);
    }
    described.retain(|user| disabled.is_none_or(|disabled| user.disabled == disabled));
    Ok(Json(ServerUsers { users: described, cursor }))
}

async fn tenant_users(http: &Http, workspace: RoomId, text: String, list: List) -> Result<(Vec<User>, Option<String>), Problem> {
    let limit = list.limit()?;
    let ids = http.service::<Tenants>()?.users(workspace, list.after()?.map(UserId), limit).await?;
    let next = cursor(ids.last().map(|user| user.0), ids.len(), limit);
    let query = UserQuery { text, among: Some(ids.into_iter().collect()), order: UserOrder::NameAfter(String::new()), limit };
    Ok((http.0.auth.accounts.search(query).await?, next))
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RoomParams {
    q: String,
    kind: Option<RoomKind>,
    archived: Option<bool>,
    workspace: Option<String>,
    member: Option<String>,
    cursor: String,
    limit: Option<usize>,
}

pub async fn rooms(
    State(http): State<Http>,
    key: ServerKey,
    Service(api): Api,
    QueryParams(params): QueryParams<RoomParams>,
) -> Result<Json<ServerRoomList>, Problem> {
    let RoomParams { q, kind, archived, workspace, member, cursor, limit } = params;
    let resolver = Resolver::new(&http, &key)?;
    let limit = page_limit(limit)?;
    let invalid = |name: &str| Problem::new(ErrorCode::BadRequest, format!("`{name}` must be an id, or `ext:` and an external id"));
    let workspace = workspace.map(|text| resolver.room(&text).ok_or_else(|| invalid("workspace"))).transpose()?;
    let member = match member {
        Some(text) => Some(resolver.user(&text).await?.ok_or_else(|| invalid("member"))?),
        None => None,
    };
    let filter = RoomFilter { name: q.to_lowercase(), kind, archived, workspace, member, tenant: key.workspace() };
    Ok(Json(api.rooms.list(&http.service::<Tenants>()?, &filter, (!cursor.is_empty()).then_some(cursor.as_str()), limit).await?))
}
