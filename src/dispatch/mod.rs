//! Dispatches events from the I/O workers: authenticates connections and routes each request to the component that handles it.
//!
//! Dispatch runs on an I/O worker thread or in a runtime task, one batch of a worker's events at a time. It must not
//! block; slow work is spawned. Every request with an ID gets exactly one response.

mod attention;
mod backlog;
mod hellos;
mod panics;
mod pending;
mod renew;
mod resume;
mod viewers;

use std::collections::VecDeque;
use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::worker_queue::{EncodedEvent, Lease, WorkerCommand, WorkerQueue};
use actors::{ConnectRequest, Destination, Node, PageQuery, Submission};
use features::engagement::ActiveUserTracker;
use features::webhooks::Gate;
use hubbub_auth::issuer::JwtIssuers;
use hubbub_auth::{Access, Auth, Identity};
use hubbub_config::limits::Limits;
use hubbub_edge::{Users, WorkerEvent, WorkerEventSink};
use hubbub_http::{Demand, Services, WorkLimits};
use hubbub_telemetry::logs::LogContext;
use schema::client::{Hello, History, Rpc, StateHash};
use schema::error::{ErrorEvent, RequestError};
use schema::peer::RoomRpc;
use schema::server::{self};
use schema::wire::Format;
use schema::{ClientEvent, CloseCode, ConnectionId, ErrorCode, RoomId, ServerEvent, UserId};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use self::hellos::{HelloQueue, Missed, Place};
use self::pending::PendingEvents;

/// Maximum concurrent reads of history pages and state hashes.
const READS_MAX: usize = 256;
/// Includes the time spent waiting for a permit.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// The retry delay for a temporarily rejected read.
const READ_RETRY_MS: u32 = 1_000;
/// Per user. Keystrokes and ICE candidates are far more frequent than posts.
const RPCS_PER_MINUTE: u32 = 3_000;
const RPC_BURST: u32 = 200;

struct Dispatcher {
    node: Node,
    gate: Arc<Gate>,
    notifier: Arc<features::notify::Notifier>,
    streams: Arc<features::streams::Streams>,
    viewers: Arc<features::viewers::Viewers>,
    auth: Auth,
    jwt_issuers: Arc<JwtIssuers>,
    active: ActiveUserTracker,
    queues: Vec<WorkerQueue>,
    runtime: Handle,
    /// Per I/O worker.
    pending: Vec<PendingEvents>,
    hellos: Arc<HelloQueue>,
    reads: Arc<Semaphore>,
    work: WorkLimits,
    rpc_rate: Users,
    tenants: features::tenants::Tenants,
    /// The node holds only a weak reference.
    _tenant_of: Arc<dyn Fn(RoomId) -> Option<RoomId> + Send + Sync>,
    started: Instant,
}

/// Creates the event sink that all of a node's I/O workers share, and the queue in which its hellos wait.
pub(crate) fn event_sink(
    node: Node,
    services: &Services,
    auth: Auth,
    work: WorkLimits,
    active: ActiveUserTracker,
    queues: Vec<WorkerQueue>,
    runtime: Handle,
) -> (WorkerEventSink, Arc<HelloQueue>) {
    let hellos = Arc::new(HelloQueue::new(node.recovery()));
    let tenants = features::tenants::Tenants::new(features::Host::new(node.clone()));
    let known = tenants.clone();
    let tenant_of: Arc<dyn Fn(RoomId) -> Option<RoomId> + Send + Sync> = Arc::new(move |room| known.peek_room(room));
    node.set_tenant_lookup(Arc::downgrade(&tenant_of));
    let dispatcher = Arc::new(Dispatcher {
        pending: queues.iter().map(|_| PendingEvents::default()).collect(),
        tenants,
        _tenant_of: tenant_of,
        node,
        gate: services.gate.clone(),
        notifier: services.notifier.clone(),
        streams: services.streams.clone(),
        viewers: services.viewers.clone(),
        auth,
        jwt_issuers: services.jwt_issuers.clone(),
        active,
        queues,
        runtime,
        hellos: hellos.clone(),
        reads: Arc::new(Semaphore::new(READS_MAX)),
        work,
        rpc_rate: Users::new(&Limits { user_events_per_minute: RPCS_PER_MINUTE, user_events_burst: RPC_BURST, ..Limits::default() }),
        started: Instant::now(),
    });
    let sink: WorkerEventSink = Arc::new(move |events| {
        // An I/O worker is a plain thread, so the node needs the runtime context to spawn tasks.
        let _runtime_guard = dispatcher.runtime.enter();
        dispatcher.enqueue(events);
    });
    (sink, hellos)
}

