//! The I/O of a virtual user's connection. `core` makes all decisions, and `lifecycle` reconnects.
//!
//! All users of a worker run on one thread, so shared state needs no lock. No borrow is held across an await.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use bytes::BytesMut;
use schema::{CloseCode, DeviceId, RoomId};
use tokio::sync::{Notify, Semaphore};
use tokio::time::{Instant, sleep_until};

use super::core::{Core, Effects, Timing};
use crate::client::frame::{self, Incoming};
use crate::client::{Error, Socket, Stream, Target};
use crate::history::{Entry, Recorder};
use crate::measure::ActionKind;
use crate::report::Offending;
use crate::run::account::Accounts;
use crate::run::accounting::Accounting;
use crate::run::clock::RunClock;
use crate::run::targets::Targets;

/// A handshake or `hello` that takes longer is abandoned and retried.
const OPEN_TIMEOUT: Duration = Duration::from_secs(20);
/// The remaining lifetime that a token must have for `hello`. It allows for tokens that were issued before this worker started.
const HELLO_TOKEN_VALIDITY_MIN_S: u64 = 120;
/// How long to wait for the outstanding responses of a draining node.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(4);
/// Longer than any run.
const NEVER: Duration = Duration::from_secs(30 * 24 * 3600);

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
}

pub struct User {
    core: RefCell<Core>,
    pub target: Cell<Target>,
    pub account: u32,
    pub(super) connection: RefCell<Connection>,
    /// Wakes the connection task when output is pending or the connection must be cut.
    pub(super) wakeup: Notify,
}

/// The connection state that other tasks on the thread may access.
#[derive(Default)]
pub struct Connection {
    stream: Option<Rc<Stream>>,
    out: BytesMut,
    /// If set, the connection is cut and reopened at this time.
    pub(super) offline_until: Option<Instant>,
    pub(super) ended: bool,
}

impl Connection {
    fn has_unsent_bytes(&self) -> bool {
        !self.out.is_empty() || self.stream.as_ref().is_some_and(|stream| stream.has_pending_writes())
    }
}

pub(super) struct Disconnect {
    pub reason: DisconnectReason,
    pub was_ready: bool,
}

pub(super) enum DisconnectReason {
    Lost,
    /// The node asked the device to reconnect after this delay.
    ReconnectAfter(Duration),
    Unauthenticated,
    /// The node sent this close code, which forbids reconnecting.
    Fatal(u16),
}

impl User {
    pub fn new(core: Core, target: Target, account: u32) -> Rc<Self> {
        let (core, connection, wakeup) = (RefCell::new(core), RefCell::default(), Notify::new());
        Rc::new(Self { core, target: Cell::new(target), account, connection, wakeup })
    }

