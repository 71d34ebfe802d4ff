//! The audience's room on Hubbub: its set-up for each kind of audience, and what the benchmark reads from the nodes or does to them.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hyper::Method;
use schema::RoomId;
use schema::client::RoomCommand;
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::info::{Info, State};
use super::load::{Load, scenario};
use super::report::Usage;
use super::{Broadcaster, Options};
use crate::client::{Client, Settings, Start, Target};
use crate::cluster::LocalCluster;
use crate::history::{Clock, Recorder};
use crate::modes::session::Session;
use crate::peers::usage::process_resident_bytes;
use crate::run::{self, MonitoredNode, Participants, Protocol, RunClock};
use crate::users::TestUser;

const SETUP_TIMEOUT: Duration = Duration::from_secs(90);
/// The rate of each of the private chat's two users.
const PRIVATE_POSTS_PER_SECOND: f64 = 25.0;

pub struct Room<'a> {
    /// Empty unless the harness started them.
    nodes: &'a [MonitoredNode],
    cluster: Option<&'a LocalCluster>,
    options: &'a Options,
    /// The index of the node that owns the room at the start.
    owner: usize,
    /// The events that each node had committed before the room was opened.
    committed: Vec<f64>,
    /// What the owner had used when it was killed.
    killed: Option<Usage>,
    info: Info,
}

impl<'a> Room<'a> {
    /// Also returns the load of the publisher and the audience, and with `likes` that of the private chat.
    pub async fn create(session: &'a Session, options: &'a Options) -> Result<(Self, Load, Option<Load>)> {
        let Session { targets, deployment, .. } = session;
        let nodes = if targets.running.is_empty() { &targets.nodes[..] } else { &[] };
        let cluster = targets.options.local_cluster.as_deref();
        timeout(SETUP_TIMEOUT, wait_until_balanced(cluster)).await.context("the cluster did not balance its slots")??;
        let mut prepared = run::prepare(&session.scenario, &targets.options, deployment, &|_| {}).await?;
        let target = prepared.target_config.build()?.node(targets.options.addresses[0]);
        let api = deployment.server_api(target).context("the audience needs an API key")?;
        let (room, _) = prepared.rooms[0];
        let name = deployment.id.name(0);

        let committed = committed_events(nodes).await?;
        if options.likes || !nodes.is_empty() {
            let mut access = json!({ "viewers": "anyone", "post": true, "react": true });
            if options.likes {
                access["budget"] = json!({ "messages_per_second": 20, "bytes_per_second": 10_000 });
            }
            api.call(Method::PUT, &format!("rooms/{room}/access"), Some(access)).await.context("cannot open the room")?;
            prepared.audience.rooms[0].protocol = Protocol::Viewers { room, name: name.clone(), token: None, participants: None };
        }
        let owner = busiest_since(nodes, &committed).await?;
        // The first users connect to the first nodes, so they survive the owner's kill.
        prepared.target_config.nodes.rotate_left(owner + 1);

        let mut users = match (options.accounts(), nodes.first()) {
            (0, _) => Vec::new(),
            (count, Some(node)) => node.create_users("viewer", count, &|_| {}).await?,
            (count, None) => deployment.create_users(target, None, 1..count + 1, &|_| {}).await?,
        };
        let pair = users.split_off(users.len().min(options.viewers as usize));
        let logins = users.iter().map(|user| (user.tokens.access.clone(), user.device)).collect();
        let mut chat = None;
        if options.members {
            api.add_members(room, &users.iter().map(|user| user.tokens.user).collect::<Vec<_>>()).await?;
            prepared.audience.rooms[0].protocol = Protocol::Members { room, logins };
        } else if options.likes {
            let liked =
                timeout(SETUP_TIMEOUT, post_and_pin(&prepared.accounts[0], target, room)).await.context("cannot pin a message")??;
            let participants = Some(Participants { logins, liked, likes: options.viewers.into(), posters: options.posters });
            prepared.audience.rooms[0].protocol = Protocol::Viewers { room, name: name.clone(), token: None, participants };
            let rooms = api.create_rooms(deployment.id, 1, &pair, &[vec![0, 1]], false, &|_| {}).await?;
            let mut private = run::Prepared::existing(pair, rooms, &targets.options);
            private.target_config = prepared.target_config.clone();
            let scenario = scenario(2, PRIVATE_POSTS_PER_SECOND, 0, &[options.duration])?;
            chat = Some(Load::new(scenario, &targets.options, private, options));
        }
        prepared.rooms = vec![api.with_head(room).await?];
        let info = Info::new(options, targets, owner, room, &name).await?;
        let load = Load::new(session.scenario.clone(), &targets.options, prepared, options);
        Ok((Self { nodes, cluster, options, owner, committed, killed: None, info }, load, chat))
    }
}

