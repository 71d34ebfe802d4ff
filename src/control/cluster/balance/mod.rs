//! Spreads client connections over the nodes. The owner of one slot coordinates, in rounds of best-effort notices:
//!
//! 1. The coordinator's [`Balancer`] tells all nodes how many clients each must move, and to which origins if the targets have any.
//! 2. Each node asks that many idle clients to reconnect, waits for them to arrive elsewhere, and sends its [`Report`].
//!
//! A node that hears no coordinator reports only if it has many connections, so a cluster with few clients exchanges nothing.

mod balancer;
mod pace;
mod shares;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Weak;
use std::time::Duration;

use actors::Node;
use cluster::{Membership, NodeId, Status};
use hubbub_edge::{ConnectionBudget, IoWorkers};
use hubbub_telemetry::health::Health;
use schema::SlotId;
use schema::peer::Audience;
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast::Receiver;
use tokio::time::{Instant, sleep_until, timeout};

use balancer::{Balancer, Moves, REPORTED_MIN, Report, choose_target};

const COORDINATOR_SLOT: SlotId = SlotId(0);
const REPORT_TOPIC: &str = "connections.report";
const MOVES_TOPIC: &str = "connections.moves";
/// Directly precedes the moves.
const TARGETS_TOPIC: &str = "connections.targets";
const ROUND: Duration = Duration::from_secs(5);
/// A round's moves are spread over this many steps.
const STEPS: u32 = 30;
const STEP: Duration = Duration::from_millis(100);
/// Between the last step and the next round.
const REPORT_AFTER: Duration = Duration::from_secs(4);
/// Longer than a round.
const COORDINATOR_TIMEOUT: Duration = Duration::from_secs(6);

/// Each target's `cluster.client_origin`, and how many clients it can take.
type Targets = Vec<(Option<String>, u32)>;

#[derive(Debug, Serialize, Deserialize)]
struct ReportNotice {
    #[serde(flatten)]
    report: Report,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
}

/// Its tasks end when the I/O workers have been dropped.
#[derive(Clone)]
pub(crate) struct Balancing {
    pub node: Node,
    pub membership: Membership,
    pub health: Health,
    pub budget: ConnectionBudget,
    pub workers: Weak<IoWorkers>,
    /// `cluster.client_origin`.
    pub origin: Option<String>,
}

impl Balancing {
    /// A node that does not take part still coordinates the others.
    pub fn start(self, takes_part: bool) {
        if takes_part {
            features::task::spawn(self.clone().take_part(self.node.subscribe(MOVES_TOPIC), self.node.subscribe(TARGETS_TOPIC)));
        }
        let reports = self.node.subscribe(REPORT_TOPIC);
        features::task::spawn(self.coordinate(reports));
    }

    async fn coordinate(self, mut reports: Receiver<String>) {
        let mut balancer = Balancer::default();
        let mut origins = BTreeMap::new();
        let mut rounds = actors::tick::interval(ROUND);
        while self.workers.strong_count() > 0 {
            tokio::select! {
                Ok(notice) = reports.recv() => {
                    if let Ok(ReportNotice { report, origin }) = serde_json::from_str(&notice) {
                        origins.insert(report.node, origin);
                        balancer.on_report(report);
                    }
                }
                _ = rounds.tick() => self.start_round(&mut balancer, &mut origins),
            }
        }
    }

    fn start_round(&self, balancer: &mut Balancer, origins: &mut BTreeMap<NodeId, Option<String>>) {
        let state = self.membership.state();
        origins.retain(|node, _| state.nodes.contains_key(node));
        if state.slot(COORDINATOR_SLOT).is_none_or(|placement| placement.owner != self.membership.node()) {
            *balancer = Balancer::default();
            return;
        }
        let Some(round) = balancer.plan(|node| state.has_status(node, Status::Active)) else { return };
        for node in round.paused {
            tracing::warn!(
                node = node.0,
                "reconnecting clients do not reach a node, so fewer are moved; use a least-connections load balancer that polls \
                 /readyz, or set cluster.client_origin on every node, or set cluster.balance_connections to false"
            );
        }
        let targets: Targets = round.targets.iter().map(|(node, count)| (origins.get(node).cloned().flatten(), *count)).collect();
        if targets.iter().any(|(origin, _)| origin.is_some()) {
            let notice = serde_json::to_string(&targets).expect("targets have a JSON form");
            self.node.send_notice(Audience::Nodes, TARGETS_TOPIC.to_owned(), notice);
        }
        let notice = serde_json::to_string(&round.moves).expect("numbers have a JSON form");
        self.node.send_notice(Audience::Nodes, MOVES_TOPIC.to_owned(), notice);
    }

    async fn take_part(self, mut rounds: Receiver<String>, mut target_notices: Receiver<String>) {
        while self.workers.strong_count() > 0 {
            let notice = timeout(COORDINATOR_TIMEOUT, rounds.recv()).await.ok().and_then(Result::ok);
            let moves = notice.and_then(|notice| serde_json::from_str::<Moves>(&notice).ok());
            if let Some(moves) = &moves {
                let own = moves.iter().find(|(node, _)| *node == self.membership.node());
                let latest = std::iter::from_fn(|| target_notices.try_recv().ok()).last();
                let targets: Targets = latest.and_then(|notice| serde_json::from_str(&notice).ok()).unwrap_or_default();
                self.move_clients(own.map_or(0, |(_, count)| *count), &targets).await;
            }
            if let Some(report) = self.report().filter(|report| moves.is_some() || report.connections >= REPORTED_MIN) {
                let notice =
                    serde_json::to_string(&ReportNotice { report, origin: self.origin.clone() }).expect("a report has a JSON form");
                self.node.send_notice_to_owners(&[COORDINATOR_SLOT], REPORT_TOPIC, &notice);
            }
        }
    }

    /// Returns when the round's report is due.
    async fn move_clients(&self, count: u32, targets: &Targets) {
        let started = Instant::now();
        for step in 0..STEPS {
            let due = count * (step + 1) / STEPS - count * step / STEPS;
            if due > 0 {
                sleep_until(started + STEP * step).await;
                let origin = choose_target(targets, rand::random()).and_then(Option::as_deref);
                self.workers.upgrade().into_iter().for_each(|workers| workers.move_idle_clients(due, origin));
            }
        }
        sleep_until(started + REPORT_AFTER).await;
    }

    /// `None` on a single node, and on one with a weight of 0, whose share of the slots says nothing about its share of the clients.
    fn report(&self) -> Option<Report> {
        let state = self.membership.state();
        let node = self.membership.node();
        let member = state.nodes.get(&node).filter(|member| member.spec.weight > 0 && state.nodes.len() > 1)?;
        let workers = self.workers.upgrade()?;
        let saturated = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        Some(Report {
            node,
            incarnation: member.incarnation,
            weight: member.spec.weight,
            connections: saturated(workers.connections()),
            connecting: saturated(workers.connections().saturating_sub(workers.live_connections())),
            connections_max: saturated(self.budget.sockets_max),
            is_ready: self.health.ready().ok,
            is_overloaded: self.node.is_overloaded(),
        })
    }
}
