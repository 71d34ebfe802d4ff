//! The leader's tasks: marking silent and unfit nodes down, committing the slot plan and maintaining the voter set. `detector` and `plan` make the
//! decisions, and the state machine rejects entries that have become stale.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::{BasicNode, ChangeMembers, RaftMetrics, ServerState};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::Membership;
use super::pacer::MovePacer;
use crate::detector::{CHECK_INTERVAL_MS, Suspect};
use crate::plan::{Plan, in_flight, moves_in_flight_max, plan, voters_without_absent};
use crate::ring::NodeId;
use crate::state::{Command, Outcome, State, Status};

/// A voter change that takes longer is recomputed from the current state and retried.
const VOTER_CHANGE_TIMEOUT: Duration = Duration::from_secs(3);
const ENTRY_TIMEOUT: Duration = Duration::from_millis(500);
/// A learner may become a voter if it lags by at most this many entries.
const LEARNER_LAG_MAX: u64 = 100;

impl Membership {
    /// Runs on every node, but proposes only on the leader. It commits `Down` for confirmed suspects or, if there are none, the slot plan.
    /// A slow node therefore has until the next tick to activate again and keep its slots. A disconnected node loses them at once.
    pub(super) async fn run_leader_loop(self) {
        let mut ticks = self.ticks(Duration::from_millis(CHECK_INTERVAL_MS));
        // `balanced_version` is the state version whose plan was empty. A plan depends only on the state, so it need not be recomputed.
        let mut pacer = MovePacer::default();
        let mut balanced_version = None;
        let mut is_plan_urgent = false;
        // Witnesses are asked in tasks, because the detector would take a wait in this loop for a pause.
        let mut queries = JoinSet::<(Suspect, bool)>::new();
        let mut asked_about = BTreeSet::new();
        loop {
            let mut answers = Vec::new();
            let mut is_tick = false;
            if !std::mem::take(&mut is_plan_urgent) {
                tokio::select! {
                    () = ticks.tick() => is_tick = true,
                    Some(Ok(answer)) = queries.join_next() => answers.push(answer),
                }
            }
            answers.extend(std::iter::from_fn(|| queries.try_join_next()).flatten());
            asked_about.retain(|node| answers.iter().all(|(suspect, _)| suspect.node != *node));
            let state = self.state();
            self.inner.detector.lock().allow_quiet(&self.inner.quiet.learners.lock(), self.now_ms());
            let suspects = self.inner.detector.lock().check(&state, self.leader(), self.now_ms());
            if !self.is_leader() {
                continue;
            }
            for suspect in suspects.iter().copied().filter(|suspect| is_tick && asked_about.insert(suspect.node)) {
                let confirmation = self.clone().confirm_silence(suspect.node);
                queries.spawn(async move { (suspect, confirmation.await) });
            }
            let confirmed = suspects.iter().filter(|suspect| answers.contains(&(**suspect, true)));
            let mut entries: Vec<_> =
                confirmed.map(|suspect| Command::Down { node: suspect.node, incarnation: suspect.incarnation }).collect();
            let faults = self.inner.fitness.faults();
            entries.extend(faults.iter().filter_map(|(id, _)| {
                let node = state.nodes.get(id).filter(|node| node.status != Status::Down)?;
                Some(Command::Down { node: *id, incarnation: node.incarnation })
            }));
            if entries.is_empty() && balanced_version != Some(state.version) {
                let plan = plan(&state, moves_in_flight_max(&state));
                let in_flight = in_flight(&state).count();
                balanced_version = (in_flight == 0 && plan == Plan::default()).then_some(state.version);
                let may_start_moves = pacer.may_start(in_flight, self.now_ms()) && !plan.begin.is_empty();
                if may_start_moves {
                    pacer.on_batch_started(self.now_ms());
                }
                entries = plan_to_commands(&plan, may_start_moves);
            }
            for entry in entries {
                let Some(outcome) = self.propose_once(&entry, Instant::now() + ENTRY_TIMEOUT).await else { break };
                match (&entry, outcome) {
                    (Command::Down { node, .. }, Outcome::Done) => match faults.iter().find(|(id, _)| id == node) {
                        Some((_, fault)) => tracing::warn!(node = node.0, reason = fault.label(), "marked an unfit node as down"),
                        None => {
                            tracing::info!(node = node.0, "node missed its heartbeats");
                            is_plan_urgent |= self.inner.detector.lock().is_disconnected(*node);
                        }
                    },
                    (_, outcome) => tracing::debug!(?entry, ?outcome, "applying the cluster plan"),
                }
            }
        }
    }

