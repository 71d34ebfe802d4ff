//! Pure. Evaluates a report: whether its latencies are certified, which thresholds it meets, and the exit code.

use super::{Action, Integrity, Latency, Phase, RunReport, Threshold, Verdict, slow_time};
use crate::measure::{ActionKind, Latencies, VIEWER_ACTIONS};
use crate::scenario::{self, PERSONA_ACTIONS};

/// The exit code of a run that passed.
pub const GREEN: u8 = 0;
/// The exit code of a run that had a violation, could not be completed or has no result.
pub(crate) const RED: u8 = 1;
/// The exit code of a run that missed a latency threshold while the harness itself was too slow.
pub(crate) const NOT_CERTIFIED: u8 = 98;
pub(crate) const THRESHOLD_MISSED: u8 = 99;

/// A percentage of one core.
pub(crate) const CPU_PERCENT_MAX: f64 = 80.0;
pub(crate) const LAG_US_MAX: u64 = 5_000;

pub(crate) const CERTIFICATION_RULE: &str = "a run is certified when its busiest worker used at most 80 % of a core over the measured phases, and 99 % of actions were sent \
 within 5 ms of their intended time";

/// The metric that a threshold applies to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Metric {
    PerSecond(ActionKind),
    /// The statistic `at` of the latency of `action`.
    Latency {
        action: ActionKind,
        from_intended: bool,
        at: Statistic,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Statistic {
    P50,
    P90,
    P95,
    P99,
    P999,
    Max,
    Mean,
}

impl Metric {
    /// The error message lists the valid metric names.
    pub fn parse(text: &str) -> Result<Self, String> {
        let invalid = || unknown_metric(text);
        let mut parts = text.split('.');
        let kind = parts.next().and_then(ActionKind::of).ok_or_else(invalid)?;
        let metric = match (parts.next(), parts.next(), parts.next()) {
            (Some("per_second"), None, None) => Self::PerSecond(kind),
            (Some(from @ ("intended" | "actual")), Some(statistic), None) => {
                let statistic = statistic.strip_suffix("_ms").and_then(Statistic::parse).ok_or_else(invalid)?;
                Self::Latency { action: kind, from_intended: from == "intended", at: statistic }
            }
            _ => return Err(invalid()),
        };
        Ok(metric)
    }

    /// Returns `None` if the action has no samples.
    pub fn value(&self, actions: &[Action]) -> Option<f64> {
        match self {
            Self::PerSecond(kind) => Some(find_action(actions, *kind)?.per_second),
            Self::Latency { at: statistic, .. } => statistic.ms(self.latency(actions)?),
        }
    }

    fn latency<'a>(&self, actions: &'a [Action]) -> Option<&'a Latency> {
        let Self::Latency { action: kind, from_intended, .. } = self else { return None };
        let action = find_action(actions, *kind)?;
        if *from_intended { action.from_intended.as_ref() } else { action.from_actual.as_ref() }
    }
}

fn find_action(actions: &[Action], kind: ActionKind) -> Option<&Action> {
    actions.iter().find(|action| action.name == kind.text())
}

impl Latency {
    /// A report has no field for it. `None` if the histogram is damaged.
    pub(crate) fn p95_us(&self) -> Option<u64> {
        Some(Latencies::from_hdr(&self.hdr)?.at(0.95))
    }
}

fn unknown_metric(text: &str) -> String {
    let kinds: Vec<_> = ActionKind::ALL.iter().map(|kind| kind.text()).chain(VIEWER_ACTIONS).collect();
    format!(
        "unknown metric `{text}`; use <action>.<intended|actual>.<p50|p90|p95|p99|p999|max|mean>_ms, <action>.per_second or \
         <action|all>.<error|refused>_percent; actions are {}",
        kinds.join(", ")
    )
}

/// Returns the value of a `Metric` or an error rate, or `None` if it has no samples. Fails if the name is unknown.
pub(crate) fn measure(name: &str, actions: &[Action]) -> Result<Option<f64>, String> {
    // A `Metric` can only name an `ActionKind`, so a viewer's action is measured under the name of one.
    if let Some((subject, statistic)) = name.split_once('.').filter(|(subject, _)| VIEWER_ACTIONS.contains(subject)) {
        let action = actions.iter().find(|action| action.name == subject);
        let renamed = action.map(|action| Action { name: "deliver".to_owned(), ..action.clone() });
        return measure(&format!("deliver.{statistic}"), renamed.as_slice()).map_err(|_| unknown_metric(name));
    }
    let Some((subject, rate @ ("error_percent" | "refused_percent"))) = name.split_once('.') else {
        return Ok(Metric::parse(name)?.value(actions));
    };
    let kinds =
        if subject == "all" { PERSONA_ACTIONS.to_vec() } else { vec![ActionKind::of(subject).ok_or_else(|| unknown_metric(name))?] };
    let mut errors = 0_u64;
    let mut attempts = 0_u64;
    for action in actions.iter().filter(|action| kinds.iter().any(|kind| kind.text() == action.name)) {
        errors += action.refused + if rate == "error_percent" { action.deferred } else { 0 };
        attempts += action.done + action.refused + action.deferred;
    }
    // Users connect before the first phase, so a later one may have no attempt.
    Ok((attempts > 0 || subject == "connect").then(|| errors as f64 * 100.0 / attempts.max(1) as f64))
}

