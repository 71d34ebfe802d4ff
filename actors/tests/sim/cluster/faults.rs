//! The cluster's external events (crashes, pauses, partitions, late writes, clock jumps, joins, departures) and convergence checks.

use actors::PageQuery;
use actors::history::Reader;
use cluster::{Command, NodeId, Status};
use schema::{RoomId, SlotId};

use super::control_plane::SLOTS;
use super::node::Node;
use super::simulation::{ClusterSimulation, Process};
use crate::sim::client::{CLIENTS, rooms, subscriber_user, user};
use crate::sim::invariants::{self, Violation};
use crate::sim::messages::SlotMail;
use crate::sim::tasks::run_to_completion;

const STEPS_TO_HEAL: usize = 80_000;
const NODES_MAX: usize = 5;

impl ClusterSimulation {
    pub fn inject_event(&mut self) -> Result<(), Violation> {
        match self.rng.below(100) {
            0..30 => self.release_held_write(),
            30..40 => return self.check_random_page(),
            40..56 => self.restart_or_resume(),
            56..66 => self.heal_links(),
            _ if self.healing || (self.rare_failures && self.rng.chance(600)) => {}
            66..73 => self.fail_busy_room(),
            73..77 => self.crash_one(),
            77..82 => self.pause_one(),
            82..89 => self.partition(),
            89..91 => self.skew_clock(),
            91..96 => self.rebalance(),
            96..98 => self.join_or_drain(),
            _ => self.remove_drained(),
        }
        Ok(())
    }

    fn release_held_write(&mut self) {
        let held: Vec<u64> = self.net.lock().core.held().map(|(ticket, _)| ticket).collect();
        if let Some(ticket) = self.rng.pick(&held) {
            let lost = self.rng.chance(200);
            self.hash_step(ticket << 1 | u64::from(lost));
            self.net.lock().release_held(ticket, lost);
        }
    }

    fn pick_process(&mut self, filter: impl Fn(&Process) -> bool) -> Option<NodeId> {
        let ids: Vec<NodeId> = self.processes.iter().filter(|(_, process)| filter(process)).map(|(id, _)| *id).collect();
        self.rng.pick(&ids)
    }

    fn fail_busy_room(&mut self) {
        let Some(id) = self.pick_running() else { return };
        let pick = self.rng.next() as usize;
        self.with_node(id, |node, _, _| {
            let busy = node.slots.iter_mut().flat_map(|slot| {
                let busy = slot.rooms.iter().filter(|(_, room)| !room.is_idle()).map(|(id, room)| (*id, room.incarnation));
                busy.collect::<Vec<_>>().into_iter().map(|(room, incarnation)| (slot.id, room, incarnation)).collect::<Vec<_>>()
            });
            let busy: Vec<(SlotId, RoomId, u64)> = busy.collect();
            if let Some((slot, room, incarnation)) = busy.get(pick % busy.len().max(1)) {
                // The slot handles the failure before the rest of its inbox.
                node.slot(*slot).inbox.push_front(SlotMail::RoomFailed { room: *room, incarnation: *incarnation });
            }
        });
    }

    /// Kills the process. Only what it had already sent remains.
    fn crash(&mut self, id: NodeId) {
        self.hash_step(id.0);
        let process = self.processes.get_mut(&id).expect("a node");
        let node = process.node.take();
        (process.is_started, process.is_paused, process.incarnation) = (false, false, 0);
        process.finished_moves.clear();
        self.tasks.drop_node(id.0 as usize);
        drop(node);
        let Self { links, rng, .. } = self;
        links.lock().crash(id, |frames| rng.below(frames + 1));
        for subscriber in &mut self.subscribers {
            subscriber.attachment.take_if(|attachment| attachment.node as u64 == id.0);
        }
    }
    fn crash_one(&mut self) {
        if let Some(id) = self.pick_process(|process| process.is_started) {
            self.summary.crashes += 1;
            self.crash(id);
        }
    }
    fn pause_one(&mut self) {
        if let Some(id) = self.pick_process(Process::is_running) {
            self.summary.pauses += 1;
            self.processes.get_mut(&id).expect("picked").is_paused = true;
        }
    }
    fn restart_or_resume(&mut self) {
        if let Some(id) = self.pick_process(|process| !process.is_running() && !process.is_leaving) {
            let process = self.processes.get_mut(&id).expect("picked");
            (process.is_started, process.is_paused) = (true, false);
        }
    }

