//! The commands that actors send to an I/O worker, and the bounded queue that holds them.
//!
//! A worker is woken once, however many commands are queued. Every connection sees commands in queue order. A `Join` is pushed under the
//! same lock that reads the room's head, so a new subscriber misses no event.

use std::borrow::Cow;
use std::fmt;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::Mutex;
use schema::access::ViewerPolicy;
use schema::snapshot::SNAPSHOT_LEVEL;
use schema::wire::Format;
use schema::{CloseCode, ConnectionId, Event, IntegrationId, RoomId, ServerEvent, UserId};
use tokio::sync::mpsc;

pub use super::member_run::MemberRun;
pub use super::routed_receipts::RoutedReceipts;
use crate::history::EncodedPage;
use crate::telemetry::trace::WriteTrace;

/// A server event shared by many connections and encoded at most once per wire format.
#[derive(Clone, Debug)]
pub struct EncodedEvent(Arc<Encodings>);

#[derive(Debug)]
struct Encodings {
    event: ServerEvent,
    json: OnceLock<Bytes>,
    msgpack: OnceLock<Bytes>,
    split: OnceLock<Box<[EncodedEvent]>>,
    times_ignored: AtomicU32,
}

impl EncodedEvent {
    pub fn new(event: ServerEvent) -> Self {
        Self(Arc::new(Encodings {
            event,
            json: OnceLock::new(),
            msgpack: OnceLock::new(),
            split: OnceLock::new(),
            times_ignored: AtomicU32::new(0),
        }))
    }
    pub fn event(&self) -> &ServerEvent {
        &self.0.event
    }
    /// Called once by each I/O worker where no connection displays the room of an online count, a typing notice or a receipt.
    pub fn mark_ignored(&self) {
        self.0.times_ignored.fetch_add(1, Ordering::Relaxed);
    }
    pub fn times_ignored(&self) -> u32 {
        self.0.times_ignored.load(Ordering::Relaxed)
    }
    pub fn is_encoded(&self, format: Format) -> bool {
        match format {
            Format::Json => self.0.json.get().is_some(),
            Format::MessagePack => self.0.msgpack.get().is_some(),
        }
    }
    /// Returns the events as single frames, for clients that do not support `events`.
    pub fn split(&self) -> &[EncodedEvent] {
        let ServerEvent::Events(many) = &self.0.event else { return std::slice::from_ref(self) };
        self.0.split.get_or_init(|| many.events.iter().map(|event| EncodedEvent::new(ServerEvent::Event(event.clone()))).collect())
    }
    pub fn events(&self) -> &[Event] {
        match &self.0.event {
            ServerEvent::Event(event) => std::slice::from_ref(event),
            ServerEvent::Events(many) => &many.events,
            _ => &[],
        }
    }
    /// The lowest protocol level that can decode this as it is.
    pub fn level(&self) -> u16 {
        let frame_level = match &self.0.event {
            ServerEvent::Events(_) => schema::limits::EVENTS_LEVEL,
            ServerEvent::Snapshot(_) | ServerEvent::ViewerPage(_) => SNAPSHOT_LEVEL,
            event if event.updated_snapshot().is_some() => SNAPSHOT_LEVEL,
            _ => 1,
        };
        self.events().iter().map(|event| event.body.protocol_level()).fold(frame_level, u16::max)
    }
    /// The payload for a client of this protocol level, with placeholders for newer event kinds.
    pub fn bytes_for(&self, format: Format, level: u16) -> Cow<'_, Bytes> {
        if level >= self.level() {
            return Cow::Borrowed(self.bytes(format));
        }
        Cow::Owned(format.encode(&schema::placeholder::frame_for_level(self.0.event.clone(), level)))
    }
    /// Returns the WebSocket payload. The I/O worker adds the frame header.
    pub fn bytes(&self, format: Format) -> &Bytes {
        let encoded = match format {
            Format::Json => &self.0.json,
            Format::MessagePack => &self.0.msgpack,
        };
        encoded.get_or_init(|| format.encode(&self.0.event))
    }
}

