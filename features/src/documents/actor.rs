//! The task that serves one open document on the room's owner node. Editors receive an update only after it is durable.

use std::sync::Arc;
use std::time::Duration;

use schema::error::RequestError;
use schema::{DocumentId, ErrorCode, RoomId};
use serde_json::{Value, json};
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout};

use super::protocol::{Command, Operation, from_base64, malformed, to_base64};
use super::sessions::{SessionId, Sessions};
use super::update::{TextUpdate, parse_state_vector};
use super::usage::Usage;
use super::writer::Writer;
use super::{catalog, versions};
use crate::Host;
use crate::platform::host::Meter;

const QUEUE_MAX: usize = 512;
const BATCH_MAX: usize = 64;
/// Bounds the rate of writes and signals, however many users type.
const BATCH_INTERVAL: Duration = Duration::from_millis(15);
const TICK: Duration = Duration::from_secs(2);
const CLOSE_AFTER: Duration = Duration::from_secs(35);
/// Editors fetch anything larger: by `sync` instead of a signal, and over HTTP instead of `sync`.
const SIGNAL_BYTES_MAX: usize = 16 << 10;
const SYNC_BYTES_MAX: usize = 64 << 10;

/// Dropping it means that the outcome is unknown.
type Reply = oneshot::Sender<Result<Value, RequestError>>;

pub struct Job {
    pub session: SessionId,
    pub op: Operation,
    pub reply: Reply,
    pub meter: Meter,
}

struct Actor {
    host: Host,
    room: RoomId,
    id: DocumentId,
    writer: Writer,
    sessions: Sessions,
    /// The room's head when the editors' membership was last checked.
    checked_head: u64,
}

/// The task ends when it is idle, when the room moves and after any failed write. The next request then loads the document again.
pub fn spawn(host: Host, room: RoomId, id: DocumentId, budget: Arc<Semaphore>, user_bytes_max: u64) -> mpsc::Sender<Job> {
    let (sender, mut jobs) = mpsc::channel::<Job>(QUEUE_MAX);
    crate::task::spawn(async move {
        let load = async {
            let creator = catalog::entry(&host, room, id).await?.created_by;
            Writer::load(host.clone(), id, budget, Usage::new(host.clone(), user_bytes_max, id, creator)).await
        };
        let loaded: Result<Writer, RequestError> = load.await;
        match loaded {
            Ok(writer) => Actor { host, room, id, writer, sessions: Sessions::default(), checked_head: 0 }.run(jobs).await,
            Err(error) => {
                // Waits for the request that started this task.
                while let Some(job) = jobs.recv().await {
                    jobs.close();
                    let _ = job.reply.send(Err(error.clone()));
                }
            }
        }
    });
    sender
}

impl Actor {
    async fn run(mut self, mut jobs: mpsc::Receiver<Job>) {
        let outcome = self.serve(&mut jobs).await;
        drop(jobs);
        self.signal(&json!({ "document": self.id, "resync": true }));
        let outcome = if outcome.is_ok() { self.writer.close().await } else { outcome };
        if let Err(error) = outcome {
            tracing::debug!(document = %self.id, code = error.code.text(), "document unloaded without compaction");
        }
    }

    async fn serve(&mut self, jobs: &mut mpsc::Receiver<Job>) -> Result<(), RequestError> {
        let mut used = Instant::now();
        while used.elapsed() < CLOSE_AFTER {
            let mut batch = Vec::new();
            if timeout(TICK, jobs.recv_many(&mut batch, BATCH_MAX)).await == Ok(0) || !self.host.owns(self.room) {
                return Err(ErrorCode::Unavailable.into());
            }
            if !batch.is_empty() {
                used = Instant::now();
            }
            let (edits, others): (Vec<Job>, Vec<Job>) = batch.into_iter().partition(|job| matches!(job.op, Operation::Edit(_)));
            self.edit(edits).await?;
            for Job { session, op, reply, meter } in others {
                meter.scope(self.handle(session, op, reply)).await?;
            }
            self.sessions.expire();
            self.publish().await?;
            sleep_until(used + BATCH_INTERVAL).await;
        }
        Ok(())
    }

