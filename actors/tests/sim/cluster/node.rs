//! One process of the simulated cluster: the production ring, reader, subscribers, pending requests and slots. It stands in for the I/O
//! code in `remote/` and `room/forward.rs`, and must act in the same order.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use actors::history::{Confirmation, Reader};
use actors::remote::{TableDiff, serve_excerpt, serve_handover};
use actors::room::Outcome;
use actors::routing::{Due, FORWARD_TIMEOUT_MS, PeerTransport, Peers, Pending};
use actors::subscribers::{SubscribeRequest, Subscribers};
use actors::worker_queue::{WorkerCommand, WorkerQueue};
use cluster::{NodeId, Ring, Table};
use schema::peer::{self, Forwarded, PeerMessage, PeerRequest};
use schema::wire::{from_msgpack, to_msgpack};
use schema::{Cmid, ErrorCode, RoomId, SlotId, rest};

use super::link::{self, Frame, SimTransport};
use crate::sim::bugs::Bug;
use crate::sim::client::rooms;
use crate::sim::messages::{Request, Requester, Response, SlotMail, StepOutput};
use crate::sim::projector::ProjectorDriver;
use crate::sim::slot::{Env, Slot};
use crate::sim::store_net::{SharedNet, StoreClient};
use crate::sim::tasks::{Task, TaskResult};
use crate::support::TestReader;

/// The same as in production.
const SERVING_TIMEOUT: Duration = Duration::from_secs(2);
const HANDOVER_FLUSH_TIMEOUT: Duration = Duration::from_secs(2);
/// An owner gives up on one in this many subscription requests without a response.
const DROPPED_REQUEST_INTERVAL: u64 = 16;

pub struct Node {
    pub id: NodeId,
    pub ring: Arc<Ring>,
    pub reader: Reader,
    pub storage: TestReader,
    pub subscribers: Arc<Subscribers>,
    worker_queue: WorkerQueue,
    transport: SimTransport,
    pub pending: Pending<Request>,
    pub slots: Vec<Slot>,
    projector: ProjectorDriver,
    /// Slots that are being prepared for a handover.
    pub moving: BTreeSet<SlotId>,
    /// Slots that changed owner and whose rooms are not resubscribed yet.
    to_resubscribe: BTreeSet<SlotId>,
    subscribe_requests: u64,
    env: Env,
}

impl Node {
    /// Starts a process that takes over its slots in `table`.
    pub fn start(net: &SharedNet, links: &link::SharedLinks, id: NodeId, table: Table, bug: Option<Bug>, out: &mut StepOutput) -> Self {
        let store = StoreClient(net.clone());
        let slots = table.slots.len() as u16;
        let (ring, peers) = (Arc::new(Ring::new(id, table)), Arc::<Peers>::default());
        peers.set_transport(Arc::new(SimTransport { links: links.clone(), ring: ring.clone() }));
        let storage = TestReader::new(Arc::new(store.clone()), ring.clone(), peers.clone());
        let reader = storage.reader.clone();
        let worker_queue = WorkerQueue::new(0, 64 << 20, || {});
        let subscribers = Arc::new(Subscribers::new(vec![worker_queue.clone()], peers));
        let env = Env { bug, store: store.clone(), reader: reader.clone(), tails: storage.tails.clone(), ring: Some(ring.clone()) };
        let projector = ProjectorDriver::new(&storage, Arc::new(store));
        // Above the tokens of this node's earlier processes.
        let last_token = ring.version() << 32;
        let make = |slot| Slot::with_subscribers(SlotId(slot), env.clone(), worker_queue.clone(), subscribers.clone());
        let mut slots: Vec<Slot> = (0..slots).map(make).collect();
        slots.iter_mut().for_each(|slot| slot.restart(out));
        Self {
            id,
            ring: ring.clone(),
            reader,
            storage,
            subscribers,
            worker_queue,
            transport: SimTransport { links: links.clone(), ring },
            pending: Pending::new(last_token),
            slots,
            projector,
            moving: BTreeSet::new(),
            to_resubscribe: BTreeSet::new(),
            subscribe_requests: 0,
            env,
        }
    }

    pub fn slot(&mut self, slot: SlotId) -> &mut Slot {
        &mut self.slots[usize::from(slot.0)]
    }
    pub fn take_worker_commands(&self) -> Vec<WorkerCommand> {
        let mut commands = Vec::new();
        self.worker_queue.take(&mut commands);
        commands
    }
    pub fn send(&self, to: NodeId, message: &PeerMessage) -> bool {
        self.transport.send_message(to, to_msgpack(message))
    }

