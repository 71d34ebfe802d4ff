//! Creates a run's users and rooms before the load starts, and builds each worker's job.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use schema::RoomId;

use super::job::{Audience, Job, Protocol, UserSettings, ViewedRoom};
use super::nodes::MonitoredNode;
use super::targets::TargetConfig;
use super::{Options, RunEvent, RunEventSink};
use crate::deployment::Deployment;
use crate::measure::ActionKind;
use crate::plan::Population;
use crate::scenario::Scenario;
use crate::users::{TestUser, create_rooms};

/// Concurrent initial connection attempts across all workers. More would only queue on the nodes until they time out.
const CONNECTING_MAX: u32 = 256;

/// Older tokens are renewed before connecting: they expire after ten minutes, and connecting many users takes several.
const TOKEN_AGE_MAX: Duration = Duration::from_secs(60);

/// Independent nodes that are set up concurrently.
const CONCURRENT_NODES: usize = 4;

#[derive(Clone)]
pub struct Prepared {
    pub accounts: Vec<TestUser>,
    /// The common prefix of the account names.
    prefix: String,
    created_at: Instant,
    pub rooms: Vec<(RoomId, u64)>,
    pub audience: Audience,
    pub target_config: TargetConfig,
    pub settings: UserSettings,
}

/// Each run uses different source addresses, because the sign-up limit per address lasts for hours.
pub(super) fn target_config(options: &Options, is_cluster: bool) -> TargetConfig {
    let is_local = options.addresses.iter().all(|address| address.is_ipv4() && address.ip().is_loopback());
    let sources = (is_local && options.spreads_sources).then(|| rand::random_range(0..10_000_000));
    TargetConfig { nodes: options.addresses.clone(), urls: options.urls.clone(), is_cluster, sources, trust: options.trust.clone() }
}

/// Creates the accounts and rooms that the plan assigns to each independent node. A cluster is set up through its first node.
pub async fn prepare(scenario: &Scenario, options: &Options, deployment: &Deployment, on_event: RunEventSink<'_>) -> Result<Prepared> {
    let population = Population::of(scenario);
    let target_config = target_config(options, deployment.is_cluster);
    let targets = target_config.build()?;
    let sources = target_config.sources;
    let prefix = deployment.id.prefix();
    let mut accounts = vec![None; population.accounts() as usize];
    let mut rooms = vec![(RoomId::default(), 0); population.rooms.len()];
    let signed_up = AtomicU32::new(0);
    let rooms_created = AtomicU32::new(0);
    let created_at = Instant::now();
    let progress =
        |step, count: &AtomicU32, total| on_event(RunEvent::Preparing { step, done: count.fetch_add(1, Ordering::Relaxed) + 1, total });
    let on_sign_up = |_| progress("signing up", &signed_up, population.accounts());
    let on_room_created = |_| progress("creating rooms", &rooms_created, population.rooms.len() as u32);
    let target = |node: u32| targets.all()[node as usize];
    let create_users = async |node: u32| {
        let count = population.accounts_on(node).len() as u32;
        match options.nodes.get(node as usize).filter(|_| options.nodes.iter().all(MonitoredNode::is_managed)) {
            Some(node) => node.create_users(&prefix, count, &on_sign_up).await,
            None => deployment.create_users(target(node), sources, 0..count, &on_sign_up).await,
        }
    };
    let users: Vec<Vec<TestUser>> = stream::iter(0..population.nodes()).map(create_users).buffered(CONCURRENT_NODES).try_collect().await?;
    let create_rooms = async |node: u32| {
        let node_accounts = population.accounts_on(node);
        let index_of = |account: &u32| node_accounts.binary_search(account).unwrap_or_default();
        let numbers: Vec<_> = (0..population.rooms.len()).filter(|number| population.rooms[*number].node == node).collect();
        let members: Vec<Vec<_>> = numbers.iter().map(|number| population.rooms[*number].members.iter().map(index_of).collect()).collect();
        let users = &users[node as usize];
        let has_viewers = scenario.has_action(|kind| kind == ActionKind::View);
        let ids = match deployment.server_api(target(node)) {
            Some(api) => api.create_rooms(deployment.id, 0, users, &members, has_viewers, &on_room_created).await?,
            None => create_rooms(target(node), sources, users, &members, &on_room_created).await?,
        };
        anyhow::Ok(numbers.into_iter().zip(ids))
    };
    let created: Vec<_> = stream::iter(0..population.nodes()).map(create_rooms).buffered(CONCURRENT_NODES).try_collect().await?;
    created.into_iter().flatten().for_each(|(number, room)| rooms[number] = room);
    for (node, users) in (0..).zip(users) {
        population.accounts_on(node).into_iter().zip(users).for_each(|(account, user)| accounts[account as usize] = Some(user));
    }
    let accounts = accounts.into_iter().flatten().collect();
    let mut audience = Audience::default();
    for (number, viewers) in scenario.viewers().enumerate().filter(|(_, viewers)| *viewers > 0) {
        let api = deployment.server_api(target(0)).context("viewers need an API key")?;
        let (room, _) = rooms[number];
        let token = Some(api.open_to_viewers(room).await?);
        rooms[number] = api.with_head(room).await?;
        let protocol = Protocol::Viewers { room, name: deployment.id.name(number as u32), token, participants: None };
        audience.rooms.push(ViewedRoom { number, viewers, protocol });
    }
    let api_key = deployment.api_key.clone().filter(|_| scenario.needs_api_key());
    let settings = UserSettings { prose: scenario.has_action(ActionKind::uses_rest), api_key, ..UserSettings::default() };
    Ok(Prepared { prefix, created_at, audience, target_config, settings, ..Prepared::existing(accounts, rooms, options) })
}

