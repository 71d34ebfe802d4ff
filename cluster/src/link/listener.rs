//! The I/O layer of the accepting side. It completes the handshake with authenticated peers and passes their traffic to the handler.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadHalf, WriteHalf};
use tokio::runtime::Handle;
use tokio::sync::{Notify, OwnedMutexGuard, OwnedSemaphorePermit, Semaphore};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::Instant;

use super::bootstrap::{self, BootstrapRequest};
use super::codec::{Decoder, encode};
use super::frame::{Frame, Lane, PROBE, Refusal, ResponseBody};
use super::inbound::{Inbound, InboundEvent};
use super::metrics::metrics;
use super::outbound::Limits;
use super::peer::{READ_BYTES, WRITE_BYTES, write_all};
use super::quiet::{QuietLinks, time_out};
use super::transport::{Incoming, Transport};
use crate::NodeId;

/// Receives a listener's traffic. Methods are called in arrival order and must not block.
pub trait LinkHandler: Send + Sync + 'static {
    /// A node has connected. Nothing more arrives from its previous connection on this lane.
    fn on_connected(&self, from: SenderInfo);
    /// Handles a one-way message.
    fn on_message(&self, message: ReceivedMessage);
    /// Handles a request.
    fn on_request(&self, request: ReceivedRequest);
    /// A connection has closed.
    fn on_disconnected(&self, from: SenderInfo);
    /// The runtime on which this lane is read and handled. `None` means the listener's runtime.
    fn runtime(&self, _lane: Lane) -> Option<Handle> {
        None
    }
    /// Handles a request from a peer that is not authenticated as a member. Dropping the request rejects it.
    fn on_bootstrap(&self, request: BootstrapRequest) {
        drop(request);
    }
    /// Decides which silent connections stay open. By default none does.
    fn quiet_links(&self) -> QuietLinks {
        QuietLinks::default()
    }
}

/// Identifies the node and the connection that a message arrived from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SenderInfo {
    pub node: NodeId,
    pub lane: Lane,
    pub session: u64,
}

/// A one-way message. It occupies its part of the sender's flow-control window until it is dropped.
pub struct ReceivedMessage {
    pub from: SenderInfo,
    /// The newest slot table version known to the sender.
    pub table: u64,
    pub body: Bytes,
    _permit: WindowPermit,
}

/// A request. Dropping it without a response rejects it with [`Refusal::Gone`].
pub struct ReceivedRequest {
    pub from: SenderInfo,
    pub table: u64,
    pub body: Bytes,
    /// The deadline, after which the caller no longer waits for the response.
    pub deadline: Instant,
    id: u64,
    responded: bool,
    permit: WindowPermit,
}

impl ReceivedRequest {
    /// Sends the response. `table` is the newest slot table version known to this node.
    pub fn respond(mut self, result: Result<Bytes, Refusal>, table: u64) {
        self.send_response(result.map_or_else(ResponseBody::Refused, ResponseBody::Done), Some(table));
    }
    fn send_response(&mut self, response: ResponseBody, table: Option<u64>) {
        self.responded = true;
        metrics().messages(self.from.lane).increment(u64::from(self.body[..] != PROBE));
        let mut core = self.permit.connection.core.lock();
        core.table = table.unwrap_or(core.table);
        core.respond(self.id, response);
        self.permit.connection.wake.notify_one();
    }
}

impl Drop for ReceivedRequest {
    fn drop(&mut self) {
        if !self.responded {
            self.send_response(ResponseBody::Refused(Refusal::Gone), None);
        }
    }
}

/// The state that a connection's reader, writer and pending requests share.
struct Connection {
    core: Mutex<Inbound>,
    wake: Notify,
}

/// Returns its bytes to the flow-control window when dropped.
struct WindowPermit {
    connection: Arc<Connection>,
    bytes: usize,
}

impl Drop for WindowPermit {
    fn drop(&mut self) {
        let mut core = self.connection.core.lock();
        core.release(self.bytes);
        // Usually too little credit is due for a frame, so the writer need not be woken.
        if core.has_queued_frames() {
            self.connection.wake.notify_one();
        }
    }
}

/// The maximum number of concurrent handshakes. Further connections wait in the kernel's backlog.
const HANDSHAKES_MAX: usize = 64;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// The delay after a failed accept, which usually means that file descriptors have run out.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// Accepts peer connections until it is dropped.
pub struct Listener(JoinHandle<()>);

