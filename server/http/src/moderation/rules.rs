//! Automatic moderation rules.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use features::moderation::Moderation;
use schema::authz::Action;
use schema::id::RuleId;
use schema::rest::{DryRunResult, DryRunRules, ModerationRules};

use super::access::Moderator;
use super::audit;
use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem};

pub async fn defaults(_: Moderator) -> Json<ModerationRules> {
    Json(ModerationRules { rules: features::moderation::rules::defaults() })
}

pub async fn list(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params(scope): Params<String>,
) -> Result<Json<ModerationRules>, Problem> {
    let scope = who.scope(&http, &scope, Action::ReviewModeration).await?;
    Ok(Json(ModerationRules { rules: moderation.settings.rules(scope).await? }))
}

pub async fn save(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params(scope): Params<String>,
    Body(body): Body<ModerationRules>,
) -> Result<Json<ModerationRules>, Problem> {
    let scope = who.scope(&http, &scope, Action::Moderate).await?;
    let rules = moderation.settings.save_rules(scope, body.rules).await?;
    audit::target("rule", rules.iter().filter_map(|rule| rule.id).map(|id| id.to_string()).collect::<Vec<_>>().join(","));
    Ok(Json(ModerationRules { rules }))
}

pub async fn delete(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params((scope, rule)): Params<(String, RuleId)>,
) -> Result<StatusCode, Problem> {
    let scope = who.scope(&http, &scope, Action::Moderate).await?;
    moderation.settings.delete_rule(scope, rule).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The result quotes messages, so it is limited to rooms that the user can read or is free to join as their moderator.
pub async fn dry_run(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(moderation): Service<Moderation>,
    Params(scope): Params<String>,
    Body(body): Body<DryRunRules>,
) -> Result<Json<DryRunResult>, Problem> {
    let scope = Moderator::from(who).scope(&http, &scope, Action::ReviewModeration).await?;
    if http.0.node.authorize(who.user, body.room, Action::Read).await.is_err() {
        http.0.node.authorize(who.user, body.room, Action::ReviewModeration).await?;
    }
    Ok(Json(moderation.dry_run(scope, body).await?))
}
