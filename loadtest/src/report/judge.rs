//! Pure. The only place that decides whether a run, a phase or a capacity step has passed. `culprit` says why one has not.

use super::culprit::Culprit;
use super::{Action, Integrity, Phase, RunReport, Threshold, Verdict, metric, slow_time};
use crate::measure::{ActionKind, DELIVERY_ACTIONS};
use crate::scenario;

/// The exit code of a run that passed.
pub const GREEN: u8 = 0;
/// The exit code of a run that had a violation, could not be completed or has no result.
pub(crate) const RED: u8 = 1;
/// The exit code of a run that missed only latency thresholds, and by no more than the harness's own delay can explain.
pub(crate) const NOT_CERTIFIED: u8 = 98;
pub(crate) const THRESHOLD_MISSED: u8 = 99;

/// A percentage of one core.
pub(crate) const CPU_PERCENT_MAX: f64 = 80.0;
pub(crate) const LAG_US_MAX: u64 = 5_000;

pub(crate) const CERTIFICATION_RULE: &str = "a run is certified when its busiest worker used at most 80 % of a core over the measured phases, and 99 % of actions were sent \
 within 5 ms of their intended time";

/// Evaluates one threshold. The harness's lag only adds to a latency, so a threshold that is met counts in any run. A miss is left open
/// if the harness may have caused it.
fn evaluate(limit: &scenario::Threshold, interval: &Phase) -> Threshold {
    let found = metric::value(&limit.of, interval).ok().flatten();
    let is_met = |value: f64| limit.at_most.is_none_or(|max| value <= max) && limit.at_least.is_none_or(|min| value >= min);
    let met = match found {
        Some(value) if is_met(value) => Some(true),
        Some(value) if metric::is_latency(&limit.of) && is_met(value - harness_delay_ms(&limit.of, interval).min(value)) => None,
        // A metric without samples misses its threshold.
        _ => Some(false),
    };
    Threshold { found, met, ..unjudged(limit) }
}

fn unjudged(limit: &scenario::Threshold) -> Threshold {
    let bound = limit.at_most.or(limit.at_least).unwrap_or_default();
    Threshold { name: limit.of.clone(), phase: limit.phase.clone(), bound, ..Threshold::default() }
}

/// The most that the harness can have added to a latency metric.
fn harness_delay_ms(metric: &str, interval: &Phase) -> f64 {
    // A saturated worker also leaves responses unread, for a time that its lag does not show.
    if interval.generator_cpu_percent > CPU_PERCENT_MAX {
        return f64::INFINITY;
    }
    if interval.lag_p99_us <= LAG_US_MAX {
        return 0.0;
    }
    let is_extreme = metric.ends_with("p999_ms") || metric.ends_with("max_ms");
    let lag_us = if is_extreme { interval.lag_max_us } else { interval.lag_p99_us };
    // The lag delays both the sending of a request and the reading of its response.
    2.0 * lag_us as f64 / 1000.0
}

/// Evaluates each threshold in its own phase, or else in `measured`. That of a phase that did not run is not judged.
fn evaluate_all(limits: &[scenario::Threshold], phases: &[Phase], measured: &Phase) -> Vec<Threshold> {
    let judge = |limit| interval_of(limit, phases, measured).map_or_else(|| unjudged(limit), |interval| evaluate(limit, interval));
    limits.iter().map(judge).collect()
}

fn interval_of<'a>(limit: &scenario::Threshold, phases: &'a [Phase], measured: &'a Phase) -> Option<&'a Phase> {
    limit.phase.as_ref().map_or(Some(measured), |name| phases.iter().find(|phase| phase.name == *name))
}

/// Returns the threshold that stops a run now, at `at_s`. `phases` and `measured` hold the measurements so far.
pub(crate) fn abort_reason(limits: &[scenario::Threshold], phases: &[Phase], measured: &Phase, at_s: f64) -> Option<Threshold> {
    limits.iter().find_map(|limit| {
        let interval = interval_of(limit, phases, measured)?;
        let is_due = limit.abort_after?.seconds() <= interval.duration_s() || (limit.phase.is_some() && interval.to_s < at_s);
        let threshold = evaluate(limit, interval);
        // A rare action may still get its first sample.
        (is_due && threshold.is_missed() && threshold.found.is_some()).then_some(Threshold { aborted_s: Some(at_s), ..threshold })
    })
}

