//! Pure. Compares two sets of runs and tests the differences for significance. The result is meaningful only if the machines were alike.

mod bootstrap;
mod gate;
mod sample;
mod settings;
mod table;

pub use table::interval;

use bootstrap::Interval;

use super::{Action, RunReport, Threshold, Verdict, judge, slow_time};
use crate::measure::Samples;

pub(crate) const METHOD: &str = "Method: the measured part of each run is split into up to 60 slices, each with its own histograms. Every result is \
 bootstrapped 1,000 times by resampling slices with replacement (with several runs per side, runs are resampled first). The \
 interval covers the central 95 % of the changes. A result is better or worse if its interval excludes zero; expect one false \
 positive in twenty. Runs with fewer than 5 slices are inconclusive. Results with one value per run differ significantly if \
 each side has at least 4 runs and the sides do not overlap (p below 0.03). Error rates differ significantly if they are at least \
 0.1 percentage points and three standard errors apart, and disconnects if they are three standard errors apart.";

#[derive(Clone, Debug, PartialEq)]
pub struct Comparison {
    /// Reasons why the comparison may be unfair.
    pub caveats: Vec<String>,
    /// The number of runs on each side.
    pub runs: (usize, usize),
    pub rows: Vec<Row>,
    /// The thresholds that fail a run of the second side, but none of the first.
    pub newly_missed: Vec<Threshold>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    pub name: String,
    pub unit: &'static str,
    pub first: f64,
    pub second: f64,
    /// The 95 % confidence interval of the change from the first side to the second.
    pub interval: Option<Interval>,
    pub less_is_better: bool,
    pub change: Change,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// No significant difference.
    None,
    Better,
    Worse,
    /// Too little data for a conclusion.
    Unknown,
}

impl Change {
    pub fn text(self) -> &'static str {
        match self {
            Self::None => "no difference",
            Self::Better => "better",
            Self::Worse => "WORSE",
            Self::Unknown => "inconclusive",
        }
    }

    fn of(is_less: Option<bool>, less_is_better: bool) -> Self {
        match is_less {
            None => Self::None,
            Some(is_less) if is_less == less_is_better => Self::Better,
            Some(_) => Self::Worse,
        }
    }
}

impl Row {
    /// The change from the first side to the second. It is infinite for a rise from zero.
    pub(crate) fn change_percent(&self) -> f64 {
        if self.first == self.second { 0.0 } else { (self.second / self.first - 1.0) * 100.0 }
    }
}

