//! The I/O layer of the dialling side. It maintains one connection to one node and redials when it breaks.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use schema::timing::Backoff;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::codec::{Decoder, encode};
use super::frame::{Frame, Hello, Lane, VersionRange};
use super::metrics::metrics;
use super::outbound::{CallError, Completion, IDLE_TICK_MS_MAX, Limits, Outbound, SendError};
use super::quiet::QuietLinks;
use super::transport::Transport;
use crate::NodeId;

/// The target size of one write.
pub(super) const WRITE_BYTES: usize = 64 << 10;
pub(super) const READ_BYTES: usize = 64 << 10;
const DIAL_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a node's own address is dialled alone. A second handshake would be abandoned, which the node logs as a rejected connection.
const HEAD_START: Duration = Duration::from_millis(250);
/// How often pending requests are checked for timeouts.
const TICK_INTERVAL: Duration = Duration::from_millis(50);
/// Used with jitter, so that all nodes do not dial a returning node at once.
const REDIAL_BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_millis(1_000));

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// Not connected.
    Unreachable,
    /// Connected. Messages from an earlier session may have been lost.
    Up { session: u64 },
}

/// Observes sessions, so that a sender can resend its state. Methods are called in order on the connection's task and must not block.
pub trait ConnectionObserver: Send + Sync + 'static {
    /// A session has started. Later messages belong to it, and none of its responses has been delivered yet.
    fn up(&self, _node: NodeId, _session: u64) {}
    /// The session has ended. Its pending requests fail after this call.
    fn on_unreachable(&self, _node: NodeId) {}
}

impl ConnectionObserver for () {}

type Waiter = oneshot::Sender<Result<Bytes, CallError>>;

struct Shared {
    remote_node: NodeId,
    lane: Lane,
    core: Mutex<Outbound<Waiter>>,
    wake_writer: Notify,
    /// Ends the tick loop's idle sleep.
    wake_ticker: Notify,
    /// Requests a dial without the usual delay.
    redial: Notify,
    /// Dialled if the target's own address fails or is slow.
    alternative_address: watch::Sender<Option<String>>,
    status: watch::Sender<Status>,
    observer: Arc<dyn ConnectionObserver>,
    quiet_links: QuietLinks,
    started: Instant,
}

/// Held by the one [`Peer`] that may dial a given node.
pub(super) type DialLock = Arc<tokio::sync::Mutex<()>>;

/// The outbound connection to one node. Dropping it disconnects.
pub struct Peer {
    shared: Arc<Shared>,
    task: JoinHandle<()>,
}

/// The node to dial, and the identity to dial it with.
#[derive(Clone, Debug)]
pub struct DialTarget {
    /// The local node.
    pub local_node: NodeId,
    /// The remote node.
    pub remote_node: NodeId,
    pub address: String,
    pub lane: Lane,
}

impl Peer {
    pub fn dial<T: Transport>(transport: Arc<T>, target: DialTarget, limits: Limits) -> Self {
        Self::with_observer(transport, target, limits, Arc::new(()), QuietLinks::default(), (DialLock::default(), Instant::now()))
    }

    /// Starts dialling once `dial_lock` is free, which is after the node's previous peer has disconnected and notified the observer. Ticks
    /// are aligned to `started`, so peers that share it wake the thread only once.
    pub(super) fn with_observer<T: Transport>(
        transport: Arc<T>,
        target: DialTarget,
        limits: Limits,
        observer: Arc<dyn ConnectionObserver>,
        quiet_links: QuietLinks,
        (dial_lock, started): (DialLock, Instant),
    ) -> Self {
        let core = Mutex::new(Outbound::new(limits));
        let status = watch::Sender::new(Status::Unreachable);
        let shared = Arc::new(Shared {
            remote_node: target.remote_node,
            lane: target.lane,
            core,
            wake_writer: Notify::new(),
            wake_ticker: Notify::new(),
            redial: Notify::new(),
            alternative_address: watch::Sender::new(None),
            status,
            observer,
            quiet_links,
            started,
        });
        let connection_loop = run(shared.clone(), transport, target);
        let task = tokio::spawn(async move {
            let _guard = dial_lock.lock().await;
            connection_loop.await;
        });
        Self { shared, task }
    }

