//! The set-up of `user-memory --failover`. Users connect in batches, each a run of its own with rooms that span the nodes.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::Result;
use schema::RoomId;

use super::USERS_PER_NODE;
use crate::client::{Target, Trust};
use crate::plan::Population;
use crate::run::{self, Connected, MonitoredNode, Prepared, RunEventSink};
use crate::scenario::Scenario;
use crate::users::{add_all, create_rooms};

/// A single worker would be a thread, and share this process's open-file limit.
pub const WORKERS_PER_BATCH: u32 = 2;
/// The SDK's limit. Clients that retry sooner would take the CPU time that the nodes need to recover.
const BACKOFF_MAX: Duration = Duration::from_secs(15);

pub struct Batch {
    pub scenario: Scenario,
    options: run::Options,
}

/// A batch's accounts and rooms. The users sign in only when they connect, because tokens expire.
pub struct Dataset {
    prefix: String,
    rooms: Vec<(RoomId, u64)>,
}

pub fn split(scenario: &Scenario, cluster: &run::Options, survivors: &[MonitoredNode]) -> Vec<Batch> {
    let count = scenario.people.users.div_ceil(WORKERS_PER_BATCH * USERS_PER_NODE);
    let batch = |(number, node): (u32, &MonitoredNode)| {
        let mut scenario = Scenario { fault: Vec::new(), seed: scenario.seed.wrapping_add(number.into()), ..scenario.clone() };
        scenario.about = format!("batch {} of {count}; the headline results cover all batches", number + 1);
        let share = |total: u32| (total + number) / count;
        scenario.people.accounts = Some(share(scenario.people.accounts()).max(scenario.rooms[0].members));
        scenario.people.users = share(scenario.people.users);
        scenario.rooms[0].count = share(scenario.rooms[0].count).max(1);
        let mut options = run::Options { nodes: vec![node.clone()], ..cluster.clone() };
        // Each batch creates its rooms through a different node.
        options.addresses[..survivors.len()].rotate_left(number as usize % survivors.len());
        Batch { scenario, options }
    };
    (0..count).zip(survivors.iter().cycle()).map(batch).collect()
}

pub fn first_target(options: &run::Options) -> Result<Target> {
    let tls = options.trust.as_ref().map(Trust::build).transpose().map_err(anyhow::Error::msg)?;
    Ok(Target { tls, ..Target::new(options.addresses[0]) })
}

impl Batch {
    /// Each call uses new names, so that the rooms of a failed call have no connected members.
    pub async fn create_dataset(&self) -> Result<Dataset> {
        static DATASETS: AtomicU32 = AtomicU32::new(0);
        // Names are short, because the server writes a row of the name index for each character.
        let prefix = format!("{}-", DATASETS.fetch_add(1, Ordering::Relaxed));
        let name = |account: usize| format!("{prefix}{account}");
        let mut members: Vec<Vec<_>> =
            Population::of(&self.scenario).rooms.iter().map(|room| room.members.iter().map(|n| *n as usize).collect()).collect();
        let owners = choose_owners(&mut members);
        let node = self.options.nodes[0].process().await?;
        let mut users = add_all(&node, (0..self.scenario.people.accounts() as usize).map(name).collect(), false, &|_| {}).await?;
        let signed_in = add_all(&node, owners.iter().copied().map(name).collect(), true, &|_| {}).await?;
        drop(node);
        owners.into_iter().zip(signed_in).for_each(|(owner, user)| users[owner] = user);
        let rooms = create_rooms(first_target(&self.options)?, None, &users, &members, &|_| {}).await?;
        Ok(Dataset { prefix, rooms })
    }

    /// Creates the dataset if there is none. After a failure, the call can be repeated.
    pub async fn connect<'a>(
        &'a self,
        dataset: &mut Option<Dataset>,
        is_active: bool,
        on_event: RunEventSink<'a>,
    ) -> Result<Connected<'a>> {
        let Dataset { prefix, rooms } = match dataset.take() {
            Some(created) => dataset.insert(created),
            None => dataset.insert(self.create_dataset().await?),
        };
        let users = self.options.nodes[0].create_users(prefix, self.scenario.people.accounts(), &|_| {}).await?;
        let mut prepared = Prepared::existing(users, rooms.clone(), &self.options);
        prepared.target_config.together = true;
        prepared.settings.show = Some(is_active);
        prepared.settings.backoff_max = Some(BACKOFF_MAX);
        Connected::new(&self.scenario, &self.options, prepared, run::unix_us(), on_event).await
    }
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
    fn an_owner_creates_every_room_that_they_can() {
        let mut rooms = [vec![1, 2], vec![3, 1], vec![4, 2], vec![2, 3, 4]];
        assert_eq!(choose_owners(&mut rooms), BTreeSet::from([1, 4]));
        assert_eq!(rooms, [vec![1, 2], vec![1, 3], vec![4, 2], vec![4, 3, 2]]);
    }
}