    /// The leader, as far as this node knows.
    pub(super) fn leader(&self) -> Option<NodeId> {
        self.inner.raft.metrics().borrow().current_leader.map(NodeId)
    }

    pub(super) fn is_leader(&self) -> bool {
        self.inner.raft.metrics().borrow().state == ServerState::Leader
    }

    pub(super) async fn maintain_voters(self) {
        let mut ticks = self.ticks(Duration::from_millis(CHECK_INTERVAL_MS));
        loop {
            ticks.tick().await;
            if !self.is_leader() {
                continue;
            }
            let metrics = self.inner.raft.metrics().borrow().clone();
            // A change takes effect when it is appended. Without a quorum, it could leave only voters that have just failed.
            let absent = if self.has_recent_quorum() { self.absent_members() } else { BTreeSet::new() };
            if let Some(change) = next_change(&self.state(), &self.state_after_removals(), &absent, &metrics) {
                tracing::info!(?change, "changing cluster membership");
                match timeout(VOTER_CHANGE_TIMEOUT, self.inner.raft.change_membership(change, true)).await {
                    Ok(Ok(_)) => {}
                    Ok(Err(error)) => tracing::debug!(%error, "cluster membership change failed"),
                    Err(_) => tracing::warn!("cluster membership change is slow"),
                }
            }
        }
    }
}

/// Moves away from live nodes are included only if `may_start_moves` is set.
fn plan_to_commands(plan: &Plan, may_start_moves: bool) -> Vec<Command> {
    let mut by_owner: BTreeMap<NodeId, Vec<_>> = BTreeMap::new();
    plan.assign.iter().for_each(|step| by_owner.entry(step.from).or_default().push((step.slot, step.to)));
    let assigned = by_owner.into_iter().map(|(from, slots)| Command::Assign { from, slots });
    let started = may_start_moves.then(|| Command::BeginMoves { moves: plan.begin.iter().map(|step| (step.slot, step.to)).collect() });
    assigned.chain(started).collect()
}

type Change = ChangeMembers<u64, BasicNode>;

/// Returns the next single change: first add missing members as learners, then correct the voters, then drop removed nodes.
fn next_change(state: &State, after_removals: &State, absent: &BTreeSet<NodeId>, metrics: &RaftMetrics<u64, BasicNode>) -> Option<Change> {
    if !state.is_founded() {
        return None;
    }
    let membership = metrics.membership_config.membership();
    let is_joint = membership.get_joint_config().len() > 1;
    let members: BTreeSet<NodeId> = membership.nodes().map(|(id, _)| NodeId(*id)).collect();
    let missing = state.nodes.iter().filter(|(id, _)| !members.contains(*id));
    let missing: BTreeMap<u64, BasicNode> = missing.map(|(id, node)| (id.0, BasicNode::new(&node.spec.address))).collect();
    if !missing.is_empty() && !is_joint {
        return Some(ChangeMembers::AddNodes(missing));
    }
    let current: BTreeSet<NodeId> = membership.voter_ids().map(NodeId).collect();
    let wanted = voters_without_absent(after_removals, &current, &caught_up_nodes(metrics), absent);
    // A joint configuration left by a failed leader is completed by the next leader.
    if is_joint || wanted != current {
        return Some(ChangeMembers::ReplaceAllVoters(wanted.iter().map(|id| id.0).collect()));
    }
    let removed: BTreeSet<u64> = members.difference(&current).filter(|id| !state.nodes.contains_key(*id)).map(|id| id.0).collect();
    (!removed.is_empty()).then_some(ChangeMembers::RemoveNodes(removed))
}

fn caught_up_nodes(metrics: &RaftMetrics<u64, BasicNode>) -> BTreeSet<NodeId> {
    let last = metrics.last_log_index.unwrap_or(0);
    let replication = metrics.replication.iter().flatten();
    replication.filter(|(_, matched)| matched.is_some_and(|id| id.index + LEARNER_LAG_MAX >= last)).map(|(id, _)| NodeId(*id)).collect()
}
