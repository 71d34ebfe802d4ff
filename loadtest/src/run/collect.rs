//! Pure. Aggregates the workers' per-second statistics into phases, totals and a timeline.

use std::collections::BTreeMap;
use std::ops::Range;

use super::job::{Outcome, SecondStats};
use super::slices::Slices;
use crate::measure::{ActionKind, Tally};
use crate::report::{self, Generator, Integrity, Moment, NodeMoment, Slice, ViolationKind};
use crate::scenario::{Scenario, warm_up_us};

#[derive(Debug)]
pub struct Collector {
    scenario: Scenario,
    workers: u32,
    seconds: BTreeMap<u32, PendingSecond>,
    phases: Vec<Tally>,
    timeline: Vec<Moment>,
    slices: Slices,
    /// When the phases ended, if the run was stopped early.
    stopped_s: Option<f64>,
    /// For each phase, the CPU time of the busiest worker and the number of seconds that it covers.
    busy_us: Vec<(u64, u64)>,
    /// The CPU time of all workers from the end of the warm-up to the end of the phases.
    workers_cpu_us: u64,
}

/// A second that some workers have not reported yet.
#[derive(Debug, Default)]
struct PendingSecond {
    tally: Tally,
    connections: u64,
    cpu_us_max: u64,
    unanswered: u64,
    violations: u64,
    workers_reported: u32,
}

impl Collector {
    pub fn new(scenario: &Scenario, workers: u32) -> Self {
        let phases = vec![Tally::default(); scenario.phase.len()];
        let busy_us = vec![(0, 0); scenario.phase.len()];
        let measured_s = scenario.phase.iter().filter(|phase| phase.measured).map(|phase| phase.duration.seconds()).sum();
        let scenario = scenario.clone();
        let seconds = BTreeMap::new();
        let timeline = Vec::new();
        let slices = Slices::new(measured_s);
        Self { scenario, workers, seconds, phases, timeline, slices, stopped_s: None, busy_us, workers_cpu_us: 0 }
    }

    /// Adds one worker's statistics for a second. Once all workers have reported it, returns its timeline sample and merged tally.
    pub(crate) fn add_second(&mut self, second: &SecondStats, nodes: impl FnOnce() -> Vec<NodeMoment>) -> Option<(Moment, Tally)> {
        if self.seconds_after_warm_up().contains(&second.number) {
            self.workers_cpu_us += second.cpu_us;
        }
        let pending = self.seconds.entry(second.number).or_default();
        pending.tally.merge(&second.tally);
        pending.connections += second.connections;
        pending.cpu_us_max = pending.cpu_us_max.max(second.cpu_us);
        pending.unanswered += second.unanswered;
        pending.violations += second.violations;
        pending.workers_reported += 1;
        if pending.workers_reported < self.workers {
            return None;
        }
        let pending = self.seconds.remove(&second.number)?;
        let phase = self.phase_of(second.number);
        let is_measured = self.scenario.phase[phase].measured;
        if self.is_past(second.number) {
            self.add_late(phase, pending.tally.clone());
        } else {
            self.phases[phase].merge(&pending.tally);
            self.busy_us[phase] = (self.busy_us[phase].0 + pending.cpu_us_max, self.busy_us[phase].1 + 1);
            if is_measured {
                self.slices.add_second(second.number, &pending.tally);
            }
        }
        let moment = Moment {
            at_s: f64::from(second.number) + 1.0,
            actions: pending.tally.samples().collect(),
            connections: pending.connections,
            unanswered: pending.unanswered,
            violations: pending.violations,
            lag_p99_us: pending.tally.lag.at(0.99),
            generator_cpu_percent: pending.cpu_us_max as f64 / 10_000.0,
            machine_cpu_percent: 0.0,
            disconnects: pending.tally.lost_connections,
            nodes: nodes(),
        };
        self.timeline.push(moment.clone());
        Some((moment, pending.tally))
    }

    /// Sets the CPU use of the whole machine in the latest complete second.
    pub(crate) fn set_machine_cpu(&mut self, percent: f64) {
        if let Some(moment) = self.timeline.last_mut() {
            moment.machine_cpu_percent = percent;
        }
    }

    fn add_late(&mut self, phase: usize, tally: Tally) {
        let late = tally.into_late();
        self.phases[phase].merge(&late);
        if self.scenario.phase[phase].measured {
            self.slices.add_late(&late);
        }
    }