impl Statistic {
    fn parse(text: &str) -> Option<Self> {
        Some(match text {
            "p50" => Self::P50,
            "p90" => Self::P90,
            "p95" => Self::P95,
            "p99" => Self::P99,
            "p999" => Self::P999,
            "max" => Self::Max,
            "mean" => Self::Mean,
            _ => return None,
        })
    }

    fn ms(self, latency: &Latency) -> Option<f64> {
        let us = match self {
            Self::P50 => latency.p50_us,
            Self::P90 => latency.p90_us,
            Self::P95 => latency.p95_us()?,
            Self::P99 => latency.p99_us,
            Self::P999 => latency.p999_us,
            Self::Max => latency.max_us,
            Self::Mean => return Some(latency.mean_us / 1000.0),
        };
        Some(us as f64 / 1000.0)
    }
}

/// Evaluates the scenario's thresholds against `actions`. The harness's lag only adds to a latency, so a threshold that
/// is met counts in any run. A missed latency threshold is left open unless the run is certified.
pub fn thresholds(limits: &[scenario::Threshold], actions: &[Action], certified: bool) -> Vec<Threshold> {
    let judged = limits.iter().filter_map(|threshold| {
        let value = measure(&threshold.of, actions).ok()?;
        let is_met = |value: f64| threshold.at_most.is_none_or(|max| value <= max) && threshold.at_least.is_none_or(|min| value >= min);
        let met = match value {
            Some(value) if !is_met(value) && is_latency(&threshold.of) && !certified => None,
            // A metric without samples misses its threshold.
            value => Some(value.is_some_and(is_met)),
        };
        let limit = threshold.at_most.or(threshold.at_least).unwrap_or_default();
        Some(Threshold { name: threshold.of.clone(), bound: limit, found: value, met })
    });
    judged.collect()
}

fn is_latency(metric: &str) -> bool {
    metric.ends_with("_ms")
}

pub(super) fn describe(Threshold { name, bound, found, .. }: &Threshold) -> String {
    let value = found.map_or_else(|| "had no samples".to_owned(), |value| format!("was {value:.2}"));
    format!("{name} {value} (threshold {bound})")
}

/// Returns why a phase failed, if it did: the thresholds that it missed, its errors, and whether the harness may be the cause.
pub(crate) fn failure_reason(phase: &Phase, limits: &[scenario::Threshold]) -> Option<String> {
    let mut missed = thresholds(limits, &phase.actions, true);
    missed.retain(|threshold| threshold.met == Some(false));
    if missed.is_empty() {
        return None;
    }
    let mut reasons: Vec<_> = missed.iter().map(describe).collect();
    let with_errors = phase.actions.iter().filter(|action| action.refused + action.deferred > 0);
    reasons.extend(with_errors.map(|action| format!("{}: {} refused, {} retried", action.name, action.refused, action.deferred)));
    let lag_ms = phase.lag_p99_us as f64 / 1000.0;
    let cpu = phase.generator_cpu_percent;
    let is_mostly_lag = |threshold: &Threshold| is_latency(&threshold.name) && threshold.found.is_some_and(|ms| lag_ms > ms / 2.0);
    if cpu > CPU_PERCENT_MAX || missed.iter().any(is_mostly_lag) {
        reasons.push(format!(
            "the load generator fell behind (lag p99 {lag_ms:.1} ms, {cpu:.0} % of a core), so give it more workers or cores"
        ));
    }
    Some(reasons.join("; "))
}

/// For phases of increasing load, returns the index of the last one that passed and the reason why the next one did not.
pub(crate) fn last_passed_step(phases: &[Phase], limits: &[scenario::Threshold]) -> (Option<usize>, String) {
    let mut last_passed = None;
    for (index, phase) in phases.iter().enumerate().filter(|(_, phase)| phase.measured) {
        if let Some(reason) = failure_reason(phase, limits) {
            return (last_passed, format!("in `{}`, {reason}", phase.name));
        }
        last_passed = Some(index);
    }
    (last_passed, "no steps were left; increase --steps".to_owned())
}

