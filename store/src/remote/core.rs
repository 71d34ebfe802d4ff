//! Pure. The client's state: queued calls, calls in flight, and their outcome when the connection is lost.
//!
//! A write in flight fails with its connection, and its outcome is unknown. A read in flight is resent. A queued call waits for the next
//! connection until its deadline.
//!
//! Urgent and plain calls (`Op::is_plain`) have separate windows, so neither starves the other.

use std::collections::{HashMap, VecDeque};

use super::codec::FrameError;
use super::frame::{Call, Frame, Response, Welcome};

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The limit on queued calls of each kind, urgent or plain. Further calls are rejected immediately.
    pub waiting_calls_max: usize,
    pub waiting_bytes_max: usize,
    /// The connection is dead after this long without a received frame. A ping is sent after a sixth of it, and the health check fails
    /// after two thirds.
    pub silence_ms: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { waiting_calls_max: 16_384, waiting_bytes_max: 32 << 20, silence_ms: 3_000 }
    }
}

/// Why a call got no response. No variant tells whether a write took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    #[error("connection to the store process lost before the response arrived")]
    ConnectionLost,
    #[error("request to the store process timed out")]
    TimedOut,
    #[error("the store process is unreachable")]
    Unreachable,
    #[error("the request queue for the store process is full")]
    QueueFull,
}

/// A waiter, and the result to deliver to it.
pub type Completion<T> = (T, Result<Response, RequestError>);

struct Queued<T> {
    id: u64,
    call: Call,
    bytes: usize,
    deadline_ms: u64,
    waiter: T,
}

/// A call that was sent and has no response yet.
struct InFlight<T> {
    /// Kept only for a read, in order to resend it.
    call: Option<Call>,
    is_plain: bool,
    bytes: usize,
    deadline_ms: u64,
    /// `None` after a timeout. The call still occupies its window until the response arrives.
    waiter: Option<T>,
}

struct Window<T> {
    waiting: VecDeque<Queued<T>>,
    waiting_bytes: usize,
    sent_calls: usize,
    sent_bytes: usize,
}

/// `T` identifies the waiter of a call.
pub struct Core<T> {
    limits: Limits,
    /// The store process's limits for calls in flight. `None` while disconnected.
    welcome: Option<Welcome>,
    urgent: Window<T>,
    plain: Window<T>,
    sent: HashMap<u64, InFlight<T>>,
    next_id: u64,
    last_received_ms: u64,
    wants_ping: bool,
    pinged: bool,
    is_unresponsive: bool,
    /// The expiry timer is suspended because no call is pending.
    is_timer_idle: bool,
}

impl<T> Default for Window<T> {
    fn default() -> Self {
        Self { waiting: VecDeque::new(), waiting_bytes: 0, sent_calls: 0, sent_bytes: 0 }
    }
}

impl<T> Core<T> {
    pub fn new(limits: Limits) -> Self {
        Self {
            limits,
            welcome: None,
            urgent: Window::default(),
            plain: Window::default(),
            sent: HashMap::new(),
            next_id: 1,
            last_received_ms: 0,
            wants_ping: false,
            pinged: false,
            is_unresponsive: false,
            is_timer_idle: false,
        }
    }

    pub fn is_connected(&self) -> bool {
        self.welcome.is_some()
    }
    pub(crate) fn waiting_calls(&self) -> usize {
        self.urgent.waiting.len() + self.plain.waiting.len()
    }
    pub fn waiting_bytes(&self) -> usize {
        self.urgent.waiting_bytes + self.plain.waiting_bytes
    }
    pub(crate) fn sent_calls(&self) -> usize {
        self.sent.len()
    }
    pub fn sent_bytes(&self) -> usize {
        self.urgent.sent_bytes + self.plain.sent_bytes
    }

    pub fn on_connected(&mut self, welcome: Welcome, now_ms: u64) {
        assert!(self.welcome.is_none() && self.sent.is_empty(), "one connection at a time");
        (self.welcome, self.last_received_ms, self.wants_ping, self.pinged) = (Some(welcome), now_ms, false, false);
        self.is_unresponsive = false;
    }