    async fn edit(&mut self, jobs: Vec<Job>) -> Result<(), RequestError> {
        let mut edits = Vec::new();
        let mut replies = Vec::<(usize, Reply)>::new();
        let mut has_space = false;
        for Job { session, op, reply, .. } in jobs {
            let Operation::Edit(edit) = op else { continue };
            match self.sessions.receive(session, &edit) {
                Ok(Some(bytes)) => match TextUpdate::parse(&bytes) {
                    Some(update) => match self.writer.usage.admit_change(session.0).await {
                        Err(error) if error.code != ErrorCode::QuotaExceeded || !update.items.is_empty() => self.respond(reply, Err(error)),
                        // A user over their quota may still delete text.
                        admitted => {
                            has_space |= admitted.is_ok();
                            edits.push((session.0, update));
                            replies.push((bytes.len(), reply));
                        }
                    },
                    None => self.respond(reply, Err(malformed())),
                },
                other => self.respond(reply, other.map(drop)),
            }
        }
        if edits.is_empty() {
            return Ok(());
        }
        match self.writer.edit(edits, has_space).await {
            Ok(results) => {
                replies.into_iter().zip(results).for_each(|((_, reply), result)| self.respond(reply, result));
                self.publish().await
            }
            Err(error) => {
                // The largest update is refused for a size limit. The other editors retry.
                if let Some((_, reply)) = replies.into_iter().max_by_key(|(bytes, _)| *bytes) {
                    self.respond(reply, Err(error.clone()));
                }
                Err(error)
            }
        }
    }

    async fn handle(&mut self, session: SessionId, op: Operation, reply: Reply) -> Result<(), RequestError> {
        let user = session.0;
        let is_deletion = matches!(op, Operation::Internal(Command::Delete));
        if op.adds_version()
            && let Err(error) = self.writer.usage.admit_change(user).await
        {
            self.respond(reply, Err(error));
            return Ok(());
        }
        let outcome = match op {
            Operation::Sync { state_vector } => {
                let _ = reply.send(self.sync(session, &state_vector).await);
                return Ok(());
            }
            Operation::Edit(_) => Ok(()),
            Operation::Close => {
                self.sessions.remove(session);
                Ok(())
            }
            Operation::Internal(Command::Replace(text)) => self.writer.replace(user, vec![(user, text)]).await,
            Operation::Internal(Command::Restore(revision)) => match versions::read(&self.host, self.id, revision).await {
                Ok(runs) => self.writer.replace(user, runs).await,
                Err(error) => {
                    self.respond(reply, Err(error));
                    return Ok(());
                }
            },
            Operation::Internal(Command::SaveVersion) => self.writer.save_version(true).await,
            Operation::Internal(Command::Erase) => self.writer.erase(user).await,
            Operation::Internal(Command::Delete) => self.writer.usage.purge().await,
        };
        self.respond(reply, outcome.clone());
        if is_deletion { Err(ErrorCode::NotFound.into()) } else { outcome }
    }

    async fn sync(&mut self, session: SessionId, state_vector: &str) -> Result<Value, RequestError> {
        let known = parse_state_vector(&from_base64(state_vector)?).ok_or_else(malformed)?;
        self.sessions.join(session)?;
        // The user may have been removed while the request was queued.
        self.checked_head = 0;
        let (update, ours) = self.writer.with(move |replica| Ok((replica.diff(&known), replica.state_vector()))).await?;
        let update = (update.len() <= SYNC_BYTES_MAX).then(|| to_base64(&update));
        Ok(json!({ "revision": self.writer.revision(), "state_vector": to_base64(ours), "update": update, "editors": self.sessions.all() }))
    }

    fn respond(&self, reply: Reply, outcome: Result<(), RequestError>) {
        let _ = reply.send(outcome.map(|()| json!({ "revision": self.writer.revision() })));
    }

    async fn publish(&mut self) -> Result<(), RequestError> {
        let updates = std::mem::take(&mut self.writer.unpublished);
        let editors = self.sessions.take_changes();
        if updates.is_empty() && editors.is_empty() {
            return Ok(());
        }
        self.remove_former_members().await?;
        let fits = updates.iter().map(Vec::len).sum::<usize>() <= SIGNAL_BYTES_MAX;
        let updates: Vec<String> = if fits { updates.iter().map(to_base64).collect() } else { Vec::new() };
        self.signal(&json!({ "document": self.id, "revision": self.writer.revision(), "updates": updates, "editors": editors }));
        Ok(())
    }

    async fn remove_former_members(&mut self) -> Result<(), RequestError> {
        let view = self.host.cached_room(self.room).await?.ok_or(ErrorCode::NotFound)?;
        if view.head != self.checked_head && !view.is_still_member(self.checked_head) {
            let users = self.sessions.users();
            let roles = self.host.roles(self.room, &users).await?;
            users.iter().zip(roles).filter(|(_, role)| role.is_none()).for_each(|(user, _)| self.sessions.remove_user(*user));
        }
        self.checked_head = view.head;
        Ok(())
    }

    fn signal(&self, data: &Value) {
        let data = data.to_string();
        for user in self.sessions.users() {
            self.host.signal_user(user, "document", data.as_str());
        }
    }
}