impl Integrity {
    /// `is_history_clean` is the history checker's result, and true if it did not run.
    pub(crate) fn verdict(&self, is_history_clean: bool) -> Verdict {
        let is_complete = self.delivered == self.due && self.unknown == 0 && self.rooms_audited == self.rooms;
        if self.unfinished.is_none() && self.violations() == 0 && is_complete && is_history_clean { Verdict::Green } else { Verdict::Red }
    }
}

/// Whether `action` is neither a connect nor a resume.
fn is_work(action: &Action) -> bool {
    ![ActionKind::Connect, ActionKind::Resume].iter().any(|kind| kind.text() == action.name)
}

impl RunReport {
    /// Sets the certification, threshold results, verdict and exit code from the measurements.
    pub(crate) fn judge(&mut self, limits: &[scenario::Threshold], is_history_clean: bool) {
        self.certify();
        if self.integrity.unfinished.is_none() && !self.has_work() {
            self.integrity.unfinished = Some(self.describe_idleness());
        }
        self.thresholds = thresholds(limits, &self.actions, self.generator.certified);
        if !self.judges_thresholds() {
            self.thresholds.iter_mut().for_each(|threshold| threshold.met = None);
        }
        self.verdict = self.integrity.verdict(is_history_clean);
        self.exit_code = self.exit_code();
    }

    /// Whether any work succeeded in a measured phase.
    pub(super) fn has_work(&self) -> bool {
        self.actions.iter().any(|action| is_work(action) && action.done > 0)
    }

    fn describe_idleness(&self) -> String {
        let sum = |count: fn(&Action) -> u64| self.actions.iter().filter(|action| is_work(action)).map(count).sum::<u64>();
        let measured_s = self.measured_s();
        match (sum(|action| action.count), self.stopped_s) {
            (0, Some(at_s)) => format!("the run was interrupted after {at_s:.0} s, before any action was measured"),
            (0, None) => format!(
                "no post or other action was scheduled in the measured {measured_s:.0} s; raise --load, --duration or the number of users"
            ),
            (started, _) => format!(
                "no action succeeded in the measured {measured_s:.0} s: {started} started, {} refused; check the server's limits and log",
                sum(|action| action.refused)
            ),
        }
    }

    /// The measurements of an interrupted or unfinished run are incomplete, so they neither meet nor miss a threshold.
    pub(super) fn judges_thresholds(&self) -> bool {
        self.stopped_s.is_none() && self.integrity.unfinished.is_none()
    }

    /// Whether the run has no result because it was interrupted: the load that its thresholds are about may never have run.
    pub(crate) fn is_cut_short(&self) -> bool {
        self.stopped_s.is_some() && !self.thresholds.is_empty()
    }

    /// Fails a run that did not produce the result that its command exists for.
    pub(crate) fn set_metrics(&mut self, metrics: Vec<super::HeadlineMetric>) {
        if metrics.is_empty() {
            self.exit_code = RED;
        }
        self.metrics = metrics;
    }

    /// Sets the certification, which also depends on the figures of slow time.
    pub(crate) fn certify(&mut self) {
        let mut reasons = Vec::new();
        let cpu = self.generator.cpu_percent;
        if cpu > CPU_PERCENT_MAX {
            reasons.push(format!("a worker used {cpu:.0} % of a core; use more workers"));
        }
        let lag = self.generator.lag.as_ref().map_or(0, |lag| lag.p99_us);
        if lag > LAG_US_MAX {
            reasons.push(format!("1 % of actions were sent more than {:.1} ms late; this machine is overloaded", lag as f64 / 1000.0));
        }
        if slow_time::saturated_s(&self.metrics) > 0.0 {
            reasons.push("the real machine was saturated; raise --slow-time".to_owned());
        }
        self.generator.rule = CERTIFICATION_RULE.to_owned();
        self.generator.certified = reasons.is_empty();
        self.generator.reasons = reasons;
    }

    fn exit_code(&self) -> u8 {
        if self.verdict == Verdict::Red || self.is_cut_short() {
            RED
        } else if self.thresholds.iter().any(|threshold| threshold.met == Some(false)) {
            THRESHOLD_MISSED
        } else if self.thresholds.iter().any(|threshold| threshold.met.is_none()) {
            NOT_CERTIFIED
        } else {
            GREEN
        }
    }
}

#[cfg(test)]
#[path = "judge_tests.rs"]
mod tests;