impl Threshold {
    /// Includes a miss that the harness may have caused. It is meaningful only if the run's thresholds were judged.
    pub(crate) fn is_missed(&self) -> bool {
        self.met.map_or(self.found.is_some(), |met| !met)
    }

    /// Whether the harness may have caused the miss.
    pub(crate) fn is_open(&self) -> bool {
        self.met.is_none() && self.found.is_some()
    }

    /// The metric with its phase, if it has one.
    pub(crate) fn title(&self) -> String {
        self.phase.as_ref().map_or_else(|| self.name.clone(), |phase| format!("{} in phase {phase}", self.name))
    }

    pub(crate) fn describe(&self) -> String {
        let decimals = if self.name.ends_with(".count") { 0 } else { 2 };
        let value = self.found.map_or_else(|| "had no samples".to_owned(), |value| format!("was {value:.decimals$}"));
        let abort = self.aborted_s.map(|at_s| format!(", which stopped the run after {at_s:.0} s")).unwrap_or_default();
        format!("{} {value} (threshold {}){abort}", self.title(), self.bound)
    }
}

/// Whether `action` is something that a user or a viewer requests, other than a connection.
fn is_request(action: &Action) -> bool {
    action.is_scheduled() || ["viewer_like", "viewer_post"].contains(&action.name.as_str())
}

/// Describes an action that reached the server but never succeeded. A threshold on other actions would not notice it.
fn failed_action(interval: &Phase) -> Option<String> {
    let has_failed = |action: &&Action| action.done == 0 && action.refused + action.shed() + action.unanswered() > 0;
    let Action { name, count, refused, deferred, .. } = interval.actions.iter().filter(|action| is_request(action)).find(has_failed)?;
    Some(format!("no `{name}` succeeded: {count} started, {refused} refused, {deferred} retried; check the server's limits and log"))
}

/// The thresholds that a phase misses as a step of a capacity search, where those without a phase apply to each measured one.
fn step_misses(step: &Phase, limits: &[scenario::Threshold]) -> Vec<Threshold> {
    let applies = |limit: &&scenario::Threshold| limit.phase.as_ref().map_or(step.measured, |name| *name == step.name);
    limits.iter().filter(applies).map(|limit| evaluate(limit, step)).filter(Threshold::is_missed).collect()
}

pub(crate) fn has_step_failed(step: &Phase, limits: &[scenario::Threshold]) -> bool {
    !step_misses(step, limits).is_empty() || (step.measured && failed_action(step).is_some())
}

impl Integrity {
    /// `is_history_clean` is the history checker's result, and true if it did not run.
    pub(crate) fn verdict(&self, is_history_clean: bool) -> Verdict {
        let is_complete = self.delivered == self.due && self.unknown == 0 && self.rooms_audited == self.rooms;
        if self.unfinished.is_none() && self.violations() == 0 && is_complete && is_history_clean { Verdict::Green } else { Verdict::Red }
    }
}

impl RunReport {
    /// Sets the certification, threshold results, verdict and exit code from the measurements.
    pub(crate) fn judge(&mut self, limits: &[scenario::Threshold], is_history_clean: bool) {
        self.certify();
        if self.integrity.unfinished.is_none() {
            self.integrity.unfinished = self.missing_result();
        }
        let mut thresholds = self.evaluate(limits);
        if !self.judges_thresholds() {
            thresholds.iter_mut().for_each(|threshold| threshold.met = None);
        }
        self.thresholds = thresholds;
        self.verdict = self.integrity.verdict(is_history_clean);
        self.exit_code = self.exit_code();
    }

    fn evaluate(&self, limits: &[scenario::Threshold]) -> Vec<Threshold> {
        let is_machine_saturated = slow_time::saturated_s(&self.metrics) > 0.0;
        let mut thresholds = evaluate_all(limits, &self.phases, &self.measured());
        for threshold in &mut thresholds {
            let is_same = |other: &&Threshold| other.title() == threshold.title() && other.bound == threshold.bound;
            // The responses that arrive after an abort must not turn it into a pass.
            if let Some(aborted) = self.thresholds.iter().filter(is_same).find(|it| it.aborted_s.is_some()) {
                *threshold = aborted.clone();
            }
            if is_machine_saturated && metric::is_latency(&threshold.name) && threshold.found.is_some() {
                threshold.met = threshold.met.filter(|met| *met);
            }
        }
        thresholds
    }