const QUANTILES: &[(&str, f64)] = &[("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("p99.9", 0.999)];
/// A quantile with fewer samples above it is dominated by single values and is omitted.
const TAIL_SAMPLES_MIN: f64 = 10.0;
/// The minimum runs per side for results that have one value per run.
const RUNS_MIN: usize = 4;
/// Errors come in bursts, so a smaller difference in their rate is noise even in a long run.
const ERROR_POINTS_MIN: f64 = 0.1;
const STANDARD_ERRORS_MIN: f64 = 3.0;
/// These actions follow a lost connection or a slow reader, so a lower rate is better.
const RECOVERY_ACTIONS: [&str; 5] = ["resume", "replay", "viewer_resume", "viewer_replay", "viewer_gap"];

/// Each side must contain at least one run.
pub fn compare(first: &[RunReport], second: &[RunReport]) -> Comparison {
    let mut rows = Vec::new();
    let names = first.iter().flat_map(|run| &run.actions).map(|action| action.name.as_str());
    for name in distinct(names) {
        if second.iter().any(|run| run.action(name).is_some()) {
            rows.extend(action_rows(name, first, second));
            rows.extend(error_row(name, first, second));
        }
    }
    rows.extend(disconnect_row(first, second));
    rows.extend(cpu_row(first, second));
    let results = first.iter().flat_map(|run| &run.metrics).filter(|metric| !slow_time::is_condition(metric));
    for name in distinct(results.map(|metric| metric.name.as_str())) {
        rows.extend(headline_row(name, first, second));
    }
    Comparison { caveats: caveats(first, second), runs: (first.len(), second.len()), rows, newly_missed: newly_missed(first, second) }
}

/// A capacity search passes although it misses thresholds, so the exit code decides whether a run's misses count.
fn missed(runs: &[RunReport]) -> impl Iterator<Item = &Threshold> {
    let failed = runs.iter().filter(|run| matches!(run.exit_code, judge::THRESHOLD_MISSED | judge::NOT_CERTIFIED));
    failed.flat_map(|run| &run.thresholds).filter(|threshold| threshold.is_missed())
}

fn newly_missed(first: &[RunReport], second: &[RunReport]) -> Vec<Threshold> {
    missed(second).filter(|threshold| missed(first).all(|earlier| earlier.title() != threshold.title())).cloned().collect()
}

fn distinct<'a>(names: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut seen = Vec::new();
    for name in names {
        if !seen.contains(&name) {
            seen.push(name);
        }
    }
    seen
}

fn is_same_scenario(first: &[RunReport], second: &[RunReport]) -> bool {
    first.iter().chain(second).all(|run| run.scenario.name == first[0].scenario.name && settings::of(run) == settings::of(&first[0]))
}

/// Whether all runs have the same factor of slow time, or none.
fn has_one_factor(first: &[RunReport], second: &[RunReport]) -> bool {
    first.iter().chain(second).all(|run| slow_time::factor(&run.metrics) == slow_time::factor(&first[0].metrics))
}

fn caveats(first: &[RunReport], second: &[RunReport]) -> Vec<String> {
    let mut caveats = Vec::new();
    let all = || first.iter().chain(second);
    if !is_same_scenario(first, second) {
        caveats.push("the scenarios differ".to_owned());
    }
    if !has_one_factor(first, second) {
        caveats.push("the factors of slow time differ, which alone changes latencies and CPU time".to_owned());
    } else if all().any(|run| run.machine != first[0].machine) {
        caveats.push("the machines differ".to_owned());
    }
    for (side, runs) in [("first", first), ("second", second)] {
        for (index, run) in runs.iter().enumerate() {
            let name = if runs.len() == 1 { format!("the {side} run") } else { format!("run {} of the {side} side", index + 1) };
            if !run.generator.certified && !run.has_only_metrics() {
                caveats.push(format!("{name} is not certified: {}", run.generator.reasons.join("; ")));
            }
            if run.verdict == Verdict::Red {
                caveats.push(format!("{name} is red: it failed or did not finish its integrity checks"));
            }
            if slow_time::saturated_s(&run.metrics) > 0.0 {
                caveats.push(format!("{name} saturated the real machine in slow time"));
            }
            if run.thresholds.iter().any(|threshold| threshold.aborted_s.is_some()) {
                caveats.push(format!("{name} was stopped early by a threshold"));
            }
            if run.stopped_s.is_some() {
                caveats.push(format!("{name} was interrupted"));
            }
        }
    }
    caveats
}

/// Compares the rate and latency quantiles of one action.
fn action_rows(name: &str, first: &[RunReport], second: &[RunReport]) -> Vec<Row> {
    let rate = |runs: &[RunReport]| Samples::from_iter(runs.iter().filter_map(|run| Some(run.action(name)?.per_second))).mean();
    let rates = (rate(first), rate(second));
    // The rate gets no interval if the scenarios differ, or if the slices omit most occurrences, as they do for `connect`.
    let change = (rates.1 / rates.0 - 1.0) * 100.0;
    let is_comparable = is_same_scenario(first, second);
    let interval = sample::rate_change([first, second], name).filter(|it| is_comparable && (it.low..=it.high).contains(&change));
    let mut rows = vec![row(name.to_owned(), "per second", rates, RECOVERY_ACTIONS.contains(&name), interval)];
    let [from, to] = [first, second].map(|runs| RunReport::merged_latencies(runs, name));
    let has_enough_samples = |quantile: f64| from.count().min(to.count()) as f64 * (1.0 - quantile) >= TAIL_SAMPLES_MIN;
    for &(text, quantile) in QUANTILES.iter().filter(|(_, quantile)| has_enough_samples(*quantile)) {
        let interval = sample::quantile_change([first, second], name, quantile);
        rows.push(row(format!("{name} {text}"), "ms", (from.ms(quantile), to.ms(quantile)), true, interval));
    }
    rows
}

/// Compares the share of an action's attempts that failed, if any did.
fn error_row(name: &str, first: &[RunReport], second: &[RunReport]) -> Option<Row> {
    let sum = |count: fn(&Action) -> u64| {
        [first, second].map(|runs| runs.iter().filter_map(|run| run.action(name)).map(count).sum::<u64>() as f64)
    };
    let errors = sum(Action::errors);
    let attempts = sum(Action::attempts).map(|count| count.max(1.0));
    let pooled = (errors[0] + errors[1]) / (attempts[0] + attempts[1]);
    let standard_error = 100.0 * (pooled * (1.0 - pooled) * (1.0 / attempts[0] + 1.0 / attempts[1])).sqrt();
    let [first, second] = [0, 1].map(|side| 100.0 * errors[side] / attempts[side]);
    let is_significant = (second - first).abs() >= ERROR_POINTS_MIN.max(STANDARD_ERRORS_MIN * standard_error);
    let change = Change::of(is_significant.then_some(second < first), true);
    (pooled > 0.0).then(|| Row { name: format!("{name} errors"), unit: "%", first, second, interval: None, less_is_better: true, change })
}

/// Compares the unplanned disconnects per run, if there were any. With faults, their number depends on who used the failed node.
fn disconnect_row(first: &[RunReport], second: &[RunReport]) -> Option<Row> {
    if first.iter().chain(second).any(|run| !run.faults.is_empty()) {
        return None;
    }
    let runs = [first, second].map(|runs| runs.len() as f64);
    let [first, second] = [first, second].map(|runs| runs.iter().map(|run| run.disconnects() as f64).collect::<Samples>().mean());
    // The variance of a count of independent events equals its mean.
    let standard_error = (first / runs[0] + second / runs[1]).sqrt();
    let is_significant = (second - first).abs() >= STANDARD_ERRORS_MIN * standard_error;
    let change = Change::of(is_significant.then_some(second < first), true);
    let name = "unplanned disconnects".to_owned();
    (standard_error > 0.0).then_some(Row { name, unit: "per run", first, second, interval: None, less_is_better: true, change })
}

/// Compares the CPU time of all nodes per delivery.
fn cpu_row(first: &[RunReport], second: &[RunReport]) -> Option<Row> {
    let cpu_per_delivery = |run: &RunReport| run.usage().cpu_us_per_delivery();
    let side_mean = |runs: &[RunReport]| Some(runs.iter().map(cpu_per_delivery).collect::<Option<Samples>>()?.mean());
    let interval = sample::cpu_change([first, second]);
    Some(row("node CPU per delivery".to_owned(), "µs", (side_mean(first)?, side_mean(second)?), true, interval))
}

/// Compares a result that has one value per run, by rank only.
fn headline_row(name: &str, first: &[RunReport], second: &[RunReport]) -> Option<Row> {
    let values = |runs: &[RunReport]| -> Vec<f64> {
        runs.iter().filter_map(|run| run.metrics.iter().find(|metric| metric.name == name)).map(|metric| metric.value).collect()
    };
    let a = values(first);
    let b = values(second);
    let less_is_better = first.iter().flat_map(|run| &run.metrics).find(|metric| metric.name == name)?.less_is_better;
    if b.is_empty() {
        return None;
    }
    let is_below = |low: &[f64], high: &[f64]| low.iter().all(|low| high.iter().all(|high| low < high));
    let change = match a.len().min(b.len()) {
        0..RUNS_MIN => Change::Unknown,
        _ if is_below(&b, &a) => Change::of(Some(true), less_is_better),
        _ if is_below(&a, &b) => Change::of(Some(false), less_is_better),
        _ => Change::None,
    };
    let [first, second] = [a, b].map(|values| Samples::from_iter(values).mean());
    Some(Row { name: name.to_owned(), unit: "", first, second, interval: None, less_is_better, change })
}

fn row(name: String, unit: &'static str, (first, second): (f64, f64), less_is_better: bool, interval: Option<Interval>) -> Row {
    let change = match interval {
        None => Change::Unknown,
        Some(Interval { low, high }) if low > 0.0 || high < 0.0 => Change::of(Some(high < 0.0), less_is_better),
        Some(_) => Change::None,
    };
    Row { name, unit, first, second, interval, less_is_better, change }
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
