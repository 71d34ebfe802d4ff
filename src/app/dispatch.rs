//! What becomes of what connections say: who is it, what do they want, which part of the node answers.
//!
//! Called on a lot's thread or under its lock, so nothing here waits: what takes time is a task. Every request with an id is answered once.

use std::collections::{HashSet, VecDeque};
use std::future::Future;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::error::Refused;
use actors::outlet::{Down, Encoded, Outlet};
use actors::{Attach, Command, Node, PageQuery, Reply};
use parking_lot::Mutex;
use schema::client::{Hello, History, Rpc, StateHash};
use schema::peer::RoomRpc;
use schema::server::{self, Refusal};
use schema::wire::Format;
use schema::{ClientEvent, CloseCode, ConnectionId, ErrorCode, ServerEvent, UserId};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use crate::app::active::Active;
use crate::auth::{Auth, Identity};
use crate::before_send::Gate;
use crate::config::limits::Limits;
use crate::edge::{Up, UpFn, Users};
use crate::telemetry::logs::Served;

/// Greetings at once; the others wait their turn, for as long as their connection does.
const GREETINGS_MAX: usize = 256;
/// Pages and hashes being read at once.
const READS_MAX: usize = 256;
/// From asking for one until it is given up.
const READ_WITHIN: Duration = Duration::from_secs(10);
/// When a read that was refused for now may be tried again.
const READ_RETRY_MS: u32 = 1_000;
/// Per user. Keystrokes and ICE candidates are far more frequent than posts.
const RPCS_PER_MINUTE: u32 = 3_000;
const RPC_BURST: u32 = 200;
/// Batches of these sizes are dispatched from inside the runtime, which is then woken once instead of once per request. Larger ones stay
/// on the I/O worker, so that admission control sees them even when the runtime is overloaded.
const DEFERRED_BATCH: Range<usize> = 2..64;

struct Upward {
    node: Node,
    gate: Arc<Gate>,
    auth: Auth,
    active: Active,
    outlets: Vec<Outlet>,
    runtime: Handle,
    /// By I/O worker. Invariant: a queue is dispatched while it is locked, which keeps its order; unless it is empty, a task will do so.
    pending: Vec<Mutex<VecDeque<Up>>>,
    greetings: Arc<Semaphore>,
    /// Connections whose greeting has not begun, and which are open.
    waiting: Mutex<HashSet<ConnectionId>>,
    reads: Arc<Semaphore>,
    rpc_rate: Users,
    started: Instant,
}

/// The way up for all lots of a node.
pub fn upward(node: Node, gate: Arc<Gate>, auth: Auth, active: Active, outlets: Vec<Outlet>, runtime: Handle) -> UpFn {
    let upward = Arc::new(Upward {
        pending: outlets.iter().map(|_| Mutex::default()).collect(),
        node,
        gate,
        auth,
        active,
        outlets,
        runtime,
        greetings: Arc::new(Semaphore::new(GREETINGS_MAX)),
        waiting: Mutex::default(),
        reads: Arc::new(Semaphore::new(READS_MAX)),
        rpc_rate: Users::new(&Limits { user_events_per_minute: RPCS_PER_MINUTE, user_events_burst: RPC_BURST, ..Limits::default() }),
        started: Instant::now(),
    });
    Arc::new(move |ups| {
        // A lot is a plain thread: what the node starts as a task must find the runtime.
        let _inside = upward.runtime.enter();
        upward.enqueue(ups);
    })
}

impl Upward {
    fn enqueue(self: &Arc<Self>, ups: &mut VecDeque<Up>) {
        let Some(lot) = ups.front().map(|up| usize::from(up.lot())) else { return };
        let mut pending = self.pending[lot].lock();
        let is_scheduled = !pending.is_empty();
        pending.append(ups);
        if !DEFERRED_BATCH.contains(&pending.len()) {
            self.take(&mut pending);
        } else if !is_scheduled {
            drop(pending);
            let this = self.clone();
            self.runtime.spawn(async move { this.take(&mut this.pending[lot].lock()) });
        }
    }

