//! The server side of the store process. It serves one `Journal` and `Records` to many nodes at once. It knows nothing about ownership,
//! which fencing in the underlying store enforces.
//!
//! Invariant: every acknowledged write is durable, plain writes included. A node that outlives a restart of this process could not know
//! which of its writes a later `sync` covers.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, Semaphore, SemaphorePermit, oneshot};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::Instant;

use super::call::Work;
use super::codec::{Decoder, FrameError, encode};
use super::connection::CHUNK_BYTES;
use super::frame::{Call, Failure, Frame, Response, Welcome};
use super::handshake::{HandshakeError, Stream, server_handshake};
use super::metrics::metrics;
use super::secret::Secret;
use super::tls::{Acceptor, is_loopback};
use crate::op::{Done, Op};
use crate::{Error, Journal, Records};

#[derive(Clone)]
pub struct ServerConfig {
    pub secret: Secret,
    /// Accepts connections. It must have TLS unless the address is a loopback address.
    pub acceptor: Acceptor,
    pub nodes_max: usize,
    /// The limit on one node's calls in flight. It applies separately to urgent and plain calls.
    pub calls_max: u32,
    pub bytes_max: u32,
    /// A node with more unread response bytes than this is disconnected.
    pub response_bytes_max: usize,
    /// A node that sends nothing for this long is disconnected.
    pub silence: Duration,
}

impl ServerConfig {
    pub fn new(secret: Secret) -> Self {
        Self {
            secret,
            acceptor: Acceptor::default(),
            nodes_max: 256,
            calls_max: 2_048,
            bytes_max: 16 << 20,
            response_bytes_max: 32 << 20,
            silence: Duration::from_secs(10),
        }
    }
}

/// Serves until it is stopped or dropped.
pub struct Server {
    address: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    task: JoinHandle<()>,
}

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// The limit on concurrent handshakes. Further connections wait in the kernel's backlog.
const HANDSHAKES_MAX: usize = 64;
/// The delay after a failed accept, which usually means that file descriptors ran out.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

impl Server {
    /// Errors: the address is reachable from other machines and TLS is not configured.
    pub fn start<S: Journal + Records>(listener: TcpListener, store: Arc<S>, config: ServerConfig) -> Result<Self, Error> {
        let address = listener.local_addr().map_err(|error| Error::Unusable(format!("the listener has no address: {error}")))?;
        if !config.acceptor.has_tls() && !is_loopback(&address.to_string()) {
            let reason = format!("{address} is reachable from other machines; provide a TLS certificate or listen on 127.0.0.1");
            return Err(Error::Unusable(reason));
        }
        let (stop, stopped) = oneshot::channel();
        let service = Arc::new(Service { store, node_permits: Semaphore::new(config.nodes_max), config });
        let task = tokio::spawn(async move {
            let mut connections = JoinSet::new();
            tokio::select! {
                () = accept(listener, service, &mut connections) => {}
                _ = stopped => {}
            }
            connections.shutdown().await;
        });
        Ok(Self { address, stop: Some(stop), task })
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Disconnects all nodes, whose calls in flight get an unknown outcome. When this returns, no task holds the store.
    pub async fn stop(mut self) {
        drop(self.stop.take());
        // The task either finishes or has panicked, and releases the store in both cases.
        let _ = (&mut self.task).await;
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.task.abort();
    }
}

struct Service<S> {
    store: Arc<S>,
    config: ServerConfig,
    node_permits: Semaphore,
}

async fn accept<S: Journal + Records>(listener: TcpListener, service: Arc<Service<S>>, connections: &mut JoinSet<()>) {
    let handshakes = Arc::new(Semaphore::new(HANDSHAKES_MAX));
    loop {
        let handshake_permit = handshakes.clone().acquire_owned().await.expect("the semaphore is never closed");
        match listener.accept().await {
            Ok((stream, from)) => {
                let service = service.clone();
                connections.spawn(async move {
                    match tokio::time::timeout(HANDSHAKE_TIMEOUT, service.handshake(stream)).await {
                        Ok(Ok((decoder, stream, _node_permit))) => {
                            drop(handshake_permit);
                            service.serve_node(from, decoder, stream).await;
                        }
                        // Probably a port probe.
                        Ok(Err(HandshakeError::Io(error))) => tracing::debug!(%from, %error, "handshake interrupted"),
                        Ok(Err(error)) => record_rejection(from, &error),
                        Err(_) => record_rejection(from, &"handshake timed out"),
                    }
                });
            }
            Err(error) => {
                tracing::warn!(%error, "failed to accept a node connection");
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
            }
        }
        while connections.try_join_next().is_some() {}
    }
}

fn record_rejection(from: SocketAddr, reason: &dyn std::fmt::Display) {
    metrics().rejected_connections.increment(1);
    tracing::warn!(%from, %reason, "rejected an unauthenticated connection");
}

impl<S: Journal + Records> Service<S> {
    /// Also returns the node's connection permit, if one was free.
    async fn handshake(&self, stream: TcpStream) -> Result<(Decoder, Box<dyn Stream>, Option<SemaphorePermit<'_>>), HandshakeError> {
        let mut stream = self.config.acceptor.accept(stream).await?;
        let node_permit = self.node_permits.try_acquire().ok();
        let welcome = node_permit.as_ref().map(|_| Welcome {
            grant: self.store.grant(),
            calls_max: self.config.calls_max,
            bytes_max: self.config.bytes_max,
        });
        let decoder = server_handshake(&mut stream, &self.config.secret, welcome, &*self.store).await?;
        Ok((decoder, stream, node_permit))
    }

