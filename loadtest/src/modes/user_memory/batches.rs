//! The set-up of `user-memory --failover`. Users connect in batches, each a run of its own with rooms that span the nodes.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::Result;
use schema::RoomId;

use super::USERS_PER_NODE;
use crate::client::{Target, Trust};
use crate::plan::Population;
use crate::run::{self, Connected, MonitoredNode, Prepared, RunEventSink};
use crate::scenario::Scenario;
use crate::users::{TestUser, add_all, create_rooms};

/// A single worker would be a thread, and share this process's open-file limit.
pub(crate) const WORKERS_PER_BATCH: u32 = 2;
/// The SDK's limit. Clients that retry sooner would take the CPU time that the nodes need to recover.
const BACKOFF_MAX: Duration = Duration::from_secs(15);
/// The first number whose `account_name` has four characters.
const FIRST_ACCOUNT: u32 = 36 * 36 * 36;

pub struct Batch {
    pub scenario: Scenario,
    /// The node that creates the accounts and signs them in.
    node: MonitoredNode,
    options: run::Options,
}

/// A batch's accounts and rooms. The users sign in shortly before they connect, because access tokens last ten minutes.
pub struct Dataset {
    accounts: Range<u32>,
    rooms: Vec<(RoomId, u64)>,
}

pub struct SignedIn {
    users: Vec<TestUser>,
    rooms: Vec<(RoomId, u64)>,
    finished_at: Instant,
}

pub fn split(scenario: &Scenario, cluster: &run::Options, survivors: &[MonitoredNode]) -> Vec<Batch> {
    let count = scenario.population.users.div_ceil(WORKERS_PER_BATCH * USERS_PER_NODE);
    let batch = |(number, node): (u32, &MonitoredNode)| {
        let mut scenario = Scenario { fault: Vec::new(), seed: scenario.seed.wrapping_add(number.into()), ..scenario.clone() };
        scenario.description = format!("batch {} of {count}; the headline results cover all batches", number + 1);
        let share = |total: u32| (total + number) / count;
        scenario.population.accounts = Some(share(scenario.population.accounts()).max(scenario.rooms[0].members.total()));
        scenario.population.users = share(scenario.population.users);
        scenario.rooms[0].count = share(scenario.rooms[0].count).max(1);
        // A run reads its nodes' page tables every second, and only the first batch is displayed.
        let nodes = if number == 0 { vec![node.clone()] } else { Vec::new() };
        let mut options = run::Options { nodes, ..cluster.clone() };
        // Each batch creates its rooms through a different node.
        options.addresses[..survivors.len()].rotate_left(number as usize % survivors.len());
        Batch { scenario, node: node.clone(), options }
    };
    (0..count).zip(survivors.iter().cycle()).map(batch).collect()
}

pub(crate) fn first_target(options: &run::Options) -> Result<Target> {
    let tls = options.trust.as_ref().map(Trust::build).transpose().map_err(anyhow::Error::msg)?;
    Ok(Target { tls, ..Target::new(options.addresses[0]) })
}

impl Batch {
    /// Each call uses new names, so that the rooms of a failed call have no connected members.
    pub(crate) async fn create_dataset(&self) -> Result<Dataset> {
        static NEXT_ACCOUNT: AtomicU32 = AtomicU32::new(FIRST_ACCOUNT);
        let count = self.scenario.population.accounts();
        let first = NEXT_ACCOUNT.fetch_add(count, Ordering::Relaxed);
        let accounts = first..first + count;
        let mut members: Vec<Vec<_>> =
            Population::of(&self.scenario).rooms.iter().map(|room| room.members.iter().map(|n| *n as usize).collect()).collect();
        let owners = choose_owners(&mut members);
        let mut users = self.add_all(accounts.clone(), false).await?;
        let signed_in = self.add_all(owners.iter().map(|owner| first + *owner as u32), true).await?;
        owners.into_iter().zip(signed_in).for_each(|(owner, user)| users[owner] = user);
        let rooms = create_rooms(first_target(&self.options)?, None, &users, &members, &|_| {}).await?;
        Ok(Dataset { accounts, rooms })
    }

    async fn add_all(&self, accounts: impl Iterator<Item = u32>, sign_in: bool) -> Result<Vec<TestUser>> {
        let node = self.node.process().await?;
        add_all(&node, accounts.map(account_name).collect(), sign_in, &|_| {}).await
    }

    /// Creates the dataset if there is none. After a failure, the call can be repeated.
    pub async fn sign_in(&self, dataset: &mut Option<Dataset>) -> Result<SignedIn> {
        let Dataset { accounts, rooms } = match dataset.take() {
            Some(created) => dataset.insert(created),
            None => dataset.insert(self.create_dataset().await?),
        };
        let users = self.add_all(accounts.clone(), true).await?;
        Ok(SignedIn { users, rooms: rooms.clone(), finished_at: Instant::now() })
    }

    pub async fn connect<'a>(&'a self, signed_in: SignedIn, is_active: bool, on_event: RunEventSink<'a>) -> Result<Connected<'a>> {
        let SignedIn { mut users, rooms, finished_at } = signed_in;
        // A worker counts a token's lifetime from its own start.
        let age_s = finished_at.elapsed().as_secs() as u32;
        for user in &mut users {
            user.tokens.expires_in_s = user.tokens.expires_in_s.saturating_sub(age_s);
        }
        let mut prepared = Prepared::existing(users, rooms, &self.options);
        prepared.target_config.is_cluster = true;
        prepared.settings.victim = self.options.addresses.last().copied();
        prepared.settings.show = Some(is_active);
        prepared.settings.backoff_max = Some(BACKOFF_MAX);
        Connected::new(&self.scenario, &self.options, prepared, run::unix_us(), on_event).await
    }
}

/// The number in base 36. Names are short, because the server writes a row of the name index for each character.
fn account_name(number: u32) -> String {
    let digits = (0..=number.ilog(36)).rev().map(|place| number / 36u32.pow(place) % 36);
    digits.filter_map(|digit| char::from_digit(digit, 36)).collect()
}

/// Moves an owner to the front of each room's members, and returns all owners. It prefers those who already own a room, because each
/// owner costs a sign-in and a connection.
fn choose_owners(rooms: &mut [Vec<usize>]) -> BTreeSet<usize> {
    let mut owners = BTreeSet::new();
    for members in rooms {
        let position = members.iter().position(|member| owners.contains(member)).unwrap_or(0);
        members.swap(0, position);
        owners.insert(members[0]);
    }
    owners
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_million_names_have_four_characters() {
        assert_eq!([0, 35, 36, 1_000_000].map(|account| account_name(FIRST_ACCOUNT + account)), ["1000", "100z", "1010", "mfls"]);
    }

    #[test]
    fn an_owner_creates_every_room_that_they_can() {
        let mut rooms = [vec![1, 2], vec![3, 1], vec![4, 2], vec![2, 3, 4]];
        assert_eq!(choose_owners(&mut rooms), BTreeSet::from([1, 4]));
        assert_eq!(rooms, [vec![1, 2], vec![1, 3], vec![4, 2], vec![4, 3, 2]]);
    }
}
