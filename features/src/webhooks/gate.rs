//! Passes users' commands through the before-send hook on their way to the rooms.
//!
//! Invariant: the commands of one user reach a room in the order in which they arrived. Hook calls overlap, and each command then waits
//! for its predecessor. Other users and other rooms never wait.
//!
//! Invariant: the room checks a rejected request for a duplicate, so a retry of a committed one is acknowledged whatever the hook says.

use std::collections::HashMap;
use std::sync::Arc;

use schema::client::RoomCommand;
use schema::error::{Reason, RequestError};
use schema::rest::Committed;
use schema::{ErrorCode, EventBody, RoomId, UserId};
use store::locks::NodeMutex;
use tokio::sync::oneshot;

use super::{BeforeSend, Verdict};
use crate::Host;
use crate::platform::host::Submission;
use crate::platform::shares::{Share, Shares};
use crate::tenants::Tenants;

/// One tenant's commands that wait for the hook on one node.
const WAITING_MAX: usize = 4_096;
/// The same for one user in one room.
const QUEUE_MAX: usize = 64;
const RETRY_MS: u32 = 1_000;

pub struct Gate {
    host: Host,
    hook: BeforeSend,
    tenants: Tenants,
    shares: Shares,
    queues: NodeMutex<HashMap<(UserId, RoomId), Queue>>,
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
    _share: Share,
}

impl Drop for Position {
    fn drop(&mut self) {
        let mut queues = self.gate.queues.lock();
        match queues.get_mut(&self.queue) {
            Some(queue) if queue.length > 1 => queue.length -= 1,
            _ => _ = queues.remove(&self.queue),
        }
    }
}

impl Gate {
    pub fn new(host: Host, hook: BeforeSend) -> Self {
        let tenants = Tenants::new(host.clone());
        Self { host, hook, tenants, shares: Shares::new("before_send", WAITING_MAX), queues: NodeMutex::default() }
    }

    /// Whether a hook is set or a command still waits for one. Otherwise callers submit to the node, which keeps their batches together.
    pub fn is_active(&self) -> bool {
        self.hook.is_enabled() || !self.shares.is_unused()
    }

    /// Like `Node::submit`, it never blocks and answers each submission once.
    pub fn submit(self: &Arc<Self>, submissions: impl IntoIterator<Item = Submission>) {
        let is_enabled = self.hook.is_enabled();
        for submission in submissions {
            let queue = (submission.user, submission.header.room);
            let has_content = submission.command.text().is_some() || matches!(submission.command, RoomCommand::EditCustom { .. });
            let must_wait = (is_enabled && has_content) || self.queues.lock().contains_key(&queue);
            if !must_wait {
                self.host.pass_on(submission);
            } else if let Some(position) = self.enqueue(queue) {
                tokio::spawn(self.clone().process(submission, position));
            } else {
                let error = rejection(ErrorCode::Busy, "too many messages await the before-send hook; retry later".into());
                self.host.respond(submission.destination, Err(error));
            }
        }
    }

    fn enqueue(self: &Arc<Self>, key: (UserId, RoomId)) -> Option<Position> {
        let share = self.shares.try_acquire(self.tenants.peek_room(key.1))?;
        let mut queues = self.queues.lock();
        let queue = queues.entry(key).or_default();
        if queue.length >= QUEUE_MAX {
            return None;
        }
        queue.length += 1;
        let (submitted, last) = oneshot::channel();
        Some(Position { gate: self.clone(), queue: key, predecessor: queue.last.replace(last), _submitted: submitted, _share: share })
    }

    async fn process(self: Arc<Self>, submission: Submission, mut position: Position) {
        let Submission { user, header, command, destination } = submission;
        let edited =
            if let RoomCommand::Edit { target, .. } | RoomCommand::EditCustom { target, .. } = command { Some(target) } else { None };
        let (header, command, rejected) = match self.hook.review(user, header, &command).await {
            Verdict::Allow => (header, command, None),
            Verdict::Rewrite(rewritten) => (header, rewritten, None),
            Verdict::Reject(error) => (header.as_duplicate_check(), command, Some(rejection(error.code, error.message))),
        };
        if let Some(predecessor) = position.predecessor.take() {
            let _ = predecessor.await;
        }
        if rejected.is_none() && edited.is_none() {
            return self.host.pass_on(Submission { user, header, command, destination });
        }
        let (submission, response) = Submission::new(user, header, command);
        self.host.pass_on(submission);
        drop(position);
        let result = match (response.await, rejected, edited) {
            // Edits have no `rewritten` flag, so the room reports a retry with other text as a conflict.
            (Err(refused), _, Some(target)) if refused.code == ErrorCode::IdConflict => {
                match self.host.find_committed_unchecked(user, header).await {
                    Ok(Some(event))
                        if event.user == user
                            && matches!(event.body, EventBody::Edit { target: t, .. } | EventBody::EditCustom { target: t, .. } if t == target) =>
                    {
                        Ok(Committed { room: event.room, cmid: event.cmid, seq: event.seq, ordinal: event.ordinal, at: event.at })
                    }
                    Ok(_) => Err(refused),
                    Err(_) => Err(ErrorCode::Unavailable.into()),
                }
            }
            (Err(refused), Some(rejected), _) if refused.code == ErrorCode::OutOfOrder => Err(rejected),
            // The hook failed. The room may yet admit the request, once it is rewritten or its predecessor has arrived.
            (Err(refused), Some(rejected), _)
                if rejected.code.is_temporary() && !matches!(refused.code, ErrorCode::IdConflict | ErrorCode::ExpiredId) =>
            {
                Err(rejected)
            }
            (result, ..) => result,
        };
        self.host.respond(destination, result);
    }
}

/// Only the hook forbids, and its text never decides the reason.
fn rejection(code: ErrorCode, message: String) -> RequestError {
    let reason = (code == ErrorCode::Forbidden).then_some(Reason::HookRejected);
    RequestError { code, message, retry_after_ms: code.is_temporary().then_some(RETRY_MS), reason }
}
