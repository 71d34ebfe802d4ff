//! Passes users' commands through the before-send hook on their way to the rooms.
//!
//! Invariant: the commands of one user reach a room in the order in which they arrived. Hook calls overlap, and each command then waits
//! for its predecessor. Other users and other rooms never wait.
//!
//! Invariant: the room sees every request before it is refused, so a retry of a committed one is acknowledged whatever the hook says.

use std::collections::HashMap;
use std::sync::Arc;

use actors::worker_queue::{EncodedEvent, WorkerCommand, WorkerQueue};
use actors::{Command, Node, Reply};
use features::webhooks::{BeforeSend, Verdict};
use parking_lot::Mutex;
use schema::client::{RequestHeader, RoomCommand};
use schema::event::Message;
use schema::record::RequestKey;
use schema::rest::Committed;
use schema::server::{Done, Refusal};
use schema::{ErrorCode, Event, EventBody, RoomId, ServerEvent, UserId, limits};
use store::RecordsExt;
use tokio::sync::{Semaphore, oneshot};

/// Commands that wait for the hook on one node.
const WAITING_MAX: usize = 4_096;
/// The same for one user in one room.
const QUEUE_MAX: usize = 64;
const RETRY_MS: u32 = 1_000;
const EVENTS_PER_READ: u64 = 500;

pub struct Gate {
    node: Node,
    hook: BeforeSend,
    worker_queues: Vec<WorkerQueue>,
    permits: Semaphore,
    queues: Mutex<HashMap<(UserId, RoomId), Queue>>,
}

#[derive(Default)]
struct Queue {
    length: usize,
    /// Closes when the last command in the queue has been submitted.
    last: Option<oneshot::Receiver<()>>,
}

/// A position in a queue. Dropping it lets the next command proceed.
struct Position {
    gate: Arc<Gate>,
    queue: (UserId, RoomId),
    predecessor: Option<oneshot::Receiver<()>>,
    _submitted: oneshot::Sender<()>,
}

impl Drop for Position {
    fn drop(&mut self) {
        let mut queues = self.gate.queues.lock();
        match queues.get_mut(&self.queue) {
            Some(queue) if queue.length > 1 => queue.length -= 1,
            _ => _ = queues.remove(&self.queue),
        }
        self.gate.permits.add_permits(1);
    }
}

impl Gate {
    pub fn new(node: Node, hook: BeforeSend, worker_queues: Vec<WorkerQueue>) -> Self {
        Self { node, hook, worker_queues, permits: Semaphore::new(WAITING_MAX), queues: Mutex::default() }
    }

    /// Like [`Node::commands`], it never blocks and answers each command once.
    pub fn commands(self: &Arc<Self>, commands: impl IntoIterator<Item = Command>) {
        let is_enabled = self.hook.is_enabled();
        if !is_enabled && self.permits.available_permits() == WAITING_MAX {
            return self.node.commands(commands);
        }
        for command in commands {
            let queue = (command.user, command.order.room);
            let has_content = command.act.text().is_some() || matches!(command.act, RoomCommand::EditCustom { .. });
            let must_wait = (is_enabled && has_content) || self.queues.lock().contains_key(&queue);
            if !must_wait {
                self.node.command(command);
            } else if let Some(position) = self.enqueue(queue) {
                tokio::spawn(self.clone().process(command, position));
            } else {
                self.respond(
                    command.reply,
                    Err(refusal(ErrorCode::Busy, "too many messages await the before-send hook; retry later".into())),
                );
            }
        }
    }

    fn enqueue(self: &Arc<Self>, key: (UserId, RoomId)) -> Option<Position> {
        let permit = self.permits.try_acquire().ok()?;
        let mut queues = self.queues.lock();
        let queue = queues.entry(key).or_default();
        if queue.length >= QUEUE_MAX {
            return None;
        }
        permit.forget();
        queue.length += 1;
        let (submitted, last) = oneshot::channel();
        Some(Position { gate: self.clone(), queue: key, predecessor: queue.last.replace(last), _submitted: submitted })
    }

