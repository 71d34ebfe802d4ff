//! Measures the node's memory per idle, signed-in user, including the session, resume state and rooms of 100.
//!
//! The first result is the growth of private memory divided by the number of users. It excludes kernel socket buffers, but includes program
//! pages that are read for the first time and memory that the allocator retains. The second result is allocated bytes, which also holds for
//! few users and for unoptimised builds.
//!
//! Each sample waits until all sessions and rooms are passive and memory has stopped falling. The store's cache has a fixed size, set so
//! low that creating the users and rooms fills it. Any other memory that the store retains for reads is included.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::ensure;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{Error, Measurement, create_groups, create_users, progress};
use crate::counting::Clients;
use crate::process::{Key, Process};

const ROOM_MEMBERS: usize = 100;
/// Connections that are opened first, so that one-time allocations are not counted.
const WARM_UP_CONNECTIONS: usize = 200;
/// Sessions passivate after 10 s and are checked every 5 s. A much longer wait means that the node does not release them.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);

pub fn keys() -> Vec<Key<'static>> {
    // No user posts, so short idle timeouts only shorten the wait for room creators and disconnected users.
    let short = || "2000".to_owned();
    vec![
        ("store", "cache_bytes", (2 << 20).to_string()),
        ("rooms", "room_idle_ms", short()),
        ("rooms", "session_idle_ms", short()),
        ("rooms", "offline_after_ms", short()),
    ]
}

/// Each user is in `rooms_each` rooms of 100.
pub async fn measure(node: &Process, connections: usize, rooms_each: usize, files_max: u64) -> Result<Vec<Measurement>, Error> {
    ensure!((connections as u64) + 200 < files_max, "{connections} connections need more open files than {files_max}: raise `ulimit -n`");
    let users = create_users(node, "idler", connections).await?;
    let rooms = create_groups(node, &users, &assign_rooms(users.len(), rooms_each)).await?;
    drop(Clients::of_users(&rooms, &users[..WARM_UP_CONNECTIONS.min(users.len())], |_| node.target())?);
    let before = settled_memory(node, 0).await?;
    let mut clients = Clients::of_users(&rooms, &users, |_| node.target())?;
    let after = settled_memory(node, users.len()).await?;
    ensure!(clients.finish()?.live == 0, "the connections did not stay idle");
    drop(clients);
    let disconnected = settled_memory(node, 0).await?;
    let s = if rooms_each == 1 { "" } else { "s" };
    let measurement = |what: &str, of: fn(&Memory) -> u64| {
        let each = |memory: &Memory| of(memory).saturating_sub(of(&before)) as f64 / connections as f64;
        let detail = format!(
            "{} KiB before, {} KiB with {connections} users, one connection each; {:.0} bytes each retained after disconnect",
            of(&before) / 1024,
            of(&after) / 1024,
            each(&disconnected),
        );
        Measurement::new(format!("idle user in {rooms_each} room{s} of {ROOM_MEMBERS}, {what}"), each(&after), "bytes", detail)
    };
    Ok(vec![measurement("private", |memory| memory.private_bytes), measurement("allocated", |memory| memory.allocated_bytes)])
}

pub struct Memory {
    pub private_bytes: u64,
    pub allocated_bytes: u64,
}

/// Puts every user in `each` rooms, with different members in each.
fn assign_rooms(users: usize, each: usize) -> Vec<Vec<usize>> {
    let mut rooms = Vec::new();
    for layer in 0..each {
        let mut order: Vec<usize> = (0..users).collect();
        order.sort_by_cached_key(|n| xxh3_64_with_seed(&n.to_le_bytes(), layer as u64));
        rooms.extend(order.chunks(ROOM_MEMBERS).map(<[usize]>::to_vec));
    }
    rooms
}

/// Waits until no session or room is active and, if `connections` is given, until the node has that many.
pub(crate) async fn wait_until_passive(node: &Process, connections: Option<usize>) -> Result<(), Error> {
    let bar = progress("waiting for actors to unload", IDLE_TIMEOUT.as_secs() as usize);
    let started = Instant::now();
    loop {
        let mut active = BTreeMap::new();
        for name in ["hubbub_actors_sessions_awake", "hubbub_actors_rooms_awake"] {
            active.insert(name, node.metric(name).await?);
        }
        if let Some(connections) = connections {
            active.insert("hubbub_edge_connections", node.metric("hubbub_edge_connections").await? - connections as f64);
        }
        if active.values().all(|count| *count == 0.0) {
            return Ok(());
        }
        ensure!(started.elapsed() < IDLE_TIMEOUT, "the node did not become idle within {} s: {active:?}", IDLE_TIMEOUT.as_secs());
        bar.set_position(started.elapsed().as_secs());
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

/// Returns the node's memory once it has `connections` connections, no actor is active, and memory has not fallen for five seconds.
async fn settled_memory(node: &Process, connections: usize) -> Result<Memory, Error> {
    let started = Instant::now();
    wait_until_passive(node, Some(connections)).await?;
    let mut since = Instant::now();
    let mut lowest = Memory { private_bytes: u64::MAX, allocated_bytes: 0 };
    while since.elapsed() < Duration::from_secs(5) && started.elapsed() < 2 * IDLE_TIMEOUT {
        let private_bytes = node.private_bytes()?;
        // A fall of less than 1/4096 is noise.
        if private_bytes < lowest.private_bytes - lowest.private_bytes / 4096 {
            (lowest.private_bytes, since) = (private_bytes, Instant::now());
        }
        // Use the last sample. The node updates this metric once a second, so the first may be stale.
        lowest.allocated_bytes = node.metric("hubbub_memory_allocated_bytes").await? as u64;
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    Ok(lowest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_user_is_in_the_requested_number_of_rooms() {
        let mut memberships = vec![0; 1000];
        for room in assign_rooms(1000, 20) {
            assert_eq!(room.len(), ROOM_MEMBERS);
            room.iter().for_each(|n| memberships[*n] += 1);
        }
        assert!(memberships.iter().all(|count| *count == 20));
    }
}
