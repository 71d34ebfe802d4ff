//! A simulated slot in a cluster: mirrors how the slot actor gains, loses and starts to serve a slot.

use std::sync::Arc;

use cluster::NodeId;
use schema::peer::PeerMessage;
use schema::{ErrorCode, Event, RoomId};

use crate::sim::bugs::Bug;
use crate::sim::messages::{Request, SlotMail, StepOutput};
use crate::sim::slot::Slot;
use crate::sim::tasks::TaskResult;

impl Slot {
    pub fn enqueue_request(&mut self, request: Request) {
        let id = request.header.room;
        match self.rooms.get_mut(&id) {
            Some(room) => room.enqueue_request(request),
            None => {
                self.awaiting_activation.entry(id).or_default().push(request);
                self.inbox.push_back(SlotMail::Activate(id));
            }
        }
    }

    pub fn on_table_changed(&mut self, previous_owner: NodeId, out: &mut StepOutput) {
        let ring = self.env.ring.clone().expect("only a cluster has table changes");
        let placement = ring.placement(self.id);
        let grant = if placement.owner == ring.node() { placement.grant } else { 0 };
        if grant == self.grant {
            return;
        }
        self.env.tails.slot(self.id).close();
        self.hand_over_rooms(out);
        self.previous_owner = Some(previous_owner).filter(|previous_owner| grant > 0 && *previous_owner != ring.node());
        self.restart(out);
    }

    /// Reroutes the rooms' queued and pending requests to their next owner.
    pub fn hand_over_rooms(&mut self, out: &mut StepOutput) {
        for (id, mut room) in std::mem::take(&mut self.rooms) {
            // The room first handles the applied events that precede the move in its inbox.
            room.drain_applied(out).into_iter().for_each(|events| self.subscribers.broadcast(id, &events));
            if let (Some(owner), Some(state)) = (self.env.reader.owner(id), room.snapshot()) {
                self.subscribers.send_to_node(owner, &PeerMessage::RoomHandover { room: id, state });
            }
            room.unanswered().for_each(|request| out.reroute(&request));
        }
        for request in std::mem::take(&mut self.awaiting_activation).into_values().flatten() {
            out.reroute(&request);
        }
    }

    /// Broadcasts the events that subscribed rooms got under another owner, before any new ones.
    pub fn catch_up(&mut self, watermark: u64, tail: Vec<(u64, Vec<Arc<Event>>)>, out: &mut StepOutput) {
        self.is_catching_up = true;
        let tails = self.env.tails.clone();
        let (slot, grant, reader, subscribers) = (self.id, self.grant, self.env.reader.clone(), self.subscribers.clone());
        let (skips_broadcast, reports_caught_up) = (self.env.has(Bug::SilentRestart), !self.env.has(Bug::NeverCaughtUp));
        out.tasks.push(Box::pin(async move {
            tails.slot(slot).open(grant, watermark, tail.clone());
            for room in subscribers.subscribed_rooms(|room| reader.slot(room) == slot) {
                if !skips_broadcast {
                    let missed = subscribers.missed_events(&reader, room).await;
                    subscribers.broadcast(room, &missed);
                }
            }
            if reports_caught_up {
                tails.slot(slot).mark_caught_up(grant);
            }
            for event in tail.iter().flat_map(|(_, events)| events).filter(|_| !skips_broadcast) {
                subscribers.broadcast(event.room, std::slice::from_ref(event));
            }
            TaskResult::CaughtUp { slot, lost: None }
        }));
    }

    /// Broadcasts the failed room's applied events that it had not broadcast.
    pub fn on_room_failed(&mut self, id: RoomId, incarnation: u64, out: &mut StepOutput) {
        if self.rooms.get(&id).is_none_or(|room| room.incarnation != incarnation) {
            return;
        }
        let room = self.rooms.remove(&id).expect("the room exists");
        room.drop_requests(ErrorCode::Unavailable, out);
        self.is_catching_up = true;
        let (slot, reader, subscribers) = (self.id, self.env.reader.clone(), self.subscribers.clone());
        out.tasks.push(Box::pin(async move {
            let missed = subscribers.missed_events(&reader, id).await;
            subscribers.broadcast(id, &missed);
            TaskResult::CaughtUp { slot, lost: Some(id) }
        }));
    }

    pub fn on_caught_up(&mut self, lost: Option<RoomId>, out: &mut StepOutput) {
        self.is_catching_up = false;
        match lost {
            Some(room) => self.discard_submissions(room, out),
            None => self.activate_waiting_rooms(out),
        }
    }
}