impl Prepared {
    /// Accounts and rooms that already exist on one local node, in the order of the plan. Their posts contain varied words.
    pub fn existing(accounts: Vec<TestUser>, rooms: Vec<(RoomId, u64)>, options: &Options) -> Self {
        let target_config = TargetConfig { sources: Some(0), ..target_config(options, false) };
        Self {
            accounts,
            prefix: String::new(),
            created_at: Instant::now(),
            rooms,
            audience: Audience::default(),
            target_config,
            settings: UserSettings { prose: true, ..UserSettings::default() },
        }
    }

    /// Renews the tokens if preparing a cluster took long. Otherwise many first connections would be rejected.
    pub(crate) async fn renew_old_tokens(&mut self, options: &Options, on_event: RunEventSink<'_>) -> Result<()> {
        let node = options.nodes.first().filter(|node| self.target_config.is_cluster && node.is_managed());
        if let Some(node) = node.filter(|_| self.created_at.elapsed() > TOKEN_AGE_MAX) {
            let total = self.accounts.len() as u32;
            self.accounts = node
                .create_users(&self.prefix, total, &|done| on_event(RunEvent::Preparing { step: "signing in again", done, total }))
                .await?;
        }
        Ok(())
    }

    pub fn viewers(&self) -> u32 {
        self.audience.rooms.iter().map(|room| room.viewers).sum()
    }

    /// Frees the accounts once every worker has its job.
    pub(super) fn release_accounts(&mut self) {
        self.accounts = Vec::new();
    }

    pub fn job(&self, scenario: &Scenario, options: &Options, worker: u32, workers: u32, epoch_us: u64) -> Job {
        let accounts = (0..).zip(&self.accounts).filter(|(number, _)| number % workers == worker);
        Job {
            scenario: scenario.clone(),
            audience: self.audience.clone(),
            worker,
            workers,
            targets: self.target_config.clone(),
            accounts: accounts.map(|(number, account)| (number, account.clone())).collect(),
            rooms: self.rooms.clone(),
            history: options.history.clone(),
            epoch_us,
            connecting_max: options.connecting_max.min(CONNECTING_MAX / workers).max(1),
            reconnecting_max: options.reconnecting_max,
            converge_us: options.converge.as_micros() as u64,
            settings: self.settings.clone(),
        }
    }
}
