//! Measures the memory that a passive room costs its owner. Users create rooms and disconnect, and all rooms passivate. A one-node cluster
//! on a store process excludes the store's own memory. Allocated memory is sampled with a baseline number of rooms, with more, and with
//! some of them active.

use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use hyper::Method;
use schema::RoomId;
use schema::rest::{Committed, PostMessage, Tokens};
use schema::wire::to_json;

use super::Launcher;
use crate::client::Api;
use crate::counting::text::TEXT_BYTES;
use crate::load::idle::{Memory, wait_until_passive};
use crate::load::{Error, Measurement, create_pairs, create_users};
use crate::process::Process;
use crate::users::TestUser;

const USERS: usize = 2_000;
/// Enough rooms to fill the bounded page and membership caches, so that further growth is due to the rooms themselves.
const BASELINE_ROOMS: usize = 100_000;
/// The number of rooms that are activated at the end.
const ACTIVE_ROOMS: usize = 1_000;
const CONCURRENCY: usize = 16;

pub async fn measure(launcher: &Launcher<'_>) -> Result<Vec<Measurement>, Error> {
    let cluster = launcher.start("passive-rooms", 1).await?;
    let nodes = cluster.lock_nodes().await?;
    let node = &nodes[0];
    let total = launcher.options.rooms.max(2 * BASELINE_ROOMS);
    let users = create_users(node, "maker", USERS).await?;
    let first = create_pairs(node, &users, BASELINE_ROOMS).await?;
    let before = passive_memory(node).await?;
    create_pairs(node, &users, total - BASELINE_ROOMS).await?;
    let after = passive_memory(node).await?;
    let (active, active_bytes) = activate_rooms(node, &users, &first[..ACTIVE_ROOMS]).await?;
    let per_room = |of: fn(&Memory) -> u64| of(&after).saturating_sub(of(&before)) as f64 / (total - BASELINE_ROOMS) as f64;
    let detail = format!(
        "allocated: {} KiB with {BASELINE_ROOMS} rooms, {} KiB with {total} (all inactive, members offline), {} KiB with {active} of them \
         active; private memory {:.0} bytes per room",
        before.allocated_bytes / 1024,
        after.allocated_bytes / 1024,
        active_bytes / 1024,
        per_room(|memory| memory.private_bytes)
    );
    Ok(vec![Measurement::new("a sleeping room at its owner", per_room(|memory| memory.allocated_bytes), "bytes", detail)])
}

/// Posts once in each room. Returns the number of active rooms and the allocated bytes.
async fn activate_rooms(node: &Process, users: &[TestUser], rooms: &[RoomId]) -> Result<(u64, u64), Error> {
    let anonymous = Api::anonymous(node.target());
    // Some of the original access tokens have expired by now.
    let refreshed = stream::iter(&users[..rooms.len()])
        .map(|user| anonymous.refresh(user.tokens.refresh.as_deref().unwrap_or_default()))
        .buffered(CONCURRENCY);
    let tokens: Vec<Tokens> = refreshed.try_collect().await?;
    let text = "x".repeat(TEXT_BYTES);
    let body = to_json(&PostMessage { text, reply: None, after: None, attachments: Vec::new(), thread: None, custom: None });
    let post = |(tokens, room): (&Tokens, &RoomId)| {
        let api = Api::signed_in(node.target(), &tokens.access);
        let path = format!("/v1/rooms/{room}/messages");
        let body = body.clone();
        async move { api.call::<Committed>(Method::POST, &path, Some(body)).await }
    };
    let posted = stream::iter(tokens.iter().zip(rooms)).map(post).buffer_unordered(CONCURRENCY);
    posted.try_for_each(async |_| Ok(())).await?;
    let active = node.metric("hubbub_actors_rooms_awake").await?;
    Ok((active as u64, node.metric("hubbub_memory_allocated_bytes").await? as u64))
}

/// Returns the memory once all actors are passive and the node has had time to release theirs.
async fn passive_memory(node: &Process) -> Result<Memory, Error> {
    wait_until_passive(node, None).await?;
    tokio::time::sleep(Duration::from_secs(8)).await;
    Ok(Memory { private_bytes: node.private_bytes()?, allocated_bytes: node.metric("hubbub_memory_allocated_bytes").await? as u64 })
}
