//! A node's pool of I/O workers: their threads and queues, and the entry point for sockets that have completed the handshake.
//!
//! The pool starts in two steps, because the actors need the worker queues before the workers can be given their event sink.

use std::io;
use std::net::{IpAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::Instant;

use actors::worker_queue::{WorkerCommand, WorkerQueue};
use axum::http::HeaderMap;
use bytes::Bytes;
use hubbub_config::limits::Limits;
use hubbub_telemetry::cpu;
use hubbub_telemetry::logs::RequestId;
use mio::Poll;
use parking_lot::Mutex;
use schema::wire::Format;

use super::WorkerEventSink;
use super::addresses::{AddressPermit, Addresses, SocketKind};
use super::cpu_use::CpuMeter;
use super::load::LoadSource;
use super::signal_limit::SignalLimit;
use super::tls::Session;
use super::users::Users;
use super::wake::Wake;
use super::worker::IoWorker;

/// How I/O workers handle a complete message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WorkerMode {
    #[default]
    Hubbub,
    /// Echoes each message and needs no `hello`. WebSocket conformance suites use this mode.
    Echo,
}

/// A socket after its handshake.
#[derive(Debug)]
pub(crate) struct NewConnection {
    pub socket: TcpStream,
    pub tls: Option<Box<Session>>,
    pub format: Format,
    /// The client's protocol level.
    pub level: u8,
    /// How many recent rooms `ready` lists, if not all.
    pub(crate) recent: Option<u32>,
    /// Counted as `SocketKind::WebSocket` and `SocketKind::Unknown`. The worker must release both.
    pub address: IpAddr,
    /// Bytes that the client sent directly after its upgrade request.
    pub buffered: Bytes,
    /// The ID of the upgrade request.
    pub request: RequestId,
}

/// State shared by all of a node's I/O workers.
pub(super) struct Shared {
    pub limits: Limits,
    pub mode: WorkerMode,
    pub users: Arc<Users>,
    pub signals: SignalLimit,
    /// Limit the rate of new anonymous connections, and that of their requests. Their keys are addresses.
    pub anonymous_connects: Users,
    pub anonymous_requests: Users,
    /// Limits viewers' requests that no other limiter covers, by user or by address.
    pub viewer_requests: Users,
    pub addresses: Arc<Addresses>,
    pub queues: Vec<WorkerQueue>,
    pub sink: WorkerEventSink,
    pub load: LoadSource,
    pub started: Instant,
    pub stopping: AtomicBool,
    pub connections: AtomicUsize,
    pub live_connections: AtomicUsize,
}

pub(super) struct WorkerHandle {
    pub new_connections: Mutex<Vec<NewConnection>>,
    /// The number of idle clients that the worker must ask to reconnect.
    pub moves: AtomicU32,
    /// The origin to which it sends them.
    pub move_target: Mutex<Option<String>>,
    pub wakeup: Wake,
}

pub struct Prepared {
    load: LoadSource,
    limits: Limits,
    polls: Vec<Poll>,
    handles: Vec<Arc<WorkerHandle>>,
    queues: Vec<WorkerQueue>,
}

/// The running I/O workers. Dropping the pool closes every socket.
pub struct IoWorkers {
    shared: Arc<Shared>,
    handles: Vec<Arc<WorkerHandle>>,
    threads: Vec<JoinHandle<()>>,
    next: AtomicUsize,
}

impl IoWorkers {
    /// Prepares `count` workers, normally one per core.
    pub fn prepare(limits: &Limits, count: u16) -> io::Result<Prepared> {
        let load = LoadSource::Measured(CpuMeter::new(count.max(1), cpu::quota_cores));
        let mut prepared = Prepared { load, limits: limits.clone(), polls: Vec::new(), handles: Vec::new(), queues: Vec::new() };
        for worker in 0..count.max(1) {
            let poll = Poll::new()?;
            let handle = Arc::new(WorkerHandle {
                new_connections: Mutex::default(),
                moves: AtomicU32::new(0),
                move_target: Mutex::default(),
                wakeup: Wake::new(&poll)?,
            });
            let waker = handle.clone();
            let wake = move || waker.wake_after_ready_tasks();
            prepared.queues.push(WorkerQueue::new(worker, limits.worker_queue_bytes_max, wake));
            prepared.polls.push(poll);
            prepared.handles.push(handle);
        }
        Ok(prepared)
    }

    pub fn users(&self) -> &Arc<Users> {
        &self.shared.users
    }
    pub fn addresses(&self) -> &Arc<Addresses> {
        &self.shared.addresses
    }
    pub fn limits(&self) -> &Limits {
        &self.shared.limits
    }
    pub fn queues(&self) -> &[WorkerQueue] {
        &self.shared.queues
    }
    /// Returns milliseconds on the clock that `Users::admit` expects.
    pub fn now_ms(&self) -> u64 {
        self.shared.started.elapsed().as_millis() as u64
    }
    pub(super) fn now_us(&self) -> u64 {
        self.shared.started.elapsed().as_micros() as u64
    }
    pub fn connections(&self) -> usize {
        self.shared.connections.load(Ordering::Relaxed)
    }
    /// Counts the open connections that have received the response to their first message.
    pub fn live_connections(&self) -> usize {
        self.shared.live_connections.load(Ordering::Relaxed)
    }

