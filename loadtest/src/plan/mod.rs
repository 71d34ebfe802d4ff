//! Pure. Every virtual user's actions in time order. A scenario gives the same plan on any machine, and the workers' shares add up to it.

mod headcount;
mod load;
mod population;
mod random;

use std::cmp::Reverse;
use std::collections::BinaryHeap;

pub(crate) use headcount::Headcount;
pub use population::{Population, Room};
pub use random::Random;

use crate::measure::ActionKind;
use crate::scenario::{Persona, Scenario, Think};
use load::LoadCurve;
pub(crate) use random::Weights;

/// Returns the scheduled actions per second at `at_s`, summed over all users.
pub(crate) fn intended_per_second(scenario: &Scenario, at_s: f64) -> f64 {
    let total_share: f64 = scenario.persona.values().map(|persona| persona.share).sum();
    let weighted_rate: f64 = scenario.persona.values().map(|persona| persona.share * persona.per_minute / 60.0).sum();
    LoadCurve::of(&scenario.phase).load_at(at_s * 1e6) * weighted_rate / total_share.max(f64::MIN_POSITIVE)
        * f64::from(scenario.population.users)
}

/// Counts the users whose persona acts, but who have no room to act in.
pub(crate) fn idle_users(scenario: &Scenario) -> usize {
    let population = Population::of(scenario);
    let acts: Vec<_> = scenario.persona.values().map(|persona| persona.per_minute > 0.0).collect();
    let acting = (0..scenario.population.users).filter(|user| acts[usize::from(population.personas[*user as usize])]);
    acting.filter(|user| population.rooms_of(*user).is_empty()).count()
}

/// An action that a user is scheduled to perform.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlannedAction {
    /// Time since the start of the first phase.
    pub at_us: u64,
    pub user: u32,
    pub activity: Activity,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity {
    /// Performs an action in a room. `bytes` is the size of its file or text, if it has one.
    Act { action: ActionKind, room: u32, bytes: u32 },
    /// Goes offline for `us` microseconds.
    Offline { us: u64 },
}

/// One worker's share of a scenario's plan, in time order.
#[derive(Debug)]
pub struct Plan {
    scenario: Scenario,
    population: Population,
    curve: LoadCurve,
    personas: Vec<PersonaSampler>,
    schedules: Vec<UserSchedule>,
    /// Entries are (time, index into `schedules`, whether it is a flap).
    queue: BinaryHeap<Reverse<(u64, usize, bool)>>,
}

/// A persona with its action weights prepared for sampling.
#[derive(Debug)]
struct PersonaSampler {
    persona: Persona,
    kinds: Vec<ActionKind>,
    weights: Weights,
}

#[derive(Debug)]
struct UserSchedule {
    user: u32,
    random: Random,
    /// The cumulative load at which the user's next action is due, in microseconds at load 1.
    load_us: f64,
}

impl Plan {
    pub fn of(scenario: &Scenario, worker: u32, workers: u32) -> Self {
        Self::with_population(scenario, Population::of(scenario), worker, workers)
    }

    /// Builds the same plan in less memory: its population knows the rooms of this worker's users only.
    pub(crate) fn for_worker(scenario: &Scenario, worker: u32, workers: u32) -> Self {
        Self::with_population(scenario, Population::for_worker(scenario, worker, workers), worker, workers)
    }

    fn with_population(scenario: &Scenario, population: Population, worker: u32, workers: u32) -> Self {
        let curve = LoadCurve::of(&scenario.phase);
        let personas: Vec<_> = scenario.persona.values().map(PersonaSampler::of).collect();
        let mut plan = Self { scenario: scenario.clone(), population, curve, personas, schedules: Vec::new(), queue: BinaryHeap::new() };
        for user in 0..scenario.population.users {
            if plan.population.worker(user, workers) != worker {
                continue;
            }
            let mut random = Random::of(scenario.seed, u64::from(user) + (1 << 32));
            let sampler = &plan.personas[usize::from(plan.population.personas[user as usize])];
            let load_us = sampler.think_time_us(&mut random).map_or(f64::INFINITY, |think_time| match sampler.persona.think {
                Think::Exponential => think_time,
                // A random offset keeps users from acting simultaneously.
                Think::Constant => think_time * random.unit(),
            });
            let first_flap = sampler.persona.flaps.map(|flaps| (flaps.every.us() as f64 * random.unit()) as u64);
            let index = plan.schedules.len();
            plan.schedules.push(UserSchedule { user, random, load_us });
            plan.schedule_next_action(index);
            if let Some(at_us) = first_flap {
                plan.queue.push(Reverse((at_us, index, true)));
            }
        }
        plan
    }