    async fn serve_node(&self, from: SocketAddr, decoder: Decoder, stream: Box<dyn Stream>) {
        metrics().nodes.increment(1.0);
        let (read, write) = tokio::io::split(stream);
        let connection =
            NodeConnection { started: Instant::now(), last_received_ms: AtomicU64::new(0), out: Mutex::default(), wake: Notify::new() };
        let reason = tokio::select! {
            reason = self.read_loop(&connection, decoder, read) => reason,
            reason = connection.write_loop(write) => reason,
            reason = connection.liveness_loop(self.config.silence) => reason,
        };
        metrics().nodes.decrement(1.0);
        tracing::info!(%from, %reason, "node disconnected");
    }

    async fn read_loop(&self, connection: &NodeConnection, mut decoder: Decoder, mut read: ReadHalf<Box<dyn Stream>>) -> io::Error {
        let mut bytes = vec![0; CHUNK_BYTES];
        let mut in_flight = FuturesUnordered::new();
        let mut urgent = Window::default();
        let mut plain = Window::default();
        loop {
            loop {
                match decoder.frame() {
                    Ok(Some(Frame::Request { id, timeout_ms, call })) => {
                        let is_plain = call.is_plain();
                        let call_bytes = call.bytes();
                        let window = if is_plain { &mut plain } else { &mut urgent };
                        let work = match window.acquire(&self.config, call_bytes).and_then(|()| call.work()) {
                            Ok(work) => work,
                            Err(error) => return record_violation(error),
                        };
                        let response = self.respond(work, Duration::from_millis(timeout_ms.into()));
                        in_flight.push(async move { (id, is_plain, call_bytes, response.await) });
                    }
                    Ok(Some(Frame::Ping {})) => connection.send(&Frame::Pong {}),
                    Ok(Some(_)) => return io::Error::other(FrameError::Unexpected("frame from the node")),
                    Ok(None) => break,
                    Err(error) => return io::Error::other(error),
                }
            }
            tokio::select! {
                count = read.read(&mut bytes) => match count {
                    Ok(0) => return io::ErrorKind::UnexpectedEof.into(),
                    Ok(count) => {
                        connection.record_activity();
                        decoder.push(&bytes[..count]);
                    }
                    Err(error) => return error,
                },
                Some((id, is_plain, call_bytes, answered)) = in_flight.next() => {
                    let window = if is_plain { &mut plain } else { &mut urgent };
                    window.release(call_bytes);
                    metrics().served.increment(1);
                    connection.send(&Frame::Response { id, response: answered });
                    if connection.out.lock().len() > self.config.response_bytes_max {
                        return record_violation(FrameError::OverWindow);
                    }
                }
            }
        }
    }

    /// The node stops waiting after `timeout`, so unfinished work is abandoned then.
    async fn respond(&self, work: Work, timeout: Duration) -> Response {
        let result = tokio::time::timeout(timeout, self.execute(work)).await;
        let result = result.unwrap_or_else(|_| Err(Error::Unknown("the store was too slow".into())));
        result.unwrap_or_else(|error| Response::Failed(Failure::from(error)))
    }

