//! A Hubbub client that depends only on `schema`. It signs in, stays connected, posts in order and exactly once, resumes without gaps and
//! records its history. It persists no state.
//!
//! `Client` is a handle to a task, which stops when the handle is dropped or ended. The decisions are in `core`.

pub(crate) mod attention;
pub(crate) mod core;
mod driver;
pub mod frame;
pub(crate) mod handshake;
mod http;
mod log;
pub(crate) mod outbox;
pub mod request;
mod retry;
mod socket;
mod stream;
mod trust;
mod url;

use std::io;
use std::time::Duration;

use schema::client::RoomCommand;
use schema::error::ErrorEvent;
use schema::rest::{Problem, Tokens};
use schema::server::History;
use schema::wire::Format;
use schema::{Cmid, DeviceId, ErrorCode, RoomId, RoomKind, RoomSettings, UserId};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use uuid::Uuid;

pub use self::core::{Core, Outcome, PageRequest, Start};
pub(crate) use http::JSON;
pub use http::{Api, Target};
pub use log::RoomLog;
pub(crate) use retry::Retries;
pub use socket::{Received, Socket};
pub use stream::Stream;
pub use trust::{Tls, Trust};
pub use url::NodeUrl;

use crate::history::{Clock, Recorder};
use driver::{Command, Driver};

const COMMANDS_MAX: usize = 256;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot connect to the node: {0}")]
    Connect(io::Error),
    #[error("TLS verification of the node failed: {0}")]
    Tls(io::Error),
    #[error("the connection was lost: {0}")]
    Lost(io::Error),
    #[error("HTTP: {0}")]
    Http(String),
    #[error("{path} returned status {status}")]
    Status { path: String, status: u16 },
    #[error("{}: {}", .0.code, .0.detail)]
    Problem(Box<Problem>),
    /// The response body could not be decoded.
    #[error("cannot decode the response from {path}: {reason}")]
    Response { path: String, reason: String },
    #[error("cannot decode an event: {0}")]
    Event(String),
    /// The node violated the WebSocket protocol.
    #[error(transparent)]
    Protocol(#[from] frame::ProtocolError),
    #[error("the node closed the connection with {0}, which forbids reconnecting")]
    Closed(u16),
    #[error("the request was refused: {0}")]
    Refused(String),
    /// A history page had seq `received` where `expected` was expected.
    #[error("a page of room {room} has seq {received}, expected {expected}")]
    Hole { room: RoomId, expected: u64, received: u64 },
    #[error("cannot write the history: {0}")]
    History(io::Error),
    #[error("the client has stopped")]
    Ended,
}

impl Error {
    pub(crate) fn has_code(&self, code: ErrorCode) -> bool {
        matches!(self, Self::Problem(problem) if problem.code == code.text())
    }

    fn http(error: hyper::Error) -> Self {
        if error.is_parse() || error.is_user() {
            return Self::Http(error.to_string());
        }
        // The connection failed before the response was complete, usually because the node stopped or is at its connection limit.
        Self::Lost(io::Error::new(io::ErrorKind::ConnectionAborted, error))
    }

    /// `error` is either the connection's or the size limit's.
    fn body(error: Box<dyn std::error::Error + Send + Sync>) -> Self {
        error.downcast().map_or_else(|too_large| Self::Http(too_large.to_string()), |error| Self::http(*error))
    }
}

/// A client's credentials and connection settings.
#[derive(Clone, Debug)]
pub struct Settings {
    pub target: Target,
    pub format: Format,
    pub user: UserId,
    pub device: DeviceId,
    pub access: String,
    pub refresh: Option<String>,
    pub start: Start,
    /// The maximum delay before a reconnect.
    pub reconnect_max: Duration,
}

impl Settings {
    pub fn new(target: Target, device: DeviceId, tokens: Tokens) -> Self {
        let Tokens { user, access, refresh, .. } = tokens;
        let format = Format::Json;
        let start = Start::Beginning;
        let reconnect_max = Duration::from_secs(1);
        Self { target, format, user, device, access, refresh, start, reconnect_max }
    }
}

#[derive(Debug)]
pub struct Client {
    pub user: UserId,
    pub device: DeviceId,
    commands: mpsc::Sender<Command>,
    task: JoinHandle<Result<(), Error>>,
}

impl Client {
    /// Spawns the client's task, which connects and keeps reconnecting until the client is ended or dropped.
    pub fn start(settings: Settings, clock: Clock, recorder: Recorder) -> Self {
        let (sender, receiver) = mpsc::channel(COMMANDS_MAX);
        let user = settings.user;
        let device = settings.device;
        let core = Core::new(user, device, settings.start);
        let task = tokio::spawn(Driver::new(settings, core, clock, recorder, receiver).run());
        Self { user, device, commands: sender, task }
    }