    pub(crate) fn population(&self) -> &Population {
        &self.population
    }

    /// This worker's users, in ascending order.
    pub fn users(&self) -> impl Iterator<Item = u32> {
        self.schedules.iter().map(|schedule| schedule.user)
    }

    pub(crate) fn persona(&self, user: u32) -> &Persona {
        &self.personas[usize::from(self.population.personas[user as usize])].persona
    }

    /// The room on a user's screen before their first action, as an index into their rooms. It is chosen like the room of an action.
    pub(crate) fn first_shown_room(&self, user: u32) -> Option<usize> {
        self.population.choose_room(user, &mut Random::of(self.scenario.seed, u64::from(user) + (2 << 32)))
    }

    fn schedule_next_action(&mut self, index: usize) {
        if let Some(at_us) = self.curve.time_at(self.schedules[index].load_us) {
            self.queue.push(Reverse((at_us, index, false)));
        }
    }

    fn flap(&mut self, at_us: u64, index: usize) -> Option<PlannedAction> {
        let user = self.schedules[index].user;
        let flaps = self.persona(user).flaps?;
        if at_us >= self.scenario.duration_us() {
            return None;
        }
        self.queue.push(Reverse((at_us + flaps.every.us(), index, true)));
        Some(PlannedAction { at_us, user, activity: Activity::Offline { us: flaps.offline.us() } })
    }

    fn plan_action(&mut self, at_us: u64, index: usize) -> Option<PlannedAction> {
        let schedule = &mut self.schedules[index];
        let user = schedule.user;
        let sampler = &self.personas[usize::from(self.population.personas[schedule.user as usize])];
        let kind = sampler.kinds[sampler.weights.choose(&mut schedule.random)?];
        let room = self.population.choose_room(user, &mut schedule.random);
        let (min, max) = sampler.persona.bytes(kind).bounds();
        let bytes = schedule.random.between(min, max);
        schedule.load_us += sampler.think_time_us(&mut schedule.random)?;
        self.schedule_next_action(index);
        // A user without rooms does nothing.
        let room = self.population.rooms_of(user)[room?];
        Some(PlannedAction { at_us, user, activity: Activity::Act { action: kind, room, bytes } })
    }
}

impl PersonaSampler {
    fn of(persona: &Persona) -> Self {
        let (names, weights): (Vec<_>, Vec<_>) = persona.weights().unzip();
        let kinds = names.into_iter().filter_map(ActionKind::of).collect();
        Self { persona: persona.clone(), kinds, weights: Weights::of(weights) }
    }

    /// Samples the time between two actions at load 1. Returns `None` if the persona never acts.
    fn think_time_us(&self, random: &mut Random) -> Option<f64> {
        if self.persona.per_minute <= 0.0 {
            return None;
        }
        let mean = 60e6 / self.persona.per_minute;
        Some(match self.persona.think {
            Think::Exponential => mean * random.exponential(),
            Think::Constant => mean,
        })
    }
}

impl Iterator for Plan {
    type Item = PlannedAction;
    fn next(&mut self) -> Option<PlannedAction> {
        loop {
            let Reverse((at_us, index, is_flap)) = self.queue.pop()?;
            let action = if is_flap { self.flap(at_us, index) } else { self.plan_action(at_us, index) };
            if action.is_some() {
                return action;
            }
        }
    }
}

#[cfg(test)]
mod tests;
