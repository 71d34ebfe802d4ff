//! Pure. Applies one log entry. An entry that was proposed against an older state and no longer fits is rejected and changes nothing.

use schema::SlotId;

use super::{
    ADDRESS_BYTES_MAX, Command, GRANT_MAX, INVITES_MAX, NODES_MAX, Node, Outcome, Refusal, SLOTS_MAX, Spec, State, Status, ZONE_BYTES_MAX,
};
use crate::ring::{NodeId, Placement};

type Applied = Result<Outcome, Refusal>;

impl State {
    /// `index` is the entry's log index, which must increase with each call.
    pub fn apply(&mut self, index: u64, command: &Command) -> Outcome {
        match self.try_apply(index, command) {
            Ok(outcome) => {
                self.version = index;
                outcome
            }
            Err(refusal) => Outcome::Refused(refusal),
        }
    }

    fn try_apply(&mut self, index: u64, command: &Command) -> Applied {
        if !self.is_founded() && !matches!(command, Command::Bootstrap { .. }) {
            return Err(Refusal::NotBootstrapped);
        }
        match command {
            Command::Bootstrap { cluster, node, spec, slots, highest_grant } => {
                self.found(index, (*cluster, *node), spec, *slots, *highest_grant)
            }
            Command::Join { spec } => self.join(NodeId(index), spec),
            Command::Invite { invite } => self.invite(*invite),
            Command::Admit { invite, spec } => self.admit(NodeId(index), *invite, spec),
            Command::Activate { node, spec, above: highest_grant } => self.activate(index, *node, spec, *highest_grant),
            Command::Renew { node, fingerprint } => self.renew(*node, *fingerprint),
            Command::Drain { node } => self.drain(*node),
            Command::Down { node, incarnation } => self.down(*node, *incarnation),
            Command::Remove { node } => self.remove(*node),
            Command::BeginMove { slot, to } => self.begin_move(*slot, *to),
            Command::EndMove { slot, to } => self.end_move(index, *slot, *to),
            Command::BeginMoves { moves } => self.begin_moves(moves),
            Command::EndMoves { moves } => self.end_moves(index, moves),
            Command::SetMoveLimit { moves_in_flight } => {
                self.moves_in_flight = Some(*moves_in_flight);
                Ok(Outcome::Done)
            }
            Command::Assign { from, slots } => self.assign(index, *from, slots),
            Command::RaiseGrant { slot, owner, highest_grant } => self.raise(index, *slot, *owner, *highest_grant),
        }
    }

    fn found(&mut self, index: u64, (cluster, node): (u128, NodeId), spec: &Spec, slots: u16, above: u64) -> Applied {
        if self.is_founded() {
            return Err(Refusal::Founded);
        }
        if !slots.is_power_of_two() || slots > SLOTS_MAX {
            return Err(Refusal::Slots(slots));
        }
        validate_spec(spec)?;
        let grant = self.next_grant(index, above)?;
        self.cluster = cluster;
        self.slots = vec![Placement::new(node, grant); usize::from(slots)];
        self.nodes.insert(
            node,
            Node { spec: spec.clone(), status: Status::Active, incarnation: index, invite: None, previous_fingerprint: None },
        );
        Ok(Outcome::Active { incarnation: index })
    }

    /// A new node replaces any slotless node at the same address that is joining or down. That can only be the same machine, after it lost
    /// its join response or its disk.
    fn join(&mut self, id: NodeId, spec: &Spec) -> Applied {
        validate_spec(spec)?;
        let replaced = |node: &Node| node.spec.address == spec.address && matches!(node.status, Status::Joining | Status::Down);
        let superseded: Vec<_> =
            self.nodes.iter().filter(|(id, node)| replaced(node) && self.slot_count_of(**id) == 0).map(|(id, _)| *id).collect();
        if self.nodes.len() - superseded.len() >= NODES_MAX {
            return Err(Refusal::Full);
        }
        superseded.iter().for_each(|id| drop(self.nodes.remove(id)));
        self.nodes
            .insert(id, Node { spec: spec.clone(), status: Status::Joining, incarnation: 0, invite: None, previous_fingerprint: None });
        Ok(Outcome::Joined { node: id, cluster: self.cluster })
    }