    async fn command(&self, command: Command) -> Result<(), Error> {
        self.commands.send(command).await.map_err(|_| Error::Ended)
    }

    /// Queues an ordered request in the outbox. The receiver gets its final outcome.
    pub async fn submit(&self, room: RoomId, command: RoomCommand) -> Result<oneshot::Receiver<Outcome>, Error> {
        if matches!(command, RoomCommand::EditCustom { .. } | RoomCommand::UpdateSettings(_)) {
            return Err(Error::Refused("this command has only a REST route".to_owned()));
        }
        if matches!(command, RoomCommand::SetAccess(_)) {
            return Err(Error::Refused("a room's access is set through REST".to_owned()));
        }
        let (reply, receiver) = oneshot::channel();
        let cmid = Cmid(Uuid::now_v7());
        self.command(Command::Submit { room, cmid, command, reply }).await?;
        Ok(receiver)
    }

    /// Submits a request and waits for its outcome. A permanent refusal is an error.
    pub async fn request(&self, room: RoomId, command: RoomCommand) -> Result<Option<u64>, Error> {
        match self.submit(room, command).await?.await.map_err(|_| Error::Ended)? {
            Outcome::Committed { seq } => Ok(seq),
            Outcome::Refused(refusal) => Err(Error::Refused(format!("{}: {}", refusal.code.text(), refusal.message))),
        }
    }

    pub async fn post(&self, room: RoomId, text: impl Into<String>) -> Result<Option<u64>, Error> {
        self.request(room, RoomCommand::Post { text: text.into(), reply: None, origin: None }).await
    }

    /// Creates a group room of this user and `members`.
    pub async fn create_group(&self, name: &str, members: Vec<UserId>) -> Result<RoomId, Error> {
        let room = RoomId(Uuid::now_v7());
        let settings = RoomSettings { name: name.to_owned(), ..RoomSettings::default() };
        self.request(room, RoomCommand::Create { kind: RoomKind::Group, settings, members }).await?;
        Ok(room)
    }

    /// Reads a history page, retrying temporary refusals.
    pub async fn page(&self, request: PageRequest) -> Result<History, Error> {
        loop {
            let (reply, receiver) = oneshot::channel();
            self.wait_until(Core::is_ready).await?;
            self.command(Command::Page { request, reply }).await?;
            match receiver.await.map_err(|_| Error::Ended)? {
                Ok(page) => return Ok(page),
                Err(refusal) if refusal.code.is_temporary() => {
                    let wait = refusal.retry_after_ms.unwrap_or(20);
                    tokio::time::sleep(Duration::from_millis(wait.into())).await;
                }
                Err(ErrorEvent { code, message, .. }) => return Err(Error::Refused(format!("{}: {message}", code.text()))),
            }
        }
    }

    /// Waits until `condition` holds. The condition is evaluated after every input.
    pub async fn wait_until(&self, condition: impl Fn(&Core) -> bool + Send + 'static) -> Result<(), Error> {
        let (met, receiver) = oneshot::channel();
        self.command(Command::WaitUntil { condition: Box::new(condition), met }).await?;
        receiver.await.map_err(|_| Error::Ended)
    }

    pub async fn inspect<T: Send + 'static>(&self, inspect: impl FnOnce(&Core) -> T + Send + 'static) -> Result<T, Error> {
        let (sender, receiver) = oneshot::channel();
        let inspect = Box::new(move |core: &Core| {
            sender.send(inspect(core)).ok();
        });
        self.command(Command::Inspect { inspect }).await?;
        receiver.await.map_err(|_| Error::Ended)
    }

    /// Closes the connection and the history. Fails if the client had already stopped or its history is incomplete.
    pub async fn end(self) -> Result<(), Error> {
        let (done, receiver) = oneshot::channel();
        if self.command(Command::End { done }).await.is_ok()
            && let Ok(recorded) = receiver.await
        {
            return recorded;
        }
        self.task.await.unwrap_or(Err(Error::Ended)).and(Err(Error::Ended))
    }
}

/// Whether the request may succeed later. The node may already have executed it, so a repeat must be safe.
pub fn is_temporary(error: &Error) -> bool {
    match error {
        Error::Connect(_) | Error::Lost(_) => true,
        Error::Problem(problem) => problem.temporary,
        // A load balancer responds with 502 or 504 while a node is down.
        Error::Status { status, .. } => (502..=504).contains(status),
        _ => false,
    }
}