    /// Adds the seconds that only some workers reported, because the others finished earlier. They hold the slowest deliveries.
    /// Also adds the latencies of the requests that are still unanswered.
    pub fn finish(&mut self, outcomes: &[Outcome]) {
        for (number, pending) in std::mem::take(&mut self.seconds) {
            self.add_late(self.phase_of(number), pending.tally);
        }
        for (phase, tally) in outcomes.iter().flat_map(|outcome| outcome.unanswered.iter().enumerate()) {
            self.add_late(phase, tally.clone());
        }
    }

    /// Ends the phases at `at_s` instead of at their scheduled end.
    pub fn stop(&mut self, at_s: f64) {
        self.stopped_s.get_or_insert(at_s);
    }

    fn duration_s(&self) -> f64 {
        self.stopped_s.unwrap_or(self.scenario.duration_us() as f64 / 1e6)
    }

    fn is_past(&self, second: u32) -> bool {
        f64::from(second) >= self.duration_s()
    }

    /// Assigns a second to a phase by its midpoint. Responses after the last phase count towards that phase.
    fn phase_of(&self, second: u32) -> usize {
        let midpoint = (f64::from(second) + 0.5).min(self.duration_s() - 1e-6);
        let mut phase_end = 0.0;
        let index = self.scenario.phase.iter().position(|phase| {
            phase_end += phase.duration.seconds();
            midpoint < phase_end
        });
        index.unwrap_or(self.scenario.phase.len() - 1)
    }

    /// Sums the measured phases. Connects and resumes count in every phase.
    pub fn total(&self) -> Tally {
        let mut total = Tally::default();
        for (phase, tally) in self.scenario.phase.iter().zip(&self.phases) {
            if phase.measured {
                total.merge(tally);
            } else {
                [ActionKind::Connect, ActionKind::Resume].into_iter().for_each(|kind| total.of_mut(kind).merge(tally.of(kind)));
            }
        }
        total
    }

    /// Returns the totals, with each rate over the duration in which its action was counted.
    pub fn actions(&self) -> Vec<report::Action> {
        self.actions_in(&self.phases())
    }

    fn actions_in(&self, phases: &[report::Phase]) -> Vec<report::Action> {
        let total_s = phases.iter().map(report::Phase::duration_s).sum();
        let measured_s = phases.iter().filter(|phase| phase.measured).map(report::Phase::duration_s).sum();
        self.total().actions_over(|kind| if matches!(kind, ActionKind::Connect | ActionKind::Resume) { total_s } else { measured_s })
    }

    /// Returns the threshold with `abort_after` that the measurements up to `at_s` miss, if the phases are still running.
    pub(crate) fn abort_reason(&self, at_s: f64) -> Option<report::Threshold> {
        let limits = &self.scenario.threshold;
        if at_s >= self.duration_s() || limits.iter().all(|limit| limit.abort_after.is_none()) {
            return None;
        }
        let phases = self.phases_until(at_s);
        let measured = report::Phase::total(&phases, self.actions_in(&phases), &self.generator(0));
        report::judge::abort_reason(limits, &phases, &measured, at_s)
    }

    pub fn phases(&self) -> Vec<report::Phase> {
        self.phases_until(self.duration_s())
    }

    fn phases_until(&self, until_s: f64) -> Vec<report::Phase> {
        let mut from_s = 0.0;
        let phases = self.scenario.phase.iter().zip(&self.phases).zip(&self.busy_us).map(|((phase, tally), busy)| {
            let to_s = (from_s + phase.duration.seconds()).min(until_s);
            let summary = report::Phase {
                name: phase.name.clone(),
                from_s,
                to_s,
                measured: phase.measured,
                actions: tally.actions(to_s - from_s),
                lag_p99_us: tally.lag.at(0.99),
                lag_max_us: tally.lag.max(),
                generator_cpu_percent: percent(*busy),
                disconnects: tally.lost_connections,
            };
            from_s = to_s;
            summary
        });
        // Phases that never started are omitted.
        phases.filter(|phase| phase.to_s > phase.from_s).collect()
    }

    /// Returns the phase that ended at `second`, if any.
    pub(crate) fn phase_ended_at(&self, second: f64) -> Option<usize> {
        self.phases().iter().position(|phase| (phase.to_s - second).abs() < 0.5)
    }

    /// The mean CPU use of each measured second's busiest worker, as a percentage of one core.
    pub fn cpu_percent(&self) -> f64 {
        let measured = self.scenario.phase.iter().zip(&self.busy_us).filter(|(phase, _)| phase.measured);
        percent(measured.fold((0, 0), |(busy, seconds), (_, more)| (busy + more.0, seconds + more.1)))
    }

