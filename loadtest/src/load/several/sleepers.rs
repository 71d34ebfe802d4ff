//! What a room that sleeps costs its owner: rooms that nobody is connected to, made by people who leave, until none of them is awake. A group of
//! one on a store process, so that the store's own memory is not in it; what the node has allocated with so many rooms, with more, and when some
//! of them are in use.

use std::time::{Duration, Instant};

use anyhow::ensure;
use futures_util::{StreamExt, TryStreamExt, stream};
use hyper::Method;
use schema::RoomId;
use schema::rest::{Landed, PostMessage, Tokens};
use schema::wire::to_json;

use super::{Host, held};
use crate::client::Api;
use crate::load::{Error, Figure, TEXT, enrol, idle, make_groups};
use crate::people::Person;
use crate::process::Process;

const PEOPLE: usize = 2_000;
/// As many fill whatever has a bound, pages and who is in what: what more rooms take is theirs.
const FEW: usize = 100_000;
const ASLEEP_MAX: Duration = Duration::from_secs(90);
/// Rooms in use at the end, and people who post at a time.
const USED: usize = 1_000;
const AT_ONCE: usize = 16;

pub async fn measure(host: &Host<'_>) -> Result<Vec<Figure>, Error> {
    let own = idle::keys();
    let is_own = |(section, key, _): &&crate::process::Key<'_>| !own.iter().any(|(of, other, _)| (of, other) == (section, key));
    let keys: Vec<_> = host.keys.iter().filter(is_own).chain(&own).cloned().collect();
    let host = Host { keys: &keys, ..*host };
    let group = host.start("sleeping-rooms", &[100], 0, host.all_processors()).await?;
    let nodes = held(&group).await?;
    let (node, many) = (&nodes[0], host.options.rooms.max(2 * FEW));
    let people = enrol(node, "maker", PEOPLE).await?;
    let rooms = |count: usize| (0..count).map(|n| vec![n % PEOPLE, (n + 1) % PEOPLE]).collect();
    let first = make_groups(node.target(), &people, rooms(FEW)).await?;
    let before = asleep(node).await?;
    make_groups(node.target(), &people, rooms(many - FEW)).await?;
    let after = asleep(node).await?;
    let (awake, used) = in_use(node, &people, &first[..USED]).await?;
    let each = |of: fn(&(u64, u64)) -> u64| of(&after).saturating_sub(of(&before)) as f64 / (many - FEW) as f64;
    let detail = format!(
        "allocated: {} KiB with {FEW} rooms, {} KiB with {many} (all inactive, members offline), {} KiB with {awake} of them \
         active; private memory {:.0} bytes per room",
        before.1 / 1024,
        after.1 / 1024,
        used / 1024,
        each(|memory| memory.0)
    );
    Ok(vec![Figure::new("a sleeping room at its owner", each(|memory| memory.1), "bytes", detail)])
}

/// In each of these somebody has just posted. How many rooms are awake then, and what is allocated.
async fn in_use(node: &Process, people: &[Person], rooms: &[RoomId]) -> Result<(u64, u64), Error> {
    let nobody = Api::nobody(node.target());
    // Of the first access tokens some have ended by now.
    let back = stream::iter(&people[..rooms.len()])
        .map(|person| nobody.refresh(person.tokens.refresh.as_deref().unwrap_or_default()))
        .buffered(AT_ONCE);
    let tokens: Vec<Tokens> = back.try_collect().await?;
    let body = to_json(&PostMessage { text: TEXT.into(), reply: None, after: None, attachments: Vec::new(), thread: None, custom: None });
    let post = |(tokens, room): (&Tokens, &RoomId)| {
        let (api, path, body) = (Api::signed_in(node.target(), &tokens.access), format!("/v1/rooms/{room}/messages"), body.clone());
        async move { api.call::<Landed>(Method::POST, &path, Some(body)).await }
    };
    let posted = stream::iter(tokens.iter().zip(rooms)).map(post).buffer_unordered(AT_ONCE);
    posted.try_for_each(async |_| Ok(())).await?;
    let awake = node.metric("hubbub_actors_rooms_awake").await?;
    Ok((awake as u64, node.metric("hubbub_memory_allocated_bytes").await? as u64))
}

/// Private and allocated bytes, when nothing is awake and the node had time to give back what it had for that.
async fn asleep(node: &Process) -> Result<(u64, u64), Error> {
    let begun = Instant::now();
    loop {
        let awake = node.metric("hubbub_actors_sessions_awake").await? + node.metric("hubbub_actors_rooms_awake").await?;
        if awake == 0.0 {
            break;
        }
        ensure!(begun.elapsed() < ASLEEP_MAX, "{awake} rooms and sessions are still active after {} s", ASLEEP_MAX.as_secs());
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    tokio::time::sleep(Duration::from_secs(8)).await;
    Ok((node.private_bytes()?, node.metric("hubbub_memory_allocated_bytes").await? as u64))
}
