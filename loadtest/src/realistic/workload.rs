//! Pure. The realistic scenario at a given size, its offline users, and the work that it must cause.

use anyhow::{Context, Result, anyhow, ensure};

use crate::measure::ActionKind;
use crate::plan::{Activity, Plan, Population};
use crate::scenario::{Scenario, Span};

const SCENARIO: &str = include_str!("../../scenarios/realistic.toml");
/// One in this many small groups has an offline member.
const OFFLINE_EVERY: usize = 4;
const SMALL_GROUP_MAX: usize = 20;

/// The workload for 1,000 users.
pub(crate) fn scenario() -> Result<Scenario> {
    Scenario::read(SCENARIO).map_err(|errors| anyhow!("the realistic scenario is invalid: {}", errors[0]))
}

pub struct Workload {
    pub scenario: Scenario,
    pub population: Population,
    /// The rooms that also have one offline member, by ascending room number.
    pub offline_rooms: Vec<usize>,
    pub posts: u64,
    /// One for each post in a room with an offline member.
    pub pushes: u64,
    /// The room of the first post.
    pub first_room: usize,
}

impl Workload {
    /// `measured` replaces the duration of the last phase.
    pub fn new(users: u32, measured: Span) -> Result<Self> {
        let mut scenario = scenario()?;
        for rooms in &mut scenario.rooms {
            rooms.count = rooms.count * users / scenario.population.users;
        }
        scenario.rooms.retain(|rooms| rooms.count > 0);
        scenario.population.users = users;
        scenario.phase.last_mut().context("the scenario has no phase")?.duration = measured;

        let population = Population::of(&scenario);
        let has_offline_member = |number: &usize| match population.rooms[*number].members.len() {
            1 => true,
            3..=SMALL_GROUP_MAX => number.is_multiple_of(OFFLINE_EVERY),
            _ => false,
        };
        let offline_rooms: Vec<_> = (0..population.rooms.len()).filter(has_offline_member).collect();
        let post_rooms = Plan::of(&scenario, 0, 1).filter_map(|action| match action.activity {
            Activity::Act { action: ActionKind::Post, room, .. } => Some(room as usize),
            _ => None,
        });
        let post_rooms: Vec<_> = post_rooms.collect();
        let pushes = post_rooms.iter().filter(|room| offline_rooms.binary_search(room).is_ok()).count() as u64;
        ensure!(pushes > 0, "the run is too small to cause a push; increase the users or the duration");
        Ok(Self { scenario, population, offline_rooms, posts: post_rooms.len() as u64, pushes, first_room: post_rooms[0] })
    }

    /// The duration of all phases.
    pub fn seconds(&self) -> f64 {
        self.scenario.duration_us() as f64 / 1e6
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn users_post_at_the_documented_rate() {
        let workload = Workload::new(3_000, Span::from_us(58_000_000)).unwrap();
        assert!((5_700..6_300).contains(&workload.posts), "{}", workload.posts);
        assert!((workload.posts / 10..workload.posts / 5).contains(&workload.pushes), "{}", workload.pushes);
    }

    #[test]
    fn no_two_direct_rooms_have_the_same_members() {
        let workload = Workload::new(333, Span::from_us(20_000_000)).unwrap();
        let members: Vec<_> =
            workload.population.rooms.iter().filter(|room| room.members.len() == 2).flat_map(|room| &room.members).collect();
        assert_eq!((members.len(), members.iter().collect::<HashSet<_>>().len()), (332, 332));
    }
}