    async fn execute(&self, work: Work) -> Result<Response, Error> {
        let store = &self.store;
        let done = match work {
            Work::Read { slot, from, limit } => return store.read(slot, from, limit).await.map(Response::from_blocks),
            Work::Get(key) => return store.get(key).await.map(Response::from_row),
            Work::Partitions { after, limit } => return store.partitions(after, limit).await.map(Response::from_partitions),
            Work::Scan(range) => {
                let limit = range.limit;
                return store.scan(range).await.map(|rows| Response::from_rows(rows, limit));
            }
            Work::Write(Op::Fence { slot, epoch }) => Done::Fenced(store.fence(slot, epoch).await?),
            Work::Write(Op::Append(append)) => Done::Appended(store.append(append).await?),
            Work::Write(Op::Trim { slot, upto }) => store.trim(slot, upto).await.map(|()| Done::Written)?,
            Work::Write(Op::Put { key, value, expect }) => Done::Put(store.put(key, value, expect).await?),
            Work::Write(Op::Delete(key)) => store.delete(key).await.map(|()| Done::Written)?,
            Work::Write(Op::PutMany(writes)) => {
                store.put_many(writes).await?;
                store.sync().await.map(|()| Done::Written)?
            }
            Work::Write(Op::PutMax { key, value, stamp }) => {
                store.put_max(key, value, stamp).await?;
                store.sync().await.map(|()| Done::Written)?
            }
            Work::Write(Op::Sync) => store.sync().await.map(|()| Done::Written)?,
        };
        Ok(done.into())
    }
}

fn record_violation(error: FrameError) -> io::Error {
    metrics().overflowed.increment(1);
    io::Error::other(error)
}

/// One node's calls in flight. The client enforces the same limits (`core.rs`), so exceeding them is a protocol violation.
#[derive(Default)]
struct Window {
    calls: usize,
    bytes: usize,
}

impl Window {
    fn acquire(&mut self, config: &ServerConfig, bytes: usize) -> Result<(), FrameError> {
        let has_capacity = self.calls < config.calls_max as usize && self.bytes + bytes <= config.bytes_max as usize;
        if self.calls > 0 && !has_capacity {
            return Err(FrameError::OverWindow);
        }
        self.calls += 1;
        self.bytes += bytes;
        Ok(())
    }
    fn release(&mut self, bytes: usize) {
        self.calls -= 1;
        self.bytes -= bytes;
    }
}

/// The state that a connection's read and write loops share.
struct NodeConnection {
    started: Instant,
    last_received_ms: AtomicU64,
    /// Encoded frames that are not yet written.
    out: Mutex<Vec<u8>>,
    wake: Notify,
}

impl NodeConnection {
    fn record_activity(&self) {
        self.last_received_ms.store(self.started.elapsed().as_millis() as u64, Ordering::Relaxed);
    }

    fn send(&self, frame: &Frame) {
        encode(frame, &mut self.out.lock());
        self.wake.notify_one();
    }

    async fn write_loop(&self, mut write: WriteHalf<Box<dyn Stream>>) -> io::Error {
        let mut bytes = Vec::new();
        loop {
            std::mem::swap(&mut *self.out.lock(), &mut bytes);
            if bytes.is_empty() {
                self.wake.notified().await;
                continue;
            }
            let written = async { write.write_all(&bytes).await.and(write.flush().await) };
            if let Err(error) = written.await {
                return error;
            }
            bytes.clear();
            bytes.shrink_to(CHUNK_BYTES * 2);
        }
    }

    async fn liveness_loop(&self, silence: Duration) -> io::Error {
        let mut ticks = tokio::time::interval((silence / 4).max(Duration::from_millis(10)));
        loop {
            ticks.tick().await;
            let last_received = Duration::from_millis(self.last_received_ms.load(Ordering::Relaxed));
            if self.started.elapsed().saturating_sub(last_received) >= silence {
                return io::Error::new(io::ErrorKind::TimedOut, "connection timed out");
            }
        }
    }
}

/// Validates a call from the wire and applies it if it is a write. For fuzzing (`tests/fuzz`).
pub fn check(call: Call, store: &crate::SimStore) {
    if let Ok(Work::Write(op)) = call.work() {
        store.with(|store| drop(store.apply(op, crate::sim::Fault::None)));
    }
}
