//! `/v1/me` and `/v1/users`: user profiles with presence.

use axum::Json;
use axum::extract::State;
use features::bots::Bots;
use features::moderation::Moderation;
use features::tenants::{Permission, Tenants};
use hubbub_auth::{Identity, profile_of};
use schema::rest::{Affiliations, ChangeProfile, Profile, Profiles};
use schema::{ErrorCode, RoomId, UserId, limits};
use serde::Deserialize;

use super::moderation::profiles;
use super::request::{Body, Caller, QueryParams};
use super::service::Service;
use super::{Http, Problem, directory, tenants};

const LIMIT_DEFAULT: usize = 20;

pub async fn me(State(http): State<Http>, Caller(who): Caller) -> Result<Json<Profile>, Problem> {
    let profile = http.0.auth.accounts.profile(who.user).await?;
    Ok(Json(with_presence(&http, who, vec![profile]).await?.remove(0)))
}

pub async fn change_me(State(http): State<Http>, Caller(who): Caller, Body(body): Body<ChangeProfile>) -> Result<Json<Profile>, Problem> {
    let texts = http.0.auth.accounts.published_by(who.user, &body).await?;
    if !texts.is_empty() {
        profiles::permit(&http, who.user, &texts).await?;
    }
    http.0.auth.accounts.change_profile(who.user, body).await?;
    me(State(http), Caller(who)).await
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UsersQuery {
    ids: Option<String>,
    q: Option<String>,
    limit: Option<usize>,
    workspace: Option<RoomId>,
}

/// A look-up by id finds more users than a search, because clients need the names of former members to show their messages.
pub async fn users(
    State(http): State<Http>,
    Caller(who): Caller,
    QueryParams(query): QueryParams<UsersQuery>,
) -> Result<Json<Profiles>, Problem> {
    let found = match (query.ids, query.q) {
        (Some(ids), None) => http.0.auth.accounts.profiles(&visible_ids(&http, who, &ids).await?).await?,
        (None, Some(text)) if text.trim().is_empty() && query.workspace.is_none() => Vec::new(),
        (None, Some(text)) => {
            if let Some(tenants) = http.enabled::<Tenants>() {
                tenants.require(who.user, Permission::SearchDirectory).await?;
            }
            let limit = query.limit.unwrap_or(LIMIT_DEFAULT).min(limits::PAGE_MAX);
            let users = Box::pin(directory::search(&http, who, query.workspace, &text, limit)).await?;
            users.into_iter().map(profile_of).collect()
        }
        _ => return Err(Problem::new(ErrorCode::BadRequest, "pass exactly one of `ids` and `q`")),
    };
    Ok(Json(Profiles { users: with_presence(&http, who, found).await? }))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IdsQuery {
    ids: String,
}

pub async fn affiliations(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(moderation): Service<Moderation>,
    QueryParams(query): QueryParams<IdsQuery>,
) -> Result<Json<Affiliations>, Problem> {
    let ids = visible_ids(&http, who, &query.ids).await?;
    Ok(Json(Affiliations { users: moderation.affiliations(who.user, &ids).await? }))
}

async fn visible_ids(http: &Http, who: Identity, ids: &str) -> Result<Vec<UserId>, Problem> {
    let mut ids = parse_ids(ids)?;
    let visible = tenants::visible(http, who, &ids).await?;
    ids.retain(|id| visible.contains(id));
    Ok(ids)
}

pub(super) fn parse_ids(ids: &str) -> Result<Vec<UserId>, Problem> {
    let ids = ids.split(',').filter(|id| !id.is_empty()).map(|id| id.trim().parse());
    let ids: Result<Vec<UserId>, _> = ids.take(limits::PAGE_MAX + 1).collect();
    match ids {
        Ok(ids) if ids.len() <= limits::PAGE_MAX => Ok(ids),
        Ok(_) => Err(Problem::new(ErrorCode::TooLong, format!("`ids` accepts at most {} ids", limits::PAGE_MAX))),
        Err(_) => Err(Problem::new(ErrorCode::BadRequest, "`ids` must be comma-separated UUIDs")),
    }
}

/// Adds the status text, the presence and the account's flags. Users whose presence the caller may not see appear offline.
async fn with_presence(http: &Http, who: Identity, profiles: Vec<Profile>) -> Result<Vec<Profile>, Problem> {
    let ids: Vec<UserId> = profiles.iter().map(|profile| profile.id).collect();
    let presence = http.0.node.presence_of(who.user, &ids).await?;
    let causes = http.0.auth.accounts.disabled_causes(&ids).await?;
    let settings = http.0.auth.accounts.current_settings(ids).await?;
    let bots = http.enabled::<Bots>();
    let mut complete = Vec::with_capacity(profiles.len());
    for (((profile, seen), settings), cause) in profiles.into_iter().zip(presence).zip(settings).zip(causes) {
        let is_bot = bots.is_some_and(|bots| bots.contains(profile.id));
        complete.push(Profile {
            status_until: settings.status_until,
            disabled: cause.is_some(),
            bot: is_bot || cause.is_some_and(|cause| cause.deleted_bot),
            status: seen.status,
            last_seen: seen.last_seen.filter(|_| !settings.hide_last_seen),
            hide_last_seen: settings.hide_last_seen && profile.id == who.user,
            status_text: settings.status_text,
            ..profile
        });
    }
    Ok(complete)
}
