//! Appends the imported messages of a server API batch to existing rooms.
//!
//! As for a file import, a room's history is the only record of what it has, so a repeat at any later time adds nothing.

use std::collections::HashMap;
use std::sync::Arc;

use futures_util::{StreamExt, stream};
use schema::client::RoomCommand;
use schema::content::Thread;
use schema::event::Message;
use schema::rest::BatchResult;
use schema::{Cmid, ErrorCode, RoomId, UserId};
use tokio::time::{Instant, timeout_at};

use super::finish;
use super::open_targets::OpenTargets;
use super::target::{BATCH, Command, Target};
use crate::Error;
use crate::platform::batches::in_batches;
use crate::platform::host::{Rejected, reference_to};
use crate::server_api::batch::result_of;
use crate::transfer::context::Context;

const ROOMS_AT_ONCE: usize = 64;
const FILE_CHECKS_AT_ONCE: usize = 32;

/// A message from another system. The caller has authorised its room and its author.
#[doc(hidden)]
pub struct ImportedMessage {
    pub room: RoomId,
    pub user: UserId,
    /// Made by `Cmid::imported`.
    pub id: Cmid,
    /// The id that the message has if the backend has already posted it as a new one, with the same key.
    pub live_id: Cmid,
    /// The id of the thread's first message, and whether the reply also appears in the main timeline.
    pub thread: Option<(Cmid, bool)>,
    /// The id of the quoted message.
    pub reply: Option<Cmid>,
    /// It must have an `origin`.
    pub message: Message,
}

type Outcome = Result<u64, Error>;

/// Returns one result for each message.
pub(crate) async fn append(cx: &Context, open: &Arc<OpenTargets>, messages: Vec<ImportedMessage>, deadline: Instant) -> Vec<BatchResult> {
    let mut rooms: HashMap<RoomId, (Vec<usize>, Vec<ImportedMessage>)> = HashMap::new();
    for (index, message) in messages.into_iter().enumerate() {
        let (indices, queue) = rooms.entry(message.room).or_default();
        indices.push(index);
        queue.push(message);
    }
    let mut appends = Vec::with_capacity(rooms.len());
    for (room, (indices, queue)) in rooms {
        appends.push(async move { (indices, append_to_room(cx, open, room, &queue, deadline).await) });
    }
    let mut running = stream::iter(appends).buffer_unordered(ROOMS_AT_ONCE);
    let mut results = Vec::new();
    while let Some((indices, outcomes)) = running.next().await {
        results.extend(indices.into_iter().zip(outcomes));
    }
    results.sort_unstable_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, outcome)| result_of(outcome)).collect()
}

async fn append_to_room(cx: &Context, open: &Arc<OpenTargets>, room: RoomId, queue: &[ImportedMessage], deadline: Instant) -> Vec<Outcome> {
    let mut target = open.take(room).unwrap_or_else(|| Target::for_batches(cx, room));
    let mut outcomes = Vec::with_capacity(queue.len());
    let stopped = match timeout_at(deadline, append_all(cx, &mut target, queue, &mut outcomes)).await {
        Ok(result) => result.err().map(api_error),
        Err(_) => Some(Error::new(ErrorCode::Unavailable, "not completed within the batch's time limit; send it again")),
    };
    if outcomes.iter().any(Result::is_ok)
        && let Err(error) = mark_read(cx, &mut target).await
    {
        tracing::warn!(%room, %error, "cannot mark imported messages as read");
    }
    if let Some(error) = stopped {
        outcomes.resize(queue.len(), Err(error));
    }
    // Also after a timeout, so that the next batch continues to read a long history.
    open.keep(target);
    outcomes
}

/// An error applies to every message that is left without an outcome.
async fn append_all(cx: &Context, target: &mut Target, queue: &[ImportedMessage], outcomes: &mut Vec<Outcome>) -> anyhow::Result<()> {
    target.catch_up().await?;
    if target.head == 0 || target.is_deleted {
        return Err(Error::from(ErrorCode::NotFound).into());
    }
    for chunk in queue.chunks(BATCH) {
        cx.host.until_imports_may_run().await;
        outcomes.extend(append_chunk(cx, target, chunk).await?);
    }
    target.limit_memory().await
}