    fn invite(&mut self, invite: [u8; 32]) -> Applied {
        self.invites.retain(|known| *known != invite);
        self.invites.push(invite);
        let excess = self.invites.len().saturating_sub(INVITES_MAX);
        self.invites.drain(..excess);
        Ok(Outcome::Done)
    }

    fn admit(&mut self, id: NodeId, invite: [u8; 32], spec: &Spec) -> Applied {
        if !self.is_invited(invite, &spec.address) {
            return Err(Refusal::NotInvited);
        }
        let joined = self.join(id, spec)?;
        self.invites.retain(|known| *known != invite);
        self.nodes.get_mut(&id).expect("the node has just joined").invite = Some(invite);
        Ok(joined)
    }

    fn activate(&mut self, index: u64, id: NodeId, spec: &Spec, above: u64) -> Applied {
        validate_spec(spec)?;
        if !self.nodes.contains_key(&id) {
            return Err(Refusal::NoNode(id));
        }
        let grant = self.next_grant(index, above)?;
        let previous_fingerprint = self.previous_fingerprint(id, spec.fingerprint);
        self.nodes.insert(id, Node { spec: spec.clone(), status: Status::Active, incarnation: index, invite: None, previous_fingerprint });
        self.slots.iter_mut().filter(|slot| slot.owner == id).for_each(|slot| (slot.grant, slot.from) = (grant, None));
        Ok(Outcome::Active { incarnation: index })
    }

    fn renew(&mut self, id: NodeId, fingerprint: [u8; 32]) -> Applied {
        let before = self.previous_fingerprint(id, fingerprint);
        let node = self.nodes.get_mut(&id).ok_or(Refusal::NoNode(id))?;
        (node.spec.fingerprint, node.previous_fingerprint) = (fingerprint, before);
        Ok(Outcome::Done)
    }

    /// Repeating the current fingerprint leaves the previous one unchanged.
    fn previous_fingerprint(&self, id: NodeId, fingerprint: [u8; 32]) -> Option<[u8; 32]> {
        let node = self.nodes.get(&id)?;
        if node.spec.fingerprint == fingerprint {
            node.previous_fingerprint
        } else {
            Some(node.spec.fingerprint).filter(|recorded| *recorded != [0; 32])
        }
    }

    fn drain(&mut self, id: NodeId) -> Applied {
        let node = self.nodes.get_mut(&id).ok_or(Refusal::NoNode(id))?;
        if !matches!(node.status, Status::Active | Status::Draining) {
            return Err(Refusal::NotActive(id));
        }
        node.status = Status::Draining;
        self.cancel_moves_to(id);
        Ok(Outcome::Done)
    }

    fn down(&mut self, id: NodeId, incarnation: u64) -> Applied {
        let node = self.nodes.get_mut(&id).ok_or(Refusal::NoNode(id))?;
        if node.incarnation != incarnation || node.status == Status::Joining {
            return Err(Refusal::Stale);
        }
        node.status = Status::Down;
        self.cancel_moves_to(id);
        Ok(Outcome::Done)
    }

    pub(crate) fn check_removable(&self, id: NodeId) -> Result<(), Refusal> {
        let node = self.nodes.get(&id).ok_or(Refusal::NoNode(id))?;
        if node.status == Status::Active {
            return Err(Refusal::StillActive(id));
        }
        if self.slot_count_of(id) > 0 {
            return Err(Refusal::OwnsSlots(id));
        }
        Ok(())
    }

    fn remove(&mut self, id: NodeId) -> Applied {
        self.check_removable(id)?;
        self.nodes.remove(&id);
        self.cancel_moves_to(id);
        Ok(Outcome::Done)
    }

    fn begin_move(&mut self, slot: SlotId, to: NodeId) -> Applied {
        self.require_active(to)?;
        let placement = self.slots.get_mut(usize::from(slot.0)).ok_or(Refusal::NoSlot(slot))?;
        if placement.owner == to || placement.moving.is_some() {
            return Err(Refusal::Stale);
        }
        placement.moving = Some(to);
        Ok(Outcome::Done)
    }