    /// Sends a local client's request to the room, wherever it is owned.
    pub fn route_request(&mut self, request: Request, now_ms: u64, out: &mut StepOutput) {
        let room = request.header.room;
        match self.reader.owner(room) {
            None => self.slot(self.reader.slot(room)).handle_request(request, out),
            Some(_) => {
                let (slot, fields) = (self.reader.slot(room), (request.user, request.header, request.command.clone()));
                self.pending.add(slot, fields, request, now_ms + FORWARD_TIMEOUT_MS);
                self.send_due(now_ms, out);
            }
        }
    }

    /// Sends the requests that have not reached their room's current owner.
    pub fn send_due(&mut self, now_ms: u64, out: &mut StepOutput) {
        let table = self.ring.table();
        for due in self.pending.due(self.id, |slot| table.slots[usize::from(slot.0)].owner) {
            match due {
                Due::HandleLocally { requests, .. } => {
                    requests.into_iter().for_each(|(_, request)| self.route_request(request, now_ms, out))
                }
                Due::Send { to, room, frames } => {
                    let mut frames = frames.into_iter();
                    for requests in frames.by_ref() {
                        let sent = requests.iter().cloned().map(|request| self.inject_cmid_bug(request)).collect();
                        if !self.send(to, &PeerMessage::Requests { room, requests: sent, traced: Vec::new() }) {
                            self.pending.mark_unsent(&requests);
                            break;
                        }
                    }
                    frames.for_each(|requests| self.pending.mark_unsent(&requests));
                }
            }
        }
    }

    /// For `Bug::NewCmid`: changes the cmid with each link session.
    fn inject_cmid_bug(&self, mut request: Forwarded) -> Forwarded {
        if self.env.has(Bug::NewCmid) {
            let mut bytes = *request.header.cmid.as_bytes();
            bytes[1] = self.transport.links.lock().pairs.values().map(|link| link.session).max().unwrap_or(0) as u8;
            request.header.cmid = Cmid::from_bytes(bytes);
        }
        request
    }

    pub fn expire_forwards(&mut self, now_ms: u64, out: &mut StepOutput) {
        let expired = self.pending.expired(now_ms);
        out.responses.extend(expired.iter().map(|request| Response::refusal(request, ErrorCode::Unavailable)));
    }

    /// Sends a local room's response to the entry node.
    pub fn respond_to_peer(&self, node: NodeId, token: u64, response: Response) {
        let Response { room, cmid, outcome, .. } = response;
        let outcome = match outcome {
            Outcome::Committed { seq, ordinal, at } => peer::Outcome::Committed(rest::Committed { room, cmid, seq, ordinal, at }),
            // The entry node still holds the request and resends it.
            Outcome::Refused(refused) if refused.code == ErrorCode::Unavailable => peer::Outcome::Moved,
            Outcome::Refused(refused) => peer::Outcome::Refused(refused.into_event(0)),
        };
        self.send(node, &PeerMessage::Outcomes { outcomes: vec![(token, outcome)] });
    }

    pub fn handle_frame(&mut self, from: NodeId, session: u64, frame: Frame, now_ms: u64, out: &mut StepOutput) {
        let Frame { table, body, rpc_id } = frame;
        let Some(id) = rpc_id else {
            let messages = match from_msgpack(&body).expect("a valid peer message") {
                PeerMessage::Batch { messages } => messages,
                message => vec![message],
            };
            return messages.into_iter().for_each(|message| self.handle_message((from, table), message, now_ms, out));
        };
        let tails = self.storage.tails.clone();
        let (reader, overstates_watermark) = (self.reader.clone(), self.env.has(Bug::HandoverWatermarkTooHigh));
        out.tasks.push(Box::pin(async move {
            let response = match from_msgpack(&body) {
                // The simulation has no sessions, so none can have missed a change.
                Ok(PeerRequest::ConfirmChanges { .. }) => peer::PeerResponse::ConfirmChanges {},
                Ok(PeerRequest::Tail { room, after, .. } | PeerRequest::TailExcerpt { room, after, .. }) => {
                    serve_excerpt(&reader, (room, after), actors::history::ALL_MESSAGES, table, Confirmation::Recent).await
                }
                Ok(PeerRequest::HandOver { slot }) => match serve_handover(&tails, slot) {
                    peer::PeerResponse::HandOver { block, heads, .. } if overstates_watermark => {
                        peer::PeerResponse::HandOver { block, heads, watermark: Some(block) }
                    }
                    response => response,
                },
                other => unreachable!("the simulation never requests {other:?}"),
            };
            TaskResult::RpcHandled { to: from, session, id, response: to_msgpack(&response) }
        }));
    }

