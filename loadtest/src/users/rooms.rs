//! Creates group rooms. Each owner connects once and creates all of their rooms.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context, Result, bail};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use schema::client::RoomCommand;
use schema::{RoomId, UserId};

use super::{OnProgress, SETUP_TIMEOUT, TestUser, source};
use crate::client::{Client, Error, Outcome, Settings, Start, Target};
use crate::history::{Clock, Recorder};

/// Maximum members in the create request. Further members are invited in batches of this size.
const CREATE_MEMBERS_MAX: usize = 200;
const CONCURRENT_OWNERS: usize = 16;

/// Creates a group for each list of indexes into `users`, owned by the list's first user. Returns each room with its head.
pub async fn create_rooms(
    target: Target,
    sources: Option<u32>,
    users: &[TestUser],
    rooms: &[Vec<usize>],
    on_progress: OnProgress<'_>,
) -> Result<Vec<(RoomId, u64)>> {
    let mut by_owner: Vec<Vec<usize>> = vec![Vec::new(); users.len()];
    rooms.iter().enumerate().for_each(|(number, members)| by_owner[members[0]].push(number));
    let clock = Clock::start();
    let done = AtomicU32::new(0);
    let owners = by_owner.into_iter().enumerate().filter(|(_, numbers)| !numbers.is_empty());
    let created = stream::iter(owners).map(|(owner, numbers)| {
        let done = &done;
        async move {
            let from = Target { source: sources.map(|first| source(first, owner as u32)), ..target };
            let client =
                Arc::new(Client::start(Settings { start: Start::Head, ..users[owner].settings(from) }, clock, Recorder::disabled()));
            let mut created = Vec::new();
            for number in numbers {
                let members: Vec<_> = rooms[number][1..].iter().map(|index| users[*index].tokens.user).collect();
                let room = create_room(&client, number, &members).await.with_context(|| format!("cannot create room {number}"))?;
                created.push((number, room));
                on_progress(done.fetch_add(1, Ordering::Relaxed) + 1);
            }
            if let Some(client) = Arc::into_inner(client) {
                client.end().await?;
            }
            anyhow::Ok(created)
        }
    });
    let created: Vec<Vec<_>> = created.buffer_unordered(CONCURRENT_OWNERS).try_collect().await?;
    let mut all = vec![(RoomId::default(), 0); rooms.len()];
    created.into_iter().flatten().for_each(|(number, room)| all[number] = room);
    Ok(all)
}

/// `members` excludes the owner.
async fn create_room(client: &Client, number: usize, members: &[UserId]) -> Result<(RoomId, u64)> {
    let (first, more) = members.split_at(members.len().min(CREATE_MEMBERS_MAX));
    let room = with_timeout(client.create_group(&format!("load {number}"), first.to_vec())).await?;
    for chunk in more.chunks(CREATE_MEMBERS_MAX) {
        let mut invited = Vec::new();
        for user in chunk {
            invited.push(client.submit(room, RoomCommand::Invite { user: *user }).await?);
        }
        for response in invited {
            if let Outcome::Refused(refusal) = with_timeout(async { response.await.map_err(|_| Error::Ended) }).await? {
                bail!("an invitation was refused: {}", refusal.message);
            }
        }
    }
    Ok((room, 1 + more.len() as u64))
}

async fn with_timeout<T>(request: impl Future<Output = Result<T, Error>>) -> Result<T> {
    let response = tokio::time::timeout(SETUP_TIMEOUT, request).await;
    Ok(response.context("the node did not respond within a minute; check its rate limit (`limits.user_events_per_minute`)")??)
}