    /// Skips the current redial delay.
    pub(super) fn redial_now(&self) {
        self.shared.redial.notify_one();
    }

    /// Keeps an open connection. Returns whether the address differs from the previous alternative.
    pub(super) fn set_alternative_address(&self, address: &str) -> bool {
        let replace = |current: &mut Option<String>| current.replace(address.to_owned()).as_deref() != Some(address);
        let is_new = self.shared.alternative_address.send_if_modified(replace);
        if is_new {
            self.redial_now();
        }
        is_new
    }

    /// Queues a message behind earlier ones. After an error the message is never delivered.
    pub fn send(&self, body: Bytes) -> Result<(), SendError> {
        let (result, is_resting) = {
            let mut core = self.shared.core.lock();
            (core.send(body), core.is_idle_allowed())
        };
        self.shared.wake_writer.notify_one();
        if is_resting || result == Err(SendError::Full) {
            self.shared.wake_ticker.notify_one();
        }
        result
    }

    /// Queues a request before the future is polled, so that it stays in order with messages.
    pub fn request(&self, body: Bytes, timeout: Duration) -> impl Future<Output = Result<Bytes, CallError>> + Send + use<> {
        let (waiter, response) = oneshot::channel();
        let timeout_ms = u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX);
        // With a longer timeout, the next idle tick comes early enough, and the response usually arrives before it.
        let is_urgent = u64::from(timeout_ms) <= IDLE_TICK_MS_MAX;
        let (queued, was_idle) = {
            let mut core = self.shared.core.lock();
            (core.request(body, timeout_ms, waiter, self.shared.now_ms()), core.is_idle_allowed() || is_urgent && core.leave_idle())
        };
        self.shared.wake_writer.notify_one();
        if was_idle {
            self.shared.wake_ticker.notify_one();
        }
        complete(queued.err());
        async move { response.await.unwrap_or(Err(CallError::Lost)) }
    }

    pub fn status(&self) -> watch::Receiver<Status> {
        self.shared.status.subscribe()
    }
    /// Records the newest known slot table version, which every later message and request carries.
    pub fn set_table_version(&self, version: u64) {
        self.shared.core.lock().table = version;
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Shared {
    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }
    /// The next multiple of `interval` since `started`.
    fn next_tick(&self, interval: Duration) -> Instant {
        let ticks = self.started.elapsed().as_millis() / interval.as_millis() + 1;
        self.started + interval * ticks as u32
    }
    /// Most received frames and ticks leave nothing to send.
    fn wake_writer_if_needed(&self) {
        if self.core.lock().has_queued_frames() {
            self.wake_writer.notify_one();
        }
    }
}

/// Delivers results to their waiters, ignoring waiters that were dropped.
fn complete(completed: impl IntoIterator<Item = Completion<Waiter>>) {
    completed.into_iter().for_each(|(waiter, result)| drop(waiter.send(result)));
}

async fn run<T: Transport>(shared: Arc<Shared>, transport: Arc<T>, target: DialTarget) {
    // Random, so that it differs from the sessions of earlier processes. A clock could go backwards.
    let mut session = rand::random::<u64>() >> 1;
    let mut backoff = REDIAL_BACKOFF;
    loop {
        // The timeout starts with the dial's turn.
        if let Some(stream) = shared.quiet_links.pace(target.lane, dial(&shared, &*transport, &target)).await {
            session += 1;
            let hello = Hello { versions: VersionRange::SUPPORTED, node: target.local_node, lane: target.lane, session };
            let was_up = run_connection(&shared, hello, stream).await;
            complete(shared.core.lock().on_disconnected());
            shared.status.send_if_modified(|status| std::mem::replace(status, Status::Unreachable) != Status::Unreachable);
            if was_up {
                metrics().lost.increment(1);
                shared.quiet_links.on_lost(shared.lane);
                backoff.reset();
            }
        }
        shared.quiet_links.on_suspicion(shared.remote_node, shared.lane);
        _ = tokio::time::timeout(backoff.next_jittered(rand::random()), shared.redial.notified()).await;
    }
}

