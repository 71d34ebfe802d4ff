//! Pure. The results of the overload scenario, and their tables.

use std::fmt;

use serde::Serialize;

use super::phases::Overload;
use super::servers::Side;
use super::step::Step;
use crate::measure::Samples;
use crate::report::HeadlineMetric;
use crate::report::file::Benchmark;
use crate::report::table::{Table, number};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Shape {
    pub nodes: usize,
    pub connections: usize,
    pub room_size: usize,
}

/// One search for the capacity.
#[derive(Debug, Serialize)]
pub struct Search {
    /// Posts per second, or 0 if no rate held.
    pub capacity: f64,
    pub steps: Vec<Step>,
}

/// One server in one shape.
#[derive(Debug, Serialize)]
pub struct Run {
    pub side: Side,
    pub server: String,
    #[serde(flatten)]
    pub shape: Shape,
    /// The median of the searches, in posts per second.
    pub capacity: Option<f64>,
    /// The server's capacity may be higher than measured.
    pub is_generator_limited: bool,
    pub searches: Vec<Search>,
    pub fixed_steps: Vec<Step>,
    pub overload: Option<Overload>,
    pub behind: u64,
    /// Each reached every member once and in order.
    pub acknowledged: u64,
}

#[derive(Debug, Serialize)]
pub struct Report {
    pub runs: Vec<Run>,
}

impl Search {
    /// Whether the generator may have caused the failure of the lowest rate that failed.
    pub(super) fn is_generator_limited(&self) -> bool {
        self.steps.iter().rfind(|step| !step.has_held()).is_some_and(Step::is_generator_limited)
    }
}

impl Run {
    /// The step that held at the rate closest to the median.
    pub(super) fn step_at_capacity(&self) -> Option<&Step> {
        let capacity = self.capacity?;
        let steps = self.searches.iter().filter_map(|search| search.steps.iter().rfind(|step| step.has_held()));
        steps.min_by_key(|step| (step.rate - capacity).abs() as u64)
    }
}

impl Report {
    /// How often a client was told to catch up from history, although it read promptly.
    pub fn behind(&self) -> u64 {
        self.runs.iter().map(|run| run.behind).sum()
    }

    /// NaN if `side` was not measured in the run's shape.
    fn ratio(&self, run: &Run, side: Side) -> f64 {
        let other = self.runs.iter().find(|other| other.side == side && other.shape == run.shape);
        run.capacity.zip(other.and_then(|other| other.capacity)).map_or(f64::NAN, |(own, other)| own / other)
    }

    fn write_capacities(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let range = |run: &Run| {
            let capacities: Samples = run.searches.iter().map(|search| search.capacity.round()).collect();
            format!("{}–{}", number(capacities.at(0.0)), number(capacities.max()))
        };
        let table = Table::of(self.runs.iter().filter_map(|run| Some((run, run.step_at_capacity()?))))
            .value("nodes", |(run, _)| run.shape.nodes)
            .value("connections", |(run, _)| run.shape.connections)
            .value("room size", |(run, _)| run.shape.room_size)
            .text("server", |(run, _)| run.server.clone())
            .number("posts/s", |(run, _)| run.capacity.unwrap_or(0.0))
            .value("range", |(run, _)| range(run))
            .number("÷ Centrifugo", |(run, _)| self.ratio(run, Side::Centrifugo))
            .number("÷ baseline", |(run, _)| self.ratio(run, Side::Baseline))
            .number("p50 ms", |(_, step)| step.delivery_p50_ms)
            .number("p99 ms", |(_, step)| step.delivery_p99_ms)
            .number("µs/post", |(_, step)| step.server_us_per_post)
            .value("memory MB", |(_, step)| step.resident_bytes / 1_000_000)
            .number("generator cores", |(_, step)| step.generator_cores)
            .number("lag ms", |(_, step)| step.generator_lag_p99_ms)
            .text("limit", |(run, _)| if run.is_generator_limited { "generator" } else { "server" });
        write!(f, "\n{table}")
    }
}

impl Benchmark for Report {
    fn metrics(&self) -> Vec<HeadlineMetric> {
        let mut metrics = Vec::new();
        for run in &self.runs {
            let name = |what: &str| format!("{}, {}: {what}", run.server, run.shape);
            metrics.extend(run.capacity.map(|capacity| HeadlineMetric::gain(name("capacity"), capacity, "posts/s")));
            for step in &run.fixed_steps {
                metrics.push(HeadlineMetric::cost(name(&format!("CPU per post at {}/s", step.rate)), step.server_us_per_post, "µs"));
                metrics.push(HeadlineMetric::cost(name(&format!("p50 at {}/s", step.rate)), step.delivery_p50_ms, "ms"));
            }
            let Some(overload) = &run.overload else { continue };
            for phase in overload.phases.iter().filter(|phase| phase.multiple >= 1.0) {
                let name = |what: &str| name(&format!("{what} at {}×", phase.multiple));
                metrics.push(HeadlineMetric::gain(name("live deliveries"), phase.live_deliveries_per_second, "/s"));
                metrics.push(HeadlineMetric::cost(name("p99"), phase.delivery_p99_ms, "ms"));
            }
            metrics.extend(overload.recovery_s.map(|seconds| HeadlineMetric::cost(name("recovery"), seconds, "s")));
        }
        metrics
    }
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.nodes == 1 { "" } else { "s" };
        write!(f, "{} node{plural}, {} connections in rooms of {}", self.nodes, self.connections, self.room_size)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for run in &self.runs {
            writeln!(f, "\n{}, {}", run.server, run.shape)?;
            run.capacity.iter().try_for_each(|capacity| writeln!(f, "Capacity: {capacity:.0} posts/s."))?;
            run.fixed_steps.iter().try_for_each(|step| writeln!(f, "{step}"))?;
            run.overload.iter().try_for_each(|overload| write!(f, "{overload}"))?;
            writeln!(f, "All {} acknowledged posts arrived once and in order. `behind` notices: {}.", run.acknowledged, run.behind)?;
        }
        self.write_capacities(f)
    }
}
