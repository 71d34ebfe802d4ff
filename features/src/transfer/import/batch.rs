//! Appends the imported messages of a server API batch to existing rooms.
//!
//! As for a file import, a room's history is the only record of what it has, so a repeat at any later time adds nothing.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use futures_util::{StreamExt, stream};
use schema::client::RoomCommand;
use schema::content::Thread;
use schema::error::RequestError;
use schema::event::Message;
use schema::rest::BatchResult;
use schema::{Cmid, ErrorCode, RoomId, UserId};
use tokio::time::{Instant, timeout_at};

use super::finish;
use super::open_targets::OpenTargets;
use super::target::{BATCH, Command, Target};
use crate::platform::batches::in_batches;
use crate::platform::host::reference_to;
use crate::retention::Retention;
use crate::server_api::batch::result_of;
use crate::transfer::context::Context;

const ROOMS_AT_ONCE: usize = 64;
const FILE_CHECKS_AT_ONCE: usize = 32;
const CLOCK_UNCONFIRMED: &str = "this room expires messages, and the cluster has not confirmed this node's clock; send it again";

/// A message from another system. The caller has authorised its room and its author.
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

impl ImportedMessage {
    fn sent_at(&self) -> u64 {
        self.message.origin.as_ref().map_or(0, |origin| origin.at)
    }
}

/// The message's seq, or `None` if it had expired.
type Outcome = Result<Option<u64>, RequestError>;

enum Step {
    Submit,
    Skip,
    Refuse(&'static str),
}

/// Recognises expired messages. They are not stored, because the sweep would not reach one that follows a newer message.
struct Expiry {
    /// The newest time that has expired. `None` if the room keeps its messages.
    cutoff: Option<u64>,
    /// The batch's messages that have not expired.
    current: HashSet<Cmid>,
}

impl Expiry {
    /// `now` is the checked time. Without it, a repeat would append the messages that were skipped before, after newer ones.
    fn new(lifetime: Option<u64>, now: Option<u64>, queue: &[ImportedMessage]) -> Result<Self, RequestError> {
        let cutoff = match (lifetime, now) {
            (None, _) => None,
            (Some(lifetime), Some(now)) => Some(now.saturating_sub(lifetime)),
            (Some(_), None) => return Err(RequestError::new(ErrorCode::Unavailable, CLOCK_UNCONFIRMED)),
        };
        let current = queue.iter().filter(|imported| Some(imported.sent_at()) > cutoff).map(|imported| imported.id).collect();
        Ok(Self { cutoff, current })
    }

    /// A skipped message leaves no trace, so this holds for any id that the batch does not have.
    fn may_cover(&self, id: Cmid) -> bool {
        self.cutoff.is_some() && !self.current.contains(&id)
    }
}

/// Returns one result for each message.
pub(crate) async fn append(
    cx: &Context,
    open: &Arc<OpenTargets>,
    messages: Vec<ImportedMessage>,
    ordered: bool,
    deadline: Instant,
) -> Vec<BatchResult> {
    let mut rooms: HashMap<RoomId, (Vec<usize>, Vec<ImportedMessage>)> = HashMap::new();
    for (index, message) in messages.into_iter().enumerate() {
        let (indices, queue) = rooms.entry(message.room).or_default();
        indices.push(index);
        queue.push(message);
    }
    let mut appends = Vec::with_capacity(rooms.len());
    for (room, (indices, queue)) in rooms {
        appends.push(async move { (indices, append_to_room(cx, open, room, &queue, ordered, deadline).await) });
    }
    let mut running = stream::iter(appends).buffer_unordered(ROOMS_AT_ONCE);
    let mut results = Vec::new();
    while let Some((indices, outcomes)) = running.next().await {
        results.extend(indices.into_iter().zip(outcomes));
    }
    results.sort_unstable_by_key(|(index, _)| *index);
    let skipped = || BatchResult { seq: None, error: None };
    results.into_iter().map(|(_, outcome)| outcome.transpose().map_or_else(skipped, result_of)).collect()
}

async fn append_to_room(
    cx: &Context,
    open: &Arc<OpenTargets>,
    room: RoomId,
    queue: &[ImportedMessage],
    ordered: bool,
    deadline: Instant,
) -> Vec<Outcome> {
    let mut target = open.take(room).unwrap_or_else(|| Target::for_batches(cx, room));
    target.stops_at_refusal = ordered;
    let mut outcomes = Vec::with_capacity(queue.len());
    let stopped = match timeout_at(deadline, append_all(cx, &mut target, queue, &mut outcomes)).await {
        Ok(result) => result.err().map(api_error),
        Err(_) => Some(RequestError::new(ErrorCode::Unavailable, "not completed within the batch's time limit; send it again")),
    };
    if outcomes.iter().any(|outcome| matches!(outcome, Ok(Some(_))))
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
        return Err(RequestError::from(ErrorCode::NotFound).into());
    }
    let lifetime = Retention::new(cx.host.clone()).lifetime_ms(target.id).await?;
    let expiry = Expiry::new(lifetime, cx.host.try_checked_ms(), queue)?;
    for chunk in queue.chunks(BATCH) {
        cx.host.until_imports_may_run().await;
        outcomes.extend(append_chunk(cx, target, chunk, &expiry).await?);
        if target.stops_at_refusal && matches!(outcomes.last(), Some(Err(_))) {
            outcomes.resize(queue.len(), Err(ErrorCode::OutOfOrder.into()));
            break;
        }
    }
    target.limit_memory().await
}