    /// Closes the connections with the largest outboxes until all workers together have freed `bytes`.
    pub fn close_slowest(&self, bytes: u64) {
        let per_worker = bytes.div_ceil(self.shared.queues.len() as u64);
        if per_worker > 0 {
            self.shared.queues.iter().for_each(|queue| queue.push(WorkerCommand::CloseSlowest { bytes: per_worker }));
        }
    }

    /// Asks up to `count` idle clients to reconnect, at `origin` if they know it. They are taken evenly from all workers. It closes no
    /// connection.
    pub fn move_idle_clients(&self, count: u32, origin: Option<&str>) {
        for handle in &self.handles {
            *handle.move_target.lock() = origin.map(str::to_owned);
        }
        let first = rand::random_range(0..self.handles.len());
        for handle in self.handles.iter().cycle().skip(first).take(count as usize) {
            if handle.moves.fetch_add(1, Ordering::Relaxed) == 0 {
                handle.wakeup.wake();
            }
        }
    }

    /// Adds a socket opened by this process, without a handshake. Returns false if its address is at the connection limit.
    pub fn adopt(&self, socket: TcpStream, format: Format, address: IpAddr) -> bool {
        let permits = [SocketKind::WebSocket, SocketKind::Unknown].map(|kind| self.shared.addresses.try_acquire(address, kind));
        if permits.iter().any(Option::is_none) {
            return false;
        }
        self.assign(NewConnection {
            socket,
            tls: None,
            format,
            level: 1,
            recent: None,
            address,
            buffered: Bytes::new(),
            request: RequestId::of(&HeaderMap::new()),
        });
        permits.into_iter().flatten().for_each(AddressPermit::forget);
        true
    }

    /// Assigns a socket to a worker, round-robin.
    pub(super) fn assign(&self, connection: NewConnection) {
        self.shared.connections.fetch_add(1, Ordering::Relaxed);
        let worker = self.next.fetch_add(1, Ordering::Relaxed) % self.handles.len();
        self.handles[worker].push(connection);
    }
}

impl Prepared {
    pub fn queues(&self) -> Vec<WorkerQueue> {
        self.queues.clone()
    }
    /// Makes the workers batch as they would on a full node, whatever their load.
    pub fn at_full_load(self) -> Self {
        Self { load: LoadSource::Full, ..self }
    }
    pub fn start(self, sink: WorkerEventSink) -> io::Result<IoWorkers> {
        self.start_with_mode(WorkerMode::Hubbub, sink)
    }

    pub fn start_with_mode(self, mode: WorkerMode, sink: WorkerEventSink) -> io::Result<IoWorkers> {
        let Self { load, limits, polls, handles, queues } = self;
        let anonymous_rate = |user_events_burst| {
            Users::new(&Limits { user_events_per_minute: limits.anonymous_requests_per_minute, user_events_burst, ..Limits::default() })
        };
        let shared = Arc::new(Shared {
            users: Arc::new(Users::new(&limits)),
            signals: SignalLimit::new(&limits),
            // All of an address's viewers must be able to reconnect at once, more than one time.
            anonymous_connects: anonymous_rate(limits.anonymous_per_address_max.saturating_mul(4)),
            anonymous_requests: anonymous_rate(limits.anonymous_requests_per_minute.div_ceil(4)),
            viewer_requests: Users::new(&Limits {
                user_events_per_minute: limits.user_events_per_minute.saturating_mul(2),
                user_events_burst: limits.user_events_burst.saturating_mul(2),
                ..Limits::default()
            }),
            addresses: Addresses::new(&limits),
            limits,
            mode,
            queues,
            sink,
            load,
            started: Instant::now(),
            stopping: AtomicBool::new(false),
            connections: AtomicUsize::new(0),
            live_connections: AtomicUsize::new(0),
        });
        let mut threads = Vec::new();
        for (number, poll) in polls.into_iter().enumerate() {
            let shared = shared.clone();
            let handle = handles[number].clone();
            let name = format!("io-worker-{number}");
            threads.push(std::thread::Builder::new().name(name).spawn(move || IoWorker::new(number as u16, shared, handle, poll).run())?);
        }
        Ok(IoWorkers { shared, handles, threads, next: AtomicUsize::new(0) })
    }
}

impl WorkerHandle {
    /// From a task, the wake-up waits for the runtime's other ready tasks, so that the worker finds the output of all of them.
    fn wake_after_ready_tasks(self: &Arc<Self>) {
        if tokio::task::try_id().is_none() {
            return self.wakeup.wake();
        }
        let handle = self.clone();
        tokio::spawn(async move {
            store::requeue().await;
            handle.wakeup.wake();
        });
    }

    fn push(&self, connection: NewConnection) {
        self.new_connections.lock().push(connection);
        self.wakeup.wake();
    }
}

impl Drop for IoWorkers {
    fn drop(&mut self) {
        self.shared.stopping.store(true, Ordering::Release);
        for handle in &self.handles {
            handle.wakeup.wake();
        }
        for thread in self.threads.drain(..) {
            // A worker's panic has already been logged.
            drop(thread.join());
        }
    }
}
