//! Submits many commands, keeping their order within each room.
//!
//! Each command names its predecessor in `prev`, so the room refuses one that would overtake. Submission then resumes from the first
//! unfinished command, with the same cmids.

use std::collections::HashMap;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use schema::client::{RequestHeader, RoomCommand};
use schema::error::RequestError;
use schema::rest::{BatchError, BatchResult, BatchResults};
use schema::{Cmid, ErrorCode, RoomId, UserId};
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use crate::Host;
use crate::integrations::validate;

const ITEMS_MAX: usize = 1_000;
/// Commands in flight per room. It leaves most of the room's queue to its users.
const WINDOW_MAX: usize = 256;
/// No command starts after this, so that the caller gets its results before the HTTP deadline.
const TIME_LIMIT: Duration = Duration::from_secs(10);
const BUSY_DELAY: Duration = Duration::from_millis(25);

pub enum Item {
    /// `cmid` is the UUIDv8 of an idempotency key. A command without one needs no look-up in the store.
    Submit {
        user: UserId,
        room: RoomId,
        cmid: Option<Cmid>,
        command: RoomCommand,
    },
    Unchanged,
    Invalid(RequestError),
}

struct Pending {
    index: usize,
    user: UserId,
    cmid: Cmid,
    has_key: bool,
    /// Fixed at the first attempt.
    after: Option<u64>,
    command: RoomCommand,
    outcome: Option<Result<u64, RequestError>>,
}

impl Pending {
    fn leaves_gap(&self) -> bool {
        matches!(&self.outcome, Some(Err(error)) if leaves_gap(error.code))
    }

    fn temporary_error(&self) -> Option<ErrorCode> {
        Some(self.outcome.as_ref()?.as_ref().err()?.code).filter(|code| code.is_temporary())
    }
}

pub fn check_size(items: usize) -> Result<(), RequestError> {
    validate::require(items <= ITEMS_MAX, format!("a batch must have at most {ITEMS_MAX} items"))
}

/// The time after which a batch that starts now attempts nothing further.
pub fn deadline() -> Instant {
    Instant::now() + TIME_LIMIT
}

pub async fn run(host: &Host, items: Vec<Item>) -> BatchResults {
    run_until(host, items, false, deadline()).await
}

/// Whether an item that got this error is missing from its room. After `id_conflict`, another with its key is in its place.
pub fn leaves_gap(code: ErrorCode) -> bool {
    code != ErrorCode::IdConflict
}

/// With `ordered`, a room stops at the first command that it refuses.
pub async fn run_until(host: &Host, items: Vec<Item>, ordered: bool, deadline: Instant) -> BatchResults {
    let mut results = vec![BatchResult { seq: None, error: None }; items.len()];
    let mut rooms: HashMap<RoomId, Vec<Pending>> = HashMap::new();
    for (index, item) in items.into_iter().enumerate() {
        match item {
            Item::Submit { user, room, cmid, command } => {
                let has_key = cmid.is_some();
                let cmid = cmid.unwrap_or_else(|| Cmid(Uuid::now_v7()));
                rooms.entry(room).or_default().push(Pending { index, user, cmid, has_key, after: None, command, outcome: None });
            }
            Item::Unchanged => {}
            Item::Invalid(error) => results[index].error = Some(describe(error)),
        }
    }
    let mut running = FuturesUnordered::new();
    for (room, mut queue) in rooms {
        running.push(async move {
            let stopped = run_room(host, room, &mut queue, ordered, deadline).await.err();
            (queue, stopped.unwrap_or_else(|| ErrorCode::Unavailable.into()))
        });
    }
    while let Some((queue, stopped)) = running.next().await {
        for pending in queue {
            match pending.outcome.unwrap_or_else(|| Err(stopped.clone())) {
                Ok(seq) => results[pending.index].seq = Some(seq),
                Err(error) => results[pending.index].error = Some(describe(error)),
            }
        }
    }
    let failed = results.iter().filter(|result| result.error.is_some()).count() as u32;
    BatchResults { results, failed }
}

/// An error applies to every command that is left without an outcome.
async fn run_room(host: &Host, room: RoomId, queue: &mut [Pending], ordered: bool, deadline: Instant) -> Result<(), RequestError> {
    let mut head = host.room(room).await?.ok_or(ErrorCode::NotFound)?.head;
    let mut next = 0;
    let mut window = WINDOW_MAX;
    while next < queue.len() {
        if Instant::now() >= deadline {
            return Err(RequestError::new(ErrorCode::Busy, "not attempted within the batch's time limit; send it again"));
        }
        let end = queue.len().min(next + window);
        // The room may already have a key. It would then admit the command that names it in `prev`, even after a refusal.
        let first_key = queue[next..end].iter().position(|pending| ordered && pending.has_key);
        let chain = &mut queue[next..first_key.map_or(end, |offset| next + offset + 1)];
        head = submit_chain(host, room, chain, head).await;
        let finished = chain.iter().take_while(|pending| pending.temporary_error().is_none()).count();
        if ordered && chain[..finished].iter().any(Pending::leaves_gap) {
            return Err(ErrorCode::OutOfOrder.into());
        }
        match chain.get(finished).and_then(Pending::temporary_error) {
            None | Some(ErrorCode::OutOfOrder) => {}
            Some(ErrorCode::Busy | ErrorCode::Unavailable) => sleep(BUSY_DELAY).await,
            Some(code) => return Err(code.into()),
        }
        next += finished;
        // A chain that keeps breaking stays short, which bounds the repeated work.
        window = (finished * 2).clamp(1, WINDOW_MAX);
    }
    Ok(())
}

/// Returns the highest seq known afterwards.
async fn submit_chain(host: &Host, room: RoomId, chain: &mut [Pending], mut head: u64) -> u64 {
    let mut commands = Vec::with_capacity(chain.len());
    let mut prev = None;
    for pending in chain.iter_mut() {
        let header =
            RequestHeader { id: 0, room, cmid: pending.cmid, after: *pending.after.get_or_insert(head), prev: prev.replace(pending.cmid) };
        commands.push((pending.user, header, pending.command.clone()));
    }
    let results = host.submit_ordered(commands).await;
    for (pending, result) in chain.iter_mut().zip(results) {
        let is_unknown = pending.temporary_error() == Some(ErrorCode::Unavailable);
        match result {
            Ok(committed) => {
                head = head.max(committed.seq);
                pending.outcome = Some(Ok(committed.seq));
            }
            // An earlier attempt was or may have been committed, and a full queue says nothing about that.
            Err(refusal) if refusal.code.is_temporary() && (is_unknown || matches!(pending.outcome, Some(Ok(_)))) => {}
            Err(error) => pending.outcome = Some(Err(error)),
        }
    }
    head
}

pub fn result_of(outcome: Result<u64, RequestError>) -> BatchResult {
    match outcome {
        Ok(seq) => BatchResult { seq: Some(seq), error: None },
        Err(error) => BatchResult { seq: None, error: Some(describe(error)) },
    }
}

fn describe(RequestError { code, message, reason, .. }: RequestError) -> BatchError {
    let detail =
        if code == ErrorCode::OutOfOrder { "an earlier item for this room did not complete; send both again".to_owned() } else { message };
    BatchError { code, reason, detail, temporary: code.is_temporary() }
}
