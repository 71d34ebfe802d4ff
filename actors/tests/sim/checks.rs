//! Checks of a simulation, while it runs and after the faults have stopped.

use actors::PageQuery;
use schema::{RoomId, SlotId};

use crate::sim::client::{CLIENTS, rooms, subscriber_user, user};
use crate::sim::invariants::{self, Violation};
use crate::sim::node::SLOTS;
use crate::sim::simulation::{NODES, Simulation};
use crate::sim::tasks::run_to_completion;

const STEPS_TO_HEAL: usize = 60_000;

impl Simulation {
    /// Checks a page from the room's current owner while the simulation stands still.
    pub fn check_random_page(&mut self) -> Result<(), Violation> {
        let room = rooms()[self.rng.below(rooms().len())];
        let (node, slot) = (self.rng.below(NODES), SlotId(self.slot_of(room) as u16));
        let sim_slot = self.nodes[node].slot(slot);
        let fenced = self.net.lock().oracle.slots.get(&slot).map(|slot| slot.fenced);
        if !sim_slot.is_serving() || Some(sim_slot.epoch()) != fenced {
            return Ok(());
        }
        let before = 2 + self.rng.next() % (self.net.lock().oracle.head(room) + 1);
        self.check_page(node, room, before)
    }

    pub fn check_page(&mut self, node: usize, room: RoomId, before: u64) -> Result<(), Violation> {
        let reader = self.nodes[node].storage.reader.clone();
        let query = PageQuery { room, before: Some(before), limit: Some(20), ..PageQuery::default() };
        let user_index = self.rng.below(CLIENTS);
        match run_to_completion(&self.net, async move { reader.page(user(user_index), query).await }) {
            Ok(page) => invariants::pages::check(&self.net.lock().oracle, &page),
            Err(_) => Ok(()),
        }
    }

    pub fn heal(&mut self) -> Result<(), Violation> {
        self.healing = true;
        for slot in 0..SLOTS {
            let node = self.rng.below(NODES);
            self.grant_slot(node, SlotId(slot));
        }
        for steps in 0..STEPS_TO_HEAL {
            self.step()?;
            if steps % 64 == 0 && self.unconverged().is_empty() {
                break;
            }
        }
        invariants::healed::check(&self.unconverged())?;
        self.check_final_state()?;
        let net = self.net.lock();
        self.summary.events = net.oracle.rooms.values().map(|events| events.len() as u64).sum();
        self.summary.acks = net.oracle.acks.len();
        Ok(())
    }

    /// Describes everything that has not converged yet.
    pub fn unconverged(&self) -> Vec<String> {
        let net = self.net.lock();
        let mut problems = Vec::new();
        for client in &self.clients {
            problems.extend(client.outbox.first().map(|request| format!("{} waits for {:?}", client.user, request.header)));
        }
        for sub in &self.subscribers {
            let head = net.oracle.head(sub.room);
            problems.extend((sub.last < head).then(|| format!("a subscriber of {} has {} of {head}", sub.room, sub.last)));
        }
        problems.extend(net.core.held().next().map(|(_, op)| format!("held: {op:?}")));
        for (slot, journaled) in &net.oracle.slots {
            let (watermark, head) = (journaled.watermark, journaled.blocks.len() as u64);
            problems.extend((watermark < head).then(|| format!("slot {} is projected to {watermark} of {head}", slot.0)));
        }
        problems
    }

    pub fn check_final_state(&mut self) -> Result<(), Violation> {
        let users: Vec<_> = (0..CLIENTS + 2).map(user).chain([subscriber_user()]).collect();
        let rooms: Vec<(RoomId, u64)> = self.net.lock().oracle.rooms.iter().map(|(room, events)| (*room, events.len() as u64)).collect();
        for (room, head) in rooms {
            let node = self.owners[self.slot_of(room)];
            let stored = run_to_completion(&self.net, invariants::lists::read(self.nodes[node].storage.clone(), room, users.clone()))?;
            invariants::lists::check(&self.net.lock().oracle, room, &stored)?;
            for before in (2..=head + 1).rev().step_by(20) {
                self.check_page(node, room, before)?;
            }
        }
        let net = self.net.lock();
        net.oracle.acks.iter().try_for_each(|((room, cmid), seq)| invariants::acked::check(&net.oracle, *room, *cmid, *seq))?;
        invariants::erased::check_final(&net.oracle, &net.core)
    }
}
