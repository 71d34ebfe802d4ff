//! Enforces what each route declares: its rate class, and whether it needs a recent sign-in.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::LazyLock;
use std::time::Instant;

use axum::extract::{MatchedPath, Request, State};
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::Response;
use hubbub_config::limits::Limits;
use hubbub_edge::Users;
use hubbub_edge::handshake::bearer;
use schema::routes::{ROUTES, Rate, Route};
use schema::{ErrorCode, UserId};

use super::{Demand, Http, Peer, Problem, WorkLimits};

/// Per minute and burst, for each address. Anybody can download from an open room, so the class's own limit would be too generous.
const VIEWER_DOWNLOADS: (u32, u32) = (3_000, 1_000);

/// The budgets of the classes that have no configuration keys of their own, except those of `WorkLimits`.
pub(crate) struct Rates {
    classes: HashMap<Rate, Users>,
    viewer_downloads: Users,
    started: Instant,
}

impl Rates {
    pub fn new(events_per_minute: u32) -> Self {
        let scale = scale_of(events_per_minute);
        let own = Rate::ALL.into_iter().filter(|rate| !WorkLimits::counts(*rate));
        let classes = own.filter_map(|rate| Some((rate, budget_of(rate.limit()?, scale)))).collect();
        Self { classes, viewer_downloads: budget_of(VIEWER_DOWNLOADS, scale), started: Instant::now() }
    }

    fn admit(&self, route: &Route, caller: UserId) -> Result<(), Problem> {
        let budget = if route.name == "downloadAttachment" { Some(&self.viewer_downloads) } else { self.classes.get(&route.rate) };
        let Some(budget) = budget else { return Ok(()) };
        budget
            .admit(caller, None, self.started.elapsed().as_millis() as u64)
            .map_err(|ms| Problem::from(ErrorCode::RateLimited).after_ms(ms))
    }
}

/// Raising the event rate raises every class in proportion, so that one key lifts all limits for a load test.
pub(crate) fn scale_of(events_per_minute: u32) -> u32 {
    events_per_minute.div_ceil(Limits::default().user_events_per_minute).max(1)
}

pub(crate) fn budget_of((per_minute, burst): (u32, u32), scale: u32) -> Users {
    let user_events_per_minute = per_minute.saturating_mul(scale);
    let user_events_burst = burst.saturating_mul(scale);
    Users::new(&Limits { user_events_per_minute, user_events_burst, ..Limits::default() })
}

/// The user whose turn the request must wait for. An API key has none, even when it acts as a user.
pub(crate) fn demand_of(http: &Http, request: &Request) -> Option<(UserId, Demand)> {
    let demand = Demand::of(route_of(request)?, crate::files::deadline(request).is_some())?;
    let who = http.0.auth.tokens.check(bearer(request.headers())?).ok()?;
    Some((who.user, demand))
}

/// The router answers `HEAD` with the `GET` handler unless the path has its own.
pub(crate) fn route_of(request: &Request) -> Option<&'static Route> {
    static BY_PATH: LazyLock<HashMap<&str, Vec<&Route>>> = LazyLock::new(|| {
        let mut by_path = HashMap::<_, Vec<_>>::new();
        ROUTES.iter().for_each(|route| by_path.entry(route.path).or_default().push(route));
        by_path
    });
    let routes = BY_PATH.get(request.extensions().get::<MatchedPath>()?.as_str())?;
    let find = |method: &str| routes.iter().copied().find(|route| route.method.eq_ignore_ascii_case(method));
    find(request.method().as_str()).or_else(|| find("get").filter(|_| request.method() == "HEAD"))
}

pub async fn enforce(State(http): State<Http>, request: Request, next: Next) -> Result<Response, Problem> {
    let Some(route) = route_of(&request) else { return Ok(next.run(request).await) };
    let (mut parts, body) = request.into_parts();
    if route.rate == Rate::Public {
        http.0.rates.admit(route, address_key(&parts, &http))?;
    } else if let Some(Ok(who)) = bearer(&parts.headers).map(|token| http.0.auth.tokens.check(token)) {
        // Any other credential is refused by the handler, or is an API key, whose extractor applies the key's budget.
        if route.rate == Rate::Event {
            http.admit(who.user)?
        } else {
            http.0.rates.admit(route, who.user)?
        }
        if route.sensitive {
            Box::pin(http.0.auth.sign_in.check_sensitive(who)).await?;
        }
        parts.extensions.insert(who);
    }
    Ok(next.run(Request::from_parts(parts, body)).await)
}

/// An IPv6 network counts as one address.
fn address_key(parts: &Parts, http: &Http) -> UserId {
    let bits = match Peer::of(parts, http).address.to_canonical() {
        IpAddr::V4(address) => u128::from(address.to_bits()),
        IpAddr::V6(address) => address.to_bits() >> 64,
    };
    UserId::from_bytes(bits.to_be_bytes())
}