    /// Handles a lost connection. Returns the failed writes, and the number of reads that will be resent.
    pub fn on_disconnected(&mut self) -> (Vec<Completion<T>>, usize) {
        self.welcome = None;
        (self.urgent.sent_calls, self.urgent.sent_bytes) = (0, 0);
        (self.plain.sent_calls, self.plain.sent_bytes) = (0, 0);
        let mut sent: Vec<(u64, InFlight<T>)> = self.sent.drain().collect();
        // Requeue the newest first, so that the oldest ends up at the front.
        sent.sort_unstable_by_key(|(id, _)| std::cmp::Reverse(*id));
        let mut completions = Vec::new();
        let mut resent = 0;
        for (id, InFlight { call, bytes, deadline_ms, waiter, .. }) in sent {
            match (call, waiter) {
                (Some(call), Some(waiter)) => {
                    self.urgent.waiting_bytes += bytes;
                    self.urgent.waiting.push_front(Queued { id, call, bytes, deadline_ms, waiter });
                    resent += 1;
                }
                (None, Some(waiter)) => completions.push((waiter, Err(RequestError::ConnectionLost))),
                (_, None) => {}
            }
        }
        (completions, resent)
    }

    /// Queues a call. `waiter` is completed exactly once: in the returned error if the queue is full, or else later.
    pub fn enqueue(&mut self, call: Call, deadline_ms: u64, waiter: T) -> Result<(), Completion<T>> {
        let limits = self.limits;
        let bytes = call.bytes();
        let window = if call.is_plain() { &mut self.plain } else { &mut self.urgent };
        if window.waiting.len() >= limits.waiting_calls_max || window.waiting_bytes + bytes > limits.waiting_bytes_max {
            return Err((waiter, Err(RequestError::QueueFull)));
        }
        window.waiting_bytes += bytes;
        window.waiting.push_back(Queued { id: self.next_id, call, bytes, deadline_ms, waiter });
        self.next_id += 1;
        Ok(())
    }

    /// Appends the frames that may be sent now, about `bytes_max` of each kind. Calls whose waiter has gone are dropped.
    pub fn take_frames(&mut self, now_ms: u64, bytes_max: usize, is_wanted: impl Fn(&T) -> bool, frames: &mut Vec<Frame>) {
        let Some(welcome) = self.welcome else { return };
        if std::mem::take(&mut self.wants_ping) {
            frames.push(Frame::Ping {});
        }
        for (window, is_plain) in [(&mut self.urgent, false), (&mut self.plain, true)] {
            let mut bytes = 0;
            while bytes < bytes_max
                && let Some(queued) = window.waiting.front()
            {
                if is_wanted(&queued.waiter) && !window.has_capacity(&welcome, queued.bytes) {
                    break;
                }
                let Queued { id, call, bytes: call_bytes, deadline_ms, waiter } = window.waiting.pop_front().expect("a call is queued");
                window.waiting_bytes -= call_bytes;
                if !is_wanted(&waiter) {
                    continue;
                }
                window.sent_calls += 1;
                window.sent_bytes += call_bytes;
                bytes += call_bytes;
                let resend = call.is_read().then(|| call.clone());
                self.sent.insert(id, InFlight { call: resend, is_plain, bytes: call_bytes, deadline_ms, waiter: Some(waiter) });
                let timeout_ms = u32::try_from(deadline_ms.saturating_sub(now_ms)).unwrap_or(u32::MAX);
                frames.push(Frame::Request { id, timeout_ms, call });
            }
        }
    }

    /// Handles a received frame and returns the call that it completes, if any. After an error the connection must be closed.
    pub fn handle_frame(&mut self, frame: Frame, now_ms: u64) -> Result<Option<Completion<T>>, FrameError> {
        (self.last_received_ms, self.pinged) = (now_ms, false);
        self.is_unresponsive = false;
        match frame {
            Frame::Response { id, response } => {
                let Some(sent) = self.sent.remove(&id) else { return Err(FrameError::Unexpected("response without a request")) };
                let window = if sent.is_plain { &mut self.plain } else { &mut self.urgent };
                window.sent_calls -= 1;
                window.sent_bytes -= sent.bytes;
                Ok(sent.waiter.map(|waiter| (waiter, Ok(response))))
            }
            Frame::Pong {} => Ok(None),
            _ => Err(FrameError::Unexpected("frame from the store process")),
        }
    }