impl Dispatcher {
    /// Consecutive ordered requests are submitted together, so that a room appends them as one batch. After a panic, `events` holds those
    /// whose dispatch had not begun.
    fn dispatch_batch(self: &Arc<Self>, events: &mut VecDeque<WorkerEvent>) {
        let mut submissions = Vec::with_capacity(events.len());
        while let Some(event) = events.pop_front() {
            let unordered = match event {
                WorkerEvent::Event { connection, user, format, event } => match event.into_room_request() {
                    Ok((header, command)) => {
                        let destination = Destination::Connection { connection, id: header.id };
                        submissions.push(Submission { user, header, command, destination });
                        continue;
                    }
                    Err(event) => WorkerEvent::Event { connection, user, format, event },
                },
                event => event,
            };
            if submissions.is_empty() {
                self.dispatch_unordered(unordered);
            } else {
                events.push_front(unordered);
                self.submit(&mut submissions);
            }
        }
        if !submissions.is_empty() {
            self.submit(&mut submissions);
        }
    }

    /// The responses arrive through the worker's `WorkerQueue`.
    fn submit(&self, submissions: &mut Vec<Submission>) {
        self.active.record(submissions.iter().map(|submission| submission.user));
        if self.gate.is_active() {
            self.gate.submit(submissions.drain(..));
        } else {
            self.node.submit(submissions.drain(..));
        }
    }

    fn dispatch_unordered(self: &Arc<Self>, worker_event: WorkerEvent) {
        match worker_event {
            WorkerEvent::Hello { connection, hello, .. } => self.handle_hello(connection, hello),
            WorkerEvent::Event { connection, user, format, event } => match event {
                ClientEvent::History(e) => self.handle_history(connection, user, format, e),
                ClientEvent::StateHash(e) => self.handle_state_hash(connection, user, e),
                ClientEvent::Rpc(e) if e.service == schema::draft::SERVICE => self.node.replace_draft(user, connection, e),
                ClientEvent::Rpc(e) => self.handle_rpc(connection, user, e),
                ClientEvent::Messages(e) => self.handle_messages(connection, user, e),
                // The worker has applied it. Only the counts that answer it are dropped.
                ClientEvent::Show(e) if self.rpc_rate.admit(user, None, self.started.elapsed().as_millis() as u64).is_err() => {
                    self.node.unmute_counts(&e.rooms);
                }
                other => self.node.handle_client_event(user, connection, other),
            },
            WorkerEvent::Unsubscribed { room, worker, count } => self.node.unsubscribe(room, worker, count),
            WorkerEvent::Renew { connection, user, request } => self.handle_renew(connection, user, request),
            WorkerEvent::Closed { connection, user: Some(user) } => self.node.detach(user, connection),
            WorkerEvent::Closed { connection, user: None } => self.hellos.remove(connection),
            WorkerEvent::Viewer(event) => self.dispatch_viewer_event(event),
        }
    }

    fn handle_hello(self: &Arc<Self>, connection: ConnectionId, hello: Hello) {
        let mut place = match self.hellos.add(connection) {
            Ok(place) => place,
            Err(missed) => return self.handle_missed_turn(connection, missed),
        };
        let this = self.clone();
        self.spawn_for(connection, async move {
            match this.hellos.wait(&mut place, hello.resume.len()).await {
                // Boxed, so that the task of a waiting hello is small.
                Ok(_permit) => Box::pin(this.sync(connection, hello, place))
                    .await
                    .unwrap_or_else(|error| this.reject_hello(connection, error.into_event(0))),
                Err(missed) => this.handle_missed_turn(connection, missed),
            }
            this.hellos.remove(connection);
        });
    }

    fn handle_missed_turn(&self, connection: ConnectionId, missed: Missed) {
        let Missed::Refused { retry_after_ms } = missed else { return };
        metrics::counter!("hubbub_edge_refused_total", "why" => "hellos").increment(1);
        let message = "too many clients are connecting; reconnect after the delay".to_owned();
        self.reject_hello(connection, ErrorEvent { message, retry_after_ms: Some(retry_after_ms), ..ErrorEvent::new(0, ErrorCode::Busy) });
    }

    async fn sync(&self, connection: ConnectionId, hello: Hello, mut place: Place) -> Result<(), RequestError> {
        let Hello { token, ticket, device: _, resume } = hello;
        let access = match (token, ticket) {
            (Some(token), None) => self.auth.tokens.check_hello_token(&token).await,
            (None, Some(ticket)) => self.auth.tokens.check_ticket(&ticket).await,
            _ => Err(ErrorCode::BadRequest),
        };
        let Access { identity: Identity { user, login, device }, lease } = access?;
        if lease != Lease::default() {
            self.queue_for(connection).push(WorkerCommand::Lease { connection, room: None, lease });
        }
        let mut sync = pin!(self.node.attach(ConnectRequest { user, device, login, connection, resume }));
        tokio::select! {
            biased;
            result = &mut sync => result?,
            () = place.closed() => {
                // The sync then ends at its next step. Cancelling it would skip its cleanup.
                self.node.detach(user, connection);
                sync.await?;
            }
        }
        tracing::debug!(%user, "client authenticated");
        self.active.record([user]);
        Ok(())
    }

    /// Spawns a task whose log lines name the connection.
    fn spawn_for(&self, connection: ConnectionId, work: impl Future<Output = ()> + Send + 'static) {
        self.runtime.spawn(LogContext::Connection(connection).scope(work));
    }

