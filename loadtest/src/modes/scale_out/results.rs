//! Pure. The results of `scale-out`, and the size of each cluster's next round.

use std::fmt;

use serde::Serialize;

use crate::modes::user_limit::Trial;
use crate::report::file::Benchmark;
use crate::report::html::scaling::ESTIMATED_LIMIT;
use crate::report::screen::{counted, grouped};
use crate::report::search::{self, Step};
use crate::report::table::Table;
use crate::report::{HeadlineMetric, RunReport, slow_time};

/// A confirmation aims at this share of the estimated limit, because latency rises steeply before a node is fully busy.
const AIM: f64 = 0.9;
/// The least growth after a round that passed.
const GROWTH_MIN: f64 = 1.1;
/// A cluster whose busiest node uses this share of its CPU limit is near its own limit.
const NEAR_LIMIT: f64 = 0.75;

/// One cluster in one round. Values are 0 if its users could not connect.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Row {
    round: u32,
    nodes: u32,
    users: u32,
    /// What gave way, if the cluster did not hold its users.
    failure: Option<String>,
    delivery_p99_ms: f64,
    posts_per_second: f64,
    nodes_cores: f64,
    busiest_node_cores: f64,
    store_cores: f64,
    generator_cores: f64,
    due: u64,
    delivered: u64,
    machine_saturated_s: f64,
}

impl Row {
    pub fn new(round: u32, nodes: u32, trial: &Trial) -> Self {
        let empty = RunReport::default();
        let run = trial.report.as_ref().unwrap_or(&empty);
        let metric = |name: &str| run.metrics.iter().find(|metric| metric.name == name).map_or(0.0, |metric| metric.value);
        let latency = run.action("deliver").and_then(|deliver| deliver.from_intended.as_ref());
        Self {
            round,
            nodes,
            users: trial.users,
            failure: trial.failure.clone(),
            delivery_p99_ms: latency.map_or(0.0, |latency| latency.p99_us as f64 / 1000.0),
            posts_per_second: run.action("post").map_or(0.0, |post| post.per_second),
            nodes_cores: metric("nodes CPU"),
            busiest_node_cores: metric("busiest node CPU"),
            store_cores: metric("store CPU"),
            generator_cores: metric("generator CPU"),
            due: run.integrity.due,
            delivered: run.integrity.delivered,
            machine_saturated_s: slow_time::saturated_s(&run.metrics),
        }
    }
}

impl Step for Row {
    fn users(&self) -> u32 {
        self.users
    }
    fn passed(&self) -> bool {
        self.failure.is_none()
    }
}

#[derive(Serialize)]
pub struct Results {
    node_cores: f64,
    pub rounds: Vec<Row>,
}

impl Results {
    pub fn new(node_cores: f64) -> Self {
        Self { node_cores, rounds: Vec::new() }
    }

    fn rows_of(&self, nodes: u32) -> Vec<Row> {
        self.rounds.iter().filter(|row| row.nodes == nodes).cloned().collect()
    }

    /// The numbers of nodes, in the order of the command line.
    fn sizes(&self) -> Vec<u32> {
        let mut sizes = Vec::new();
        for row in &self.rounds {
            if !sizes.contains(&row.nodes) {
                sizes.push(row.nodes);
            }
        }
        sizes
    }

    pub(crate) fn sizes_that_held_nothing(&self) -> impl Iterator<Item = u32> {
        self.sizes().into_iter().filter(|nodes| !self.rows_of(*nodes).iter().any(Row::passed))
    }

    /// The users at which the busiest node would reach its CPU limit, if its CPU time were proportional to them.
    fn estimate(&self, row: &Row) -> f64 {
        f64::from(row.users) * self.node_cores / row.busiest_node_cores
    }

    /// `None` if the limit is known. Sizes are multiples of `unit`.
    pub(crate) fn next_users(&self, nodes: u32, unit: u32, users_max: u32) -> Option<u32> {
        let grow = |passed: Option<&Row>| passed.map_or(0.0, |row| (self.estimate(row) * AIM).max(f64::from(row.users) * GROWTH_MIN));
        search::next_users(&self.rows_of(nodes), unit, users_max, grow)
    }

    /// From the first round, which all sizes share.
    fn estimated_limit(&self, nodes: u32) -> Option<HeadlineMetric> {
        let row = self.rounds.iter().find(|row| row.round == 1 && row.nodes == nodes && row.passed())?;
        Some(HeadlineMetric::gain(ESTIMATED_LIMIT, self.estimate(row).round(), "users").with_detail("from the busiest node in round 1"))
    }