    /// Fails the calls whose deadline has passed.
    pub fn expire(&mut self, now_ms: u64, completions: &mut Vec<Completion<T>>) {
        let error = if self.welcome.is_some() { RequestError::TimedOut } else { RequestError::Unreachable };
        for window in [&mut self.urgent, &mut self.plain] {
            // Deadlines are roughly in queue order, so only the front is checked.
            while let Some(queued) = window.waiting.pop_front_if(|queued| queued.deadline_ms <= now_ms) {
                window.waiting_bytes -= queued.bytes;
                completions.push((queued.waiter, Err(error)));
            }
        }
        for sent in self.sent.values_mut().filter(|sent| sent.deadline_ms <= now_ms) {
            completions.extend(sent.waiter.take().map(|waiter| (waiter, Err(RequestError::TimedOut))));
        }
    }

    /// Suspends the expiry timer if no call is pending, and returns whether it is suspended.
    pub(crate) fn suspend_timer(&mut self) -> bool {
        self.is_timer_idle = self.waiting_calls() + self.sent.len() == 0;
        self.is_timer_idle
    }
    /// Must be called after `enqueue`. Returns `true` if the timer was suspended and needs a wake-up.
    pub(crate) fn resume_timer(&mut self) -> bool {
        std::mem::take(&mut self.is_timer_idle)
    }

    pub(crate) fn wants_ping(&self) -> bool {
        self.wants_ping
    }

    /// Whether a ping has gone unanswered for too long. The answer needs no disk access, so slow calls do not count.
    pub fn is_unresponsive(&self) -> bool {
        self.is_unresponsive
    }

    /// Time in which this process did not run is no evidence against the store process.
    pub(crate) fn discount_pause(&mut self, pause_ms: u64, now_ms: u64) {
        self.last_received_ms = now_ms.min(self.last_received_ms + pause_ms);
    }

    /// Schedules a ping if one is due. Returns `false` if the connection is dead.
    pub(crate) fn check_liveness(&mut self, now_ms: u64) -> bool {
        let silence_ms = now_ms.saturating_sub(self.last_received_ms);
        if !self.pinged && silence_ms >= self.limits.silence_ms / 6 {
            (self.pinged, self.wants_ping) = (true, true);
        }
        self.is_unresponsive = silence_ms >= self.limits.silence_ms / 3 * 2;
        silence_ms < self.limits.silence_ms
    }
}

impl<T> Window<T> {
    /// An empty window admits a call of any size.
    fn has_capacity(&self, welcome: &Welcome, bytes: usize) -> bool {
        self.sent_calls == 0 || (self.sent_calls < welcome.calls_max as usize && self.sent_bytes + bytes <= welcome.bytes_max as usize)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use schema::SlotId;
    use schema::record::Table;
    use uuid::Uuid;

    use super::*;
    use crate::remote::frame::RowKey;

    const WELCOME: Welcome = Welcome { grant: 1, calls_max: 2, bytes_max: 1 << 20 };

    fn core() -> Core<&'static str> {
        Core::new(Limits { waiting_calls_max: 3, waiting_bytes_max: 10_000, silence_ms: 300 })
    }
    fn append(bytes: usize) -> Call {
        Call::Append { slot: SlotId(1), epoch: 1, head: 0, batch: Uuid::nil(), block: Bytes::from(vec![0; bytes]) }
    }
    fn get() -> Call {
        Call::Get { key: RowKey { table: Table::Users as u8, partition: Bytes::new(), sort: Bytes::new() } }
    }
    fn trim() -> Call {
        Call::Trim { slot: SlotId(1), upto: 1 }
    }
    fn ids(core: &mut Core<&'static str>) -> Vec<u64> {
        let mut frames = Vec::new();
        core.take_frames(0, usize::MAX, |_| true, &mut frames);
        frames.iter().map(|frame| if let Frame::Request { id, .. } = frame { *id } else { 0 }).collect()
    }
    fn response(id: u64) -> Frame {
        Frame::Response { id, response: Response::Applied {} }
    }