async fn append_chunk(cx: &Context, target: &mut Target, chunk: &[ImportedMessage]) -> anyhow::Result<Vec<Outcome>> {
    let mut checks = Vec::with_capacity(chunk.len());
    for imported in chunk {
        let is_stored = recognise(target, imported)?;
        checks.push(async move { if is_stored { Ok(true) } else { accept_files(cx, imported).await } });
    }
    let has_files = in_batches(FILE_CHECKS_AT_ONCE, checks).await?;

    let mut commands = Vec::with_capacity(chunk.len());
    let mut refusals = Vec::with_capacity(chunk.len());
    for (imported, has_files) in chunk.iter().zip(has_files) {
        let refusal = match post(target, &commands, imported)? {
            Some(_) if !has_files => Some("field `attachments`: upload each file to this room for this user first"),
            Some(act) => {
                commands.push((imported.user, imported.id, act));
                None
            }
            None => Some("field `origin`: no earlier imported message of this room has the key in `thread` or `reply`"),
        };
        refusals.push(refusal);
    }

    let mut results = target.submit(commands).await?.into_iter();
    let mut outcomes = Vec::with_capacity(chunk.len());
    for (imported, refusal) in chunk.iter().zip(refusals) {
        let result = match refusal {
            Some(detail) => Err(Error::new(ErrorCode::NotFound, detail)),
            None => results.next().expect("each command has a result").map_err(Error::from),
        };
        let seq = target.seq(imported.id)?;
        outcomes.push(result.map(|()| seq));
    }
    Ok(outcomes)
}

/// Whether the room has the message, imported or as a new one.
fn recognise(target: &mut Target, imported: &ImportedMessage) -> anyhow::Result<bool> {
    if target.seq(imported.id)? == 0 {
        let seq = target.seq(imported.live_id)?;
        target.events.entry(imported.id)?.seq = seq.try_into()?;
    }
    Ok(target.seq(imported.id)? > 0)
}

/// Whether the author has uploaded every attachment to the room.
async fn accept_files(cx: &Context, imported: &ImportedMessage) -> Result<bool, Error> {
    let ImportedMessage { room, user, message, .. } = imported;
    let at = message.origin.as_ref().map_or(0, |origin| origin.at);
    for attachment in &message.attachments {
        if !cx.files.accept_imported(attachment.id, *room, *user, at).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// `None` if the message names one that is neither stored nor queued.
fn post(target: &mut Target, queued: &[Command], imported: &ImportedMessage) -> anyhow::Result<Option<RoomCommand>> {
    let mut message = imported.message.clone();
    if target.seq(imported.id)? > 0 {
        return Ok(Some(RoomCommand::post(message)));
    }
    if let Some((id, broadcast)) = imported.thread {
        let Some(root) = seq_or_reference(target, queued, id)? else { return Ok(None) };
        message.thread = Some(Thread { root, broadcast });
    }
    if let Some(id) = imported.reply {
        let Some(seq) = seq_or_reference(target, queued, id)? else { return Ok(None) };
        message.reply = Some(seq);
    }
    Ok(Some(RoomCommand::post(message)))
}

fn seq_or_reference(target: &mut Target, queued: &[Command], id: Cmid) -> anyhow::Result<Option<u64>> {
    Ok(match target.seq(id)? {
        0 => queued.iter().any(|(_, other, _)| *other == id).then(|| reference_to(id)),
        seq => Some(seq),
    })
}

async fn mark_read(cx: &Context, target: &mut Target) -> anyhow::Result<()> {
    let Some(view) = cx.host.room(target.id).await? else { return Ok(()) };
    // The target must know of every live message up to this head.
    if view.head > target.head {
        target.catch_up().await?;
    }
    finish::mark_read(&cx.host, target, view.head, view.ordinal, false).await
}

fn api_error(error: anyhow::Error) -> Error {
    let error = match error.downcast::<Error>() {
        Ok(error) => return error,
        Err(error) => error,
    };
    let error = match error.downcast::<Rejected>() {
        Ok(rejected) => return rejected.into(),
        Err(error) => error,
    };
    match error.downcast::<store::Error>() {
        Ok(error) => error.into(),
        Err(error) => {
            tracing::error!(%error, "cannot append imported messages");
            ErrorCode::Unavailable.into()
        }
    }
}
