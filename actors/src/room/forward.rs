//! Forwards local users' requests to remote room owners. A request is held, with its permits, until it gets a response or times out with
//! `unavailable`. Resends are unchanged and in order, go to the current owner, and are deduplicated by `cmid`.
//!
//! The forwarding node is the request's *entry node*. In `remote/messages.rs`, the owner receives requests in `handle_requests`, and the
//! entry node receives their outcomes in `handle_outcomes`. The task in `remote/maintenance.rs` performs resends and timeouts.

use cluster::NodeId;
use parking_lot::MutexGuard;
use schema::peer::PeerMessage;
use schema::peer::trace::Step;
use schema::{ErrorCode, RoomId, SlotId};
use store::locks::Sharded;
use tokio::sync::Notify;
use tokio::time::Instant;
use uuid::Uuid;

use crate::limits::RETRY_MS;
use crate::room::Request;
use crate::room::Rooms;
use crate::room::reply::Responder;
use crate::routing::{Due, FORWARD_TIMEOUT_MS, Pending};
use crate::telemetry::metrics::metrics;

/// The bits of a token above these hold the index of its shard.
const TOKEN_COUNTER_BITS: u32 = 55;

/// The forwarded requests in flight. The admission permits limit their number.
pub struct Forwards {
    /// The origin of the deadlines, on a monotonic clock.
    started: Instant,
    /// By room, whose requests therefore stay in order.
    pending: Sharded<Pending<Responder>>,
    /// Notified when requests must be resent immediately.
    pub(crate) resend_now: Notify,
    /// Notified when requests must be resent after a short delay.
    pub(crate) resend_soon: Notify,
}

impl Default for Forwards {
    fn default() -> Self {
        // Random, because a counter or a clock could collide with the previous process's tokens.
        let counter = Uuid::new_v4().as_u128() as u64 % (1 << (TOKEN_COUNTER_BITS - 1));
        Self {
            started: Instant::now(),
            pending: Sharded::new(|shard| Pending::new(((shard as u64) << TOKEN_COUNTER_BITS) + counter)),
            resend_now: Notify::new(),
            resend_soon: Notify::new(),
        }
    }
}

impl Forwards {
    /// Milliseconds since the node started.
    pub(crate) fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    pub fn forward(&self, ctx: &Rooms, room: RoomId, requests: Vec<Request>) {
        let slot = ctx.reader.slot(room);
        let deadline_ms = self.now_ms() + FORWARD_TIMEOUT_MS;
        let mut pending = self.pending.lock(room.as_bytes());
        for Request { user, header, command, responder } in requests {
            ctx.env.peers.record_forward(slot, user, &command);
            pending.add(slot, (user, header, command), responder, deadline_ms);
        }
        self.send_due(&mut pending, ctx);
        if pending.has_unsent() {
            self.resend_soon.notify_one();
        }
    }

    /// Takes the responder of a request whose outcome arrived. `None`: the request already has a response.
    pub fn complete(&self, token: u64) -> Option<Responder> {
        self.shard(token).complete(token)
    }
    /// Node `from` does not own the room or could not resolve the request. The request is resent to the owner in the latest table.
    pub fn handle_moved(&self, token: u64, from: NodeId) {
        self.shard(token).handle_moved(token, from);
        self.resend_soon.notify_one();
    }
    /// Schedules a resend of the requests that match by destination and slot.
    pub fn mark_for_resend(&self, filter: impl Fn(NodeId, SlotId) -> bool) {
        self.pending.each().for_each(|mut pending| pending.mark_for_resend(&filter));
        self.resend_now.notify_one();
    }

    /// Rejects the expired requests and sends the unsent ones. Returns whether any request is still unsent.
    pub(crate) fn resend(&self, ctx: &Rooms) -> bool {
        self.expire();
        let mut has_unsent = false;
        for mut pending in self.pending.each().filter(|pending| pending.has_unsent()) {
            self.send_due(&mut pending, ctx);
            has_unsent |= pending.has_unsent();
        }
        has_unsent
    }

    pub(crate) fn expire(&self) {
        let now_ms = self.now_ms();
        let expired: Vec<Responder> = self.pending.each().flat_map(|mut pending| pending.expired(now_ms)).collect();
        metrics().forwards_lost.increment(expired.len() as u64);
        expired.into_iter().for_each(|responder| responder.refuse(ErrorCode::Unavailable, Some(RETRY_MS)));
    }

    fn shard(&self, token: u64) -> MutexGuard<'_, Pending<Responder>> {
        self.pending.lock_at((token >> TOKEN_COUNTER_BITS) as usize)
    }

    /// Sends the unsent requests in order, batched by room. After a failed send, the room's later requests stay unsent too.
    fn send_due(&self, pending: &mut Pending<Responder>, ctx: &Rooms) {
        let table = ctx.env.ring.table();
        for due in pending.due(ctx.env.ring.node(), |slot| table.slots[usize::from(slot.0)].owner) {
            match due {
                Due::HandleLocally { room, requests } => {
                    let local = requests.into_iter().map(|(request, responder)| Request {
                        user: request.user,
                        header: request.header,
                        command: request.command,
                        responder,
                    });
                    ctx.submit_local(room, local.collect());
                }
                Due::Send { to, room, frames } => {
                    let mut frames = frames.into_iter();
                    for requests in frames.by_ref() {
                        metrics().forwarded.increment(requests.len() as u64);
                        let tracer = &ctx.subscribers.tracer;
                        let traced = tracer.flags_for(requests.iter().map(|request| request.header.cmid));
                        let message = PeerMessage::Requests { room, requests, traced };
                        let is_sent = ctx.env.peers.send(to, &message);
                        let PeerMessage::Requests { requests, .. } = message else { unreachable!("built above") };
                        if !is_sent {
                            pending.mark_unsent(&requests);
                            break;
                        }
                        requests.iter().for_each(|request| tracer.record_step(request.header.cmid, Step::Forwarded { to: to.0 }));
                    }
                    frames.for_each(|requests| pending.mark_unsent(&requests));
                }
            }
        }
    }
}