    fn handle_message(&mut self, (from, table): (NodeId, u64), message: PeerMessage, now_ms: u64, out: &mut StepOutput) {
        let subscribers = &self.subscribers;
        match message {
            PeerMessage::Begin { .. } if self.env.has(Bug::BeginIgnored) => {}
            PeerMessage::Begin { .. } => self.resync_peer(from),
            PeerMessage::Requests { room, requests, .. } => self.handle_requests(from, room, requests, out),
            PeerMessage::Outcomes { outcomes } => {
                outcomes.into_iter().for_each(|(token, outcome)| self.handle_outcome(from, token, outcome, out))
            }
            PeerMessage::Subscribe { room, known, request_id, view } => {
                self.subscribe_requests += 1;
                if !self.subscribe_requests.is_multiple_of(DROPPED_REQUEST_INTERVAL) {
                    out.tasks.push(self.handle_subscribe(
                        (from, table),
                        room,
                        SubscribeRequest { known, request_id, view: view.map(Into::into) },
                    ));
                }
            }
            PeerMessage::Unsubscribe { room } => subscribers.remove_remote_subscriber(room, from),
            PeerMessage::Subscribed { room, view, request_id } if self.env.has(Bug::NoGapFill) => {
                let head = subscribers.view(room).map_or(view.head, |view| view.head);
                subscribers.handle_subscribed(&self.reader, room, from, peer::RoomView { head, ..view }.into(), request_id);
            }
            PeerMessage::Subscribed { room, view, request_id } => {
                subscribers.handle_subscribed(&self.reader, room, from, view.into(), request_id)
            }
            PeerMessage::NoRoom { room } => subscribers.handle_no_room(room, from),
            PeerMessage::Events { room, events, .. } if self.env.has(Bug::NoGapFill) || self.env.has(Bug::GapBroadcast) => {
                subscribers.broadcast(room, &events.into_iter().map(Arc::new).collect::<Vec<_>>());
            }
            PeerMessage::Events { room, events, .. } => {
                subscribers.handle_remote_events(room, from, events.into_iter().map(Arc::new).collect())
            }
            PeerMessage::RoomHandover { room, state } => self.reader.store_handover(room, state),
            other => unreachable!("the simulation never sends {other:?}"),
        }
        self.send_due(now_ms, out);
    }

    fn handle_requests(&mut self, from: NodeId, room: RoomId, requests: Vec<Forwarded>, out: &mut StepOutput) {
        let slot = self.reader.slot(room);
        if !self.ring.is_local(slot) {
            let outcomes = requests.into_iter().map(|request| (request.token, peer::Outcome::Moved)).collect();
            self.send(from, &PeerMessage::Outcomes { outcomes });
            return;
        }
        for Forwarded { token, user, header, command } in requests {
            self.slot(slot).handle_request(Request { requester: Requester::Node(from, token), user, header, command }, out);
        }
    }

    fn handle_outcome(&mut self, from: NodeId, token: u64, outcome: peer::Outcome, out: &mut StepOutput) {
        if outcome == peer::Outcome::Moved {
            return self.pending.handle_moved(token, from);
        }
        let Some(request) = self.pending.complete(token) else { return };
        let outcome = match outcome {
            peer::Outcome::Committed(rest::Committed { seq, ordinal, at, .. }) => Outcome::Committed { seq, ordinal, at },
            peer::Outcome::Refused(refusal) => Outcome::Refused(refusal.code.into()),
            peer::Outcome::Moved => unreachable!("handled above"),
        };
        out.responses.push(Response { outcome, ..Response::refusal(&request, ErrorCode::Unavailable) });
    }

    fn handle_subscribe(&self, (from, table): (NodeId, u64), room: RoomId, request: SubscribeRequest) -> Task {
        let (reader, subscribers) = (self.reader.clone(), self.subscribers.clone());
        let known = request.known.filter(|_| !self.env.has(Bug::NoGapFill));
        let request = SubscribeRequest { known, ..request };
        Box::pin(async move {
            if reader.wait_until_served(reader.slot(room), table, SERVING_TIMEOUT).await {
                let _ = subscribers.add_remote_subscriber(&reader, room, from, request).await;
            }
            TaskResult::Nothing
        })
    }

    /// The outbound link to `node` is up. The node may have missed earlier messages.
    pub fn on_link_up(&mut self, node: NodeId, now_ms: u64, out: &mut StepOutput) {
        self.send(node, &PeerMessage::Begin { missed: true });
        self.resync_peer(node);
        self.send_due(now_ms, out);
    }
    pub fn on_link_down(&mut self, node: NodeId) {
        self.pending.mark_for_resend(|to, _| to == node);
    }
    pub fn on_link_session_ended(&mut self, node: NodeId) {
        self.subscribers.remove_node(node);
    }
    fn resync_peer(&mut self, node: NodeId) {
        self.pending.mark_for_resend(|to, _| to == node);
        let (ring, reader) = (&self.ring, &self.reader);
        self.subscribers.resubscribe(reader, &|room| ring.placement(reader.slot(room)).owner == node);
    }