/// Returns the first connection that succeeds. Either address may be outdated and drop packets, so neither waits for the other's timeout.
async fn dial<T: Transport>(shared: &Shared, transport: &T, target: &DialTarget) -> Option<T::Stream> {
    let mut alternatives = shared.alternative_address.subscribe();
    let address = alternatives.borrow_and_update().clone();
    let either = async {
        let dial_own = || transport.dial(target.remote_node, &target.address, target.lane);
        let mut own = pin!(dial_own());
        let alternative = async { transport.dial(target.remote_node, address.as_deref()?, target.lane).await.ok() };
        match tokio::time::timeout(HEAD_START, &mut own).await {
            Ok(Ok(stream)) => Some(stream),
            Ok(Err(_)) => tokio::select! {
                biased;
                stream = alternative => stream,
                stream = dial_on_request(&shared.redial, dial_own) => Some(stream),
            },
            Err(_) => tokio::select! {
                biased;
                Ok(stream) = own => Some(stream),
                Some(stream) = alternative => Some(stream),
                else => None,
            },
        }
    };
    tokio::select! {
        biased;
        stream = tokio::time::timeout(DIAL_TIMEOUT, either) => stream.ok().flatten(),
        // The node has just responded at a new address, which the next attempt uses at once.
        Ok(()) = alternatives.changed() => {
            // This attempt may have consumed the request that came with the address.
            shared.redial.notify_one();
            None
        }
    }
}

/// Dials once after each notification, until a dial succeeds.
async fn dial_on_request<S, F: Future<Output = io::Result<S>>>(requests: &Notify, dial: impl Fn() -> F) -> S {
    loop {
        requests.notified().await;
        if let Ok(stream) = dial().await {
            return stream;
        }
    }
}

/// Runs one connection until it closes. Returns whether it completed the handshake.
async fn run_connection<S: tokio::io::AsyncRead + tokio::io::AsyncWrite>(shared: &Shared, hello: Hello, stream: S) -> bool {
    let session = hello.session;
    shared.core.lock().on_connected(hello, shared.now_ms());
    let (read, write) = tokio::io::split(stream);
    let reason = tokio::select! {
        reason = read_loop(shared, session, read) => reason,
        reason = write_loop(shared, write) => reason,
        reason = tick_loop(shared) => reason,
    };
    tracing::debug!(%reason, session, "peer connection closed");
    *shared.status.borrow() != Status::Unreachable
}

/// Notifies the observer when a session starts, and when it ends for any reason.
struct SessionGuard<'a>(&'a Shared);

impl<'a> SessionGuard<'a> {
    fn start(shared: &'a Shared, session: u64) -> Self {
        let guard = Self(shared);
        shared.quiet_links.set_connected(shared.remote_node, shared.lane, true);
        shared.observer.up(shared.remote_node, session);
        guard
    }
}

impl Drop for SessionGuard<'_> {
    fn drop(&mut self) {
        let completed = self.0.core.lock().on_disconnected();
        self.0.quiet_links.set_connected(self.0.remote_node, self.0.lane, false);
        self.0.observer.on_unreachable(self.0.remote_node);
        complete(completed);
    }
}

async fn read_loop<S: tokio::io::AsyncRead>(shared: &Shared, session: u64, mut read: ReadHalf<S>) -> io::Error {
    let mut decoder = Decoder::default();
    let mut bytes = vec![0; READ_BYTES];
    let mut guard = None;
    loop {
        let count = match read.read(&mut bytes).await {
            Ok(0) => return io::ErrorKind::UnexpectedEof.into(),
            Ok(count) => count,
            Err(error) => return error,
        };
        metrics().received_bytes.increment(count as u64);
        decoder.push(&bytes[..count]);
        loop {
            let result = match decoder.next_frame() {
                Ok(Some(frame)) => shared.core.lock().handle_frame(frame, shared.now_ms()),
                Ok(None) => break,
                Err(error) => return io::Error::other(error),
            };
            match result {
                Ok((is_up, completed)) => {
                    complete(completed);
                    if is_up {
                        metrics().connected.increment(1);
                        guard.get_or_insert_with(|| SessionGuard::start(shared, session));
                        shared.status.send_replace(Status::Up { session });
                    }
                }
                Err(error) => return io::Error::other(error),
            }
        }
        // A received frame may have granted credit.
        shared.wake_writer_if_needed();
    }
}