    #[test]
    fn disconnect_fails_sent_writes_and_resends_reads_first() {
        let mut core = core();
        core.on_connected(WELCOME, 0);
        core.enqueue(append(1), 100, "append").unwrap();
        core.enqueue(get(), 100, "get").unwrap();
        assert_eq!(ids(&mut core), [1, 2]);
        core.enqueue(append(1), 100, "not sent").unwrap();
        assert_eq!(core.on_disconnected(), (vec![("append", Err(RequestError::ConnectionLost))], 1));
        core.on_connected(WELCOME, 0);
        assert_eq!(ids(&mut core), [2, 3]);
        assert_eq!(core.handle_frame(response(3), 0), Ok(Some(("not sent", Ok(Response::Applied {})))));
    }

    #[test]
    fn windows_limit_calls_in_flight_separately_per_kind() {
        let mut core = core();
        core.on_connected(WELCOME, 0);
        for name in ["one", "two", "three"] {
            core.enqueue(trim(), 100, name).unwrap();
        }
        assert_eq!(ids(&mut core), [1, 2]);
        core.enqueue(append(1), 100, "urgent").unwrap();
        assert_eq!(ids(&mut core), [4]);
        core.handle_frame(response(1), 0).unwrap();
        assert_eq!(ids(&mut core), [3]);
    }

    #[test]
    fn a_full_queue_rejects_calls_immediately() {
        let mut core = core();
        core.enqueue(append(9_000), 100, "large").unwrap();
        assert_eq!(core.enqueue(append(2_000), 100, "too large"), Err(("too large", Err(RequestError::QueueFull))));
        core.enqueue(append(0), 100, "two").unwrap();
        core.enqueue(append(0), 100, "three").unwrap();
        assert_eq!(core.enqueue(append(0), 100, "one too many"), Err(("one too many", Err(RequestError::QueueFull))));
    }

    #[test]
    fn a_timed_out_call_holds_its_window_until_the_response() {
        let mut core = core();
        core.on_connected(Welcome { calls_max: 1, ..WELCOME }, 0);
        core.enqueue(append(1), 100, "sent").unwrap();
        core.enqueue(append(1), 200, "waiting").unwrap();
        assert_eq!(ids(&mut core), [1]);
        let mut completions = Vec::new();
        core.expire(150, &mut completions);
        assert_eq!(completions, [("sent", Err(RequestError::TimedOut))]);
        assert!(ids(&mut core).is_empty());
        assert_eq!(core.handle_frame(response(1), 160), Ok(None));
        assert_eq!(ids(&mut core), [2]);
        assert_eq!((core.sent_calls(), core.sent_bytes(), core.waiting_bytes()), (1, 65, 0));
    }

    #[test]
    fn unreachable_and_silent_store_processes_are_detected() {
        let (mut core, mut completions) = (core(), Vec::new());
        core.enqueue(append(1), 100, "away").unwrap();
        core.expire(100, &mut completions);
        assert_eq!(completions, [("away", Err(RequestError::Unreachable))]);
        core.on_connected(WELCOME, 1_000);
        assert!(core.check_liveness(1_000) && ids(&mut core).is_empty());
        assert!(core.check_liveness(1_100));
        assert_eq!(ids(&mut core), [0]);
        core.handle_frame(Frame::Pong {}, 1_200).unwrap();
        assert!(core.check_liveness(1_499));
        assert!(!core.check_liveness(1_500));
    }

    #[test]
    fn only_silence_while_this_process_runs_makes_the_store_unresponsive() {
        let mut core = core();
        core.on_connected(WELCOME, 0);
        core.discount_pause(4_950, 5_000);
        assert!(core.check_liveness(5_000) && core.wants_ping() && !core.is_unresponsive());
        assert!(core.check_liveness(5_150) && core.is_unresponsive());
        core.handle_frame(Frame::Pong {}, 5_160).unwrap();
        assert!(!core.is_unresponsive());
    }

    #[test]
    fn cancelled_calls_are_not_sent() {
        let mut core = core();
        core.on_connected(WELCOME, 0);
        core.enqueue(append(1), 100, "gone").unwrap();
        core.enqueue(append(1), 100, "here").unwrap();
        let mut frames = Vec::new();
        core.take_frames(0, usize::MAX, |name| *name == "here", &mut frames);
        assert!(matches!(frames[..], [Frame::Request { id: 2, .. }]));
        assert_eq!(core.waiting_bytes(), 0);
    }
}