    /// Cuts one node off from all others in one or both directions, two nodes from each other, or each node from the next.
    fn partition(&mut self) {
        let ids: Vec<NodeId> = self.processes.keys().copied().collect();
        let (Some(one), Some(two)) = (self.rng.pick(&ids), self.rng.pick(&ids)) else { return };
        self.summary.partitions += 1;
        let mut cut: Vec<(NodeId, NodeId)> = match self.rng.below(5) {
            0 => ids.iter().flat_map(|other| [(one, *other), (*other, one)]).collect(),
            1 => ids.iter().map(|other| (one, *other)).collect(),
            2 => ids.iter().map(|other| (*other, one)).collect(),
            3 => vec![(one, two), (two, one)],
            _ => ids.windows(2).map(|pair| (pair[0], pair[1])).collect(),
        };
        cut.retain(|(from, to)| from != to);
        self.links.lock().cut.extend(cut);
    }
    fn heal_links(&mut self) {
        let is_all = self.rng.chance(600);
        let mut links = self.links.lock();
        let cut: Vec<_> = links.cut.iter().copied().collect();
        match self.rng.pick(&cut) {
            Some(_) if is_all => links.cut.clear(),
            Some(one) => drop(links.cut.remove(&one)),
            None => {}
        }
    }

    /// Skews a node's clock by up to an hour, or corrects it.
    fn skew_clock(&mut self) {
        let skew_ms = [0, 0, 3_600_000, -3_600_000, 4_000, -900][self.rng.below(6)];
        if let Some(id) = self.pick_process(|process| process.is_started) {
            self.processes.get_mut(&id).expect("picked").skew_ms = skew_ms;
        }
    }

    fn rebalance(&mut self) {
        let (slot, to) = (SlotId(self.rng.below(usize::from(SLOTS)) as u16), self.pick_running());
        if let Some(to) = to.filter(|to| self.is_active(*to) && self.has_quorum(*to)) {
            self.commit(Command::BeginMove { slot, to });
        }
    }

    fn join_or_drain(&mut self) {
        let staying = self.processes.values().filter(|process| !process.is_leaving).count();
        let Some(by) = self.pick_running().filter(|by| self.has_quorum(*by)) else { return };
        if staying < NODES_MAX && self.rng.chance(500) {
            let number = self.control_plane.log.len() as u64 + 1;
            if let Some(id) = self.control_plane.join(number, &mut self.net.lock().oracle) {
                self.summary.joins += 1;
                self.processes.insert(id, Process::new(Default::default()));
            }
        } else if staying > 3 && self.is_active(by) {
            self.summary.leaves += 1;
            self.commit(Command::Drain { node: by });
            self.processes.get_mut(&by).expect("picked").is_leaving = true;
        }
    }

    /// Stops a drained node that has no slots left, and then removes it.
    fn remove_drained(&mut self) {
        let drained =
            self.processes.iter().find(|(id, p)| p.is_leaving && self.control_plane.state.slot_count_of(**id) == 0).map(|(id, _)| *id);
        let Some(id) = drained else { return };
        let others: Vec<NodeId> = self.running_nodes().into_iter().filter(|other| *other != id).collect();
        let Some(by) = self.rng.pick(&others).filter(|by| self.has_quorum(*by)) else { return };
        if self.processes[&id].is_started {
            return self.crash(id);
        }
        if by != id && self.commit(Command::Remove { node: id }) == cluster::Outcome::Done {
            self.processes.remove(&id);
            self.links.lock().pairs.retain(|(from, to), _| *from != id && *to != id);
        }
    }

    /// Checks a page from the room's current owner while the simulation stands still.
    fn check_random_page(&mut self) -> Result<(), Violation> {
        let room = rooms()[self.rng.below(rooms().len())];
        let Some(id) = self.pick_running() else { return Ok(()) };
        let node = self.processes[&id].node.as_ref().expect("the node is running");
        let slot = &node.slots[usize::from(node.reader.slot(room).0)];
        let fenced = self.net.lock().oracle.slots.get(&slot.id).map(|slot| slot.fenced);
        if !slot.is_serving() || slot.is_catching_up || Some(slot.epoch()) != fenced || node.reader.local_tail(room).is_none() {
            return Ok(());
        }
        let before = 2 + self.rng.next() % (self.net.lock().oracle.head(room) + 1);
        self.check_page(id, room, before)
    }
    fn check_page(&mut self, id: NodeId, room: RoomId, before: u64) -> Result<(), Violation> {
        // Uses a separate page cache, because sharing a page read in flight would block on a suspended task.
        let storage = &self.processes[&id].node.as_ref().expect("the node is running").storage;
        let reader = Reader::new(storage.env.clone(), storage.tails.clone(), None);
        let query = PageQuery { room, before: Some(before), limit: Some(20), ..PageQuery::default() };
        let user = user(self.rng.below(CLIENTS));
        match run_to_completion(&self.net, async move { reader.page(user, query).await }) {
            Ok(page) => invariants::pages::check(&self.net.lock().oracle, &page),
            Err(_) => Ok(()),
        }
    }