    fn reject_hello(&self, connection: ConnectionId, refusal: ErrorEvent) {
        tracing::debug!(code = refusal.code.text(), "hello rejected");
        let code = match refusal.code {
            ErrorCode::BadRequest | ErrorCode::TooLong => CloseCode::BadHello,
            ErrorCode::LoginRevoked => CloseCode::Revoked,
            code if code.is_temporary() || code == ErrorCode::Internal => CloseCode::Busy,
            _ => CloseCode::Unauthenticated,
        };
        self.send(connection, ServerEvent::Error(refusal));
        self.queue_for(connection).push(WorkerCommand::Close { connection, code });
    }

    /// Serves a cached page without a task, because most reads are for the latest page of a busy room.
    fn handle_history(self: &Arc<Self>, connection: ConnectionId, user: UserId, format: Format, request: History) {
        let History { id, room, before, after, around, at, limit, totals } = request;
        let query = PageQuery { room, before, after, around, at, limit, totals };
        if let Some(page) = self.node.cached_page(user, query, format) {
            return self.queue_for(connection).push(WorkerCommand::Page { connection, id, page });
        }
        let this = self.clone();
        self.spawn_for(connection, async move {
            match this.limited_read(user, room, this.node.page(user, query, format)).await {
                Ok(page) => this.queue_for(connection).push(WorkerCommand::Page { connection, id, page }),
                Err(error) => this.respond(connection, id, Err(error)),
            }
        });
    }

    fn handle_state_hash(self: &Arc<Self>, connection: ConnectionId, user: UserId, request: StateHash) {
        let this = self.clone();
        self.spawn_for(connection, async move {
            let StateHash { id, room, from, to } = request;
            let hash = this.limited_read(user, room, this.node.state_hash(user, room, from, to)).await;
            let response = hash.map(|hash| ServerEvent::StateHash(server::StateHash { id, room, from, to, hash }));
            this.respond(connection, id, response);
        });
    }

    fn handle_rpc(self: &Arc<Self>, connection: ConnectionId, user: UserId, request: Rpc) {
        let Rpc { id, room, service, data } = request;
        if !self.streams.limits(user, &service)
            && let Err(delay_ms) = self.rpc_rate.admit(user, None, self.started.elapsed().as_millis() as u64)
        {
            let refusal = ErrorEvent { retry_after_ms: Some(delay_ms), ..ErrorEvent::new(id, ErrorCode::RateLimited) };
            return self.send(connection, ServerEvent::Error(refusal));
        }
        let is_attention = service == schema::client::ATTENTION_SERVICE && room == RoomId::default();
        // Looked up before the task starts, because a client may close its connection right after its last report.
        let login = if is_attention { self.node.login_of(user, connection) } else { None };
        let this = self.clone();
        self.spawn_for(connection, async move {
            let result = if service == schema::resume::SERVICE && room == RoomId::default() {
                // Boxed, so that the tasks of other requests stay small.
                Box::pin(resume::renew(&this.auth.tokens, user, &data)).await
            } else if is_attention {
                Box::pin(attention::report(&this.notifier, user, login, &data)).await
            } else {
                this.node.rpc(RoomRpc { room, user, from_client: true, service, data }).await
            };
            let response = match result {
                Ok(data) => ServerEvent::Rpc(server::RpcResponse { id, data }),
                Err(error) => ServerEvent::Error(error.into_event(id)),
            };
            this.send(connection, response);
        });
    }

    /// Runs a read in the user's turn and under a permit. The timeout includes the wait for both, because the client gives up by then.
    async fn limited_read<T>(
        &self,
        user: UserId,
        room: RoomId,
        read: impl Future<Output = Result<T, RequestError>>,
    ) -> Result<T, RequestError> {
        let limited = async {
            // Reads of unavailable rooms must not take the permits of the others.
            self.node.wait_for_owner(room).await?;
            let permitted = pin!(async {
                let _permit = self.reads.acquire().await;
                read.await
            });
            // Anonymous viewers share this id. The edge limits each of their connections.
            if user == UserId::SYSTEM {
                return permitted.await;
            }
            let turn = self.work.admit(user, Demand::SOCKET_READ).await.map_err(|_| ErrorCode::RateLimited)?;
            turn.run(permitted).await
        };
        tokio::time::timeout(READ_TIMEOUT, limited).await.unwrap_or(Err(ErrorCode::Unavailable.into()))
    }

    fn respond(&self, connection: ConnectionId, id: u32, response: Result<ServerEvent, RequestError>) {
        let retry_after_ms = |code: ErrorCode| code.is_temporary().then_some(READ_RETRY_MS);
        let refuse =
            |error: RequestError| ServerEvent::Error(ErrorEvent { retry_after_ms: retry_after_ms(error.code), ..error.into_event(id) });
        self.send(connection, response.unwrap_or_else(refuse));
    }

    fn queue_for(&self, connection: ConnectionId) -> &WorkerQueue {
        &self.queues[usize::from(connection.worker)]
    }
    fn send(&self, connection: ConnectionId, event: ServerEvent) {
        self.queue_for(connection).push(WorkerCommand::Send { connection, event: EncodedEvent::new(event) });
    }
}
