//! Requests of people here that a room elsewhere has to decide. Each is kept with its places until it is answered, and said again
//! verbatim, in order, to whoever owns the room by then; its `cmid` makes that once. After a while it is answered `unavailable`.

use cluster::NodeId;
use parking_lot::Mutex;
use schema::peer::Word;
use schema::peer::trace::Step;
use schema::{ErrorCode, RoomId, SlotId};
use tokio::sync::Notify;
use tokio::time::Instant;
use uuid::Uuid;

use crate::limits::RETRY_MS;
use crate::room::Request;
use crate::room::Rooms;
use crate::room::reply::Answering;
use crate::routing::{Due, GIVE_UP_MS, Pending};
use crate::telemetry::metrics::metrics;

/// As many as there are places for requests.
pub struct Forwards {
    /// What the times below are counted from: no clock that can be put back.
    began: Instant,
    pending: Mutex<Pending<Answering>>,
    /// Rings when something has to be said again at once.
    pub(crate) bell: Notify,
    /// The same in a moment, if nothing else happens.
    pub(crate) soon: Notify,
}

impl Default for Forwards {
    fn default() -> Self {
        // By chance: a count, or a clock, would meet the numbers of the process before.
        let after = Uuid::new_v4().as_u128() as u64 >> 3;
        Self { began: Instant::now(), pending: Mutex::new(Pending::new(after)), bell: Notify::new(), soon: Notify::new() }
    }
}

impl Forwards {
    /// Milliseconds since the node began.
    pub(crate) fn now_ms(&self) -> u64 {
        self.began.elapsed().as_millis() as u64
    }

    pub fn take(&self, ctx: &Rooms, room: RoomId, requests: Vec<Request>) {
        let (slot, until_ms) = (ctx.reader.slot(room), self.now_ms() + GIVE_UP_MS);
        let mut pending = self.pending.lock();
        for Request { user, order, act, answering } in requests {
            ctx.peers.record_forward(slot, user, &act);
            pending.take(slot, (user, order, act), answering, until_ms);
        }
        self.say(&mut pending, ctx);
        if pending.is_any_unsaid() {
            self.soon.notify_one();
        }
    }

    /// Its answer came. `None`: it has one already.
    pub fn answered(&self, token: u64) -> Option<Answering> {
        self.pending.lock().answered(token)
    }
    /// Whoever was told of it does not do it: a newer table will say who does.
    pub fn moved(&self, token: u64, by: NodeId) {
        self.pending.lock().moved(token, by);
        self.soon.notify_one();
    }
    /// Those of which this is true, by whom was told and by slot, have to be said again.
    pub fn unsaid(&self, again: impl Fn(NodeId, SlotId) -> bool) {
        self.pending.lock().again(again);
        self.bell.notify_one();
    }

    /// True: there is something left to say.
    pub(crate) fn say_again(&self, ctx: &Rooms) -> bool {
        self.expire();
        let mut pending = self.pending.lock();
        self.say(&mut pending, ctx);
        pending.is_any_unsaid()
    }

    pub(crate) fn expire(&self) {
        let late = self.pending.lock().expired(self.now_ms());
        metrics().forwards_lost.increment(late.len() as u64);
        late.into_iter().for_each(|answering| answering.refuse(ErrorCode::Unavailable, Some(RETRY_MS)));
    }

    /// In order; those of one room go together. What cannot be said stays, and what is behind it in its room too.
    fn say(&self, pending: &mut Pending<Answering>, ctx: &Rooms) {
        let table = ctx.ring.table();
        for due in pending.due(ctx.ring.node(), |slot| table.slots[usize::from(slot.0)].owner) {
            match due {
                Due::Take { room, requests } => {
                    let again = requests.into_iter().map(|(request, answering)| Request {
                        user: request.user,
                        order: request.order,
                        act: request.act,
                        answering,
                    });
                    ctx.requests_here(room, again.collect());
                }
                Due::Say { to, room, frames } => {
                    let mut frames = frames.into_iter();
                    for requests in frames.by_ref() {
                        metrics().forwarded.increment(requests.len() as u64);
                        let tracer = &ctx.subscribers.tracer;
                        let followed = tracer.tell(requests.iter().map(|request| request.order.cmid));
                        let word = Word::Requests { room, requests, followed };
                        let is_said = ctx.peers.say(to, &word);
                        let Word::Requests { requests, .. } = word else { unreachable!("as it was made") };
                        if !is_said {
                            pending.unheard(&requests);
                            break;
                        }
                        requests.iter().for_each(|request| tracer.note(request.order.cmid, Step::Passed { to: to.0 }));
                    }
                    frames.for_each(|requests| pending.unheard(&requests));
                }
            }
        }
    }
}
