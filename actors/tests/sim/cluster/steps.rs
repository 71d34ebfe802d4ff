//! Steps of the control plane (which node may commit what, and which nodes learn of it) and of the peer links.

use cluster::{Command, NodeId, Outcome, Status};

use super::control_plane::spec;
use super::node::Node;
use super::simulation::ClusterSimulation;
use crate::sim::bugs::Bug;
use crate::sim::invariants::{self, Violation};
use crate::sim::messages::StepOutput;

/// The chance per step that a stuck link times out.
const LINK_TIMEOUT_PER_MILLE: u64 = 60;

impl ClusterSimulation {
    fn can_communicate(&self, a: NodeId, b: NodeId) -> bool {
        a == b || (self.processes[&a].is_running() && self.processes[&b].is_running() && self.links.lock().is_open(a, b))
    }
    /// The voters that have not been removed.
    fn voters(&self) -> Vec<NodeId> {
        self.control_plane.state.nodes.keys().copied().filter(|id| self.processes.contains_key(id)).collect()
    }
    /// Whether the node can communicate with a majority of the voters.
    pub fn has_quorum(&self, id: NodeId) -> bool {
        let voters = self.voters();
        self.processes[&id].is_running() && voters.iter().filter(|voter| self.can_communicate(id, **voter)).count() * 2 > voters.len()
    }

    pub fn commit(&mut self, command: Command) -> Outcome {
        let outcome = self.control_plane.commit(command, &mut self.net.lock().oracle);
        self.hash_step(self.control_plane.log.len() as u64);
        outcome
    }

    pub fn control_plane_step(&mut self) -> Result<(), Violation> {
        let ids: Vec<NodeId> = self.processes.iter().filter(|(_, process)| process.is_running()).map(|(id, _)| *id).collect();
        let Some(id) = self.rng.pick(&ids) else { return Ok(()) };
        match self.rng.below(8) {
            0..4 => self.replicate_to(id)?,
            4 => self.announce(id),
            5 => self.finish_move(id),
            _ => self.leader_step(id)?,
        }
        Ok(())
    }

    /// Replicates log entries to a node: from the whole log if it has a quorum, otherwise from the peers that it can reach.
    fn replicate_to(&mut self, id: NodeId) -> Result<(), Violation> {
        let upto = match self.has_quorum(id) {
            true => self.control_plane.log.len(),
            false => {
                let others = self.processes.iter().filter(|(other, _)| self.can_communicate(id, **other));
                others.map(|(_, process)| process.replica.applied).max().unwrap_or(0)
            }
        };
        let applied = self.processes[&id].replica.applied;
        if upto <= applied {
            return Ok(());
        }
        // The node may apply the entries one at a time or skip intermediate states.
        let upto = applied + 1 + self.rng.below(upto - applied);
        let replica = &mut self.processes.get_mut(&id).expect("picked").replica;
        self.control_plane.replicate(replica, upto);
        self.act_on_table(id)
    }

    fn act_on_table(&mut self, id: NodeId) -> Result<(), Violation> {
        let process = &self.processes[&id];
        let (state, incarnation) = (process.replica.state.clone(), process.incarnation);
        if !state.is_founded() {
            return Ok(());
        }
        invariants::agreement::check(&mut self.net.lock().oracle, id, &state)?;
        if process.node.is_some() {
            self.with_node(id, |node, now_ms, out| node.apply_table(state.table(), now_ms, out));
        } else if incarnation > 0 && state.version >= incarnation {
            let mut out = StepOutput::default();
            let mut node = Node::start(&self.net, &self.links, id, state.table(), self.bug, &mut out);
            node.start_handovers(&mut out);
            self.processes.get_mut(&id).expect("the process exists").node = Some(node);
            self.perform(id, out);
        }
        Ok(())
    }

    /// A new process activates itself, as does a running one that was marked down.
    fn announce(&mut self, id: NodeId) {
        let process = &self.processes[&id];
        let entry = process.replica.state.nodes.get(&id);
        let is_marked_down = entry.is_some_and(|node| node.status == Status::Down && node.incarnation == process.incarnation);
        if (process.incarnation > 0 && !is_marked_down) || process.is_leaving || !self.has_quorum(id) {
            return;
        }
        let above = self.net.lock().core.grant();
        if let Outcome::Active { incarnation } = self.commit(Command::Activate { node: id, spec: spec(id.0), above }) {
            self.processes.get_mut(&id).expect("picked").incarnation = incarnation;
        }
    }

    fn finish_move(&mut self, id: NodeId) {
        if self.has_quorum(id)
            && let Some((slot, to)) = self.processes.get_mut(&id).expect("picked").finished_moves.pop()
        {
            let ended = self.commit(Command::EndMove { slot, to });
            self.summary.moves += u64::from(ended == Outcome::Done);
            self.with_node(id, |node, _, out| node.on_handover_ended(slot, out));
        }
    }

