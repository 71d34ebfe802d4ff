//! Measures the node's CPU time per delivery: 1,000 connections in rooms of 100, with a fixed number of 128 B posts in flight per room. A
//! post completes when every member has received it. The node and the harness have one CPU each.

use std::time::{Duration, Instant};

use super::{Error, Measurement, create_groups, create_users};
use crate::client::Target;
use crate::counting::Clients;
use crate::peers::{MEMBERS, ROOMS};
use crate::process::Process;

pub const IN_FLIGHT: [usize; 3] = [1, 4, 16];

pub async fn measure(node: &Process, seconds: u64) -> Result<Vec<Measurement>, Error> {
    let mut clients = connect(node, "member", (ROOMS, MEMBERS), |_| node.target()).await?;
    let mut results = Vec::new();
    for in_flight in IN_FLIGHT {
        let cpu = node.cpu_us()?;
        let started = Instant::now();
        let deliveries = clients.closed_loop(in_flight, Duration::from_secs(seconds))?.live;
        let seconds = started.elapsed().as_secs_f64();
        let cpu = (node.cpu_us()? - cpu) as f64;
        let per_second = deliveries as f64 / seconds;
        let detail =
            format!("{deliveries} deliveries in {seconds:.1} s ({per_second:.0}/s), node at {:.0} % of one core", cpu / seconds / 10_000.0);
        results.push(Measurement::new(format!("delivery, {in_flight} under way a room"), cpu / deliveries as f64, "CPU µs", detail));
    }
    Ok(results)
}

/// Creates rooms of equal size through `creator`, and connects their members, who are numbered room by room.
pub async fn connect(
    creator: &Process,
    prefix: &str,
    (rooms, members): (usize, usize),
    node_of: impl Fn(usize) -> Target,
) -> Result<Clients, Error> {
    let users = create_users(creator, prefix, rooms * members).await?;
    let all: Vec<_> = (0..rooms).map(|room| (room * members..(room + 1) * members).collect()).collect();
    Clients::of_users(&create_groups(creator, &users, &all).await?, &users, node_of)
}