    pub fn heal(&mut self) -> Result<(), Violation> {
        self.healing = true;
        self.reset_links();
        for process in self.processes.values_mut() {
            (process.is_paused, process.skew_ms) = (false, 0);
            process.is_started |= !process.is_leaving;
        }
        for steps in 0..STEPS_TO_HEAL {
            self.step()?;
            if steps % 256 == 0 {
                self.remove_drained();
                if self.unconverged().is_empty() {
                    break;
                }
            }
        }
        invariants::healed::check(&self.unconverged())?;
        Ok(())
    }

    /// Heals all partitions, and resets some links.
    fn reset_links(&mut self) {
        let Self { links, rng, .. } = self;
        let mut links = links.lock();
        links.cut.clear();
        let pairs: Vec<(NodeId, NodeId)> = links.pairs.keys().copied().collect();
        for (from, to) in pairs {
            if rng.chance(400) {
                let arrive = rng.below(links.link(from, to).frames.len() + 1);
                links.end(from, to, arrive);
            }
        }
    }

    /// Describes everything that has not converged yet.
    fn unconverged(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for client in &self.clients {
            problems.extend(client.outbox.first().map(|request| format!("{} waits for {:?}", client.user, request.header)));
        }
        let net = self.net.lock();
        for sub in &self.subscribers {
            let (head, at) = (net.oracle.head(sub.room), sub.attachment.as_ref().map(|a| (a.node, a.joined, a.is_synced)));
            problems.extend((sub.last < head).then(|| format!("a subscriber of {} has {} of {head}, at {at:?}", sub.room, sub.last)));
        }
        problems.extend(net.core.held().next().map(|(_, op)| format!("held: {op:?}")));
        for (slot, journaled) in &net.oracle.slots {
            let (watermark, head) = (journaled.watermark, journaled.blocks.len() as u64);
            problems.extend((watermark < head).then(|| format!("slot {} is projected to {watermark} of {head}", slot.0)));
        }
        for (id, process) in &self.processes {
            let (applied, all) = (process.replica.applied, self.control_plane.log.len());
            problems.extend(process.is_leaving.then(|| format!("node {} has not left", id.0)));
            problems.extend((applied < all).then(|| format!("node {} knows {applied} entries of {all}", id.0)));
            problems.extend(
                process
                    .node
                    .as_ref()
                    .map_or(Some("not started".into()), Node::unconverged)
                    .map(|reason| format!("node {}: {reason}", id.0)),
            );
            problems.extend((!self.control_plane.state.has_status(*id, Status::Active)).then(|| format!("node {} is not active", id.0)));
        }
        for (slot, placement) in self.control_plane.state.slots.iter().enumerate() {
            let node = self.processes.get(&placement.owner).and_then(|process| process.node.as_ref());
            let serves = node.is_some_and(|node| node.slots[slot].is_serving() && node.slots[slot].grant == placement.grant);
            problems.extend((!serves || placement.moving.is_some()).then(|| format!("slot {slot} is not served: {placement:?}")));
        }
        problems
    }

    pub fn check_final_state(&mut self) -> Result<(), Violation> {
        let newest = self.control_plane.state.table();
        let tables: Vec<_> = self.processes.iter().filter_map(|(id, process)| Some((*id, process.node.as_ref()?.ring.table()))).collect();
        invariants::agreement::check_final(&newest, tables.iter().map(|(id, table)| (*id, &**table)))?;
        let users: Vec<_> = (0..CLIENTS + 2).map(user).chain([subscriber_user()]).collect();
        let rooms: Vec<(RoomId, u64)> = self.net.lock().oracle.rooms.iter().map(|(room, events)| (*room, events.len() as u64)).collect();
        for (room, head) in rooms {
            let slot = self.processes.values().find_map(|process| Some(process.node.as_ref()?.reader.slot(room))).expect("a node");
            let owner = newest.slots[usize::from(slot.0)].owner;
            let storage = self.processes[&owner].node.as_ref().expect("it serves").storage.clone();
            let stored = run_to_completion(&self.net, invariants::lists::read(storage, room, users.clone()))?;
            invariants::lists::check(&self.net.lock().oracle, room, &stored)?;
            for before in (2..=head + 1).rev().step_by(20) {
                self.check_page(owner, room, before)?;
            }
        }
        let net = self.net.lock();
        self.summary.events = net.oracle.rooms.values().map(|events| events.len() as u64).sum();
        self.summary.acks = net.oracle.acks.len() as u64;
        net.oracle.acks.iter().try_for_each(|((room, cmid), seq)| invariants::acked::check(&net.oracle, *room, *cmid, *seq))?;
        invariants::erased::check_final(&net.oracle, &net.core)
    }
}