impl Drop for Listener {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Allows one connection per node and lane. A new connection evicts the previous one and waits for its lock.
#[derive(Clone, Default)]
struct PeerEntry {
    lock: Arc<tokio::sync::Mutex<()>>,
    evict: Arc<Notify>,
}

struct Acceptor<R> {
    local_node: NodeId,
    limits: Limits,
    handler: Arc<R>,
    quiet_links: QuietLinks,
    /// Has an entry for each node and lane that has connected since this process started.
    peers: Mutex<HashMap<(NodeId, Lane), PeerEntry>>,
}

impl Listener {
    pub fn listen<T: Transport, R: LinkHandler>(transport: Arc<T>, local_node: NodeId, limits: Limits, handler: Arc<R>) -> Self {
        let acceptor = Arc::new(Acceptor { local_node, limits, quiet_links: handler.quiet_links(), handler, peers: Mutex::default() });
        Self(tokio::spawn(async move {
            let handshake_permits = Arc::new(Semaphore::new(HANDSHAKES_MAX));
            let mut connections = JoinSet::new();
            loop {
                let permit = handshake_permits.clone().acquire_owned().await.expect("the semaphore is never closed");
                match transport.accept().await {
                    Ok(incoming) => drop(connections.spawn(acceptor.clone().serve_on_lane_runtime(incoming, permit))),
                    Err(error) => {
                        tracing::warn!(%error, "failed to accept a node connection");
                        tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                    }
                }
                while connections.try_join_next().is_some() {}
            }
        }))
    }
}

impl<R: LinkHandler> Acceptor<R> {
    async fn serve_on_lane_runtime<I: Incoming>(self: Arc<Self>, mut incoming: I, permit: OwnedSemaphorePermit)
    where
        I::Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let Some(lane) = with_handshake_timeout(incoming.lane()).await else { return };
        match lane.and_then(|lane| self.handler.runtime(lane)) {
            Some(runtime) => {
                // A `JoinSet` aborts the task on the other runtime when this task ends.
                let mut task = JoinSet::new();
                task.spawn_on(self.serve(incoming, permit), &runtime);
                drop(task.join_next().await);
            }
            None => self.serve(incoming, permit).await,
        }
    }

    async fn serve<I: Incoming>(self: Arc<Self>, incoming: I, permit: OwnedSemaphorePermit)
    where
        I::Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let Some((remote_node, stream)) = with_handshake_timeout(incoming.open()).await else { return };
        let Some(remote_node) = remote_node else {
            if let Err(error) = bootstrap::serve(stream, &*self.handler).await {
                metrics().refused.increment(1);
                tracing::warn!(%error, "join request rejected");
            }
            return;
        };
        let core = Mutex::new(Inbound::new(self.local_node, remote_node, self.limits.window_bytes, self.limits.queue_bytes_max));
        let connection = Arc::new(Connection { core, wake: Notify::new() });
        let (read, write) = tokio::io::split(stream);
        tokio::select! {
            error = self.read_loop(remote_node, &connection, read, permit) => tracing::debug!(%error, node = remote_node.0, "peer disconnected"),
            error = write_loop(&connection, write) => tracing::debug!(%error, node = remote_node.0, "cannot reply to the peer"),
        }
    }

    async fn read_loop<S: AsyncRead>(
        &self,
        remote_node: NodeId,
        conn: &Arc<Connection>,
        mut read: ReadHalf<S>,
        permit: OwnedSemaphorePermit,
    ) -> io::Error {
        let mut decoder = Decoder::default();
        let mut bytes = vec![0; READ_BYTES];
        let mut handshake_permit = Some(permit);
        let mut registration: Option<Registration<'_, R>> = None;
        let idle_timeout = Duration::from_millis(self.limits.silence_ms);
        let mut policy = self.quiet_links.subscribe(remote_node);
        loop {
            let lane = registration.as_ref().map(|registration| registration.from.lane);
            let count = tokio::select! {
                biased;
                () = Registration::evicted(&registration) => return io::Error::other("replaced by a newer connection from the same node"),
                count = read.read(&mut bytes) => count,
                () = time_out(&mut policy, idle_timeout, lane) => return io::ErrorKind::TimedOut.into(),
            };
            let count = match count {
                Ok(0) => return io::ErrorKind::UnexpectedEof.into(),
                Ok(count) => count,
                Err(error) => return error,
            };
            metrics().received_bytes.increment(count as u64);
            decoder.push(&bytes[..count]);
            loop {
                let event = match decoder.next_frame() {
                    Ok(Some(frame)) => conn.core.lock().handle_frame(frame),
                    Ok(None) => break,
                    Err(error) => return io::Error::other(error),
                };
                match (event, &registration) {
                    (Ok(InboundEvent::Arrived(hello)), None) => {
                        let from = SenderInfo { node: hello.node, lane: hello.lane, session: hello.session };
                        registration = Some(Registration::acquire(self, from).await);
                        handshake_permit = None;
                    }
                    (Ok(InboundEvent::Message { table, body }), Some(registration)) => {
                        let permit = WindowPermit { connection: conn.clone(), bytes: body.len() };
                        self.handler.on_message(ReceivedMessage { from: registration.from, table, body, _permit: permit });
                    }
                    (Ok(InboundEvent::Request { id, table, timeout_ms, body }), Some(registration)) => {
                        let permit = WindowPermit { connection: conn.clone(), bytes: body.len() };
                        let deadline = Instant::now() + Duration::from_millis(u64::from(timeout_ms));
                        self.handler.on_request(ReceivedRequest {
                            from: registration.from,
                            table,
                            body,
                            deadline,
                            id,
                            responded: false,
                            permit,
                        });
                    }
                    (Ok(_), _) => {}
                    (Err(error), _) => return io::Error::other(error),
                }
            }
            drop(handshake_permit.take_if(|_| registration.is_some()));
            if conn.core.lock().has_queued_frames() {
                conn.wake.notify_one();
            }
        }
    }
}

