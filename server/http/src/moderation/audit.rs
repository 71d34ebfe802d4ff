//! Reads the audit log, and records calls of the routes marked `audited`.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use features::audit::{Audit, Query};
use features::moderation::AuditNames;
use hubbub_auth::Identity;
use parking_lot::Mutex;
use schema::authz::Action;
use schema::rest::{AuditActor, AuditEntries};
use schema::routes::Route;
use serde::Deserialize;

use super::access::Moderator;
use crate::integration::acting::Acting;
use crate::limits::route_of;
use crate::request::{Params, QueryParams, page_limit};
use crate::service::Service;
use crate::{Http, Problem};

/// The status of a call that timed out, or whose client disconnected.
const INTERRUPTED: u16 = 503;

tokio::task_local! {
    static CALL: Arc<Mutex<Call>>;
}

#[derive(Default)]
struct Call {
    actor: Option<AuditActor>,
    targets: Vec<(&'static str, String)>,
}

/// Names the caller of the current request, where it has no access token.
pub fn actor(actor: AuditActor) {
    let _ = CALL.try_with(|call| call.lock().actor = Some(actor));
}

/// Adds an id or a setting that is not in the path to the current request's entry.
pub fn target(name: &'static str, value: impl ToString) {
    let _ = CALL.try_with(|call| call.lock().targets.push((name, value.to_string())));
}

/// Records the call when it is dropped unfinished too, so that a client cannot avoid the log by disconnecting.
struct Recorder {
    audit: Audit,
    route: &'static Route,
    call: Arc<Mutex<Call>>,
}

impl Recorder {
    /// Only the first call writes. A refused request changed nothing, and recording it would let any user fill the log.
    fn finish(&self, status: u16) -> Option<tokio::task::JoinHandle<()>> {
        let Call { actor, targets } = std::mem::take(&mut *self.call.lock());
        let actor = actor.filter(|_| !(400..500).contains(&status))?;
        let audit = self.audit.clone();
        let action = self.route.name;
        let runtime = tokio::runtime::Handle::try_current().ok()?;
        Some(runtime.spawn(async move { audit.record_call(actor, action, &targets, Some(status)).await }))
    }
}

impl Drop for Recorder {
    fn drop(&mut self) {
        self.finish(INTERRUPTED);
    }
}

pub async fn record(State(http): State<Http>, request: Request, next: Next) -> Response {
    let Some(recorder) = recorder(&http, &request) else { return next.run(request).await };
    let response = CALL.scope(recorder.call.clone(), next.run(request)).await;
    if let Some(write) = recorder.finish(response.status().as_u16()) {
        let _ = write.await;
    }
    response
}

fn recorder(http: &Http, request: &Request) -> Option<Recorder> {
    let acting = request.extensions().get::<Acting>();
    let route = route_of(request).filter(|route| if acting.is_some() { route.audits_acting() } else { route.audited })?;
    let segments = route.path.split('/').zip(request.uri().path().split('/'));
    let targets = segments.filter_map(|(name, value)| Some((name.strip_prefix('{')?.strip_suffix('}')?, canonical(value))));
    let targets = targets.chain(acting.map(|acting| ("as_user", acting.user.to_string()))).collect();
    let user = request.extensions().get::<Identity>().map(|who| AuditActor::User(who.user));
    let actor = acting.map(|acting| AuditActor::ApiKey(acting.key.to_string())).or(user);
    Some(Recorder { audit: http.service::<Audit>().ok()?, route, call: Arc::new(Mutex::new(Call { actor, targets })) })
}

/// Another spelling of an id must not hide the entry from filters or from its workspace's log.
fn canonical(segment: &str) -> String {
    let decoded = url::form_urlencoded::parse(segment.as_bytes()).next().and_then(|(text, _)| uuid::Uuid::try_parse(&text).ok());
    decoded.map_or_else(|| segment.to_owned(), |id| id.to_string())
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Filter {
    action: String,
    involving: String,
    cursor: String,
    limit: Option<usize>,
}

pub async fn list(
    State(http): State<Http>,
    who: Moderator,
    Service(audit): Service<Audit>,
    Service(names): Service<AuditNames>,
    Params(scope): Params<String>,
    QueryParams(filter): QueryParams<Filter>,
) -> Result<Json<AuditEntries>, Problem> {
    let scope = who.scope(&http, &scope, Action::ReviewModeration).await?;
    let Filter { action, involving, cursor, limit } = filter;
    let page = audit.list(scope, Query { action, involving, cursor, limit: page_limit(limit)? }).await?;
    Ok(Json(AuditEntries { names: names.of(who.user, scope, &page.entries).await?, ..page }))
}