async fn write_loop<S: tokio::io::AsyncWrite>(shared: &Shared, mut write: WriteHalf<S>) -> io::Error {
    let mut frames: Vec<Frame> = Vec::new();
    let mut bytes: Vec<u8> = Vec::new();
    loop {
        shared.core.lock().take_frames(WRITE_BYTES, &mut frames);
        if frames.is_empty() {
            shared.wake_writer.notified().await;
            continue;
        }
        metrics().messages(shared.lane).increment(frames.iter().filter(|frame| frame.is_peer_message()).count() as u64);
        frames.drain(..).for_each(|frame| encode(&frame, &mut bytes));
        metrics().sent_bytes.increment(bytes.len() as u64);
        if let Err(error) = write_all(&mut write, &bytes).await {
            return error;
        }
        bytes.clear();
        bytes.shrink_to(WRITE_BYTES * 2);
    }
}

pub(super) async fn write_all<S: tokio::io::AsyncWrite>(write: &mut WriteHalf<S>, bytes: &[u8]) -> io::Result<()> {
    write.write_all(bytes).await?;
    write.flush().await
}

async fn tick_loop(shared: &Shared) -> io::Error {
    let mut gauge = QueueGaugeShare::default();
    let mut policies = shared.quiet_links.subscribe(shared.remote_node);
    let mut seen_probes = policies.borrow().probes(shared.lane);
    loop {
        let policy = *policies.borrow_and_update();
        let probes = policy.probes(shared.lane);
        let own_factor = shared.quiet_links.own_timeout_factor(shared.lane);
        let mut completed = Vec::new();
        let (is_alive, is_overdue, is_resting, queue_bytes, idle_ms) = {
            let mut core = shared.core.lock();
            let now_ms = shared.now_ms();
            let silent_since = shared.started + Duration::from_millis(core.silent_since_ms());
            core.set_timeout_factor(policy.timeout_factor(shared.lane, silent_since).max(own_factor));
            core.set_policy(policy.may_rest(), std::mem::replace(&mut seen_probes, probes) != probes);
            (core.tick(now_ms, &mut completed), core.take_overdue(now_ms), core.is_idle_allowed(), core.queue_bytes(), core.enter_idle())
        };
        if is_overdue {
            shared.quiet_links.on_suspicion(shared.remote_node, shared.lane);
        }
        // The gauge is updated here and not on dequeue, because it matters most for a peer that has stopped reading.
        gauge.set(queue_bytes);
        complete(completed);
        shared.wake_writer_if_needed();
        if !is_alive {
            let overflowed = shared.core.lock().overflowed();
            if overflowed {
                metrics().overflowed.increment(1);
            }
            return io::Error::other(if overflowed { "send queue is full" } else { "peer timed out" });
        }
        match idle_ms.map(Duration::from_millis) {
            _ if is_resting => tokio::select! {
                () = shared.wake_ticker.notified() => {}
                Ok(()) = policies.changed() => {}
            },
            Some(idle) => _ = tokio::time::timeout_at(shared.next_tick(idle.max(TICK_INTERVAL)), shared.wake_ticker.notified()).await,
            None => tokio::time::sleep_until(shared.next_tick(TICK_INTERVAL)).await,
        }
    }
}

/// This connection's contribution to the process-wide queue gauge. It is withdrawn on drop.
#[derive(Default)]
struct QueueGaugeShare(usize);

impl QueueGaugeShare {
    fn set(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.0, bytes);
        if before != bytes {
            metrics().queue_bytes.increment(bytes as f64 - before as f64);
        }
    }
}

impl Drop for QueueGaugeShare {
    fn drop(&mut self) {
        self.set(0);
    }
}