#[derive(Clone, Debug)]
pub enum WorkerCommand {
    /// Subscribes the connection to the room's batches, until a batch removes its user.
    Join {
        connection: ConnectionId,
        user: UserId,
        room: RoomId,
    },
    /// Unsubscribes the connection from the room.
    Leave {
        connection: ConnectionId,
        room: RoomId,
    },
    /// Asks to which rooms the connection is subscribed as a member. There is no response if it has closed. The channel is not a oneshot,
    /// because commands are cloned.
    ListRooms {
        connection: ConnectionId,
        response: mpsc::Sender<Vec<RoomId>>,
    },
    /// The initial sync: `ready` and the missed events. Whatever the worker has buffered since the connection's first `Join` follows it.
    InitialSync {
        connection: ConnectionId,
        user: UserId,
        events: Vec<EncodedEvent>,
    },
    /// Sends an event to one connection. A response (`ok`, `error` with an id, `state_hash`, `pong`) releases the request's permit.
    Send {
        connection: ConnectionId,
        event: EncodedEvent,
    },
    /// The response to the connection's `history` request `id`, in its wire format. Releases the request's permit.
    Page {
        connection: ConnectionId,
        id: u32,
        page: EncodedPage,
    },
    /// Durable events of a room, in order, for all its local connections. `removed` must not receive anything after this batch.
    Batch {
        room: RoomId,
        events: Vec<EncodedEvent>,
        removed: Option<UserId>,
    },
    /// Takes the place of the batches of a bulk membership change. A removed member must not receive anything after their removal.
    MemberRun {
        room: RoomId,
        run: Arc<MemberRun>,
    },
    /// Follows a batch that contains traced messages. The worker reports when it has written the batch.
    Traced {
        room: RoomId,
        writing: WriteTrace,
    },
    /// An ephemeral event for the room's local connections but `except`; its type decides which of them. It is dropped first when a client
    /// is slow.
    Ephemeral {
        room: RoomId,
        event: EncodedEvent,
        except: Option<ConnectionId>,
    },
    Close {
        connection: ConnectionId,
        code: CloseCode,
    },
    /// Events of the room were missed and cannot be replayed. Its connections are closed, so that they reconnect and resume.
    CloseSubscribers {
        room: RoomId,
        code: CloseCode,
    },
    /// Closes the connections with the largest outboxes until `bytes` are freed. Sent under memory pressure.
    CloseSlowest {
        bytes: u64,
    },
    Drain(Drain),
    /// Receipts for the connections of the authors they concern. They are dropped like `Ephemeral`.
    Receipts(Arc<RoutedReceipts>),
    Viewer(ViewerCommand),
    /// Replaces the lease of the connection's login or, with `room`, that of its viewer token.
    Lease {
        connection: ConnectionId,
        room: Option<RoomId>,
        lease: Lease,
    },
    /// Closes the connections that have a lease from this API key, now or later.
    RevokeKey(IntegrationId),
}

/// What ends the access that a token gives, apart from the revocation of a login.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lease {
    /// The API key that issued the token.
    pub key: Option<IntegrationId>,
    /// In Unix milliseconds. `None` for a login that lasts until it is revoked.
    pub expires_at: Option<u64>,
}

/// Starts or ends the subscriptions of viewers.
#[derive(Clone, Debug)]
pub enum ViewerCommand {
    /// Responds to the request `id` with `subscribed`, and subscribes the connection to the batches after it. It counts as a `Join`.
    Start {
        connection: ConnectionId,
        id: u32,
        /// That of the request's viewer token, if it had one.
        lease: Option<Lease>,
        subscribed: EncodedEvent,
    },
    /// Responds to the connection's `unsubscribe` request `id`.
    Stop {
        connection: ConnectionId,
        id: u32,
        room: RoomId,
    },
    /// Ends the subscriptions that the room's new policy does not admit.
    Restrict {
        room: RoomId,
        policy: ViewerPolicy,
    },
    Ban {
        room: RoomId,
        user: UserId,
    },
}

/// The node is shutting down. Each connection is notified, asked to `reconnect`, and closed once its requests have responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Drain {
    /// Time until the last connection is closed, even if it has requests in flight.
    pub timeout_ms: u32,
    pub spread_ms: u32,
    /// If true, other nodes own the rooms: each connection stays until its turn within `spread_ms` and then reconnects at once. If false,
    /// service has stopped: all connections close now, and each reconnects after its own delay within `spread_ms`.
    pub is_staggered: bool,
}

impl WorkerCommand {
    /// Returns the bytes that the command counts towards the queue's limit.
    fn weight(&self) -> usize {
        const ENTRY: usize = 64;
        match self {
            Self::InitialSync { events, .. } | Self::Batch { events, .. } => {
                ENTRY + events.iter().map(|event| event.events().len().max(1) * 256).sum::<usize>()
            }
            Self::Send { .. } | Self::Page { .. } | Self::Ephemeral { .. } | Self::Receipts(_) => ENTRY + 256,
            Self::MemberRun { run, .. } => ENTRY + run.all_frames().len() * 256,
            _ => ENTRY,
        }
    }
}

