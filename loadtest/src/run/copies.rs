//! The accounts and rooms of a search for the user limit: copies of one population, which are created once and reused by every step.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use schema::RoomId;

use super::prepare::{Prepared, target_config};
use super::{Options, RunEvent, RunEventSink};
use crate::deployment::Deployment;
use crate::measure::ActionKind;
use crate::plan::Population;
use crate::scenario::Scenario;
use crate::users::{TestUser, add_all};

/// Tokens that are at most this old after the rooms were created are not replaced again.
const FRESH: Duration = Duration::from_secs(60);

pub struct Copies {
    /// The scenario of one copy.
    scenario: Scenario,
    population: Population,
    /// Both lists hold one copy after another.
    accounts: Vec<TestUser>,
    rooms: Vec<RoomId>,
    /// The rooms of the next step, each with its head.
    heads: Vec<(RoomId, u64)>,
    signed_in_at: Instant,
}

impl Copies {
    pub fn new(scenario: &Scenario) -> Self {
        let population = Population::of(scenario);
        Self {
            scenario: scenario.clone(),
            population,
            accounts: Vec::new(),
            rooms: Vec::new(),
            heads: Vec::new(),
            signed_in_at: Instant::now(),
        }
    }

    /// The numbers of accounts and of rooms in `count` copies.
    pub fn size(&self, count: u32) -> (u32, u32) {
        (self.population.accounts() * count, self.population.rooms.len() as u32 * count)
    }

    /// Creates what is missing for `Scenario::copies(count)`. No request of an earlier step may still be in progress.
    pub async fn create(&mut self, count: u32, options: &Options, deployment: &Deployment, on_event: RunEventSink<'_>) -> Result<()> {
        let target = target_config(options, true).build()?.node(options.addresses[0]);
        let api = deployment.server_api(target).context("a search for the user limit needs an API key")?;
        let (_, rooms) = self.size(count);
        let accounts_each = self.population.accounts() as usize;
        let rooms_each = self.population.rooms.len();
        self.sign_in(count, options, deployment, on_event).await?;

        let first = self.rooms.len() as u32;
        let members_of = |number: u32| -> Vec<usize> {
            let copy = number as usize / rooms_each;
            let index = number as usize % rooms_each;
            self.population.rooms[index].members.iter().map(|account| copy * accounts_each + *account as usize).collect()
        };
        let members: Vec<_> = (first..rooms).map(members_of).collect();
        let has_viewers = self.scenario.has_action(|kind| kind == ActionKind::View);
        let progress = |done| on_event(RunEvent::Preparing { step: "creating rooms", done: first + done, total: rooms });
        let created = api.create_rooms(deployment.id, first, &self.accounts, &members, has_viewers, &progress).await?;
        self.heads = api.with_heads(&self.rooms[..first.min(rooms) as usize]).await?;
        self.rooms.extend(created.iter().map(|(id, _)| *id));
        self.heads.extend(created);
        Ok(())
    }

    /// Follows `create` with the same count, just before the users connect.
    pub async fn prepared(
        &mut self,
        count: u32,
        options: &Options,
        deployment: &Deployment,
        on_event: RunEventSink<'_>,
    ) -> Result<Prepared> {
        if self.signed_in_at.elapsed() > FRESH {
            self.sign_in(count, options, deployment, on_event).await?;
        }
        let accounts = interleave(&self.accounts, self.population.accounts() as usize, count);
        let mut prepared = Prepared::existing(accounts, interleave(&self.heads, self.population.rooms.len(), count), options);
        prepared.target_config = target_config(options, true);
        prepared.settings.prose = self.scenario.has_action(ActionKind::uses_rest);
        prepared.settings.api_key = deployment.api_key.clone().filter(|_| self.scenario.has_action(ActionKind::needs_api_key));
        Ok(prepared)
    }

    /// Creates the missing accounts, and replaces tokens that would not outlast a step.
    async fn sign_in(&mut self, count: u32, options: &Options, deployment: &Deployment, on_event: RunEventSink<'_>) -> Result<()> {
        self.drop_old_tokens();
        let (accounts, _) = self.size(count);
        let missing = self.accounts.len() as u32..accounts;
        if missing.is_empty() {
            return Ok(());
        }
        let first = missing.start;
        let progress = |done| on_event(RunEvent::Preparing { step: "signing in", done, total: accounts });
        let created = match options.nodes.first().filter(|node| node.is_managed()) {
            Some(node) => {
                let names = missing.map(|number| deployment.id.name(number + 1)).collect();
                add_all(&*node.process().await?, names, true, &|done| progress(first + done)).await?
            }
            None => {
                let target_config = target_config(options, true);
                let target = target_config.build()?.node(options.addresses[0]);
                deployment.create_users(target, target_config.sources, missing, &progress).await?
            }
        };
        self.accounts.extend(created);
        Ok(())
    }

    /// A worker that renews a token makes the one here invalid, so the accounts sign in again before any worker would.
    fn drop_old_tokens(&mut self) {
        let age_after_step = self.signed_in_at.elapsed() + Duration::from_micros(self.scenario.duration_us());
        if self.accounts.first().is_none_or(|user| age_after_step.as_secs() > u64::from(user.tokens.expires_in_s) / 2) {
            self.accounts.clear();
            self.signed_in_at = Instant::now();
        }
    }
}

/// Orders the first `count` copies of `each` items as a plan numbers them: the first item of every copy, then the second, and so on.
fn interleave<T: Clone>(items: &[T], each: usize, count: u32) -> Vec<T> {
    (0..each).flat_map(|index| (0..count as usize).map(move |copy| items[copy * each + index].clone())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::built_in;

    #[test]
    fn the_plan_of_any_number_of_copies_has_the_rooms_that_were_created() {
        let scenario = built_in("town").unwrap();
        let one = Population::of(&scenario);
        for count in [1, 2, 7] {
            let accounts: Vec<_> = (0..count).flat_map(|copy| (0..one.accounts()).map(move |account| (copy, account))).collect();
            let rooms: Vec<_> = (0..count).flat_map(|copy| one.rooms.iter().map(move |room| (copy, room))).collect();
            let accounts = interleave(&accounts, one.accounts() as usize, count);
            let planned = Population::of(&scenario.copies(count)).rooms;
            assert_eq!(planned.len(), rooms.len());
            for (planned, (copy, created)) in planned.iter().zip(interleave(&rooms, one.rooms.len(), count)) {
                let members = planned.members.iter().map(|account| accounts[*account as usize]);
                assert!(members.eq(created.members.iter().map(|account| (copy, *account))));
                assert_eq!(planned.weight, created.weight);
            }
        }
    }
}
