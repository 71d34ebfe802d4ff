//! The people and rooms of a run, put on its nodes before its clock begins, and each worker's part of them.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::Result;
use futures_util::stream::{self, StreamExt, TryStreamExt};
use schema::RoomId;

use super::job::Job;
use super::nodes::Watched;
use super::places::Places;
use super::{News, Options, Tell};
use crate::people::{Person, make_rooms, sign_up};
use crate::plan::Crowd;
use crate::scenario::Scenario;

/// Connections that all workers together make at a time before the run: more only wait for each other on the nodes, until they are too late.
const CONNECTING_MAX: u32 = 256;

/// Access tokens are good for ten minutes, and many people take some of them to connect: they are renewed after so long.
const SIGNED_UP_MAX: Duration = Duration::from_secs(60);

/// Independent nodes that are set up concurrently.
const NODES_AT_A_TIME: usize = 4;

pub struct Prepared {
    accounts: Vec<Person>,
    /// Their names begin with it; they were signed up from then on.
    prefix: String,
    since: Instant,
    pub rooms: Vec<(RoomId, u64)>,
    pub places: Places,
    prose: bool,
}

/// Nodes that share nothing have the accounts and rooms that the plan gives each; a group is asked by its first.
pub async fn prepare(scenario: &Scenario, options: &Options, tell: Tell<'_>) -> Result<Prepared> {
    let crowd = Crowd::of(scenario);
    // Runs one after the other come from other addresses: sign-ups are bounded by address for hours.
    let is_here = options.addresses.iter().all(|address| address.ip().is_loopback());
    let sources = is_here.then(|| rand::random_range(0..10_000_000));
    let places = Places { nodes: options.addresses.clone(), together: options.group.is_some(), sources, trust: options.trust.clone() };
    let open = places.open()?;
    let prefix = format!("load-{:08x}-", rand::random::<u32>());
    let mut accounts = vec![None; crowd.accounts() as usize];
    let mut rooms = vec![(RoomId::default(), 0); crowd.rooms.len()];
    let (signed_up, made, since) = (AtomicU32::new(0), AtomicU32::new(0), Instant::now());
    let progress = |what, count: &AtomicU32, all| tell(News::Preparing { what, done: count.fetch_add(1, Ordering::Relaxed) + 1, all });
    let signing_up = |_| progress("signing up", &signed_up, crowd.accounts());
    let making = |_| progress("creating rooms", &made, crowd.rooms.len() as u32);
    let target = |node: u32| open.node(options.addresses[node as usize]);
    let create_users = async |node: u32| {
        let count = crowd.accounts_on(node).len() as u32;
        match options.nodes.get(node as usize).filter(|_| options.nodes.iter().all(Watched::is_breakable)) {
            Some(node) => node.enrol(&prefix, count, &signing_up).await,
            None => sign_up(target(node), sources, &prefix, count, &signing_up).await,
        }
    };
    let people: Vec<Vec<Person>> = stream::iter(0..crowd.nodes()).map(create_users).buffered(NODES_AT_A_TIME).try_collect().await?;
    let create_rooms = async |node: u32| {
        let here = crowd.accounts_on(node);
        let place = |account: &u32| here.binary_search(account).unwrap_or_default();
        let numbers: Vec<_> = (0..crowd.rooms.len()).filter(|number| crowd.rooms[*number].node == node).collect();
        let members: Vec<Vec<_>> = numbers.iter().map(|number| crowd.rooms[*number].members.iter().map(place).collect()).collect();
        let ids = make_rooms(target(node), sources, &people[node as usize], &members, &making).await?;
        anyhow::Ok(numbers.into_iter().zip(ids))
    };
    let created: Vec<_> = stream::iter(0..crowd.nodes()).map(create_rooms).buffered(NODES_AT_A_TIME).try_collect().await?;
    created.into_iter().flatten().for_each(|(number, room)| rooms[number] = room);
    for (node, people) in (0..).zip(people) {
        crowd.accounts_on(node).into_iter().zip(people).for_each(|(account, person)| accounts[account as usize] = Some(person));
    }
    Ok(Prepared { accounts: accounts.into_iter().flatten().collect(), prefix, since, rooms, places, prose: false })
}

impl Prepared {
    /// Accounts and rooms that already exist on one local node, in the order of the plan. Their posts contain varied words.
    pub fn existing(accounts: Vec<Person>, rooms: Vec<(RoomId, u64)>, options: &Options) -> Self {
        let places = Places { nodes: options.addresses.clone(), together: false, sources: Some(0), trust: options.trust.clone() };
        Self { accounts, prefix: String::new(), since: Instant::now(), rooms, places, prose: true }
    }

    /// People of a group that it took long to prepare have new tokens, or half of them would be turned away at first.
    pub async fn sign_in_again(&mut self, options: &Options, tell: Tell<'_>) -> Result<()> {
        let node = options.nodes.first().filter(|node| self.places.together && node.is_breakable());
        if let Some(node) = node.filter(|_| self.since.elapsed() > SIGNED_UP_MAX) {
            let all = self.accounts.len() as u32;
            self.accounts = node.enrol(&self.prefix, all, &|done| tell(News::Preparing { what: "signing in again", done, all })).await?;
        }
        Ok(())
    }

    /// What the worker of this number is to do.
    pub fn job(&self, scenario: &Scenario, options: &Options, worker: u32, workers: u32, epoch_us: u64) -> Job {
        let accounts = (0..).zip(&self.accounts).filter(|(number, _)| number % workers == worker);
        Job {
            scenario: scenario.clone(),
            worker,
            workers,
            places: self.places.clone(),
            accounts: accounts.map(|(number, account)| (number, account.clone())).collect(),
            rooms: self.rooms.clone(),
            history: options.history.clone(),
            epoch_us,
            connecting_max: options.connecting_max.min(CONNECTING_MAX / workers).max(1),
            reconnecting_max: options.reconnecting_max,
            converge_us: options.converge.as_micros() as u64,
            prose: self.prose,
        }
    }
}
