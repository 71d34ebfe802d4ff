//! Streamed messages: a bot opens a stream, appends text that members receive as signals, and finishes it as one stored message.
//!
//! A stream exists only in the memory of the room's owner node. Its message's request id derives from the stream's id, so a bot that
//! opens a lost stream again on another node cannot store a second message.

mod finish;
pub(crate) mod live;
mod open;
mod text;

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use schema::authz::Action;
use schema::content::Custom;
use schema::error::RequestError;
use schema::rest::{MessageStream, MessageStreams, OpenStream, StreamOutcome, StreamStatus};
use schema::{ErrorCode, JobId, RoomId, UserId};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use store::Ephemeral;
use store::ephemeral::{Budget, Memory};
use tokio::sync::watch;

use self::live::{Frame, Live, LiveSet};
use crate::integrations::Registry;
use crate::moderation::Moderation;
use crate::platform::shares::Shares;
use crate::webhooks::BeforeSend;
use crate::{Caller, Host, RoomService};

/// Open streams on one node.
const STREAMS_MAX: usize = 10_000;
/// For each bot in each room.
const REQUESTS: Budget = Budget { name: "stream requests", burst: 1_000, interval_ms: 5 };

/// A stream whose input is the text that its bot has sent.
type BotStream = Live<MessageStream, watch::Sender<String>>;

impl Frame for MessageStream {
    const SIGNAL: &'static str = "stream";
    type Outcome = StreamOutcome;

    fn progress(&mut self) -> (&mut String, &mut u32, &mut Option<StreamOutcome>) {
        (&mut self.text, &mut self.version, &mut self.outcome)
    }
}

pub struct Settings {
    /// A stream without a request for this long is stored as it is.
    pub idle_timeout: Duration,
    /// The same on every node. It keeps members from predicting, and using up, the request id of a stream's message.
    pub secret: [u8; 32],
}

pub struct Streams {
    host: Host,
    registry: Registry,
    moderation: Moderation,
    hook: BeforeSend,
    settings: Settings,
    open: LiveSet<MessageStream, watch::Sender<String>>,
    /// Makes looking for a stream and listing it one step.
    opening: Mutex<()>,
    permits: Shares,
    budgets: Memory,
}

/// The `data` of an `rpc` request.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Request {
    List,
    Open(OpenStream),
    Append { id: JobId, text: String, offset: Option<u32> },
    Finish { id: JobId, text: Option<String>, custom: Option<Custom> },
    Cancel { id: JobId },
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
pub enum Response {
    Status(StreamStatus),
    List(MessageStreams),
}

impl RoomService for Streams {
    const NAME: &'static str = "streams";
    type Request = Request;
    type Response = Response;

    async fn handle(self: Arc<Self>, caller: Caller, request: Request) -> Result<Response, RequestError> {
        let Caller { room, user, .. } = caller;
        if !matches!(request, Request::List) {
            self.require_bot(user)?;
            self.admit(REQUESTS, user, room).await?;
        }
        // Boxed, so that the future of an append is small.
        let status = match request {
            Request::List => return Box::pin(self.list(user, room)).await.map(Response::List),
            Request::Open(request) => Box::pin(self.open(user, room, request)).await?,
            Request::Append { id, text, offset } => append(&*self.find(user, room, id).ok_or_else(not_open)?, &text, offset)?,
            Request::Finish { id, text, custom } => Box::pin(self.finish(user, room, id, text, custom)).await?,
            Request::Cancel { id } => self.end(&self.find(user, room, id).ok_or_else(not_open)?, StreamOutcome::Cancelled),
        };
        Ok(Response::Status(status))
    }
}

impl Streams {
    pub fn new(registry: Registry, moderation: Moderation, hook: BeforeSend, settings: Settings) -> Arc<Self> {
        let host = registry.host.clone();
        let permits = Shares::new("streams", STREAMS_MAX);
        let open = LiveSet::default();
        let opening = Mutex::default();
        let budgets = Memory::new();
        let streams = Arc::new(Self { host, registry, moderation, hook, settings, open, opening, permits, budgets });
        streams.host.serve(&streams);
        streams
    }

    /// Whether the streams limit this `rpc` request for each room, in place of the user's overall limit.
    pub fn limits(&self, user: UserId, service: &str) -> bool {
        service == Self::NAME && self.registry.is_bot(user)
    }

    /// Runs the request on the room's owner node.
    pub async fn call(&self, user: UserId, room: RoomId, request: Request) -> Result<Response, RequestError> {
        match request {
            Request::List => self.host.rpc::<Self>(user, room, &Request::List).await,
            request => {
                self.require_bot(user)?;
                self.host.rpc::<Self>(user, room, &request).await
            }
        }
    }

    async fn list(&self, user: UserId, room: RoomId) -> Result<MessageStreams, RequestError> {
        self.host.authorize(user, room, Action::Read).await?;
        Ok(MessageStreams { streams: self.open.visible_to(user, room).iter().map(|live| live.snapshot()).collect() })
    }

    fn require_bot(&self, user: UserId) -> Result<(), RequestError> {
        if self.registry.is_bot(user) { Ok(()) } else { Err(RequestError::new(ErrorCode::Forbidden, "only bots can stream messages")) }
    }

    async fn admit(&self, budget: Budget, user: UserId, room: RoomId) -> Result<(), RequestError> {
        let key: [u8; 32] = Sha256::new_with_prefix(user).chain_update(room).finalize().into();
        let counted = self.budgets.count(budget, key).await?;
        counted.map_err(|_| RequestError::new(ErrorCode::RateLimited, format!("too many {} in this room; retry later", budget.name)))
    }

    fn find(&self, user: UserId, room: RoomId, id: JobId) -> Option<Arc<BotStream>> {
        self.open.visible_to(user, room).into_iter().find(|live| live.id == id && live.user == user)
    }

    fn end(&self, live: &Arc<BotStream>, outcome: StreamOutcome) -> StreamStatus {
        self.open.remove(live);
        live.publish("", Some(outcome));
        live.stop.notify_one();
        StreamStatus { outcome: Some(outcome), ..status(live) }
    }
}

/// Any append, even of known text, restarts the idle timeout.
fn append(live: &BotStream, text: &str, offset: Option<u32>) -> Result<StreamStatus, RequestError> {
    let mut result = Ok(());
    live.input.send_modify(|received| result = text::append(received, text, offset));
    result.map(|()| status(live))
}

fn status(live: &BotStream) -> StreamStatus {
    StreamStatus { id: live.id, length: live.input.borrow().len() as u32, outcome: None, seq: None }
}

fn not_open() -> RequestError {
    RequestError::new(ErrorCode::NotFound, "the stream is not open; open it again with the same `key` and the text so far")
}
