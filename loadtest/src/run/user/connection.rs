//! The I/O of a virtual user's connection. `core` makes all decisions, and `lifecycle` reconnects.
//!
//! All users of a worker run on one thread, so shared state needs no lock. No borrow is held across an await.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::ops::Range;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use bytes::BytesMut;
use schema::{CloseCode, DeviceId, RoomId};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, Sleep, sleep_until, timeout};

use super::core::{Core, Effects, Timing};
use crate::client::frame::{self, Incoming};
use crate::client::{Error, Socket, Stream, Target};
use crate::history::{Entry, Recorder};
use crate::measure::ActionKind;
use crate::report::ViolationKind;
use crate::run::account::Accounts;
use crate::run::accounting::Accounting;
use crate::run::clock::{RunClock, unix_us};
use crate::run::disconnects::{Cause, Disconnects};
use crate::run::displaced::DisplacedUsers;
use crate::run::targets::Targets;

/// A handshake or `hello` that takes longer is abandoned and retried.
const OPEN_TIMEOUT: Duration = Duration::from_secs(20);
/// The remaining lifetime that a token must have for `hello`. It allows for tokens that were issued before this worker started.
const HELLO_TOKEN_VALIDITY_MIN_S: u64 = 120;
/// How long to wait for the outstanding responses of a draining node.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(4);

/// What all users of a worker share.
pub struct Shared {
    pub accounting: RefCell<Accounting>,
    pub clock: RunClock,
    pub targets: Targets,
    pub accounts: Accounts,
    pub recorder: RefCell<Recorder>,
    /// Limits concurrent connection attempts.
    pub connect_permits: Semaphore,
    pub connections: Cell<u64>,
    /// The most recent connection error.
    pub last_error: RefCell<Option<String>>,
    /// The node that the run kills.
    pub victim: Option<SocketAddr>,
    pub displaced: RefCell<DisplacedUsers>,
    pub disconnects: RefCell<Disconnects>,
}

pub struct User {
    core: RefCell<Core>,
    pub target: Cell<Target>,
    pub account: u32,
    /// Set from the loss of a connection to the victim until the next `ready`.
    is_displaced: Cell<bool>,
    pub(super) connection: RefCell<Connection>,
    /// The run time from which the user's scheduled actions are performed. `None` while the phases keep the user offline.
    active_from_us: Cell<Option<u64>>,
    /// Set while the user's task waits for a change that another task makes.
    pub(super) waker: Cell<Option<Waker>>,
}

/// The connection state that other tasks on the thread may access.
#[derive(Default)]
pub struct Connection {
    stream: Option<Stream>,
    out: BytesMut,
    /// If set, the connection is cut and reopened at this time.
    pub(super) offline_until: Option<Instant>,
    ended: bool,
}

impl Connection {
    /// Writes what the socket accepts, and is ready after one read.
    fn poll_io(&mut self, incoming: &mut Incoming, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let stream = self.stream.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        while (!self.out.is_empty() || stream.has_pending_writes()) && stream.poll_writable(context)?.is_ready() {
            stream.send_available(&mut self.out)?;
        }
        ready!(stream.poll_readable(context))?;
        Poll::Ready(incoming.fill(|buffer| stream.try_read_buf(buffer)))
    }
}

/// The state of an open connection that only its own task uses.
struct Open<'a> {
    incoming: Incoming,
    /// Held until `ready`.
    permit: Option<SemaphorePermit<'a>>,
    /// When to give up on `hello` or on a draining node, or else when to check the connection's liveness.
    deadline: Instant,
    is_draining: bool,
    timer: Pin<Box<Sleep>>,
}

impl Open<'_> {
    /// Is ready at `due` or at the deadline, whichever is first.
    fn poll_timer(&mut self, due: Option<Instant>, context: &mut Context<'_>) -> Poll<()> {
        let due = due.map_or(self.deadline, |due| due.min(self.deadline));
        if self.timer.deadline() != due {
            self.timer.as_mut().reset(due);
        }
        self.timer.as_mut().poll(context)
    }
}

pub(super) enum DisconnectReason {
    Lost(Cause),
    /// The node asked the device to reconnect after this delay.
    ReconnectAfter(Duration),
    Unauthenticated,
    /// The node sent this close code, which forbids reconnecting.
    Fatal(u16),
}

