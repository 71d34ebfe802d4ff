//! The rate class of each route.

use schema::routes::{ROUTES, Rate};

use super::{check, table};

const INTRODUCTION: &str = "# Rate limits

Each REST route has one class. A class has a budget per user and node; `Public` has one per client address. A request over the budget
gets `rate_limited` with `Retry-After`. Raising `limits.user_events_per_minute` raises every class in proportion.
A request with an API key counts only against `api_keys.requests_per_minute`, except that an upload for a user also counts as theirs.
A user's [working time](limits.md#work-per-user) also counts against `Read` and `Write`.

";

#[test]
fn the_page_is_current() {
    let names = |wanted: &dyn Fn(&schema::routes::Route) -> bool| {
        ROUTES.iter().filter(|route| wanted(route)).map(|route| format!("`{}`", route.name)).collect::<Vec<_>>().join(", ")
    };
    let rows = Rate::ALL.map(|rate| {
        let [per_minute, burst] = match (rate, rate.limit()) {
            (_, Some((per_minute, burst))) => [per_minute.to_string(), burst.to_string()],
            (Rate::ApiKey, None) => ["`api_keys.requests_per_minute`".into(), "`api_keys.burst`".into()],
            (Rate::Stream, None) => ["12000 for each bot and room".into(), "1000".into()],
            (_, None) => ["`limits.user_events_per_minute`".into(), "`limits.user_events_burst`".into()],
        };
        [format!("{rate:?}"), per_minute, burst, names(&|route| route.rate == rate)]
    });
    let classes = table(["Class", "Per minute", "Burst", "Operations"], rows);
    let sensitive = names(&|route| route.sensitive);
    let note = "With `require_recent_sign_in` on, a user must have signed in or re-authenticated within 15 minutes to call";
    check("rate-limits.md", &format!("{INTRODUCTION}{classes}## Sensitive operations\n\n{note} {sensitive}."));
}