/// If the target stops at a refusal, that is the last outcome.
async fn append_chunk(cx: &Context, target: &mut Target, chunk: &[ImportedMessage], expiry: &Expiry) -> anyhow::Result<Vec<Outcome>> {
    let mut checks = Vec::with_capacity(chunk.len());
    for imported in chunk {
        let is_skipped = recognise(target, imported)? || expiry.may_cover(imported.id);
        checks.push(async move { if is_skipped { Ok(true) } else { accept_files(cx, imported).await } });
    }
    let has_files = in_batches(FILE_CHECKS_AT_ONCE, checks).await?;

    let stops = target.stops_at_refusal;
    let mut commands: Vec<Command> = Vec::with_capacity(chunk.len());
    let mut steps = Vec::with_capacity(chunk.len());
    for (imported, has_files) in chunk.iter().zip(has_files) {
        // The room would refuse a changed repeat, yet accept the commands after it.
        let is_repeat = stops && commands.iter().any(|(_, id, _)| *id == imported.id);
        steps.push(match post(target, &commands, imported, expiry)? {
            _ if is_repeat || expiry.may_cover(imported.id) => Step::Skip,
            Some(_) if !has_files => Step::Refuse("field `attachments`: upload each file to this room for this user first"),
            Some(command) => {
                commands.push((imported.user, imported.id, command));
                Step::Submit
            }
            None => Step::Refuse("field `origin`: no earlier imported message of this room has the key in `thread` or `reply`"),
        });
        if stops && matches!(steps.last(), Some(Step::Refuse(_))) {
            break;
        }
    }

    let mut results = target.submit(commands).await?.into_iter();
    let mut outcomes = Vec::with_capacity(chunk.len());
    for (imported, step) in chunk.iter().zip(steps) {
        let result = match step {
            Step::Submit => results.next().expect("each command has a result, up to the first refusal"),
            Step::Skip => Ok(()),
            Step::Refuse(detail) => Err(RequestError::new(ErrorCode::NotFound, detail)),
        };
        let seq = target.seq(imported.id)?;
        outcomes.push(result.map(|()| (seq > 0).then_some(seq)));
        if stops && matches!(outcomes.last(), Some(Err(_))) {
            break;
        }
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
async fn accept_files(cx: &Context, imported: &ImportedMessage) -> Result<bool, RequestError> {
    let ImportedMessage { room, user, message, .. } = imported;
    for attachment in &message.attachments {
        if !cx.files.accept_imported(attachment.id, *room, *user, imported.sent_at()).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// `None` if the message names one that is neither stored, queued nor expired.
fn post(target: &mut Target, queued: &[Command], imported: &ImportedMessage, expiry: &Expiry) -> anyhow::Result<Option<RoomCommand>> {
    let mut message = imported.message.clone();
    if target.seq(imported.id)? > 0 {
        return Ok(Some(RoomCommand::post(message)));
    }
    if let Some((id, broadcast)) = imported.thread {
        message.thread = seq_or_reference(target, queued, id)?.map(|root| Thread { root, broadcast });
        if message.thread.is_none() && !expiry.may_cover(id) {
            return Ok(None);
        }
    }
    if let Some(id) = imported.reply {
        message.reply = seq_or_reference(target, queued, id)?;
        if message.reply.is_none() && !expiry.may_cover(id) {
            return Ok(None);
        }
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

fn api_error(error: anyhow::Error) -> RequestError {
    let error = match error.downcast::<RequestError>() {
        Ok(error) => return error,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_room_that_expires_messages_needs_a_confirmed_clock() {
        let cutoff = |lifetime, now| Expiry::new(lifetime, now, &[]).map(|expiry| expiry.cutoff).map_err(|error| error.code);
        assert_eq!(cutoff(Some(300), Some(1_000)), Ok(Some(700)));
        assert_eq!(cutoff(Some(300), None), Err(ErrorCode::Unavailable));
        assert_eq!(cutoff(None, None), Ok(None));
    }
}
