//! Reporting messages, and the moderators' queue.

use axum::Json;
use axum::extract::State;
use features::moderation::{Moderation, Reports, SERVER};
use schema::authz::Action;
use schema::id::ReportId;
use schema::rest::{CreateReport, CreatedReport, MessageReport, MessageReports, ReportContext, ReportOutcome, ResolveReport};
use schema::{ErrorCode, UserId};
use serde::Deserialize;

use super::access::Moderator;
use super::{audit, profiles, requests};
use crate::request::{Body, Caller, Params, QueryParams, page_limit};
use crate::service::Service;
use crate::viewers::{ViewerQuery, permit_reader};
use crate::{Http, Problem};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Filter {
    scope: Option<String>,
    resolved: bool,
    cursor: String,
    limit: Option<usize>,
}

pub async fn create(
    State(http): State<Http>,
    Caller(who): Caller,
    Service(moderation): Service<Moderation>,
    QueryParams(query): QueryParams<ViewerQuery>,
    Body(body): Body<CreateReport>,
) -> Result<Json<CreatedReport>, Problem> {
    permit_reader(&http, who.user, body.room, Action::Report, query.token.as_deref()).await?;
    Ok(Json(CreatedReport { id: moderation.reports.create(who.user, body).await? }))
}

pub async fn list(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    QueryParams(filter): QueryParams<Filter>,
) -> Result<Json<MessageReports>, Problem> {
    let scope = who.scope(&http, filter.scope.as_deref().unwrap_or("server"), Action::ReviewModeration).await?;
    let cursor = filter.cursor.parse::<u64>().ok();
    if cursor.is_none() && !filter.cursor.is_empty() {
        return Err(Problem::new(ErrorCode::BadRequest, "invalid `cursor`; use the one from the previous page"));
    }
    if scope == SERVER && who.user != UserId::SYSTEM {
        // The queue must stay readable while the store is read-only.
        let _ = moderation.reports.watch_server_queue(who.user).await;
    }
    let page = moderation.reports.list(scope, filter.resolved, cursor, page_limit(filter.limit)?).await?;
    Ok(Json(MessageReports { reports: page.reports.into_iter().map(|report| Reports::seen_by(who.user, report)).collect(), ..page }))
}

pub async fn context(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params(id): Params<ReportId>,
) -> Result<Json<ReportContext>, Problem> {
    let report = authorized(&http, who, &moderation, id).await?;
    let reported = moderation.reports.evidence(&report).await?;
    let report = Reports::seen_by(who.user, report);
    let context = if report.room == SERVER {
        ReportContext { report, room_name: String::new(), messages: Vec::new(), revealed: false, reported: Vec::new() }
    } else {
        moderation.reports.context(report).await?
    };
    Ok(Json(ReportContext { reported, ..context }))
}

pub async fn resolve(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params(id): Params<ReportId>,
    Body(body): Body<ResolveReport>,
) -> Result<Json<MessageReport>, Problem> {
    let report = authorized(&http, who, &moderation, id).await?;
    who.check(&http, report.workspace.unwrap_or(SERVER), Action::ResolveReport { own: report.author == who.user }).await?;
    audit::target("scope", report.workspace.map_or_else(|| "server".to_owned(), |workspace| workspace.to_string()));
    if report.room != SERVER {
        audit::target("room", report.room);
    }
    if report.seq > 0 {
        audit::target("seq", report.seq);
    }
    audit::target("user", report.author);
    let clears = body.outcome == ReportOutcome::Deleted && report.seq == 0;
    audit::target("outcome", if clears { "cleared".to_owned() } else { format!("{:?}", body.outcome).to_lowercase() });
    if clears && report.room == SERVER {
        profiles::clear_in(&http, who, &moderation, report.workspace.unwrap_or(SERVER), report.author, false).await?;
    } else if clears {
        Box::pin(requests::clear(&http, who.user, &report)).await?;
    }
    Ok(Json(Reports::seen_by(who.user, moderation.reports.resolve(&report, who.user, body.outcome).await?)))
}

/// A report's id follows from its message, so a refusal must not reveal whether the report exists.
async fn authorized(http: &Http, who: Moderator, moderation: &Moderation, id: ReportId) -> Result<MessageReport, Problem> {
    let report = moderation.reports.get(id).await?;
    match who.check(http, report.workspace.unwrap_or(SERVER), Action::ReviewModeration).await {
        Err(problem) if problem.code == ErrorCode::Forbidden => Err(ErrorCode::NotFound.into()),
        checked => checked.map(|()| report),
    }
}