    /// The most users that were held, unless the cluster was far from its limit and never failed.
    fn confirmed_limit(&self, nodes: u32) -> Option<HeadlineMetric> {
        let rows = self.rows_of(nodes);
        let (passed, failed) = search::bounds(&rows);
        let passed = passed?;
        let share = passed.busiest_node_cores / self.node_cores;
        let beyond = failed.map_or_else(|| "no round failed".to_owned(), |row| format!("{} were not held", grouped(row.users.into())));
        let detail = format!("the busiest node used {:.0} % of its CPU limit; {beyond}", share * 100.0);
        (failed.is_some() || share >= NEAR_LIMIT).then(|| HeadlineMetric::gain("held", passed.users.into(), "users").with_detail(detail))
    }
}

impl Benchmark for Results {
    fn metrics(&self) -> Vec<HeadlineMetric> {
        let sizes = self.sizes();
        let mut metrics = Vec::new();
        for limit in [Self::estimated_limit, Self::confirmed_limit] {
            for (index, nodes) in sizes.iter().enumerate() {
                let Some(metric) = limit(self, *nodes) else { continue };
                let name = format!("{}, {}", metric.name, counted(nodes, "node"));
                let first = limit(self, sizes[0]).filter(|_| index > 0);
                let ratio = first.map(|first| HeadlineMetric::gain(format!("{name} ÷ {}", sizes[0]), metric.value / first.value, "times"));
                metrics.push(HeadlineMetric { name, ..metric });
                metrics.extend(ratio);
            }
        }
        metrics
    }
}

impl fmt::Display for Results {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let table = Table::of(&self.rounds)
            .value("round", |row| row.round)
            .value("nodes", |row| row.nodes)
            .number("users", |row| row.users.into())
            .text("held", |row| if row.passed() { "yes" } else { "NO" })
            .number("p99 ms", |row| row.delivery_p99_ms)
            .number("node ms/post", |row| row.nodes_cores * 1000.0 / row.posts_per_second)
            .number("cores: nodes", |row| row.nodes_cores)
            .number("busiest", |row| row.busiest_node_cores)
            .number("store", |row| row.store_cores)
            .number("generator", |row| row.generator_cores)
            .value("deliveries", |row| format!("{} of {}", grouped(row.delivered), grouped(row.due)))
            .number("machine saturated s", |row| row.machine_saturated_s);
        writeln!(f, "{table}")?;
        for Row { nodes, users, failure, .. } in &self.rounds {
            failure.iter().try_for_each(|failure| writeln!(f, "{} with {users} users: {failure}", counted(nodes, "node")))?;
        }
        write!(f, "{}", HeadlineMetric::table(&self.metrics()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::html::scaling;

    fn row(round: u32, nodes: u32, users: u32, busiest_node_cores: f64) -> Row {
        let failure = (busiest_node_cores >= 1.0).then(|| "too slow".to_owned());
        Row { round, nodes, users, busiest_node_cores, failure, ..Row::default() }
    }

    fn values(results: &Results) -> Vec<String> {
        results.metrics().iter().map(|metric| format!("{} {}", metric.name, metric.value)).collect()
    }

    #[test]
    fn a_limit_is_only_an_estimate_until_a_round_comes_near_it() {
        let mut results = Results { node_cores: 1.0, rounds: vec![row(1, 2, 10_000, 0.25), row(1, 16, 80_000, 0.5)] };
        let estimates = ["estimated limit, 2 nodes 40000", "estimated limit, 16 nodes 160000", "estimated limit, 16 nodes ÷ 2 4"];
        assert_eq!(values(&results), estimates);
        assert_eq!([2, 16].map(|nodes| results.next_users(nodes, 100, 100_000)), [Some(36_000), Some(100_000)]);

        results.rounds.extend([row(2, 2, 36_000, 1.0), row(2, 16, 100_000, 0.8)]);
        assert_eq!([2, 16].map(|nodes| results.next_users(nodes, 100, 100_000)), [Some(23_000), None]);
        results.rounds.push(row(3, 2, 20_000, 0.6));
        assert_eq!(values(&results)[3..], ["held, 2 nodes 20000", "held, 16 nodes 100000", "held, 16 nodes ÷ 2 5"]);
        assert_eq!(results.sizes_that_held_nothing().count(), 0);
    }

    #[test]
    fn the_chart_shows_only_the_estimates_of_clusters_that_held() {
        let rounds = vec![row(1, 1, 9_000, 0.8), row(1, 4, 16_500, 0.5), row(1, 8, 90_000, 1.0)];
        let svg = scaling::chart(&Results { node_cores: 1.0, rounds }.metrics()).unwrap();
        assert!(svg.matches("<circle").count() == 2 && svg.contains(">11.3k<") && svg.contains(">33k<"), "{svg}");
    }
}
