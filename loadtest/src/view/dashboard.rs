//! Pure. The state of the live screen, built from run events.

use std::collections::{BTreeMap, VecDeque};

use crate::measure::{ActionKind, Tally};
use crate::plan::intended_per_second;
use crate::report::{Fault, Moment};
use crate::run::RunEvent;
use crate::scenario::{PERSONA_ACTIONS, Scenario};

pub(crate) const HISTORY_SECONDS_MAX: usize = 240;

#[derive(Debug)]
pub struct Dashboard {
    scenario: Scenario,
    pub stage: Stage,
    pub timeline: VecDeque<Moment>,
    /// Actions sent and actions scheduled in the last second.
    pub sent: u64,
    pub intended: f64,
    /// Permanent and temporary rejections so far, by action.
    pub rejections: BTreeMap<&'static str, (u64, u64)>,
    pub faults: Vec<Fault>,
    /// An instruction that the operator must follow before the run can continue.
    pub instruction: Option<String>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Stage {
    Preparing { step: &'static str, done: u32, total: u32 },
    Running,
    Converging,
    Auditing,
}

impl Dashboard {
    pub fn of(scenario: &Scenario) -> Self {
        Self {
            scenario: scenario.clone(),
            stage: Stage::Preparing { step: "preparing", done: 0, total: 0 },
            timeline: VecDeque::new(),
            sent: 0,
            intended: 0.0,
            rejections: BTreeMap::new(),
            faults: Vec::new(),
            instruction: None,
        }
    }

    pub fn on_event(&mut self, event: RunEvent) {
        match event {
            RunEvent::Preparing { step, done, total } => self.stage = Stage::Preparing { step, done, total },
            RunEvent::Instruction(instruction) => self.instruction = Some(instruction),
            RunEvent::Started { .. } => self.stage = Stage::Running,
            RunEvent::Converging => self.stage = Stage::Converging,
            RunEvent::Auditing => self.stage = Stage::Auditing,
            RunEvent::Fault(fault) => {
                match self.faults.iter_mut().find(|existing| existing.name == fault.name && existing.at_s == fault.at_s) {
                    Some(existing) => *existing = fault,
                    None => self.faults.push(fault),
                }
            }
            RunEvent::Second(second) => self.on_second(second.0, &second.1),
        }
    }

    fn on_second(&mut self, moment: Moment, tally: &Tally) {
        self.sent = PERSONA_ACTIONS.iter().map(|kind| tally.of(*kind).started).sum();
        let share = f64::from(self.planned_users(moment.at_s - 0.5)) / f64::from(self.scenario.population.users);
        self.intended = intended_per_second(&self.scenario, moment.at_s - 0.5) * share;
        for kind in ActionKind::ALL {
            let stats = tally.of(*kind);
            if stats.refused + stats.deferred > 0 {
                let (refused, deferred) = self.rejections.entry(kind.text()).or_default();
                *refused += stats.refused;
                *deferred += stats.deferred;
            }
        }
        self.timeline.push_back(moment);
        if self.timeline.len() > HISTORY_SECONDS_MAX {
            self.timeline.pop_front();
        }
    }

    pub(crate) fn planned_users(&self, at_s: f64) -> u32 {
        self.scenario.users_online().at((at_s * 1e6) as u64)
    }
    pub fn name(&self) -> &str {
        &self.scenario.name
    }
    pub fn latest(&self) -> Option<&Moment> {
        self.timeline.back()
    }
    pub fn duration_s(&self) -> f64 {
        self.scenario.duration_us() as f64 / 1e6
    }

    /// Returns the current phase's name, its 1-based number and the number of phases.
    pub fn phase(&self) -> (String, usize, usize) {
        let at_s = self.latest().map_or(0.0, |moment| moment.at_s);
        let mut until_s = 0.0;
        let index = self.scenario.phase.iter().position(|phase| {
            until_s += phase.duration.seconds();
            at_s < until_s
        });
        let count = self.scenario.phase.len();
        let index = index.unwrap_or(count - 1);
        (self.scenario.phase[index].name.clone(), index + 1, count)
    }

    /// The progress of the current stage, from 0 to 1.
    pub fn progress(&self) -> f64 {
        match &self.stage {
            Stage::Preparing { done, total, .. } => f64::from(*done) / f64::from((*total).max(1)),
            Stage::Running => self.latest().map_or(0.0, |moment| moment.at_s / self.duration_s()),
            Stage::Converging | Stage::Auditing => 1.0,
        }
        .clamp(0.0, 1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::built_in;

    #[test]
    fn recovered_fault_replaces_its_earlier_entry() {
        let mut dashboard = Dashboard::of(&built_in("quick").unwrap());
        let fault = Fault { name: "kill".into(), at_s: 3.0, ..Fault::default() };
        dashboard.on_event(RunEvent::Fault(fault.clone()));
        dashboard.on_event(RunEvent::Fault(Fault { until_s: Some(4.0), ..fault }));
        assert_eq!(dashboard.faults.iter().map(|fault| fault.until_s).collect::<Vec<_>>(), [Some(4.0)]);
    }

    #[test]
    fn timeline_is_limited_to_the_displayed_seconds() {
        let mut dashboard = Dashboard::of(&built_in("quick").unwrap());
        dashboard.on_event(RunEvent::Started { duration_s: 1.0, phases: Vec::new() });
        for n in 0..1_000 {
            let mut tally = Tally::default();
            tally.record_start(ActionKind::Post);
            tally.of_mut(ActionKind::Post).deferred = 1;
            dashboard.on_event(RunEvent::Second(Box::new((Moment { at_s: f64::from(n), ..Moment::default() }, tally))));
        }
        assert_eq!((dashboard.timeline.len(), dashboard.sent, dashboard.rejections["post"]), (HISTORY_SECONDS_MAX, 1, (0, 1_000)));
        assert_eq!((dashboard.progress(), dashboard.intended), (1.0, 0.0));
    }

    #[test]
    fn intended_rate_matches_the_plan() {
        let scenario = built_in("quick").unwrap();
        let (last, steady) = (scenario.phase.last().unwrap(), &scenario.phase[1]);
        let at_s = scenario.phase[0].duration.seconds() + 1.0;
        let planned = crate::plan::Plan::of(&scenario, 0, 1);
        let (from, to) = (scenario.phase[0].duration.us(), scenario.phase[0].duration.us() + steady.duration.us());
        let count =
            planned.filter(|it| it.at_us >= from && it.at_us < to && matches!(it.activity, crate::plan::Activity::Act { .. })).count();
        let (actual, expected) = (intended_per_second(&scenario, at_s), count as f64 / steady.duration.seconds());
        assert!((actual / expected - 1.0).abs() < 0.1, "{actual} differs from the planned rate {expected}");
        assert_eq!(intended_per_second(&scenario, scenario.duration_us() as f64 / 1e6 + last.load), 0.0);
    }
}
