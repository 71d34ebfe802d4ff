//! Pure. Derives each virtual user's account, node, persona and rooms from the scenario's seed.

use std::collections::{HashSet, VecDeque};

use super::random::{Random, Weights};
use crate::scenario::{Members, Scenario};

#[derive(Clone, Debug, Default)]
pub struct Population {
    /// Each user's persona, as an index into the personas sorted by name.
    pub personas: Vec<u16>,
    pub rooms: Vec<Room>,
    /// Each account's rooms, in ascending order.
    pub rooms_of: Vec<Vec<u32>>,
    nodes: u32,
    accounts: u32,
    /// `rooms_of` has an entry for one account in this many; 1 except in `for_worker`.
    stride: u32,
}

#[derive(Clone, Debug)]
pub struct Room {
    /// Account numbers. The first account creates the room.
    pub members: Vec<u32>,
    /// The node that hosts the room and all its members.
    pub node: u32,
    /// The relative probability that a member chooses this room.
    pub weight: f64,
}

impl Population {
    pub fn of(scenario: &Scenario) -> Self {
        Self::for_worker(scenario, 0, 1)
    }

    /// Like `of`, but `rooms_of` must only be asked about this worker's users. The lists of a million accounts take 56 MB,
    /// which is too much to repeat in each of 60 workers.
    pub(crate) fn for_worker(scenario: &Scenario, worker: u32, workers: u32) -> Self {
        let accounts = scenario.population.accounts();
        let nodes = scenario.population.nodes();
        let personas = assign_personas(scenario);
        let mut rooms = Vec::new();
        for (index, room_spec) in scenario.rooms.iter().enumerate() {
            let quotas = quotas(scenario, &room_spec.members);
            // Every node draws the same numbers, so its rooms do not depend on how many other nodes there are.
            let new_draw = || (vec![VecDeque::new(); quotas.len()], Random::of(scenario.seed, 1_000 + index as u64));
            let mut draws: Vec<_> = (0..nodes).map(|_| new_draw()).collect();
            for rank in 1..=room_spec.count {
                let node = (rank - 1) % nodes;
                let (queues, random) = &mut draws[node as usize];
                let mut members = Vec::with_capacity(room_spec.members.total() as usize);
                for ((persona, count), queue) in quotas.iter().zip(queues) {
                    let is_eligible = |account: &u32| persona.is_none_or(|persona| personas[*account as usize] == persona);
                    let eligible = (node..accounts).step_by(nodes as usize).filter(is_eligible);
                    members.extend(pick_members(queue, *count, eligible, random));
                }
                rooms.push(Room { members, node, weight: room_spec.weight / f64::from(rank.div_ceil(nodes)).powf(room_spec.zipf) });
            }
        }
        let mut rooms_of = vec![Vec::new(); accounts.div_ceil(workers) as usize];
        for (number, room) in rooms.iter().enumerate() {
            let own_members = room.members.iter().filter(|account| *account % workers == worker);
            own_members.for_each(|account| rooms_of[(account / workers) as usize].push(number as u32));
        }
        Self { personas, rooms, rooms_of, nodes, accounts, stride: workers }
    }

    pub fn accounts(&self) -> u32 {
        self.accounts
    }
    /// The number of independent nodes.
    pub fn nodes(&self) -> u32 {
        self.nodes.max(1)
    }
    pub fn account(&self, user: u32) -> u32 {
        user % self.accounts()
    }
    /// The node that hosts an account and all its users.
    pub fn node(&self, account: u32) -> u32 {
        account % self.nodes.max(1)
    }
    /// The accounts of a node, in ascending order.
    pub(crate) fn accounts_on(&self, node: u32) -> Vec<u32> {
        (node..self.accounts).step_by(self.nodes() as usize).collect()
    }
    pub fn rooms_of(&self, user: u32) -> &[u32] {
        &self.rooms_of[(self.account(user) / self.stride) as usize]
    }
    /// Chooses among a user's rooms by their weights, and returns an index into `rooms_of`.
    pub(super) fn choose_room(&self, user: u32, random: &mut Random) -> Option<usize> {
        Weights::of(self.rooms_of(user).iter().map(|room| self.rooms[*room as usize].weight)).choose(random)
    }
    /// All users of an account run on the same worker.
    pub fn worker(&self, user: u32, workers: u32) -> u32 {
        self.account(user) % workers
    }
}

/// Returns how many members a room takes from each persona, where `None` stands for any persona.
fn quotas(scenario: &Scenario, members: &Members) -> Vec<(Option<u16>, u32)> {
    match members {
        Members::Any(count) => vec![(None, *count)],
        Members::ByPersona(counts) => {
            let names = (0..).zip(scenario.persona.keys());
            names.filter_map(|(persona, name)| Some((Some(persona), *counts.get(name)?))).collect()
        }
    }
}

/// Picks `count` distinct accounts. Every account is picked once before any is picked again.
fn pick_members(queue: &mut VecDeque<u32>, count: u32, accounts: impl Iterator<Item = u32> + Clone, random: &mut Random) -> Vec<u32> {
    let mut members = Vec::with_capacity(count as usize);
    let mut picked = HashSet::with_capacity(count as usize);
    let mut skipped = Vec::new();
    while members.len() < count as usize {
        let Some(account) = queue.pop_front() else {
            let mut all: Vec<_> = accounts.clone().collect();
            random.shuffle(&mut all);
            queue.extend(all);
            continue;
        };
        if picked.insert(account) {
            members.push(account);
        } else {
            skipped.push(account);
        }
    }
    skipped.into_iter().rev().for_each(|account| queue.push_front(account));
    members
}

/// Returns each user's persona. Rooms hold accounts, so if they name personas, all users of an account have the same one, and every node
/// has all personas in proportion.
fn assign_personas(scenario: &Scenario) -> Vec<u16> {
    let users = scenario.population.users;
    if !scenario.has_rooms_by_persona() {
        return shuffled_personas(scenario, users);
    }
    let accounts = scenario.population.accounts();
    let nodes = scenario.population.nodes();
    let on_node: Vec<_> = (0..nodes).map(|node| shuffled_personas(scenario, accounts.saturating_sub(node).div_ceil(nodes))).collect();
    let of_account = |account: u32| on_node[(account % nodes) as usize][(account / nodes) as usize];
    (0..users).map(|user| of_account(user % accounts)).collect()
}

/// Returns `total` personas in exact proportion to their shares, in random order.
fn shuffled_personas(scenario: &Scenario, total: u32) -> Vec<u16> {
    let counts = (0..).zip(scenario.persona_counts(total));
    let mut personas: Vec<u16> = counts.flat_map(|(persona, count)| std::iter::repeat_n(persona, count as usize)).collect();
    Random::of(scenario.seed, 999).shuffle(&mut personas);
    personas
}
