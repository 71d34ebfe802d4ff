//! External events: slot moves, failures, crashes, power cuts, late writes and clock jumps.

use schema::{RoomId, SlotId};

use crate::sim::invariants::Violation;
use crate::sim::messages::StepOutput;
use crate::sim::node::{Node, SLOTS};
use crate::sim::simulation::{DAY_MS, NODES, Simulation};

impl Simulation {
    /// Stands in for the ring: gives a slot without an owner to a random node.
    pub fn assign_unowned_slot(&mut self) {
        let slot = self.rng.below(usize::from(SLOTS));
        if !self.nodes[self.owners[slot]].slots[slot].is_granted() {
            let node = self.rng.below(NODES);
            self.grant_slot(node, SlotId(slot as u16));
        }
    }

    pub fn restart_or_passivate(&mut self) {
        self.assign_unowned_slot();
        let (node, slot) = (self.rng.below(NODES), self.rng.below(usize::from(SLOTS)));
        let slot = &mut self.nodes[node].slots[slot];
        if let Some(activation) = slot.restart_due.take() {
            slot.inbox.push_back(crate::sim::messages::SlotMail::Restart { activation });
            return;
        }
        let rooms: Vec<RoomId> = slot.rooms.keys().copied().collect();
        if let Some(room) = self.rng.pick(&rooms) {
            slot.passivate(room);
        }
    }

    /// Injects a random slot move, failure, late write, clock jump or page check.
    pub fn inject_event(&mut self) -> Result<(), Violation> {
        let node = self.rng.below(NODES);
        match self.rng.below(100) {
            0..45 => self.release_held_write(),
            45..57 => return self.check_random_page(),
            57..65 => self.now_ms += DAY_MS + 1,
            _ if self.healing || (self.rare_failures && self.rng.chance(750)) => {}
            65..78 => self.grant(node),
            78..88 => self.fail_busy_room(node),
            88..91 => self.crash(node),
            91..93 => self.power_cut(),
            _ => self.nodes[node].skew_ms = self.rng.next() % 5_000,
        }
        Ok(())
    }

    pub fn release_held_write(&mut self) {
        let held: Vec<u64> = self.net.lock().core.held().map(|(ticket, _)| ticket).collect();
        if let Some(ticket) = self.rng.pick(&held) {
            let lost = self.rng.chance(200);
            self.hash_step(ticket << 1 | u64::from(lost));
            self.net.lock().release_held(ticket, lost);
        }
    }

    pub fn grant(&mut self, node: usize) {
        let slot = SlotId(self.rng.below(usize::from(SLOTS)) as u16);
        self.grant_slot(node, slot);
    }
    pub fn grant_slot(&mut self, node: usize, slot: SlotId) {
        self.grants += 1;
        self.summary.takeovers += 1;
        self.owners[usize::from(slot.0)] = node;
        self.hash_step(self.grants << 4 | node as u64);
        let (mut out, grant) = (StepOutput::default(), self.grants);
        self.nodes[node].slot(slot).grant(grant, &mut out);
        self.perform(node, out);
    }

    pub fn fail_busy_room(&mut self, node: usize) {
        let slot = self.rng.below(usize::from(SLOTS));
        let node = if self.rng.chance(700) { self.owners[slot] } else { node };
        let sim_slot = &self.nodes[node].slots[slot];
        let busy: Vec<RoomId> = sim_slot.rooms.iter().filter(|(_, room)| !room.is_idle()).map(|(id, _)| *id).collect();
        if let Some(room) = self.rng.pick(&busy) {
            self.fail_room(node, slot, room);
        }
    }
    pub fn fail_room(&mut self, node: usize, slot: usize, room: RoomId) {
        let mut out = StepOutput::default();
        self.nodes[node].slots[slot].fail_room(room, &mut out);
        self.perform(node, out);
    }

    /// Replaces the node with a new process that owns nothing until it is granted a slot.
    pub fn crash(&mut self, node: usize) {
        self.summary.crashes += 1;
        self.tasks.drop_node(node);
        self.nodes[node] = Node::new(&self.net, self.bug);
        for subscriber in &mut self.subscribers {
            subscriber.attachment.take_if(|attachment| attachment.node == node);
        }
    }

    pub fn power_cut(&mut self) {
        self.summary.power_cuts += 1;
        (0..NODES).for_each(|node| self.crash(node));
        let Self { net, rng, .. } = self;
        net.lock().power_cut(|| rng.chance(400));
    }
}