    pub fn core(&self) -> std::cell::Ref<'_, Core> {
        self.core.borrow()
    }

    pub fn act(&self, kind: ActionKind, room: u32, bytes: u32, timing: Timing, shared: &Shared) {
        let mut fx = Effects::default();
        let was_due_us = self.core().due_us();
        self.core.borrow_mut().act(kind, room, bytes, timing, &mut shared.accounting.borrow_mut(), &mut fx);
        self.apply_effects(fx, shared);
        // A user that is waiting out a requested delay reconnects early once it has a request to send.
        if !self.core().is_ready() || self.core().due_us() != was_due_us {
            self.wakeup.notify_one();
        }
    }

    /// Drops the connection without a close frame and reconnects after `duration`.
    pub fn cut(&self, duration: Duration) {
        self.connection.borrow_mut().offline_until = Some(Instant::now() + duration);
        self.wakeup.notify_one();
    }

    pub fn checkpoint(&self, shared: &Shared) {
        self.core.borrow_mut().checkpoint(&mut shared.accounting.borrow_mut());
    }

    /// Ends the run for this user and returns the number of unanswered requests.
    pub fn end(&self, shared: &Shared) -> u64 {
        let mut fx = Effects::default();
        let unknown = self.core.borrow_mut().end(&mut shared.accounting.borrow_mut(), &mut fx);
        self.apply_effects(fx, shared);
        self.connection.borrow_mut().ended = true;
        self.wakeup.notify_one();
        unknown
    }

    /// Opens a connection and runs it until it ends. Fails if it cannot be opened.
    pub(super) async fn connect(&self, intended_us: u64, shared: &Shared) -> Result<Disconnect, Error> {
        let permit = shared.connect_permits.acquire().await.map_err(|_| Error::Ended)?;
        let timing = Timing { intended_us, actual_us: shared.clock.now_us() };
        let (target, format) = (self.target.get(), self.core().format);
        // Boxed, because the task would otherwise keep the memory of the handshakes for as long as it is connected.
        let opening = Box::pin(async {
            // With many users, the token may have aged during the wait for a permit. The timeout must not cancel its renewal.
            let access = shared.accounts.token_valid_for(self.account, target, HELLO_TOKEN_VALIDITY_MIN_S).await?;
            let opened = tokio::time::timeout(OPEN_TIMEOUT, Socket::open(target, format)).await;
            let socket = opened.map_err(|_| Error::Http("no response within 20 s".to_owned()))??;
            Ok::<_, Error>((access, socket.into_raw()))
        });
        let (access, (stream, buffer)) = opening.await?;
        let stream = Rc::new(stream);
        self.connection.borrow_mut().stream = Some(Rc::clone(&stream));
        let mut fx = Effects::default();
        self.core.borrow_mut().hello(access, timing, &mut fx);
        self.apply_effects(fx, shared);
        let mut permit = Some(permit);
        let reason = self.run_connection(&stream, Incoming::with_buffer(buffer), shared, &mut permit).await;
        let was_ready = self.core().is_ready();
        if permit.is_none() {
            shared.connections.set(shared.connections.get() - 1);
        }
        {
            let mut connection = self.connection.borrow_mut();
            (connection.stream, connection.out) = (None, BytesMut::new());
        }
        let mut fx = Effects::default();
        self.core.borrow_mut().on_disconnect(shared.clock.now_us(), &mut shared.accounting.borrow_mut(), &mut fx);
        self.apply_effects(fx, shared);
        Ok(Disconnect { reason, was_ready })
    }

    async fn run_connection(
        &self,
        stream: &Stream,
        mut incoming: Incoming,
        shared: &Shared,
        permit: &mut Option<tokio::sync::SemaphorePermit<'_>>,
    ) -> DisconnectReason {
        let opened = Instant::now();
        let mut deadline = opened + OPEN_TIMEOUT;
        let wake = sleep_until(deadline);
        tokio::pin!(wake);
        let mut is_draining = false;
        loop {
            match self.handle_incoming(&mut incoming, shared) {
                Ok(true) if permit.take().is_some() => {
                    shared.connections.set(shared.connections.get() + 1);
                    deadline = self.next_heartbeat();
                }
                Ok(_) => {}
                Err(reason) => return reason,
            }
            if !is_draining && self.core().reconnect_delay().is_some() {
                (is_draining, deadline) = (true, Instant::now() + DRAIN_TIMEOUT);
            }
            {
                let connection = self.connection.borrow();
                if connection.ended || connection.offline_until.is_some() {
                    return DisconnectReason::Lost;
                }
            }
            let due = self.core().due_us().map_or(deadline, |due| deadline.min(shared.clock.at(due).into()));
            if wake.deadline() != due {
                wake.as_mut().reset(due);
            }
            let has_output = !self.connection.borrow().out.is_empty() || stream.has_pending_writes();
            tokio::select! {
                ready = stream.readable() => {
                    if ready.is_err() || incoming.fill(|buffer| stream.try_read_buf(buffer)).is_err() {
                        return DisconnectReason::Lost;
                    }
                }
                ready = stream.writable(), if has_output => {
                    if ready.is_err() || self.flush().is_err() {
                        return DisconnectReason::Lost;
                    }
                }
                () = self.wakeup.notified() => {}
                () = &mut wake => {
                    if permit.is_some() && opened.elapsed() >= OPEN_TIMEOUT {
                        return DisconnectReason::Lost;
                    }
                    if let Some(delay) = self.core().reconnect_delay().filter(|_| Instant::now() >= deadline) {
                        return DisconnectReason::ReconnectAfter(delay);
                    }
                    let mut fx = Effects::default();
                    if Instant::now() >= deadline {
                        self.core.borrow_mut().ping(&mut fx);
                        deadline = self.next_heartbeat();
                    }
                    let now_us = shared.clock.now_us();
                    self.core.borrow_mut().pump(now_us, &mut fx);
                    self.core.borrow_mut().send_markers(now_us, &mut shared.accounting.borrow_mut(), &mut fx);
                    self.apply_effects(fx, shared);
                }
            }
        }
    }

    fn next_heartbeat(&self) -> Instant {
        let interval = self.core().heartbeat_ms.map_or(NEVER, |ms| Duration::from_millis(ms.into()));
        Instant::now() + interval.mul_f64(rand::random_range(0.75..1.0))
    }

    /// Handles all complete incoming messages. Returns whether the connection is ready, or why it must end.
    fn handle_incoming(&self, incoming: &mut Incoming, shared: &Shared) -> Result<bool, DisconnectReason> {
        let (mut fx, mut now_us) = (Effects::default(), None);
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
                    shared.accounting.borrow_mut().ledger.violations.add(Offending::Wrong, RoomId::default(), None, description);
                    break Some(DisconnectReason::Lost);
                }
            }
        };
        self.apply_effects(fx, shared);
        let core = self.core();
        match (disconnect, core.reconnect_delay()) {
            (Some(DisconnectReason::Lost), Some(delay)) => Err(DisconnectReason::ReconnectAfter(delay)),
            (Some(reason), _) => Err(reason),
            (None, Some(delay)) if !core.awaits_response() => Err(DisconnectReason::ReconnectAfter(delay)),
            (None, _) => Ok(core.is_ready()),
        }
    }

    fn apply_effects(&self, fx: Effects, shared: &Shared) {
        if !fx.record.is_empty() {
            self.record_history(&fx.record, shared);
        }
        if fx.send.is_empty() && self.connection.borrow().out.is_empty() {
            return;
        }
        {
            let mut connection = self.connection.borrow_mut();
            if connection.stream.is_none() {
                return;
            }
            let format = self.core().format;
            fx.send.iter().for_each(|event| frame::write_event(&mut connection.out, format, event));
        }
        // The connection task handles unsent bytes and write errors.
        if self.flush().is_err() || self.connection.borrow().has_unsent_bytes() {
            self.wakeup.notify_one();
        }
    }

    fn record_history(&self, entries: &[Entry], shared: &Shared) {
        let (now_us, core) = (shared.clock.now_us(), self.core());
        let mut recorder = shared.recorder.borrow_mut();
        recorder.write(now_us, &Entry::Client { user: core.user, device: recorded_device(core.device, core.number) });
        entries.iter().for_each(|entry| recorder.write(now_us, entry));
    }

    fn flush(&self) -> std::io::Result<()> {
        let mut connection = self.connection.borrow_mut();
        let Connection { stream: Some(stream), out, .. } = &mut *connection else { return Ok(()) };
        stream.send_available(out)?;
        if out.is_empty() {
            *out = BytesMut::new();
        }
        Ok(())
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
        _ => DisconnectReason::Lost,
    }
}