    /// Ordered requests that stand together go to their rooms together, and a room submits them as one.
    fn take(self: &Arc<Self>, ups: &mut VecDeque<Up>) {
        let mut commands = Vec::new();
        for up in ups.drain(..) {
            match sorted(up) {
                Sorted::Ordered(command) => commands.push(command),
                Sorted::Other(up) => {
                    self.submit(&mut commands);
                    self.other(up);
                }
            }
        }
        self.submit(&mut commands);
    }

    fn submit(&self, commands: &mut Vec<Command>) {
        self.active.saw(commands.iter().map(|command| command.user));
        self.gate.commands(commands.drain(..));
    }

    fn other(self: &Arc<Self>, up: Up) {
        match up {
            Up::Hello { connection, hello, .. } => self.hello(connection, hello),
            Up::Event { connection, user, format, event } => match event {
                ClientEvent::History(e) => self.history(connection, user, format, e),
                ClientEvent::StateHash(e) => self.state_hash(connection, user, e),
                ClientEvent::Rpc(e) => self.rpc(connection, user, e),
                other => self.node.say(user, connection, other),
            },
            Up::Left { room, lot, count } => self.node.left(room, lot, count),
            Up::Closed { connection, user: Some(user) } => self.node.detach(user, connection),
            Up::Closed { connection, user: None } => _ = self.waits_no_more(connection),
        }
    }

    fn hello(self: &Arc<Self>, connection: ConnectionId, hello: Hello) {
        let this = self.clone();
        self.waiting.lock().insert(connection);
        self.serve(connection, async move {
            let _place = this.greetings.acquire().await;
            // Where many come at once, some have given up by now and come again.
            if !this.waits_no_more(connection) {
                return;
            }
            let Hello { token, ticket, device: _, resume } = hello;
            let identity = match (token, ticket) {
                (Some(token), None) => this.auth.check(&token),
                (None, Some(ticket)) => this.auth.check_ticket(&ticket).await,
                _ => Err(ErrorCode::BadRequest),
            };
            let Identity { user, login, device } = match identity {
                Ok(identity) => identity,
                Err(code) => return this.turn_away(connection, Refusal::new(0, code)),
            };
            // Boxed, because spawning copies the task's future several times.
            match Box::pin(this.node.attach(Attach { user, device, login, connection, resume })).await {
                Ok(()) => {
                    tracing::debug!(%user, "client authenticated");
                    this.active.saw([user]);
                }
                Err(refusal) => this.turn_away(connection, refusal),
            }
        });
    }

    /// Whether it did until now.
    fn waits_no_more(&self, connection: ConnectionId) -> bool {
        let mut waiting = self.waiting.lock();
        let waited = waiting.remove(&connection);
        if waiting.is_empty() {
            waiting.shrink_to(GREETINGS_MAX);
        }
        waited
    }

    /// As a task of its own, whose lines in the log name the connection.
    fn serve(&self, connection: ConnectionId, work: impl Future<Output = ()> + Send + 'static) {
        self.runtime.spawn(Served::Connection(connection).by(work));
    }

    fn turn_away(&self, connection: ConnectionId, refusal: Refusal) {
        tracing::debug!(code = refusal.code.text(), "hello rejected");
        let code = match refusal.code {
            ErrorCode::BadRequest => CloseCode::BadHello,
            ErrorCode::LoginRevoked => CloseCode::Revoked,
            code if code.is_temporary() || code == ErrorCode::Internal => CloseCode::Busy,
            _ => CloseCode::Unauthenticated,
        };
        self.send(connection, ServerEvent::Error(refusal));
        self.outlet(connection).push(Down::Close { connection, code });
    }

    /// What is at hand is answered from here: most pages that are read are the last one of a room where much happens.
    fn history(self: &Arc<Self>, connection: ConnectionId, user: UserId, format: Format, asked: History) {
        let History { id, room, before, after, around, at, limit } = asked;
        let query = PageQuery { room, before, after, around, at, limit };
        if let Some(page) = self.node.page_at_hand(user, query, format) {
            return self.outlet(connection).push(Down::Page { connection, id, page });
        }
        let this = self.clone();
        self.serve(connection, async move {
            match this.in_turn(this.node.page(user, query, format)).await {
                Ok(page) => this.outlet(connection).push(Down::Page { connection, id, page }),
                Err(why) => this.answer(connection, id, Err(why)),
            }
        });
    }

