//! The cluster's clients and subscribers: their requests, retries and messages in transit, and the events that they receive.

use actors::PageQuery;
use cluster::NodeId;

use super::simulation::ClusterSimulation;
use crate::sim::bugs::Bug;
use crate::sim::client::{CLIENTS, rooms, user};
use crate::sim::invariants::{self, Violation};
use crate::sim::messages::{Request, Requester, Response};
use crate::sim::tasks::TaskResult;

pub const SUBSCRIBERS: usize = 6;
/// Above this many client messages in transit, the oldest is lost.
const IN_TRANSIT_MAX: usize = 64;

/// The minimum interval between resends, without which nodes would do nothing but handle retries.
const RESEND_MS: u64 = 1_000;

pub enum ClientMessage {
    Request { node: NodeId, request: Request },
    Response(Response),
}

impl ClusterSimulation {
    /// Passes a node's worker commands to the subscribers that are connected to it.
    pub fn deliver_worker_commands(&mut self, id: NodeId, commands: &[actors::worker_queue::WorkerCommand]) {
        use actors::worker_queue::WorkerCommand;
        for command in commands {
            let mut is_joined = false;
            for subscriber in self.subscribers.iter_mut().filter(|s| s.attachment.as_ref().is_some_and(|a| NodeId(a.node as u64) == id)) {
                subscriber.handle_command(command);
                match command {
                    WorkerCommand::Join { connection, .. } => is_joined |= *connection == subscriber.connection(),
                    // The subscriber reconnects and catches up by itself.
                    WorkerCommand::CloseSubscribers { .. } if self.bug == Some(Bug::GapBroadcast) => {}
                    WorkerCommand::CloseSubscribers { room, .. }
                        if *room == subscriber.room && subscriber.attachment.as_ref().is_some_and(|attachment| attachment.joined) =>
                    {
                        subscriber.attachment = None;
                        if let Some(node) = &self.processes[&id].node {
                            node.subscribers.unsubscribe(*room, 0, 1);
                        }
                    }
                    _ => {}
                }
            }
            // A subscriber that disconnected before its join arrived is unsubscribed at once.
            if let WorkerCommand::Join { room, .. } = command
                && !is_joined
                && let Some(node) = &self.processes[&id].node
            {
                node.subscribers.unsubscribe(*room, 0, 1);
            }
        }
    }

    pub fn push(&mut self, message: ClientMessage) {
        self.in_transit.push(message);
        if self.in_transit.len() > IN_TRANSIT_MAX {
            self.in_transit.remove(0);
        }
    }

    pub fn deliver(&mut self) {
        if self.in_transit.is_empty() {
            return;
        }
        let index = self.rng.below(self.in_transit.len());
        if let ClientMessage::Request { node, .. } = &self.in_transit[index]
            && self.processes.get(node).is_some_and(|process| process.is_started && process.is_paused)
        {
            return;
        }
        let message = self.in_transit.swap_remove(index);
        if !self.healing && self.rng.chance(self.faults_per_mille) {
            return;
        }
        match message {
            ClientMessage::Request { node, request } => {
                self.with_node(node, |node, now_ms, out| node.route_request(request, now_ms, out));
            }
            ClientMessage::Response(Response { requester: Requester::Client(client), cmid, outcome, .. }) => {
                let header = self.clients[client].outbox.iter().find(|request| request.header.cmid == cmid).map(|request| request.header);
                let mut net = self.net.lock();
                let check = header.map_or(Ok(()), |header| invariants::order::check(&net.oracle, &header));
                net.oracle.record(check);
                drop(net);
                self.clients[client].handle_outcome(cmid, &outcome);
            }
            ClientMessage::Response(_) => {}
        }
    }

    pub fn generate_request(&mut self) {
        let heads = self.net.lock().oracle.acked_heads.clone();
        let client = self.rng.below(CLIENTS);
        let queued = self.clients[client].outbox.len();
        self.clients[client].generate_request(&heads, self.long_texts, &mut self.rng);
        let added = &self.clients[client].outbox[queued..];
        self.net.lock().oracle.requested.extend(added.iter().map(|request| request.header.cmid));
    }

    /// Sends or resends a request to the client's node.
    pub fn send(&mut self) {
        let client = self.rng.below(CLIENTS);
        let is_lost = self.processes.get(&self.client_nodes[client]).is_none_or(|process| process.node.is_none());
        if is_lost || self.rng.chance(20) {
            let Some(node) = self.pick_running() else { return };
            self.client_nodes[client] = node;
        }
        let (now_ms, sent) = (self.now_ms, &mut self.sent_ms);
        if let Some(request) = self.rng.pick_from(&self.clients[client].outbox)
            && sent.get(&request.header.cmid).is_none_or(|sent_ms| sent_ms + RESEND_MS <= now_ms)
        {
            sent.insert(request.header.cmid, now_ms);
            self.push(ClientMessage::Request { node: self.client_nodes[client], request });
        }
    }

    /// A subscriber receives its frames, resumes at some node or disconnects.
    pub fn step_subscriber(&mut self) -> Result<(), Violation> {
        let index = self.rng.below(SUBSCRIBERS);
        let Some((at, was_joined)) = self.subscribers[index].attachment.as_ref().map(|a| (a.node, a.joined)) else {
            let Some(id) = self.pick_running() else { return Ok(()) };
            let node = self.processes[&id].node.as_ref().expect("the node is running");
            let (subscribers, reader) = (node.subscribers.clone(), node.reader.clone());
            let task = self.subscribers[index].resume(id.0 as usize, 0, subscribers, reader);
            self.start_task(id, task);
            return Ok(());
        };
        let id = NodeId(at as u64);
        if !self.is_running(at) {
            return Ok(());
        }
        // Subscribers rarely disconnect, because they must get through room faults without a gap.
        if !self.healing && self.rng.chance(8) {
            let room = self.subscribers[index].room;
            self.subscribers[index].attachment = None;
            if was_joined {
                self.with_node(id, |node, _, _| node.subscribers.unsubscribe(room, 0, 1));
            }
            return Ok(());
        }
        let subscriber = &mut self.subscribers[index];
        let attachment = subscriber.attachment.as_mut().expect("the subscriber is attached");
        while attachment.is_synced
            && let Some(event) = attachment.frames.pop_front()
        {
            if event.seq > subscriber.last {
                invariants::subscribers::check(&self.net.lock().oracle, subscriber.last, &event)?;
                subscriber.last = event.seq;
            }
        }
        Ok(())
    }

    /// Reads a page of a random room through a random node.
    pub fn read_page(&mut self) {
        let Some(id) = self.pick_running() else { return };
        let room = rooms()[self.rng.below(rooms().len())];
        let head = self.net.lock().oracle.head(room);
        let before = 2 + self.rng.next() % (head + 1);
        let query = PageQuery { room, before: Some(before), limit: Some(20), ..PageQuery::default() };
        let (reader, user) = (self.processes[&id].node.as_ref().expect("it is running").reader.clone(), user(self.rng.below(CLIENTS)));
        self.start_task(id, Box::pin(async move { TaskResult::Page(reader.page(user, query).await.map_err(|refused| refused.code)) }));
    }
}