    /// The measured phases as one interval.
    pub(crate) fn measured(&self) -> Phase {
        Phase::total(&self.phases, self.actions.clone(), &self.generator)
    }

    /// Says why a run without any violation still has no result, if it has none.
    pub(super) fn missing_result(&self) -> Option<String> {
        if self.integrity.violations() + self.integrity.unknown > 0 {
            return None;
        }
        if let Some(reason) = failed_action(&self.measured()) {
            return Some(reason);
        }
        let is_work = |action: &Action| match self.scenario.only_holds_connections {
            true => action.name == ActionKind::Connect.text(),
            false => is_request(action) || DELIVERY_ACTIONS.contains(&action.name.as_str()),
        };
        if self.actions.iter().any(|action| is_work(action) && action.done > 0) {
            return None;
        }
        let measured_s = self.measured_s();
        Some(match self.stopped_s {
            Some(at_s) => format!("the run was interrupted after {at_s:.0} s, before any action was measured"),
            None if self.actions.iter().any(is_request) => format!("no action found a connection in the measured {measured_s:.0} s"),
            None => format!(
                "no post or other action was scheduled in the measured {measured_s:.0} s; raise --load, --duration or the number of users"
            ),
        })
    }

    /// Lists `missed` and names the culprit. `interval` is where they were measured, unless the first one has a phase of its own.
    pub(crate) fn explain(&self, missed: &[Threshold], interval: &Phase) -> String {
        let descriptions: Vec<_> = missed.iter().map(Threshold::describe).collect();
        format!("{}; {}", descriptions.join("; "), self.culprit(missed, interval))
    }

    pub(crate) fn culprit(&self, missed: &[Threshold], interval: &Phase) -> Culprit {
        let name = missed.first().and_then(|threshold| threshold.phase.as_ref());
        let phase = self.phases.iter().find(|phase| Some(&phase.name) == name);
        Culprit::of_failure(self, phase.unwrap_or(interval), missed)
    }

    /// Says why the run fails as one step of a capacity search, if it does. Overload often leaves such a run unfinished.
    pub(crate) fn step_failure(&self, limits: &[scenario::Threshold]) -> Option<String> {
        let measured = self.measured();
        let missed: Vec<_> = self.evaluate(limits).into_iter().filter(Threshold::is_missed).collect();
        if !missed.is_empty() {
            return Some(self.explain(&missed, &measured));
        }
        let reason = self.integrity.unfinished.as_deref().unwrap_or("not all requests and deliveries succeeded");
        (self.verdict == Verdict::Red).then(|| format!("{reason}; {}", self.culprit(&[], &measured)))
    }

    /// For phases of increasing load, returns the index of the last one that passed and the reason why the next one did not.
    pub(crate) fn last_passed_step(&self, limits: &[scenario::Threshold]) -> (Option<usize>, String) {
        let failed = self.phases.iter().position(|phase| has_step_failed(phase, limits));
        let last_passed = self.phases[..failed.unwrap_or(self.phases.len())].iter().rposition(|phase| phase.measured);
        let Some(step) = failed.map(|index| &self.phases[index]) else {
            return (last_passed, "no steps were left; increase --steps".to_owned());
        };
        let reason = failed_action(step).unwrap_or_else(|| self.explain(&step_misses(step, limits), step));
        (last_passed, format!("in `{}`, {reason}", step.name))
    }

    /// Reports the thresholds of the step that ended a search, because the total of all steps can meet what that step missed.
    pub(crate) fn show_failed_step(&mut self, limits: &[scenario::Threshold]) {
        let failed = self.phases.iter().find(|phase| has_step_failed(phase, limits));
        let Some(step) = failed.filter(|step| step.measured && self.judges_thresholds()) else { return };
        for (threshold, limit) in self.thresholds.iter_mut().zip(limits).filter(|(_, limit)| limit.phase.is_none()) {
            *threshold = Threshold { phase: Some(step.name.clone()), ..evaluate(limit, step) };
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
        } else if self.thresholds.iter().any(Threshold::is_open) {
            NOT_CERTIFIED
        } else {
            GREEN
        }
    }
}

#[cfg(test)]
#[path = "judge_tests.rs"]
mod tests;