    fn state_hash(self: &Arc<Self>, connection: ConnectionId, user: UserId, asked: StateHash) {
        let this = self.clone();
        self.serve(connection, async move {
            let StateHash { id, room, from, to } = asked;
            let hash = this.in_turn(this.node.state_hash(user, room, from, to)).await;
            let answer = hash.map(|hash| ServerEvent::StateHash(server::StateHash { id, room, from, to, hash }));
            this.answer(connection, id, answer);
        });
    }

    fn rpc(self: &Arc<Self>, connection: ConnectionId, user: UserId, request: Rpc) {
        let Rpc { id, room, service, data } = request;
        if let Err(delay_ms) = self.rpc_rate.admit(user, None, self.started.elapsed().as_millis() as u64) {
            let refusal = Refusal { retry_after_ms: Some(delay_ms), ..Refusal::new(id, ErrorCode::RateLimited) };
            return self.send(connection, ServerEvent::Error(refusal));
        }
        let this = self.clone();
        self.serve(connection, async move {
            let response = match this.node.rpc(RoomRpc { room, user, from_client: true, service, data }).await {
                Ok(data) => ServerEvent::Rpc(server::RpcResponse { id, data }),
                Err(refusal) => ServerEvent::Error(Refusal { id, ..refusal }),
            };
            this.send(connection, response);
        });
    }

    /// Waiting for its turn counts: whoever asked has given it up after that.
    async fn in_turn<T>(&self, read: impl Future<Output = Result<T, Refused>>) -> Result<T, Refused> {
        let in_turn = async {
            let _place = self.reads.acquire().await;
            read.await
        };
        tokio::time::timeout(READ_WITHIN, in_turn).await.unwrap_or(Err(ErrorCode::Unavailable.into()))
    }

    fn answer(&self, connection: ConnectionId, id: u32, answer: Result<ServerEvent, Refused>) {
        let retry_after_ms = |code: ErrorCode| code.is_temporary().then_some(READ_RETRY_MS);
        let refuse = |why: Refused| ServerEvent::Error(Refusal { retry_after_ms: retry_after_ms(why.code), ..why.refusal(id) });
        self.send(connection, answer.unwrap_or_else(refuse));
    }

    fn outlet(&self, connection: ConnectionId) -> &Outlet {
        &self.outlets[usize::from(connection.lot)]
    }
    fn send(&self, connection: ConnectionId, event: ServerEvent) {
        self.outlet(connection).push(Down::Send { connection, event: Encoded::new(event) });
    }
}

enum Sorted {
    Ordered(Command),
    Other(Up),
}

fn sorted(up: Up) -> Sorted {
    let Up::Event { connection, user, format, event } = up else { return Sorted::Other(up) };
    let (order, act) = match event {
        ClientEvent::Post(e) => e.into_parts(),
        ClientEvent::Edit(e) => e.into_parts(),
        ClientEvent::Delete(e) => e.into_parts(),
        ClientEvent::React(e) => e.into_parts(),
        ClientEvent::Pin(e) => e.into_parts(),
        ClientEvent::Join(e) => e.into_parts(),
        ClientEvent::Leave(e) => e.into_parts(),
        ClientEvent::DeleteRoom(e) => e.into_parts(),
        ClientEvent::EnableEncryption(e) => e.into_parts(),
        ClientEvent::AnnounceDevices(e) => e.into_parts(),
        ClientEvent::PostEncrypted(e) => e.into_parts(),
        ClientEvent::EditEncrypted(e) => e.into_parts(),
        ClientEvent::Invite(e) => e.into_parts(),
        ClientEvent::Kick(e) => e.into_parts(),
        ClientEvent::Role(e) => e.into_parts(),
        ClientEvent::Create(e) => e.into_parts(),
        ClientEvent::Settings(e) => e.into_parts(),
        event => return Sorted::Other(Up::Event { connection, user, format, event }),
    };
    Sorted::Ordered(Command { user, reply: Reply::Connection { connection, id: order.id }, order, act })
}