    /// The mean CPU use of all workers together after the warm-up, in cores.
    pub(crate) fn workers_cores(&self) -> f64 {
        self.workers_cpu_us as f64 / 1e6 / self.seconds_after_warm_up().len().max(1) as f64
    }

    fn seconds_after_warm_up(&self) -> Range<u32> {
        let first = (warm_up_us(&self.scenario.phase) / 1_000_000) as u32;
        first..self.duration_s().ceil() as u32
    }

    pub fn generator(&self, connections: u64) -> Generator {
        let lag = self.total().lag.summary();
        let cpu_percent = self.cpu_percent();
        Generator { workers: self.workers, connections, lag, cpu_percent, ..Generator::default() }
    }

    pub(crate) fn into_timeline(self) -> (Vec<Moment>, Vec<Slice>) {
        (self.timeline, self.slices.into_slices())
    }
}

fn percent((busy_us, seconds): (u64, u64)) -> f64 {
    busy_us as f64 / 10_000.0 / seconds.max(1) as f64
}

/// Merges the outcomes of all workers.
pub fn integrity(outcomes: Vec<Outcome>, rooms: u64) -> Integrity {
    let mut sum = Outcome::default();
    outcomes.into_iter().for_each(|outcome| sum.merge(outcome));
    let violations = &sum.violations;
    Integrity {
        rooms,
        receivers: sum.receivers,
        submitted: sum.counts.submitted,
        acked: sum.counts.acked,
        refused: sum.counts.refused,
        unknown: sum.unknown,
        due: sum.due,
        delivered: sum.delivered,
        paged: sum.counts.paged,
        lost: violations.count(ViolationKind::Lost),
        duplicated: violations.count(ViolationKind::Duplicated),
        reordered: violations.count(ViolationKind::Reordered),
        unauthorised: violations.count(ViolationKind::Unauthorised),
        wrong: violations.count(ViolationKind::Wrong),
        uncompared: sum.uncompared,
        rooms_audited: sum.rooms_audited.len() as u64,
        violations: sum.violations.reported,
        unfinished: sum.unfinished,
        history: None,
        checker: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scenario() -> Scenario {
        let text = "name = \"x\"\n[population]\nusers = 1\n[[rooms]]\ncount = 1\nmembers = 1\n[persona.a]\nper_minute = 1\n\
                    actions = { post = 1 }\n[[phase]]\nname = \"warm\"\nduration = \"2s\"\nmeasured = false\n\
                    [[phase]]\nname = \"steady\"\nduration = \"3s\"\n";
        Scenario::read(text).unwrap()
    }

    fn second(number: u32, us: u64) -> SecondStats {
        let mut tally = Tally::default();
        tally.record_done(ActionKind::Post, us, us);
        tally.record_done(ActionKind::Connect, us, us);
        tally.lag.record(us);
        SecondStats { number, tally, connections: 5, cpu_us: us, unanswered: 1, violations: 0 }
    }

    #[test]
    fn second_completes_when_all_workers_have_reported() {
        let mut collector = Collector::new(&scenario(), 2);
        assert!(collector.add_second(&second(2, 100), Vec::new).is_none());
        assert!(collector.add_second(&second(3, 700), Vec::new).is_none());
        let (moment, tally) = collector.add_second(&second(2, 300), Vec::new).unwrap();
        assert_eq!((moment.at_s, moment.connections, moment.actions["post"].count), (3.0, 10, 2));
        assert_eq!((moment.unanswered, tally.of(ActionKind::Post).done), (2, 2));
        assert_eq!(collector.cpu_percent(), 0.03);
    }

    #[test]
    fn the_cpu_use_of_the_workers_excludes_the_warm_up_and_the_wait_for_responses() {
        let mut collector = Collector::new(&scenario(), 2);
        for (number, cpu_us) in (0..).zip([1_000, 1_000, 250_000, 250_000, 250_000, 1_000]) {
            collector.add_second(&second(number, cpu_us), Vec::new);
            collector.add_second(&second(number, cpu_us), Vec::new);
        }
        assert_eq!(collector.workers_cores(), 0.5);
    }

    #[test]
    fn the_last_seconds_of_the_slowest_worker_count() {
        let mut collector = Collector::new(&scenario(), 2);
        for (number, us) in [(5, 100), (5, 100), (6, 50_000)] {
            collector.add_second(&second(number, us), Vec::new);
        }
        collector.finish(&[]);
        let total = collector.total();
        assert_eq!(total.of(ActionKind::Post).done, 3);
        assert!(total.of(ActionKind::Post).from_intended.max() >= 50_000);
    }

    #[test]
    fn unanswered_requests_of_measured_phases_count_in_the_latencies_but_not_in_the_rate() {
        let waiting = |us: u64| {
            let mut tally = Tally::default();
            tally.of_mut(ActionKind::Post).from_intended.record(us);
            tally
        };
        let mut collector = Collector::new(&scenario(), 1);
        (2..5).for_each(|number| drop(collector.add_second(&second(number, 100), Vec::new)));
        collector.finish(&[Outcome { unanswered: vec![waiting(2_000), waiting(1_000)], ..Outcome::default() }]);
        let post = &collector.actions()[0];
        assert_eq!((post.done, post.late, post.unanswered(), post.per_second), (3, 0, 1, 1.0));
        assert_eq!(post.from_intended.as_ref().unwrap().p99_us, 1_000);
    }

    #[test]
    fn a_threshold_aborts_once_its_phases_have_run_for_long_enough() {
        let abort_at = |threshold: &str| {
            let text = format!("{}\n[[threshold]]\n{threshold}", scenario().to_toml());
            let mut collector = Collector::new(&Scenario::read(&text).unwrap(), 1);
            (0..5).find_map(|number| {
                let (moment, _) = collector.add_second(&second(number, 20_000), Vec::new)?;
                collector.abort_reason(moment.at_s)?.aborted_s
            })
        };
        // The harness lags as much as the posts take, but such a miss fails the run too.
        let slow = "of = 'post.intended.p50_ms'\nat_most = 1\n";
        assert_eq!(abort_at(slow), None);
        assert_eq!(abort_at(&format!("{slow}abort_after = '2s'")), Some(4.0));
        assert_eq!(abort_at(&format!("{slow}abort_after = '1s'\nphase = 'warm'")), Some(1.0));
        assert_eq!(abort_at(&format!("{slow}abort_after = '9s'\nphase = 'warm'")), Some(3.0));
        assert_eq!(abort_at("of = 'post.per_second'\nat_least = 1\nabort_after = '1s'"), None);
        assert_eq!(abort_at("of = 'page.intended.p50_ms'\nat_most = 1\nabort_after = '1s'"), None);
    }

    #[test]
    fn stopped_run_reports_only_the_phases_it_reached() {
        let mut collector = Collector::new(&scenario(), 1);
        for number in 0..4 {
            collector.add_second(&second(number, 100), Vec::new);
        }
        collector.stop(4.0);
        collector.add_second(&second(4, 900), Vec::new);
        let phase = &collector.phases()[1];
        assert_eq!((phase.to_s, phase.duration_s(), phase.actions[0].done), (4.0, 2.0, 3));
        collector.stop(1.0);
        let mut early = Collector::new(&scenario(), 1);
        early.stop(2.0);
        assert_eq!((early.phases().len(), collector.phases().len()), (1, 2));
    }

    #[test]
    fn only_measured_phases_count_and_late_responses_go_to_the_last() {
        let mut collector = Collector::new(&scenario(), 1);
        for (number, us) in [(0, 9_000), (1, 9_000), (2, 100), (4, 100), (7, 50_000)] {
            collector.add_second(&second(number, us), Vec::new);
        }
        let total = collector.total();
        assert_eq!((total.of(ActionKind::Post).done, total.of(ActionKind::Connect).done), (3, 5));
        assert!(total.of(ActionKind::Post).from_intended.max() >= 50_000);
        let phases = collector.phases();
        assert_eq!((phases[0].actions[0].done, phases[1].actions[0].done), (2, 3));
        assert_eq!((phases[1].from_s, phases[1].to_s), (2.0, 5.0));
    }

    #[test]
    fn rates_exclude_late_completions_and_use_the_actual_duration() {
        let mut collector = Collector::new(&scenario(), 1);
        // The run stops after two measured seconds, and half of the posts complete after that.
        for number in 0..8 {
            collector.add_second(&second(number, 100), Vec::new);
            if number == 3 {
                collector.stop(4.0);
            }
        }
        let counts_of = |actions: &[report::Action], name: &str| {
            let action = actions.iter().find(|action| action.name == name).unwrap();
            (action.done, action.late, action.per_second)
        };
        assert_eq!(counts_of(&collector.actions(), "post"), (6, 4, 1.0));
        assert_eq!(counts_of(&collector.phases()[1].actions, "post"), (6, 4, 1.0));
        assert_eq!(counts_of(&collector.actions(), "connect"), (8, 4, 1.0));
    }
}