impl DisconnectReason {
    pub(super) fn cause(&self, has_named_target: bool) -> Cause {
        match self {
            Self::Lost(cause) => *cause,
            Self::ReconnectAfter(_) if has_named_target => Cause::SentToNode,
            Self::ReconnectAfter(_) => Cause::AskedToReconnect,
            Self::Unauthenticated => Cause::CloseCode(CloseCode::Unauthenticated.number()),
            Self::Fatal(code) => Cause::CloseCode(*code),
        }
    }
}

impl User {
    /// The user stays offline until `set_active_from`.
    pub fn new(core: Core, target: Target, account: u32) -> Rc<Self> {
        let core = RefCell::new(core);
        let target = Cell::new(target);
        Rc::new(Self {
            core,
            target,
            account,
            is_displaced: Cell::new(false),
            connection: RefCell::default(),
            active_from_us: Cell::new(None),
            waker: Cell::new(None),
        })
    }

    pub fn core(&self) -> std::cell::Ref<'_, Core> {
        self.core.borrow()
    }

    /// Returns the node that a `reconnect` named, if the user knows it.
    pub(super) fn take_named_target(&self, shared: &Shared) -> Option<Target> {
        let origin = self.core.borrow_mut().requested_node.take()?;
        shared.targets.named(self.target.get(), &origin)
    }

    fn wake(&self) {
        if let Some(waker) = self.waker.take() {
            waker.wake();
        }
    }

    /// With a time, the user connects now. With `None`, the user disconnects as soon as all requests have been answered.
    pub(crate) fn set_active_from(&self, at_us: Option<u64>) {
        self.active_from_us.set(at_us);
        self.wake();
    }
    /// Reports attention from the start of `period_us` until its end, on the run clock.
    pub(crate) fn attend(&self, period_us: Range<u64>) {
        self.core.borrow_mut().attention_us = period_us;
        self.wake();
    }
    pub(crate) fn is_active_at(&self, at_us: u64) -> bool {
        self.active_from_us.get().is_some_and(|from_us| from_us <= at_us)
    }
    pub(super) fn is_absent(&self) -> bool {
        self.active_from_us.get().is_none() && self.core().in_flight() == 0 && !self.core().awaits_response()
    }
    pub(super) fn is_cut(&self) -> bool {
        self.connection.borrow().offline_until.is_some()
    }
    pub(super) fn has_ended(&self) -> bool {
        self.connection.borrow().ended
    }

    pub fn perform(&self, kind: ActionKind, room: u32, bytes: u32, timing: Timing, shared: &Shared) {
        let mut fx = Effects::default();
        let was_due_us = self.core().due_us();
        self.core.borrow_mut().perform(kind, room, bytes, timing, &mut shared.accounting.borrow_mut(), &mut fx);
        self.apply_effects(fx, shared);
        // A user that is waiting out a requested delay reconnects early once it has a request to send.
        if !self.core().is_ready() || self.core().due_us() != was_due_us {
            self.wake();
        }
    }

    /// Drops the connection without a close frame and reconnects after `duration`.
    pub fn cut(&self, duration: Duration, shared: &Shared) {
        self.core.borrow_mut().go_away(shared.clock.now_us(), duration.as_micros() as u64);
        let offline_until = &mut self.connection.borrow_mut().offline_until;
        *offline_until = (*offline_until).max(Some(Instant::now() + duration));
        self.wake();
    }

    /// After a failed attempt to return, the scenario is no longer the reason why the user is offline.
    pub(super) fn end_absence(&self) {
        self.core.borrow_mut().is_away = false;
    }

    pub fn checkpoint(&self, shared: &Shared) {
        self.core.borrow_mut().report_skipped(&mut shared.accounting.borrow_mut());
    }

    /// Ends the run for this user and returns the number of unanswered requests.
    pub fn end(&self, shared: &Shared) -> u64 {
        let mut fx = Effects::default();
        let unknown = self.core.borrow_mut().end(&mut shared.accounting.borrow_mut(), &mut fx);
        self.apply_effects(fx, shared);
        self.connection.borrow_mut().ended = true;
        self.wake();
        unknown
    }

    /// Opens a connection and runs it until it ends. Returns why, and whether it had become ready.
    pub(super) async fn connect(&self, intended_us: u64, shared: &Shared) -> Result<(DisconnectReason, bool), Error> {
        // Boxed, because the task would otherwise keep the memory of the handshakes for as long as it is connected.
        let mut open = Box::pin(self.open(intended_us, shared)).await?;
        let reason = poll_fn(|context| self.poll_connection(&mut open, shared, context)).await;
        let was_ready = self.core().is_ready();
        // A `ready` may have arrived just after the cut.
        self.core.borrow_mut().is_away |= self.is_cut();
        if open.permit.is_none() {
            shared.connections.update(|count| count - 1);
            if matches!(reason, DisconnectReason::Lost(_)) && !self.is_cut() && shared.victim == Some(self.target.get().node) {
                self.is_displaced.set(true);
                shared.displaced.borrow_mut().offline += 1;
            }
        }
        self.connection.borrow_mut().stream = None;
        self.connection.borrow_mut().out = BytesMut::new();
        let mut fx = Effects::default();
        self.core.borrow_mut().on_disconnect(shared.clock.now_us(), &mut shared.accounting.borrow_mut(), &mut fx);
        self.apply_effects(fx, shared);
        Ok((reason, was_ready))
    }

    /// Connects and sends `hello`.
    async fn open<'a>(&self, intended_us: u64, shared: &'a Shared) -> Result<Open<'a>, Error> {
        let permit = shared.connect_permits.acquire().await.map_err(|_| Error::Ended)?;
        let timing = Timing { intended_us, actual_us: shared.clock.now_us() };
        let target = self.target.get();
        let format = self.core().format;
        // With many users, the token may have aged during the wait for a permit. The timeout must not cancel its renewal.
        let access = shared.accounts.token_valid_for(self.account, target, HELLO_TOKEN_VALIDITY_MIN_S).await?;
        let opened = timeout(OPEN_TIMEOUT, Socket::open(target, format)).await;
        let (stream, buffer) = opened.map_err(|_| Error::Http("no response within 20 s".to_owned()))??.into_raw();
        self.connection.borrow_mut().stream = Some(stream);
        let mut fx = Effects::default();
        self.core.borrow_mut().hello(access, timing, &mut fx);
        self.apply_effects(fx, shared);
        let deadline = Instant::now() + OPEN_TIMEOUT;
        let timer = Box::pin(sleep_until(deadline));
        Ok(Open { incoming: Incoming::with_buffer(buffer), permit: Some(permit), deadline, is_draining: false, timer })
    }

    /// Polls by hand, because the futures of a `select!` would double the size of every user's task.
    fn poll_connection(&self, open: &mut Open<'_>, shared: &Shared, context: &mut Context<'_>) -> Poll<DisconnectReason> {
        // The task must not wake itself, or it would spin while the socket is full.
        self.waker.take();
        loop {
            match self.handle_incoming(&mut open.incoming, shared) {
                Ok(true) if open.permit.take().is_some() => {
                    shared.connections.update(|count| count + 1);
                    if self.is_displaced.take() {
                        shared.displaced.borrow_mut().on_ready(unix_us());
                    }
                    open.deadline = self.next_liveness_check(shared);
                }
                Ok(_) => {}
                Err(reason) => return Poll::Ready(reason),
            }
            if !open.is_draining && self.core().reconnect_delay().is_some() {
                open.is_draining = true;
                open.deadline = Instant::now() + DRAIN_TIMEOUT;
            }
            if self.has_ended() || self.is_cut() || self.is_absent() {
                return Poll::Ready(DisconnectReason::Lost(Cause::Scenario));
            }
            let is_due = open.poll_timer(self.core().due_us().map(|us| shared.clock.at(us).into()), context).is_ready();
            if is_due && let Some(reason) = self.on_timer(open, shared) {
                return Poll::Ready(reason);
            }
            match self.connection.borrow_mut().poll_io(&mut open.incoming, context) {
                Poll::Ready(Err(_)) => return Poll::Ready(DisconnectReason::Lost(Cause::Reset)),
                Poll::Ready(Ok(())) => self.core.borrow_mut().liveness.on_input(shared.clock.now_us()),
                Poll::Pending if !is_due => break,
                Poll::Pending => {}
            }
        }
        self.waker.set(Some(context.waker().clone()));
        Poll::Pending
    }

    /// Sends what is due, or returns why the connection must end.
    fn on_timer(&self, open: &mut Open<'_>, shared: &Shared) -> Option<DisconnectReason> {
        let mut fx = Effects::default();
        let now_us = shared.clock.now_us();
        if Instant::now() >= open.deadline {
            if let Some(delay) = self.core().reconnect_delay() {
                return Some(DisconnectReason::ReconnectAfter(delay));
            }
            if open.permit.is_some() {
                return Some(DisconnectReason::Lost(Cause::Silent));
            }
            let Some(must_ping) = self.core.borrow_mut().liveness.check(now_us) else { return Some(DisconnectReason::Lost(Cause::Silent)) };
            if must_ping {
                self.core.borrow_mut().ping(&mut fx);
            }
            open.deadline = self.next_liveness_check(shared);
        }
        self.core.borrow_mut().pump(now_us, &mut fx);
        self.core.borrow_mut().send_markers(now_us, &mut shared.accounting.borrow_mut(), &mut fx);
        self.apply_effects(fx, shared);
        None
    }

    fn next_liveness_check(&self, shared: &Shared) -> Instant {
        shared.clock.at(self.core().liveness.next_check_us(shared.clock.now_us(), rand::random())).into()
    }

    /// Handles all complete incoming messages. Returns whether the connection is ready, or why it must end.
    fn handle_incoming(&self, incoming: &mut Incoming, shared: &Shared) -> Result<bool, DisconnectReason> {
        let mut fx = Effects::default();
        let mut now_us = None;
        let format = self.core().format;
        let disconnect = loop {
            let payload = incoming.next_payload(format, &mut self.connection.borrow_mut().out);
            match payload {
                Ok(Some(body)) => {
                    let now_us = *now_us.get_or_insert_with(|| shared.clock.now_us());
                    self.core.borrow_mut().on_frame(now_us, &body, &mut shared.accounting.borrow_mut(), &mut fx);
                }
                Err(Error::Closed(code)) => break Some(reason_for_close_code(code)),
                Ok(None) => break None,
                Err(error) => {
                    let description = format!("user {}: {error}", self.core().number);
                    shared.accounting.borrow_mut().ledger.violations.add(ViolationKind::Wrong, RoomId::default(), None, description);
                    break Some(DisconnectReason::Lost(Cause::Reset));
                }
            }
        };
        self.apply_effects(fx, shared);
        let core = self.core();
        match (disconnect, core.reconnect_delay()) {
            (Some(DisconnectReason::Lost(_)), Some(delay)) => Err(DisconnectReason::ReconnectAfter(delay)),
            (Some(reason), _) => Err(reason),
            (None, Some(delay)) if !core.awaits_response() => Err(DisconnectReason::ReconnectAfter(delay)),
            (None, _) => Ok(core.is_ready()),
        }
    }

    fn apply_effects(&self, fx: Effects, shared: &Shared) {
        if !fx.record.is_empty() {
            self.record_history(&fx.record, shared);
        }
        let Connection { stream: Some(stream), out, .. } = &mut *self.connection.borrow_mut() else { return };
        let format = self.core().format;
        fx.send.iter().for_each(|event| frame::write_event(out, format, event));
        // The connection task handles unsent bytes and write errors.
        if stream.send_available(out).is_err() || !out.is_empty() || stream.has_pending_writes() {
            self.wake();
        } else {
            *out = BytesMut::new();
        }
    }

    fn record_history(&self, entries: &[Entry], shared: &Shared) {
        let now_us = shared.clock.now_us();
        let core = self.core();
        let mut recorder = shared.recorder.borrow_mut();
        recorder.write(now_us, &Entry::Client { user: core.user, device: recorded_device(core.device, core.number) });
        entries.iter().for_each(|entry| recorder.write(now_us, entry));
    }
}

/// Derives a distinct device ID for each virtual user's history, even if users share an account.
fn recorded_device(device: DeviceId, user: u32) -> DeviceId {
    let mut bytes = *device.as_bytes();
    bytes[12..].iter_mut().zip(user.to_be_bytes()).for_each(|(byte, mask)| *byte ^= mask);
    DeviceId::from_bytes(bytes)
}

fn reason_for_close_code(code: u16) -> DisconnectReason {
    match CloseCode::ALL.iter().find(|close_code| close_code.number() == code) {
        Some(CloseCode::Unauthenticated) => DisconnectReason::Unauthenticated,
        Some(close_code) if !close_code.may_reconnect() => DisconnectReason::Fatal(code),
        _ => DisconnectReason::Lost(Cause::CloseCode(code)),
    }
}