/// A new cluster serves while it still moves slots to its later nodes. Afterwards a room keeps its owner.
async fn wait_until_balanced(cluster: Option<&LocalCluster>) -> Result<()> {
    while let Some(cluster) = cluster
        && cluster.metric("hubbub_cluster_group_misplaced").await? > 0.0
    {
        sleep(Duration::from_millis(200)).await;
    }
    Ok(())
}

async fn post_and_pin(user: &TestUser, target: Target, room: RoomId) -> Result<u64> {
    let client = Client::start(Settings { start: Start::Head, ..user.settings(target) }, Clock::start(), Recorder::disabled());
    let target = client.post(room, "Like this message").await?.context("a post was acknowledged without a seq")?;
    client.request(room, RoomCommand::Pin { target, on: true }).await?;
    Ok(target)
}

async fn committed_events(nodes: &[MonitoredNode]) -> Result<Vec<f64>> {
    let mut committed = Vec::new();
    for node in nodes {
        committed.push(node.process().await?.metric("hubbub_actors_events_applied_total").await?);
    }
    Ok(committed)
}

/// The index of the node that has committed the most events since `before`, which owns the only busy room.
async fn busiest_since(nodes: &[MonitoredNode], before: &[f64]) -> Result<usize> {
    let now = committed_events(nodes).await?;
    Ok((0..now.len()).max_by_key(|index| (now[*index] - before[*index]) as u64).unwrap_or(0))
}

async fn usage_of(node: &MonitoredNode) -> Result<Usage> {
    let node = node.process().await?;
    let writes = node.metric("hubbub_edge_writes_total").await?;
    Ok(Usage { cpu_us: node.cpu_us()? as f64, memory_bytes: process_resident_bytes(node.pid()) as f64, writes })
}

impl Broadcaster for Room<'_> {
    /// The scenario's user publishes, so this only kills the owner.
    async fn accompany(&mut self, duration: Duration, is_measured: bool, _: RunClock) -> Result<u64> {
        if is_measured && self.options.kill_owner {
            sleep(duration / 2).await;
            // A private chat can be the busier room, and the counts then say nothing about the owner.
            let has_moved = !self.options.likes && busiest_since(self.nodes, &self.committed).await? != self.owner;
            ensure!(!has_moved, "the room moved to another node before the kill");
            self.killed = Some(usage_of(&self.nodes[self.owner]).await?);
            self.nodes[self.owner].process().await?.kill()?;
            eprintln!("hubbub: killed the room's owner");
            self.info.announce(State::Killed).await?;
        }
        Ok(0)
    }

    async fn usage(&self) -> Result<Usage> {
        let mut sum = if self.nodes.is_empty() { Usage::UNKNOWN } else { Usage::default() };
        // The embedded store is part of its node.
        if let Some(cluster) = self.cluster {
            sum.cpu_us += cluster.store_cpu_us().await? as f64;
        }
        for (index, node) in self.nodes.iter().enumerate() {
            sum += match self.killed.filter(|_| index == self.owner) {
                Some(usage) => usage,
                None => usage_of(node).await?,
            };
        }
        Ok(sum)
    }

    async fn announce(&mut self, state: State) -> Result<()> {
        self.info.announce(state).await
    }
}