    /// Acting as the leader, the node marks unreachable nodes down and executes the plan.
    fn leader_step(&mut self, id: NodeId) -> Result<(), Violation> {
        if !self.has_quorum(id) {
            return if self.bug == Some(Bug::TwoOwners) && self.rng.chance(100) { self.split_brain(id) } else { Ok(()) };
        }
        let wrongly = !self.healing && self.rng.chance(8);
        let others: Vec<NodeId> = self.processes.keys().copied().filter(|other| *other != id).collect();
        let Some(other) = self.rng.pick(&others) else { return Ok(()) };
        let suspect = self.control_plane.state.nodes.get(&other).filter(|node| matches!(node.status, Status::Active | Status::Draining));
        if let Some(incarnation) = suspect.map(|node| node.incarnation)
            && (wrongly || (!self.can_communicate(id, other) && self.rng.chance(300)))
        {
            self.summary.downs += 1;
            self.commit(Command::Down { node: other, incarnation });
            return Ok(());
        }
        let next = self.control_plane.planned_commands();
        if let Some(command) = next.into_iter().next() {
            if let Command::Assign { slots, .. } = &command {
                self.summary.takeovers += slots.len() as u64;
            }
            self.commit(command);
        }
        Ok(())
    }

    /// For `Bug::TwoOwners`: a partitioned node acts as if it had a quorum.
    fn split_brain(&mut self, id: NodeId) -> Result<(), Violation> {
        let replica = &mut self.processes.get_mut(&id).expect("picked").replica;
        let Some(other) = replica.state.nodes.iter().find(|(other, node)| **other != id && node.status == Status::Active) else {
            return Ok(());
        };
        let (node, incarnation) = (*other.0, other.1.incarnation);
        replica.state.apply(replica.applied as u64 + 1, &Command::Down { node, incarnation });
        let owned = |owner: NodeId| owner == node;
        let slots = replica.state.slots.iter().enumerate().filter(|(_, slot)| owned(slot.owner));
        let slots = slots.map(|(slot, _)| (schema::SlotId(slot as u16), id)).collect();
        replica.state.apply(replica.applied as u64 + 2, &Command::Assign { from: node, slots });
        replica.applied += 2;
        self.act_on_table(id)
    }

    /// Performs one event on one link: it connects, delivers something, ends, or one side learns that it ended.
    pub fn link_step(&mut self) {
        let ids: Vec<NodeId> = self.processes.iter().filter(|(_, process)| process.node.is_some()).map(|(id, _)| *id).collect();
        let (Some(from), Some(to)) = (self.rng.pick(&ids), self.rng.pick(&self.processes.keys().copied().collect::<Vec<_>>())) else {
            return;
        };
        // Frames from a stopped node may still be in transit.
        let (from, to) = if self.rng.chance(500) { (from, to) } else { (to, from) };
        if from == to {
            return;
        }
        let is_running = |id: &NodeId| self.processes[id].is_running() && self.processes[id].node.is_some();
        let (is_sender_running, is_receiver_running) = (is_running(&from), is_running(&to));
        let breaks_randomly = !self.healing && self.rng.chance(10);
        let (is_forward_open, is_reverse_open) = {
            let links = self.links.lock();
            (!links.cut.contains(&(from, to)), !links.cut.contains(&(to, from)))
        };
        let (up, is_receiving, has_ended, frames, responses, session) = {
            let mut links = self.links.lock();
            let link = links.link(from, to);
            (link.is_sending, link.is_receiving, link.has_ended, link.frames.len(), link.responses.len(), link.session)
        };
        let mut enabled: Vec<u8> = Vec::new();
        enabled.extend((!up && is_sender_running && is_receiver_running && is_forward_open && is_reverse_open).then_some(0));
        enabled.extend((up && has_ended && is_sender_running).then_some(1));
        enabled.extend((is_receiving && is_receiver_running && frames > 0 && (has_ended || is_forward_open)).then_some(2));
        enabled.extend((is_receiving && is_receiver_running && frames == 0 && has_ended).then_some(3));
        enabled.extend((up && is_sender_running && !has_ended && responses > 0 && is_reverse_open).then_some(4));
        let is_stuck = !(is_forward_open && is_reverse_open && is_sender_running && is_receiver_running);
        enabled.extend((up && !has_ended && ((is_stuck && self.rng.chance(LINK_TIMEOUT_PER_MILLE)) || breaks_randomly)).then_some(5));
        let Some(event) = self.rng.pick(&enabled) else { return };
        self.hash_step(u64::from(event) << 16 | from.0 << 8 | to.0);
        match event {
            0 => {
                if is_receiving {
                    self.with_node(to, |node, _, _| node.on_link_session_ended(from));
                }
                self.links.lock().connect(from, to);
                self.with_node(from, |node, now_ms, out| node.on_link_up(to, now_ms, out));
            }
            1 => {
                let lost = self.links.lock().disconnect_sender(from, to);
                drop(lost);
                self.with_node(from, |node, _, _| node.on_link_down(to));
            }
            2 => {
                let count = 1 + self.rng.below(frames.min(4));
                for _ in 0..count {
                    let frame = self.links.lock().link(from, to).frames.pop_front().expect("counted");
                    self.with_node(to, |node, now_ms, out| node.handle_frame(from, session, frame, now_ms, out));
                }
            }
            3 => {
                self.links.lock().link(from, to).is_receiving = false;
                self.with_node(to, |node, _, _| node.on_link_session_ended(from));
            }
            4 => {
                let pending_call = {
                    let mut links = self.links.lock();
                    let (id, body) = links.link(from, to).responses.pop_front().expect("counted");
                    links.take_pending_call(from, to, id).map(|responder| (responder, body))
                };
                if let Some((responder, body)) = pending_call {
                    let _ = responder.send(body);
                }
            }
            _ => {
                self.summary.broken_links += 1;
                let arrive = self.rng.below(frames + 1);
                self.links.lock().end(from, to, arrive);
            }
        }
    }
}