    async fn process(self: Arc<Self>, command: Command, mut position: Position) {
        let Command { user, order: header, act, reply } = command;
        let edited = if let RoomCommand::Edit { target, .. } | RoomCommand::EditCustom { target, .. } = act { Some(target) } else { None };
        let verdict = self.hook.review(user, header, &act).await;
        let (act, rejection) = match verdict {
            Verdict::Allow => (act, None),
            Verdict::Rewrite(rewritten) => (rewritten, None),
            Verdict::Reject(error) => (probe(edited), Some(error)),
        };
        if let Some(predecessor) = position.predecessor.take() {
            let _ = predecessor.await;
        }
        if rejection.is_none() && edited.is_none() {
            return self.node.command(Command { user, order: header, act, reply });
        }
        let (sender, response) = oneshot::channel();
        self.node.command(Command { user, order: header, act, reply: Reply::Once(sender) });
        drop(position);
        let unavailable = || Refusal::new(0, ErrorCode::Unavailable);
        let result = match (response.await.unwrap_or_else(|_| Err(unavailable())), rejection, edited) {
            (Err(refused), _, Some(target)) if refused.code == ErrorCode::IdConflict => match self.find_committed(user, header).await {
                Ok(Some(event))
                    if event.user == user
                        && matches!(event.body, EventBody::Edit { target: t, .. } | EventBody::EditCustom { target: t, .. } if t == target) =>
                {
                    Ok(Committed { room: event.room, cmid: event.cmid, seq: event.seq, ordinal: event.ordinal, at: event.at })
                }
                Ok(_) => Err(refused),
                Err(_) => Err(unavailable()),
            },
            (Err(refused), Some(error), _) if refused.code == ErrorCode::BadRequest => Err(refusal(error.code, error.detail)),
            (result, ..) => result,
        };
        self.respond(reply, result);
    }

    /// Edits have no `rewritten` flag, so the room reports a retry with other text as a conflict, and its event is looked up here.
    async fn find_committed(&self, user: UserId, header: RequestHeader) -> Result<Option<Arc<Event>>, store::Error> {
        let reader = self.node.reader();
        reader.read_barrier(header.room).await?;
        let (floor, mut to) = match reader.records.fetch::<RequestKey>(RequestKey::key_of(header.room, user, header.cmid)).await? {
            Some((key, _)) => (key.seq - 1, key.seq),
            None => {
                let head = reader.view(header.room).await?.map_or(0, |view| view.head);
                (header.after.max(head.saturating_sub(limits::CMID_SCAN_MAX)), head)
            }
        };
        while to > floor {
            let after = floor.max(to.saturating_sub(EVENTS_PER_READ));
            let events = reader.events(header.room, after + 1, to).await?;
            if let Some(event) = events.into_iter().find(|event| event.cmid == header.cmid) {
                return Ok(Some(event));
            }
            to = after;
        }
        Ok(None)
    }

    fn respond(&self, reply: Reply, result: Result<Committed, Refusal>) {
        match reply {
            Reply::Connection { connection, id } => {
                let event = match result {
                    Ok(Committed { room, seq, ordinal, at, .. }) => {
                        ServerEvent::Ok(Done { id, room: Some(room), seq: Some(seq), ordinal: Some(ordinal), at: Some(at) })
                    }
                    Err(refusal) => ServerEvent::Error(Refusal { id, ..refusal }),
                };
                self.worker_queues[usize::from(connection.lot)].push(WorkerCommand::Send { connection, event: EncodedEvent::new(event) });
            }
            Reply::Once(sender) => _ = sender.send(result),
            Reply::Node { .. } => unreachable!("a forwarded command has passed the gate of its own node"),
        }
    }
}

/// A command that can never commit, because its text is empty. The room detects retries before it validates, so it returns
/// `bad_request` only if the cmid is new.
fn probe(edited: Option<u64>) -> RoomCommand {
    match edited {
        Some(target) => RoomCommand::Edit { target, text: String::new() },
        None => RoomCommand::post(Message { rewritten: true, ..Message::default() }),
    }
}

fn refusal(code: ErrorCode, message: String) -> Refusal {
    Refusal { id: 0, code, message, retry_after_ms: code.is_temporary().then_some(RETRY_MS) }
}
