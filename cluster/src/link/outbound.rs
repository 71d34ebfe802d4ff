//! Pure. The state of a dialled connection: the send queue, pending requests and flow-control credit.
//!
//! Nothing is accepted while disconnected, because delivery to an unreachable node could not be guaranteed.

use std::collections::{HashMap, VecDeque};

use bytes::Bytes;

use super::codec::{BODY_BYTES_MAX, FrameError};
use super::frame::{Frame, Hello, Refusal, ResponseBody, Welcome};

/// The longest tick interval of an idle connection, which limits how stale its metrics can be. A request with a longer timeout
/// does not wake the tick loop.
pub(super) const IDLE_TICK_MS_MAX: u64 = 500;

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The size of the send queue in bytes. A message that would exceed it resets the connection.
    pub queue_bytes_max: usize,
    /// The maximum number of pending requests. Further ones are rejected as `Busy`.
    pub requests_max: usize,
    /// The connection is dead after this long without a received frame. A ping is sent after a third of it.
    pub silence_ms: u64,
    /// The maximum body bytes that a dialling peer may have in flight to this node.
    pub window_bytes: u32,
}

impl Default for Limits {
    fn default() -> Self {
        Self { queue_bytes_max: 8 << 20, requests_max: 16_384, silence_ms: 3_000, window_bytes: 4 << 20 }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SendError {
    #[error("not connected to the node")]
    Unreachable,
    #[error("send queue to the node is full; connection reset")]
    Full,
    #[error("message exceeds the frame size limit")]
    TooLong,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The node is unreachable and the request was never sent, so a retry is safe.
    #[error("not connected to the node")]
    Unreachable,
    /// The connection broke. The request may or may not have been executed.
    #[error("connection lost before the response arrived")]
    Lost,
    #[error("request timed out")]
    TimedOut,
    #[error("message exceeds the frame size limit")]
    TooLong,
    #[error("the node rejected the request: {0:?}")]
    Refused(Refusal),
}

/// A request's waiter and its result.
pub type Completion<T> = (T, Result<Bytes, CallError>);

#[derive(Debug, PartialEq, Eq)]
enum Phase {
    Disconnected,
    Handshake,
    Connected,
}

/// `T` identifies the waiter of a request.
pub struct Outbound<T> {
    limits: Limits,
    phase: Phase,
    queue: VecDeque<Frame>,
    queue_bytes: usize,
    /// May go negative by one frame, so that a frame larger than the remaining credit can still be sent.
    credit_bytes: i64,
    pending: HashMap<u64, (T, u64)>,
    next_id: u64,
    last_received_ms: u64,
    pinged: bool,
    overflowed: bool,
    /// Whether the I/O layer is ticking at the slower idle interval.
    idle: bool,
    /// Whether the connection may go without pings while it has nothing to confirm.
    may_rest: bool,
    is_idle_allowed: bool,
    /// Multiplies the silence after which the connection is dead.
    timeout_factor: u32,
    /// Something was sent, or a probe was requested, after the last ping, and no response has confirmed it.
    needs_ping: bool,
    /// The last peer message, if it was a request. The connection is ordered, so its response confirms all earlier messages.
    last_request: Option<u64>,
    /// A probe was requested since the last tick.
    is_probed: bool,
    unanswered_pings: u32,
    /// When the last ping becomes overdue, unless a frame arrives first.
    overdue_at_ms: Option<u64>,
    /// The newest slot table version known to this node. Every message and request carries it.
    pub table: u64,
}

impl<T> Outbound<T> {
    pub fn new(limits: Limits) -> Self {
        Self {
            limits,
            phase: Phase::Disconnected,
            queue: VecDeque::new(),
            queue_bytes: 0,
            credit_bytes: 0,
            pending: HashMap::new(),
            next_id: 1,
            last_received_ms: 0,
            pinged: false,
            overflowed: false,
            idle: false,
            may_rest: false,
            is_idle_allowed: false,
            timeout_factor: 1,
            needs_ping: false,
            last_request: None,
            is_probed: false,
            unanswered_pings: 0,
            overdue_at_ms: None,
            table: 0,
        }
    }

    pub fn is_up(&self) -> bool {
        self.phase == Phase::Connected
    }
    /// Whether the send queue has overflowed, which ends the connection.
    pub fn overflowed(&self) -> bool {
        self.overflowed
    }
    pub fn queue_bytes(&self) -> usize {
        self.queue_bytes
    }
    /// Whether frames are queued, regardless of credit.
    pub(crate) fn has_queued_frames(&self) -> bool {
        !self.queue.is_empty()
    }
    pub fn pending_requests(&self) -> usize {
        self.pending.len()
    }

    pub fn on_connected(&mut self, hello: Hello, now_ms: u64) {
        assert!(self.phase == Phase::Disconnected && self.queue.is_empty(), "one connection at a time");
        self.phase = Phase::Handshake;
        (self.last_received_ms, self.pinged, self.overflowed) = (now_ms, false, false);
        self.queue.push_back(Frame::Hello(hello));
    }

    /// Discards the send queue and fails all pending requests with [`CallError::Lost`].
    pub fn on_disconnected(&mut self) -> Vec<Completion<T>> {
        self.phase = Phase::Disconnected;
        self.is_idle_allowed = false;
        self.unanswered_pings = 0;
        self.overdue_at_ms = None;
        self.queue.clear();
        (self.queue_bytes, self.credit_bytes) = (0, 0);
        self.pending.drain().map(|(_, (waiter, _))| (waiter, Err(CallError::Lost))).collect()
    }

    /// Queues a message. After [`SendError::Full`] the connection closes, so that no later message is delivered past the gap.
    pub fn send(&mut self, body: Bytes) -> Result<(), SendError> {
        if self.phase != Phase::Connected || self.overflowed {
            return Err(SendError::Unreachable);
        }
        if body.len() > BODY_BYTES_MAX {
            return Err(SendError::TooLong);
        }
        if self.queue_bytes + body.len() > self.limits.queue_bytes_max {
            self.overflowed = true;
            return Err(SendError::Full);
        }
        self.queue_bytes += body.len();
        self.queue.push_back(Frame::Message { table: self.table, body });
        Ok(())
    }

    /// Queues a request. `waiter` is completed exactly once: in the returned error, or by a later call.
    pub fn request(&mut self, body: Bytes, timeout_ms: u32, waiter: T, now_ms: u64) -> Result<(), Completion<T>> {
        let refused = if self.phase != Phase::Connected || self.overflowed {
            Some(CallError::Unreachable)
        } else if body.len() > BODY_BYTES_MAX {
            Some(CallError::TooLong)
        } else if self.pending.len() >= self.limits.requests_max || self.queue_bytes + body.len() > self.limits.queue_bytes_max {
            // The caller sees the failure and no ordering depends on a request, so the connection stays open.
            Some(CallError::Refused(Refusal::Busy))
        } else {
            None
        };
        if let Some(error) = refused {
            return Err((waiter, Err(error)));
        }
        let id = self.next_id;
        self.next_id += 1;
        self.queue_bytes += body.len();
        self.pending.insert(id, (waiter, now_ms + u64::from(timeout_ms)));
        self.queue.push_back(Frame::Request { id, table: self.table, timeout_ms, body });
        Ok(())
    }

    /// Moves about `bytes_max` of frames into `frames`, as far as credit allows. Requests that have timed out are dropped.
    pub fn take_frames(&mut self, bytes_max: usize, frames: &mut Vec<Frame>) {
        let mut bytes = 0;
        while bytes < bytes_max
            && let Some(frame) = self.queue.front()
        {
            let body_bytes = frame.body_bytes();
            if body_bytes > 0 && self.credit_bytes <= 0 {
                return;
            }
            let frame = self.queue.pop_front().expect("the queue has a front frame");
            self.queue_bytes -= body_bytes;
            if let Frame::Request { id, .. } = frame
                && !self.pending.contains_key(&id)
            {
                continue;
            }
            if matches!(frame, Frame::Ping {}) {
                self.needs_ping = false;
                self.unanswered_pings += 1;
            }
            if frame.is_peer_message() {
                self.needs_ping = true;
                self.last_request = if let Frame::Request { id, .. } = frame { Some(id) } else { None };
            }
            self.credit_bytes -= body_bytes as i64;
            bytes += body_bytes + 64;
            frames.push(frame);
        }
    }

    /// Returns whether the frame completed the handshake, and the request that it completed, if any. An error ends the connection.
    pub fn handle_frame(&mut self, frame: Frame, now_ms: u64) -> Result<(bool, Option<Completion<T>>), FrameError> {
        (self.last_received_ms, self.pinged) = (now_ms, false);
        self.overdue_at_ms = None;
        match (frame, &self.phase) {
            (Frame::Welcome(Welcome { window_bytes, .. }), Phase::Handshake) => {
                (self.phase, self.credit_bytes) = (Phase::Connected, i64::from(window_bytes));
                Ok((true, None))
            }
            (Frame::Refused { .. }, Phase::Handshake) => Err(FrameError::Unexpected("rejection of this node's hello")),
            (Frame::Response { id, response, .. }, Phase::Connected) => {
                self.needs_ping &= self.last_request != Some(id);
                // A response that arrives after its timeout has no waiter and is dropped.
                let completed = self.pending.remove(&id).map(|(waiter, _)| match response {
                    ResponseBody::Done(body) => (waiter, Ok(body)),
                    ResponseBody::Refused(refusal) => (waiter, Err(CallError::Refused(refusal))),
                });
                Ok((false, completed))
            }
            (Frame::Credit { bytes }, Phase::Connected) => {
                self.credit_bytes += i64::from(bytes);
                Ok((false, None))
            }
            (Frame::Pong {}, Phase::Connected) => {
                self.unanswered_pings = self.unanswered_pings.saturating_sub(1);
                Ok((false, None))
            }
            _ => Err(FrameError::Unexpected("frame from the peer")),
        }
    }

    /// Expires requests and sends pings. Returns `false` if the connection has timed out or overflowed.
    pub fn tick(&mut self, now_ms: u64, completed: &mut Vec<Completion<T>>) -> bool {
        for (_, (waiter, _)) in self.pending.extract_if(|_, (_, deadline_ms)| *deadline_ms <= now_ms) {
            completed.push((waiter, Err(CallError::TimedOut)));
        }
        let is_probed = std::mem::take(&mut self.is_probed);
        let was_resting = self.is_idle_allowed;
        self.is_idle_allowed = self.can_rest();
        if self.is_idle_allowed {
            return true;
        }
        if was_resting {
            // The silence of the rest is no evidence against the peer. A probe or the start of a watch needs a ping at once. A message
            // waits for the usual interval, so that a response makes the ping unnecessary, or later messages share it.
            let head_start_ms = if is_probed || !self.may_rest { self.limits.silence_ms / 3 } else { 0 };
            self.last_received_ms = self.last_received_ms.max(now_ms.saturating_sub(head_start_ms));
        }
        let silence_ms = now_ms.saturating_sub(self.last_received_ms);
        if self.phase == Phase::Connected && !self.pinged && silence_ms >= self.limits.silence_ms / 3 {
            self.pinged = true;
            self.overdue_at_ms = self.may_rest.then_some(now_ms + self.limits.silence_ms / 12);
            // A ping needs no credit, so it goes ahead of frames that wait for credit.
            self.queue.push_front(Frame::Ping {});
        }
        let timeout_ms = self.limits.silence_ms.saturating_mul(u64::from(self.timeout_factor));
        !self.overflowed && (self.phase == Phase::Disconnected || silence_ms < timeout_ms)
    }

    fn can_rest(&self) -> bool {
        let is_confirmed = !self.needs_ping && self.unanswered_pings == 0;
        let has_work = !self.queue.is_empty() || !self.pending.is_empty() || self.overflowed;
        self.may_rest && self.is_up() && is_confirmed && !has_work
    }

    /// Takes effect at the next tick. A probe makes a resting connection send one ping.
    pub(super) fn set_policy(&mut self, may_rest: bool, is_probed: bool) {
        self.may_rest = may_rest;
        if is_probed {
            self.is_probed = true;
            self.needs_ping = true;
            self.last_request = None;
        }
    }

    /// When the current silence began. A rest does not count as silence.
    pub(super) fn silent_since_ms(&self) -> u64 {
        self.last_received_ms
    }

    /// Takes effect at the next tick.
    pub(super) fn set_timeout_factor(&mut self, factor: u32) {
        self.timeout_factor = factor;
    }

    /// A resting connection needs no tick until something is queued or the policy changes.
    pub(super) fn is_idle_allowed(&self) -> bool {
        self.is_idle_allowed
    }

    /// Returns `true` once for each ping that is overdue, on a connection that may rest.
    pub(super) fn take_overdue(&mut self, now_ms: u64) -> bool {
        self.overdue_at_ms.take_if(|at_ms| *at_ms <= now_ms).is_some()
    }

    /// If no request is pending, returns the milliseconds that the next tick can wait, unless `leave_idle` returns `true` earlier.
    pub(crate) fn enter_idle(&mut self) -> Option<u64> {
        self.idle = self.pending.is_empty() && !self.overflowed && !(self.may_rest && self.pinged);
        self.idle.then_some((self.limits.silence_ms / 6).min(IDLE_TICK_MS_MAX))
    }
    /// Call this after queuing a request that may expire before the next idle tick.
    /// Returns `true` if the tick loop is idle and must be woken.
    pub(crate) fn leave_idle(&mut self) -> bool {
        std::mem::take(&mut self.idle)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeId;
    use crate::link::{Lane, VersionRange};

    /// Returns the frames that are sent after a tick, or `None` if the connection has timed out.
    fn tick(core: &mut Outbound<()>, now_ms: u64) -> Option<Vec<Frame>> {
        let is_alive = core.tick(now_ms, &mut Vec::new());
        let mut frames = Vec::new();
        core.take_frames(usize::MAX, &mut frames);
        is_alive.then_some(frames)
    }

    fn resting() -> Outbound<()> {
        let mut core = Outbound::new(Limits::default());
        core.on_connected(Hello { versions: VersionRange::SUPPORTED, node: NodeId(1), lane: Lane::Chat, session: 1 }, 0);
        tick(&mut core, 0);
        core.handle_frame(Frame::Welcome(Welcome { version: 1, node: NodeId(2), window_bytes: 100 }), 0).unwrap();
        core.set_policy(true, false);
        assert_eq!(tick(&mut core, 60_000), Some(Vec::new()));
        core
    }

    #[test]
    fn connection_rests_again_only_when_a_pong_has_confirmed_every_message() {
        let mut core = resting();
        core.send(Bytes::from_static(b"body")).unwrap();
        assert!(matches!(tick(&mut core, 70_000).unwrap()[..], [Frame::Message { .. }]));
        assert_eq!(tick(&mut core, 70_999), Some(Vec::new()));
        core.send(Bytes::from_static(b"body")).unwrap();
        assert!(matches!(tick(&mut core, 71_000).unwrap()[..], [Frame::Ping {}, Frame::Message { .. }]));
        core.handle_frame(Frame::Pong {}, 71_001).unwrap();
        assert_eq!(tick(&mut core, 72_001), Some(vec![Frame::Ping {}]), "the first ping preceded the second message");
        core.handle_frame(Frame::Pong {}, 72_002).unwrap();
        assert_eq!(tick(&mut core, 99_000), Some(Vec::new()));
        assert!(core.is_idle_allowed() && !core.take_overdue(99_000));
    }

    #[test]
    fn response_replaces_the_ping_for_all_earlier_messages() {
        for has_later_message in [false, true] {
            let mut core = resting();
            core.send(Bytes::from_static(b"earlier")).unwrap();
            core.request(Bytes::from_static(b"request"), 2_000, (), 70_000).unwrap();
            if has_later_message {
                core.send(Bytes::from_static(b"later")).unwrap();
            }
            assert!(!tick(&mut core, 70_000).unwrap().contains(&Frame::Ping {}));
            core.handle_frame(Frame::Response { id: 1, table: 0, response: ResponseBody::Done(Bytes::new()) }, 70_001).unwrap();
            assert_eq!(tick(&mut core, 71_001).unwrap().len(), usize::from(has_later_message));
            assert_eq!(core.is_idle_allowed(), !has_later_message);
        }
    }

    #[test]
    fn unconfirmed_message_closes_a_dead_connection_after_three_seconds() {
        let mut core = resting();
        core.send(Bytes::from_static(b"body")).unwrap();
        tick(&mut core, 70_000);
        assert_eq!(tick(&mut core, 71_000), Some(vec![Frame::Ping {}]));
        assert!(core.take_overdue(71_250) && tick(&mut core, 72_999).is_some() && tick(&mut core, 73_000).is_none());
    }

    #[test]
    fn probe_or_end_of_the_rest_closes_a_dead_connection_after_two_seconds() {
        for (may_rest, is_probed) in [(true, true), (false, false)] {
            let mut core = resting();
            core.set_policy(may_rest, is_probed);
            assert_eq!(tick(&mut core, 70_000), Some(vec![Frame::Ping {}]));
            assert_eq!([70_249, 70_250, 70_300].map(|now_ms| core.take_overdue(now_ms)), [false, may_rest, false]);
            assert!(tick(&mut core, 71_999).is_some() && tick(&mut core, 72_000).is_none());
        }
    }
}
