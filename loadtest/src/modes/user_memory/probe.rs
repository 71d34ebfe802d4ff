//! The probe of `user-memory --failover`: rooms on every node, which each get one post as soon as a node has been killed.
//!
//! All posts are in flight at once. If they waited for each other, the measured time would grow with the number of nodes.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use futures_util::future::try_join_all;
use futures_util::stream::{FuturesUnordered, StreamExt};
use schema::RoomId;
use tokio::time::Instant;

use super::batches::first_target;
use super::hold;
use crate::client::{Client, Target};
use crate::history::{Clock, Recorder};
use crate::run::{self, MonitoredNode};

/// Enough that the killed node almost certainly owns some.
const ROOMS_PER_NODE: usize = 8;
/// The default of `limits.requests_in_flight_max`.
const ROOMS_PER_CONNECTION: usize = 16;
/// How many sets of rooms are created, at most, until the victim owns a room.
const ATTEMPTS: u32 = 3;

pub(crate) struct Probe {
    connections: Vec<Connection>,
    /// How many of the rooms the victim owned when they were created.
    victim_rooms: usize,
}

struct Connection {
    client: Client,
    rooms: Vec<RoomId>,
}

impl Probe {
    /// Nothing else may use the cluster meanwhile, because the victim's rooms are counted by its metric.
    pub async fn create(cluster: &run::Options, victim: &MonitoredNode, survivors: &[MonitoredNode]) -> Result<Self> {
        let first = first_target(cluster)?;
        let count = (cluster.nodes.len() * ROOMS_PER_NODE).div_ceil(ROOMS_PER_CONNECTION);
        let rooms_before = active_rooms(victim).await?;
        let mut connections = Vec::new();
        for attempt in 0..ATTEMPTS {
            let users = survivors[0].create_users(&format!("probe{attempt}x"), count as u32, &|_| {}).await?;
            let addresses = cluster.addresses[..survivors.len()].iter().cycle();
            let settings = users.iter().zip(addresses).map(|(user, node)| user.settings(Target { node: *node, ..first }));
            let clients = settings.map(|settings| Client::start(settings, Clock::start(), Recorder::disabled()));
            connections.extend(try_join_all(clients.map(Connection::create_rooms)).await?);
            let victim_rooms = active_rooms(victim).await?.saturating_sub(rooms_before);
            if victim_rooms > 0 {
                return Ok(Self { connections, victim_rooms });
            }
        }
        bail!("the node that is to be killed owns none of the probe's rooms")
    }

    /// Posts to every room, and appends the time from `since` to each acknowledgement. `times` stays valid if this is cancelled.
    pub async fn post(&self, since: Instant, times: &mut Vec<Duration>) -> Result<()> {
        let mut posts = FuturesUnordered::new();
        for Connection { client, rooms } in &self.connections {
            posts.extend(rooms.iter().map(|room| client.post(*room, "probe")));
        }
        while let Some(posted) = posts.next().await {
            posted?;
            times.push(since.elapsed());
        }
        Ok(())
    }

    pub fn describe(&self, times: &[Duration]) -> String {
        describe(times, self.connections.len() * ROOMS_PER_CONNECTION, self.victim_rooms)
    }
}

impl Connection {
    async fn create_rooms(client: Client) -> Result<Self> {
        let rooms = try_join_all((0..ROOMS_PER_CONNECTION).map(|_| client.create_group("probe", Vec::new()))).await?;
        Ok(Self { client, rooms })
    }
}

async fn active_rooms(node: &MonitoredNode) -> Result<usize> {
    let rooms =
        hold::metric(node, "hubbub_actors_rooms_awake").await.context("cannot read the metrics of the node that is to be killed")?;
    Ok(rooms as usize)
}

/// `times` is in ascending order. Most rooms keep their node, so only the median of the slowest ones shows how long detection took.
fn describe(times: &[Duration], rooms: usize, victim_rooms: usize) -> String {
    let median_s = |times: &[Duration]| times.get(times.len().saturating_sub(1) / 2).map(Duration::as_secs_f64);
    let mut text = format!("{} of {rooms} rooms acknowledged a post", times.len());
    if times.len() == rooms
        && let Some(all_s) = median_s(times)
        && let Some(slowest_s) = median_s(&times[rooms.saturating_sub(victim_rooms)..])
    {
        text += &format!("; median {all_s:.2} s, and {slowest_s:.2} s for the slowest {victim_rooms}, as many as the killed node owned");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_medians_tell_detection_from_a_straggler() {
        let times = [10, 10, 20, 20, 30, 30, 400, 450, 6_000].map(Duration::from_millis);
        let medians = "median 0.03 s, and 0.45 s for the slowest 3, as many as the killed node owned";
        assert_eq!(describe(&times, 9, 3), format!("9 of 9 rooms acknowledged a post; {medians}"));
        assert_eq!(describe(&times[..6], 9, 3), "6 of 9 rooms acknowledged a post");
    }
}
