//! Shared Markdown documents. The room's owner node merges and stores Yjs updates; any node serves reads from the store.

mod access;
mod actor;
mod catalog;
mod find;
mod history;
mod manage;
mod personal;
mod protocol;
mod replica;
mod sessions;
mod storage;
mod update;
mod usage;
mod versions;
mod writer;

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use schema::error::RequestError;
use schema::{DocumentId, ErrorCode, RoomId, UserId};
use serde_json::Value;
use tokio::sync::{Semaphore, mpsc, oneshot};

use self::access::Access;
use self::actor::Job;
use self::find::Finder;
pub(crate) use self::history::is_announcement;
use self::protocol::{Command, Operation, Request};
pub use self::replica::Replica;
pub use self::update::{TextUpdate, parse_state_vector};
use self::usage::Usage;
use crate::moderation::Moderation;
use crate::platform::host::Meter;
use crate::{Caller, Host, RoomService};

/// The encoded size of all documents that are open on a node.
const OPEN_KIB_MAX: usize = 128 << 10;
/// Shorter than the timeout of a room request, whose handler is never cancelled.
const TURN_WAIT_MAX: Duration = Duration::from_secs(8);

pub struct Documents {
    host: Host,
    access: Access,
    pub finder: Finder,
    mailboxes: Mutex<HashMap<(RoomId, DocumentId), mpsc::Sender<Job>>>,
    budget: Arc<Semaphore>,
    user_bytes_max: u64,
    meters: OnceLock<Box<dyn Fn(UserId) -> Meter + Send + Sync>>,
}

impl Documents {
    /// Moderation must be running, because the permission decision depends on it.
    /// `user_bytes_max` is the quota that documents share with files. 0 means unlimited.
    pub fn start(host: &Host, _: Moderation, user_bytes_max: u64) -> Arc<Self> {
        let documents = Arc::new(Self {
            host: host.clone(),
            access: Access::new(host.clone()),
            finder: Finder::new(host.clone()),
            mailboxes: Mutex::default(),
            budget: Arc::new(Semaphore::new(OPEN_KIB_MAX)),
            user_bytes_max,
            meters: OnceLock::new(),
        });
        host.serve(&documents);
        documents
    }

    /// Charges users for operations on a whole document. Only the first call has an effect.
    pub fn set_meters(&self, meter_of: impl Fn(UserId) -> Meter + Send + Sync + 'static) {
        let _ = self.meters.set(Box::new(meter_of));
    }

    /// A user runs one operation on a whole document at a time.
    async fn wait_for_turn(&self, user: UserId, op: &Operation) -> Result<Meter, RequestError> {
        let is_costly = op.adds_version() || matches!(op, Operation::Sync { .. });
        let Some(meter_of) = self.meters.get().filter(|_| is_costly) else { return Ok(Meter::default()) };
        let turn = tokio::time::timeout(TURN_WAIT_MAX, meter_of(user).into_exclusive()).await;
        turn.map_err(|_| RequestError::new(ErrorCode::Busy, "your earlier document requests are still running; retry later"))
    }

    async fn command(&self, user: UserId, room: RoomId, document: DocumentId, command: Command) -> Result<(), RequestError> {
        self.host.rpc::<Self>(user, room, &Request { document, session: 0, op: Operation::Internal(command) }).await.map(drop)
    }

    fn usage(&self, id: DocumentId, creator: UserId) -> Usage {
        Usage::new(self.host.clone(), self.user_bytes_max, id, creator)
    }

    fn enqueue(&self, room: RoomId, id: DocumentId, job: Job) -> Result<(), RequestError> {
        let mut mailboxes = self.mailboxes.lock();
        if mailboxes.get(&(room, id)).is_none_or(mpsc::Sender::is_closed) {
            mailboxes.retain(|_, sender| !sender.is_closed());
        }
        let spawn = || actor::spawn(self.host.clone(), room, id, self.budget.clone(), self.user_bytes_max);
        let sender = mailboxes.entry((room, id)).or_insert_with(spawn);
        sender.try_send(job).map_err(|_| RequestError::new(ErrorCode::Busy, "the document is busy; retry later"))
    }
}

impl RoomService for Documents {
    const NAME: &'static str = "documents";
    type Request = Request;
    type Response = Value;

    async fn handle(self: Arc<Self>, caller: Caller, request: Request) -> Result<Value, RequestError> {
        let denial = if caller.from_client { self.access.edit_denial(caller.user, caller.room).await? } else { None };
        match (&request.op, &denial) {
            (Operation::Internal(_), _) if caller.from_client => return Err(ErrorCode::Forbidden.into()),
            (Operation::Edit(edit), Some(denial)) if !edit.update.is_empty() || edit.offset > 0 => return Err(denial.clone()),
            _ => {}
        }
        let meter = self.wait_for_turn(caller.user, &request.op).await?;
        let (reply, response) = oneshot::channel();
        self.enqueue(caller.room, request.document, Job { session: (caller.user, request.session), op: request.op, reply, meter })?;
        let mut response = response.await.map_err(|_| ErrorCode::Unavailable)??;
        response["can_edit"] = Value::Bool(denial.is_none());
        Ok(response)
    }
}