    fn end_move(&mut self, index: u64, slot: SlotId, to: NodeId) -> Applied {
        if self.slot(slot).ok_or(Refusal::NoSlot(slot))?.moving != Some(to) {
            return Err(Refusal::Stale);
        }
        let grant = self.next_grant(index, 0)?;
        self.hand_over(slot, to, grant);
        Ok(Outcome::Done)
    }

    /// The moves are independent, so a stale one does not block the others.
    fn begin_moves(&mut self, moves: &[(SlotId, NodeId)]) -> Applied {
        let started = moves.iter().filter(|(slot, to)| self.begin_move(*slot, *to).is_ok()).count();
        if started > 0 { Ok(Outcome::Done) } else { Err(Refusal::Stale) }
    }

    fn end_moves(&mut self, index: u64, moves: &[(SlotId, NodeId)]) -> Applied {
        let is_in_flight = |(slot, to): &&(SlotId, NodeId)| self.slot(*slot).is_some_and(|placement| placement.moving == Some(*to));
        let ended: Vec<_> = moves.iter().filter(is_in_flight).copied().collect();
        if ended.is_empty() {
            return Err(Refusal::Stale);
        }
        let grant = self.next_grant(index, 0)?;
        for (slot, to) in ended {
            self.hand_over(slot, to, grant);
        }
        Ok(Outcome::Done)
    }

    fn hand_over(&mut self, slot: SlotId, to: NodeId, grant: u64) {
        let placement = &mut self.slots[usize::from(slot.0)];
        *placement = Placement { from: Some((placement.owner, placement.grant)), ..Placement::new(to, grant) };
    }

    /// All or nothing, because the plan was computed for one particular state.
    fn assign(&mut self, index: u64, from: NodeId, slots: &[(SlotId, NodeId)]) -> Applied {
        if !self.has_status(from, Status::Down) || slots.is_empty() {
            return Err(Refusal::Stale);
        }
        for (slot, to) in slots {
            self.require_active(*to)?;
            if self.slot(*slot).ok_or(Refusal::NoSlot(*slot))?.owner != from {
                return Err(Refusal::Stale);
            }
        }
        let grant = self.next_grant(index, 0)?;
        for (slot, to) in slots {
            self.slots[usize::from(slot.0)] = Placement::new(*to, grant);
        }
        Ok(Outcome::Done)
    }

    fn raise(&mut self, index: u64, slot: SlotId, owner: NodeId, above: u64) -> Applied {
        if self.slot(slot).ok_or(Refusal::NoSlot(slot))?.owner != owner {
            return Err(Refusal::Stale);
        }
        let grant = self.next_grant(index, above)?;
        self.slots[usize::from(slot.0)] = Placement { moving: self.slots[usize::from(slot.0)].moving, ..Placement::new(owner, grant) };
        Ok(Outcome::Done)
    }

    /// Issues a grant higher than all earlier grants and than `above`. It equals the entry's index if that is high enough.
    fn next_grant(&mut self, index: u64, above: u64) -> Result<u64, Refusal> {
        let grant = index.max(self.granted.saturating_add(1)).max(above.saturating_add(1));
        // Once founded, accept `above` from the upper half only if it was already issued, or one node could exhaust the grants.
        let is_forged = self.is_founded() && above > GRANT_MAX / 2 && above > self.granted;
        if grant > GRANT_MAX || is_forged {
            return Err(Refusal::Exhausted);
        }
        self.granted = grant;
        Ok(grant)
    }

    fn require_active(&self, id: NodeId) -> Result<(), Refusal> {
        if self.has_status(id, Status::Active) { Ok(()) } else { Err(Refusal::NotActive(id)) }
    }

    fn cancel_moves_to(&mut self, id: NodeId) {
        self.slots.iter_mut().filter(|slot| slot.moving == Some(id)).for_each(|slot| slot.moving = None);
    }
}

fn validate_spec(spec: &Spec) -> Result<(), Refusal> {
    let is_too_long = spec.address.len() > ADDRESS_BYTES_MAX || spec.zone.len().max(spec.release.len()) > ZONE_BYTES_MAX;
    if is_too_long { Err(Refusal::TooLong) } else { Ok(()) }
}