/// Runs a handshake step under the timeout. Returns `None` if the peer is rejected.
async fn with_handshake_timeout<T>(step: impl Future<Output = io::Result<T>>) -> Option<T> {
    match tokio::time::timeout(HANDSHAKE_TIMEOUT, step).await {
        Ok(Ok(value)) => return Some(value),
        Ok(Err(error)) => tracing::warn!(%error, "rejected a connection from outside the cluster"),
        Err(_) => {}
    }
    metrics().refused.increment(1);
    None
}

/// Marks a connection as the current one for its node and lane. Dropping it notifies the handler before the next connection is announced.
struct Registration<'a, R: LinkHandler> {
    acceptor: &'a Acceptor<R>,
    from: SenderInfo,
    evict: Arc<Notify>,
    _guard: OwnedMutexGuard<()>,
}

impl<'a, R: LinkHandler> Registration<'a, R> {
    async fn acquire(acceptor: &'a Acceptor<R>, from: SenderInfo) -> Self {
        let evict = Arc::new(Notify::new());
        let lock = {
            let mut peers = acceptor.peers.lock();
            let entry = peers.entry((from.node, from.lane)).or_default();
            std::mem::replace(&mut entry.evict, evict.clone()).notify_one();
            entry.lock.clone().lock_owned()
        };
        let guard = lock.await;
        acceptor.handler.on_connected(from);
        Self { acceptor, from, evict, _guard: guard }
    }

    async fn evicted(registration: &Option<Self>) {
        match registration {
            Some(registration) => registration.evict.notified().await,
            None => std::future::pending().await,
        }
    }
}

impl<R: LinkHandler> Drop for Registration<'_, R> {
    fn drop(&mut self) {
        self.acceptor.handler.on_disconnected(self.from);
    }
}

async fn write_loop<S: AsyncWrite>(connection: &Connection, mut write: WriteHalf<S>) -> io::Error {
    let mut frames: Vec<Frame> = Vec::new();
    let mut bytes: Vec<u8> = Vec::new();
    loop {
        let is_open = connection.core.lock().take_frames(WRITE_BYTES, &mut frames);
        if frames.is_empty() {
            connection.wake.notified().await;
            continue;
        }
        frames.drain(..).for_each(|frame| encode(&frame, &mut bytes));
        metrics().sent_bytes.increment(bytes.len() as u64);
        if let Err(error) = write_all(&mut write, &bytes).await {
            return error;
        }
        if !is_open {
            return io::Error::other("the peer was rejected or is not reading responses");
        }
        bytes.clear();
        bytes.shrink_to(WRITE_BYTES * 2);
    }
}