/// A shared handle to an I/O worker's command queue.
#[derive(Clone)]
pub struct WorkerQueue {
    /// The index of the I/O worker.
    pub worker: u16,
    inbox: Arc<Inbox>,
    wake: Arc<dyn Fn() + Send + Sync>,
}

struct Inbox {
    queue: Mutex<Queue>,
    bytes_max: usize,
    delay_ms: AtomicU32,
    input_delay_ms: AtomicU32,
}

#[derive(Default)]
struct Queue {
    items: Vec<WorkerCommand>,
    bytes: usize,
    overflowed: bool,
    /// When the oldest command was queued.
    since: Option<Instant>,
}

impl WorkerQueue {
    /// `wake` is called when the queue becomes non-empty, so at most once per iteration of the worker's event loop.
    pub fn new(worker: u16, bytes_max: usize, wake: impl Fn() + Send + Sync + 'static) -> Self {
        let inbox = Inbox { queue: Mutex::default(), bytes_max, delay_ms: AtomicU32::new(0), input_delay_ms: AtomicU32::new(0) };
        Self { worker, inbox: Arc::new(inbox), wake: Arc::new(wake) }
    }

    /// Queues a command. Over the limit, ephemeral events and durable batches are dropped. After a dropped batch `take` returns true, and
    /// the worker sends `behind` to the members of all its rooms. Other commands are always queued, because their senders are bounded.
    /// So is a batch that removes a member, whose subscription would otherwise continue.
    pub fn push(&self, command: WorkerCommand) {
        self.push_all([command]);
    }

    /// Queues the commands atomically, so that the worker takes them together.
    pub fn push_all(&self, commands: impl IntoIterator<Item = WorkerCommand>) {
        let mut queue = self.inbox.queue.lock();
        let was_empty = queue.items.is_empty();
        for command in commands {
            let weight = command.weight();
            let droppable = matches!(
                command,
                WorkerCommand::Batch { removed: None, .. } | WorkerCommand::Ephemeral { .. } | WorkerCommand::Receipts(_)
            );
            if droppable && queue.bytes + weight > self.inbox.bytes_max {
                queue.overflowed |= matches!(command, WorkerCommand::Batch { .. });
                continue;
            }
            queue.bytes += weight;
            queue.items.push(command);
        }
        if was_empty && !queue.items.is_empty() {
            queue.since = Some(Instant::now());
            drop(queue);
            (self.wake)();
        }
    }

    /// Takes all commands by swapping buffers, so neither side allocates. Returns whether a batch was dropped since the last call.
    pub fn take(&self, into: &mut Vec<WorkerCommand>) -> bool {
        self.take_with_time(into).0
    }

    /// Like `take`, and also returns when the oldest command was queued.
    pub fn take_with_time(&self, into: &mut Vec<WorkerCommand>) -> (bool, Option<Instant>) {
        into.clear();
        let mut queue = self.inbox.queue.lock();
        std::mem::swap(&mut queue.items, into);
        queue.bytes = 0;
        (std::mem::take(&mut queue.overflowed), queue.since.take())
    }

    /// The connection's rooms once the commands queued so far have run. `None` if it has closed.
    pub async fn subscriptions(&self, connection: ConnectionId) -> Option<Vec<RoomId>> {
        let (response, mut rooms) = mpsc::channel(1);
        self.push(WorkerCommand::ListRooms { connection, response });
        rooms.recv().await
    }

    pub fn is_empty(&self) -> bool {
        self.inbox.queue.lock().items.is_empty()
    }

    /// Called by the worker with the time that its backlog has waited. Admission control reads it.
    pub fn set_delay(&self, delay: Duration) {
        self.inbox.delay_ms.store(u32::try_from(delay.as_millis()).unwrap_or(u32::MAX), Ordering::Relaxed);
    }

    /// Like `set_delay`, for the time that the worker's requests have waited to be dispatched.
    pub fn set_input_delay(&self, delay: Duration) {
        self.inbox.input_delay_ms.store(u32::try_from(delay.as_millis()).unwrap_or(u32::MAX), Ordering::Relaxed);
    }

    /// The longer of the two delays.
    pub fn delay_ms(&self) -> u32 {
        self.inbox.delay_ms.load(Ordering::Relaxed).max(self.inbox.input_delay_ms.load(Ordering::Relaxed))
    }
}

impl fmt::Debug for WorkerQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "WorkerQueue({})", self.worker)
    }
}
