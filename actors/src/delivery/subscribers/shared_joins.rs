//! Merges the `Join` requests of simultaneous initial syncs, so that a reconnect storm costs few RPCs whatever the number of clients.
//!
//! Invariant: a sync shares only an RPC that is sent after it asked. A response to an earlier one could lack an event, such as the user's
//! removal, that was acknowledged before the client connected.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use schema::peer::{JoinedRoom, PeerRequest, PeerResponse, RoomJoin};
use store::locks::NodeMutex;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout};

use crate::routing::Peers;

/// An RPC takes no further request once it has this many rooms.
const ROOMS_FULL: usize = 512;
/// The least time between two RPCs of a lane, so that syncs share them on a fast network too.
const SPACING: Duration = Duration::from_millis(10);
/// A slower RPC does not delay the next, because it may be waiting for one unavailable slot.
const IN_FLIGHT_MAX: Duration = Duration::from_millis(100);

/// The owner's answers for the first of the requested rooms: all of them, unless its frame was full.
pub(super) type Answers = Vec<Option<JoinedRoom>>;

/// Requests that subscribe have a lane of their own, because the owner may have to read their rooms from the store.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Lane {
    owner: NodeId,
    subscribes: bool,
}

struct Request {
    rooms: Vec<RoomJoin>,
    reply: oneshot::Sender<Answers>,
}

pub(super) struct SharedJoins {
    peers: Arc<Peers>,
    /// A lane is present while its task runs.
    waiting: NodeMutex<HashMap<Lane, VecDeque<Request>>>,
}

impl SharedJoins {
    pub fn new(peers: Arc<Peers>) -> Self {
        Self { peers, waiting: NodeMutex::default() }
    }

    /// Like [`request_alone`]. The answers are empty if those for other syncs filled the frame.
    pub async fn request(self: &Arc<Self>, owner: NodeId, rooms: Vec<RoomJoin>) -> Option<Answers> {
        let lane = Lane { owner, subscribes: rooms.iter().any(|room| room.subscribe) };
        let (reply, answers) = oneshot::channel();
        if self.add(lane, Request { rooms, reply }) {
            tokio::spawn(self.clone().run(lane));
        }
        // The RPC itself notices only a replacement after its start.
        self.peers.unless_replaced(owner, async { answers.await.ok() }).await
    }

    /// Returns true if the lane has no task yet.
    fn add(&self, lane: Lane, request: Request) -> bool {
        let mut waiting = self.waiting.lock();
        let is_first = !waiting.contains_key(&lane);
        waiting.entry(lane).or_default().push_back(request);
        is_first
    }

    /// Returns the requests of the next RPC, and whether it is full. Ends the lane if none is waiting.
    fn next_batch(&self, lane: Lane) -> Option<(Vec<Request>, bool)> {
        let mut waiting = self.waiting.lock();
        let queue = waiting.get_mut(&lane)?;
        let mut batch = Vec::new();
        let mut rooms = 0;
        while rooms < ROOMS_FULL
            && let Some(request) = queue.pop_front()
        {
            rooms += request.rooms.len();
            batch.push(request);
        }
        if batch.is_empty() {
            waiting.remove(&lane);
            return None;
        }
        Some((batch, rooms >= ROOMS_FULL))
    }

    async fn run(self: Arc<Self>, lane: Lane) {
        while let Some((batch, is_full)) = self.next_batch(lane) {
            let started = Instant::now();
            let mut call = Box::pin(send(self.peers.clone(), lane.owner, batch));
            if is_full || timeout(IN_FLIGHT_MAX, &mut call).await.is_err() {
                tokio::spawn(call);
            } else {
                sleep_until(started + SPACING).await;
            }
        }
    }
}

/// Returns `None` if the owner does not respond.
pub(super) async fn request_alone(peers: &Peers, owner: NodeId, rooms: Vec<RoomJoin>) -> Option<Answers> {
    match peers.rpc(owner, &PeerRequest::Join { rooms }).await? {
        PeerResponse::Join { rooms } => Some(rooms),
        _ => Some(Vec::new()),
    }
}

async fn send(peers: Arc<Peers>, owner: NodeId, batch: Vec<Request>) {
    let rooms = batch.iter().flat_map(|request| request.rooms.iter().cloned()).collect();
    let Some(answers) = request_alone(&peers, owner, rooms).await else { return };
    let mut answers = answers.into_iter();
    for Request { rooms, reply } in batch {
        // The sync may have ended.
        let _ = reply.send(answers.by_ref().take(rooms.len()).collect());
    }
}