    /// Applies a new table, in the same order as production.
    pub fn apply_table(&mut self, table: Table, now_ms: u64, out: &mut StepOutput) {
        let previous = self.ring.table();
        if !self.ring.update(table) {
            return;
        }
        let table = self.ring.table();
        let TableDiff { changed, placed, lost, .. } = TableDiff::between(&previous, &table, self.id);
        self.pending.mark_for_resend(|_, slot| changed.contains(&slot));
        let skips_lost_slots = self.env.has(Bug::SubscriberLost);
        let changed: BTreeSet<SlotId> = changed.into_iter().filter(|slot| !(skips_lost_slots && lost.contains(slot))).collect();
        // Deferred, so that the slots may act on the table first.
        self.to_resubscribe.extend(changed);
        for slot in placed {
            self.slot(slot).inbox.push_back(SlotMail::TableChanged { previous_owner: previous.slots[usize::from(slot.0)].owner });
        }
        self.send_due(now_ms, out);
        self.start_handovers(out);
    }

    pub fn resubscribe(&mut self) {
        let slots = std::mem::take(&mut self.to_resubscribe);
        self.subscribers.resubscribe(&self.reader, &|room| slots.contains(&self.reader.slot(room)));
    }

    /// Starts the moves that the table requests, as the server does.
    pub fn start_handovers(&mut self, out: &mut StepOutput) {
        let table = self.ring.table();
        for (slot, placement) in (0..).map(SlotId).zip(&table.slots).filter(|(_, placement)| placement.owner == self.id) {
            if let Some(to) = placement.moving
                && self.moving.insert(slot)
            {
                let projector = self.projector.projector.clone();
                out.tasks.push(Box::pin(async move {
                    let _ = tokio::time::timeout(HANDOVER_FLUSH_TIMEOUT, projector.flush_slot(slot)).await;
                    TaskResult::HandoverReady { slot, to }
                }));
            }
        }
    }
    /// The control plane accepted or rejected the move. A rejection means that the plan changed, so it is checked again.
    pub fn on_handover_ended(&mut self, slot: SlotId, out: &mut StepOutput) {
        self.moving.remove(&slot);
        self.start_handovers(out);
    }

    pub fn retry_subscribes(&self) {
        if !self.env.has(Bug::NoSubscribeRetry) {
            self.subscribers.retry_subscriptions();
        }
    }

    pub fn start_projection(&mut self) -> Option<Task> {
        self.projector.start_round()
    }
    pub fn deliver_projector_progress(&mut self) {
        for (slot, block) in self.projector.take_progress() {
            self.slot(slot).inbox.push_back(SlotMail::Projected(block));
        }
    }

    pub fn on_task_finished(&mut self, result: TaskResult, out: &mut StepOutput) {
        match result {
            TaskResult::Slot { slot, activation, input } => self.slot(slot).inbox.push_back(SlotMail::Step { activation, input }),
            TaskResult::Loaded { slot, room, incarnation, state } => self.slot(slot).on_room_loaded(room, incarnation, *state, out),
            TaskResult::FactFetched { slot, room, incarnation, token, fact } => {
                if let Some(room) = self.slot(slot).rooms.get_mut(&room).filter(|room| room.incarnation == incarnation) {
                    room.enqueue_fact(token, fact);
                }
            }
            TaskResult::CaughtUp { slot, lost } => self.slot(slot).on_caught_up(lost, out),
            TaskResult::RpcHandled { to, session, id, response } => self.transport.links.lock().respond(self.id, to, session, id, response),
            TaskResult::Projected => self.projector.finish_round(),
            TaskResult::HandoverReady { .. } | TaskResult::Page(_) | TaskResult::Joined { .. } | TaskResult::Nothing => {}
        }
    }

    /// Describes the first thing that has not converged.
    pub fn unconverged(&self) -> Option<String> {
        if !self.to_resubscribe.is_empty() {
            return Some(format!("{:?} are not resubscribed yet", self.to_resubscribe));
        }
        if !self.moving.is_empty() {
            return Some(format!("{:?} are being handed over", self.moving));
        }
        if let Some(room) = rooms().into_iter().find(|room| self.is_behind(*room)) {
            return Some(format!("it is behind in {room}"));
        }
        (!self.pending.is_empty()).then(|| format!("{:?}", self.pending))
    }
    /// Whether the node owns the room but still considers its broadcast view stale.
    fn is_behind(&self, room: RoomId) -> bool {
        self.reader.owner(room).is_none() && self.subscribers.view(room).is_some() && !self.reader.is_room_caught_up(room)
    }
}
