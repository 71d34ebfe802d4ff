//! Checking, reporting and clearing profiles. The server moderates all of them, and a tenant those of its own users.

use axum::Json;
use axum::extract::State;
use features::Host;
use features::bots::Bots;
use features::files::Files;
use features::moderation::{Moderation, Reported, SERVER};
use schema::authz::Action;
use schema::record::AssetScope;
use schema::rest::{ClearProfile, CreatedReport, Profile, ReportUser, Reporter};
use schema::{ErrorCode, RoomId, UserId};

use super::access::Moderator;
use super::audit;
use super::sanctions::check_rank;
use crate::request::{Body, Caller, Params};
use crate::service::Service;
use crate::{Http, Problem, tenants};

/// The events at the start of a reported request's room that moderators may read.
const REQUEST_EVENTS: u64 = 20;

/// Applies the user's sanctions to a change of their profile, and the content rules to its new texts.
pub(crate) async fn permit(http: &Http, user: UserId, texts: &[String]) -> Result<(), Problem> {
    let Some(moderation) = http.enabled::<Moderation>() else { return Ok(()) };
    Ok(Box::pin(moderation.check_profile(user, texts, true)).await?)
}

pub async fn report(
    State(http): State<Http>,
    Caller(who): Caller,
    Params(user): Params<UserId>,
    Body(body): Body<ReportUser>,
) -> Result<Json<CreatedReport>, Problem> {
    if user == who.user {
        return Err(Problem::new(ErrorCode::BadRequest, "you cannot report your own profile"));
    }
    tenants::require_visible(&http, who, user).await?;
    file(&http, who.user, user, None, body).await.map(Json)
}

/// Reports the author's profile, together with the room of their message request if there is one.
pub(super) async fn file(
    http: &Http,
    reporter: UserId,
    author: UserId,
    request: Option<RoomId>,
    body: ReportUser,
) -> Result<CreatedReport, Problem> {
    let moderation = http.service::<Moderation>()?;
    let host = Host::new(http.0.node.clone());
    let account = http.0.auth.accounts.user(author).await?.ok_or_else(tenants::no_user)?;
    let mut lines = vec![format!("{} (@{})", account.display, account.name)];
    lines.extend(http.0.auth.accounts.current_settings(vec![author]).await?.into_iter().map(|settings| settings.status_text));
    let mut tenant = moderation.tenants.of_user(author).await?;
    let mut context_to = 0;
    if let Some(room) = request {
        let view = http.view(room).await?;
        lines.extend([view.settings.name.clone(), view.settings.topic.clone()]);
        context_to = view.head.min(REQUEST_EVENTS);
        // The moderators of any other workspace may be the very strangers who sent the request.
        let workspace = moderation.tenants.of_room(room).await?;
        tenant = tenant.filter(|tenant| workspace == Some(*tenant));
    }
    lines.retain(|line| !line.is_empty());
    let scope = match tenant {
        Some(tenant) if !body.escalate && !host.is_deleted(tenant).await? => tenant,
        _ => SERVER,
    };
    let reported = Reported { scope, room: request.unwrap_or(SERVER), seq: 0, author, context_to, text: Some(lines.join("\n")) };
    let reporter = Reporter { user: reporter, category: body.category };
    Ok(CreatedReport { id: moderation.reports.file(reported, Some(&reporter), &[]).await? })
}

pub async fn clear(
    State(http): State<Http>,
    who: Moderator,
    Service(moderation): Service<Moderation>,
    Params((scope, user)): Params<(String, UserId)>,
    Body(body): Body<ClearProfile>,
) -> Result<Json<Profile>, Problem> {
    let scope = who.scope(&http, &scope, Action::ReviewModeration).await?;
    if body.username {
        audit::target("username", "replaced");
    }
    clear_in(&http, who, &moderation, scope, user, body.username).await?;
    let profile = http.0.auth.accounts.profile(user).await?;
    let disabled = http.0.auth.accounts.is_disabled(user).await?;
    let bot = http.enabled::<Bots>().is_some_and(|bots| bots.contains(user));
    Ok(Json(Profile { disabled, bot, ..profile }))
}

/// `who` must moderate the scope, and be able to sanction the user in it.
pub(super) async fn clear_in(
    http: &Http,
    who: Moderator,
    moderation: &Moderation,
    scope: RoomId,
    user: UserId,
    rename: bool,
) -> Result<(), Problem> {
    if scope != SERVER && moderation.tenants.of_user(user).await? != Some(scope) {
        return Err(Problem::new(ErrorCode::NotFound, "this workspace's tenant has no such user; ask a server administrator"));
    }
    if user != who.user {
        // A profile is the same everywhere, so a server administrator is protected in a tenant too.
        check_rank(http, who, SERVER, SERVER, user).await?;
        if scope != SERVER {
            check_rank(http, who, scope, scope, user).await?;
        }
    }
    http.0.auth.accounts.clear_profile(user, rename).await?;
    Ok(http.service::<Files>()?.remove_picture(AssetScope::UserPicture(user)).await?)
}
