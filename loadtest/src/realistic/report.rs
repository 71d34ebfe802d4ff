//! Pure. The results of the realistic benchmark, as text and as JSON.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use super::capacity::{Limit, P99_MS_MAX};
use super::variant::{self, Evidence, Feature};
use crate::report::file::Benchmark;
use crate::report::table::Table;
use crate::report::{HeadlineMetric, search};

#[derive(Debug, Serialize)]
pub struct Report {
    /// The largest number of users that passed a capacity trial. `None` if none passed.
    pub users_per_core: Option<u32>,
    /// `None` if there was no capacity trial.
    pub limited_by: Option<Limit>,
    /// Trials at one load. The first has no features and the last has all.
    pub costs: Vec<Trial>,
    /// Trials with all features, in the order in which they ran.
    pub capacity: Vec<Trial>,
    /// The server's non-default settings besides TLS and search, as `section.key=value`.
    pub config: Vec<String>,
    pub elapsed_s: f64,
}

/// One verified run of the workload.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Trial {
    pub features: Vec<Feature>,
    /// Online users, each with one connection.
    pub users: u32,
    pub offline_users: u32,
    pub rooms: u32,
    /// The duration of the load, including the warm-up.
    pub load_s: f64,
    pub posts: u64,
    pub deliveries: u64,
    /// The server's writes to client sockets, including responses, typing and receipts, divided by `deliveries`.
    pub writes_per_delivery: f64,
    /// Achieved rates by action name.
    pub per_second: BTreeMap<String, f64>,
    pub deliver_p50_ms: f64,
    pub deliver_p99_ms: f64,
    /// Server CPU time from the start of the load until deferred work had finished.
    pub cpu_us: u64,
    /// `cpu_us` divided by `posts`, so it includes the typing, read markers and reconnects that accompany a post.
    pub cpu_us_per_post: f64,
    /// Server CPU use during the load, as a percentage of one core.
    pub server_cpu_percent: f64,
    /// The time from the end of the load until the last webhook event or push.
    pub catch_up_s: f64,
    pub generator_cpu_percent: f64,
    pub generator_lag_p99_ms: f64,
    pub generator_certified: bool,
    pub evidence: Evidence,
}

impl Report {
    /// The highest number of socket writes per delivered message in any trial.
    pub(crate) fn writes_per_delivery_max(&self) -> f64 {
        self.costs.iter().chain(&self.capacity).map(|trial| trial.writes_per_delivery).fold(0.0, f64::max)
    }

    fn write_socket_writes(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(trial) = search::bounds(&self.capacity).0.or(self.costs.last()) else { return Ok(()) };
        writeln!(f, "Socket writes per delivered message: {:.2} ({} users who each show one room)", trial.writes_per_delivery, trial.users)
    }

    fn write_costs(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(baseline) = self.costs.first() else { return Ok(()) };
        let Trial { users, posts, deliveries, load_s, .. } = baseline;
        let added_us = |trial: &Trial| trial.cpu_us_per_post - baseline.cpu_us_per_post;
        let table = Table::of(&self.costs)
            .text("features", |it| variant::name(&it.features))
            .value("CPU ms", |it| it.cpu_us / 1000)
            .number("µs per post", |it| it.cpu_us_per_post)
            .value("added µs", |it| format!("{:+.0}", added_us(it)))
            .value("added %", |it| format!("{:+.0}", added_us(it) * 100.0 / baseline.cpu_us_per_post))
            .number("p99 ms", |it| it.deliver_p99_ms)
            .text("checks", |it| checks(&it.evidence));
        let load = format!("{users} users, {posts} posts and {deliveries} deliveries in {load_s:.0} s");
        write!(f, "Feature costs: {load}; CPU includes deferred work\n{table}")
    }

    fn write_capacity(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(limit) = self.limited_by else { return Ok(()) };
        let rate = |trial: &Trial, action: &str| trial.per_second.get(action).copied().unwrap_or(0.0);
        let table = Table::of(&self.capacity)
            .value("users", |it| it.users)
            .number("posts/s", |it| rate(it, "post"))
            .number("deliveries/s", |it| rate(it, "deliver"))
            .number("p50 ms", |it| it.deliver_p50_ms)
            .number("p99 ms", |it| it.deliver_p99_ms)
            .number("server CPU %", |it| it.server_cpu_percent)
            .number("generator CPU %", |it| it.generator_cpu_percent)
            .number("generator lag p99 ms", |it| it.generator_lag_p99_ms)
            .number("catch-up s", |it| it.catch_up_s)
            .text("result", |it| if Limit::of(it).is_none() { "passed" } else { "failed" });
        write!(f, "\nCapacity with all features\n{table}")?;
        match search::bounds(&self.capacity).0 {
            Some(Trial { users, evidence, .. }) => {
                writeln!(f, "\nUsers per core at delivery p99 under {P99_MS_MAX} ms: {users} ({})", checks(evidence))?;
            }
            None => writeln!(f, "\nNo capacity trial passed.")?,
        }
        writeln!(f, "Limited by {}", limit.describe())
    }
}

impl Benchmark for Report {
    fn metrics(&self) -> Vec<HeadlineMetric> {
        let cost =
            |it: &Trial| HeadlineMetric::cost(format!("CPU per post, features: {}", variant::name(&it.features)), it.cpu_us_per_post, "µs");
        let users = self.users_per_core.map(|users| HeadlineMetric::gain("users per core", users.into(), ""));
        let writes = HeadlineMetric::cost("socket writes per delivery", self.writes_per_delivery_max(), "");
        users.into_iter().chain(self.costs.iter().map(cost)).chain([writes]).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_costs(f)?;
        self.write_capacity(f)?;
        self.write_socket_writes(f)?;
        writeln!(f, "Every delivery was verified. The benchmark took {:.0} s.", self.elapsed_s)
    }
}

fn checks(evidence: &Evidence) -> String {
    let Evidence { indexed, search_hit, probe_blocked, pushes, webhooks } = *evidence;
    let checks = [
        search_hit.then(|| format!("{indexed} indexed, search hit")),
        probe_blocked.then(|| "probe blocked".to_owned()),
        (pushes > 0).then(|| format!("{pushes} pushes")),
        (webhooks > 0).then(|| format!("{webhooks} webhook events")),
    ];
    checks.into_iter().flatten().collect::<Vec<_>>().join(", ")
}
