//! Cluster-wide operator queries: message traces and node metrics.

use std::cmp::Reverse;
use std::collections::HashMap;

use futures_util::future::join_all;
use schema::client::RequestHeader;
use schema::peer::trace::{Parent, Step, Trace, TraceQuery, TraceTarget};
use schema::peer::{PeerRequest, PeerResponse};
use schema::{Cmid, RoomId, UserId};

use super::Node;
use crate::telemetry::trace::{MergedTrace, merge};

/// Maximum traces in one listing.
const TRACES_MAX: u16 = 50;

/// The metrics that one node reports.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeMetrics {
    pub node: u64,
    /// Metrics by name, each the sum over its labels.
    pub metrics: Vec<(String, f64)>,
    /// The busiest rooms, each with its number of events in the last ten seconds.
    pub rooms: Vec<(RoomId, u32)>,
}

impl Node {
    /// This node's ID in the cluster.
    pub fn id(&self) -> u64 {
        self.services.env.ring.node().0
    }
    /// Returns `None` if no reachable node traced the message.
    pub async fn trace(&self, message: TraceQuery) -> Option<MergedTrace> {
        let traces = self.traces_by_node(message).await;
        // A node that only forwarded the message knows it by its cmid alone.
        match (message, traces.first()) {
            (TraceQuery::Place { .. }, Some((_, Trace { cmid, .. }))) => merge(&self.traces_by_node(TraceQuery::Id { cmid: *cmid }).await),
            _ => merge(&traces),
        }
    }

    async fn traces_by_node(&self, message: TraceQuery) -> Vec<(u64, Trace)> {
        let local = self.services.subscribers.tracer.find(message).map(|trace| (self.services.env.ring.node().0, trace));
        let remote = self.call_all(&PeerRequest::Trace { message }).await.into_iter().filter_map(|(node, response)| match response {
            PeerResponse::Trace { trace } => trace.map(|trace| (node, trace)),
            _ => None,
        });
        local.into_iter().chain(remote).collect()
    }

    /// The most recently traced messages of all nodes, newest first.
    pub async fn traces(&self) -> Vec<MergedTrace> {
        let local = self.services.subscribers.tracer.newest(TRACES_MAX.into());
        let peers =
            self.call_all(&PeerRequest::Traces { max: TRACES_MAX }).await.into_iter().filter_map(|(node, response)| match response {
                PeerResponse::Traces { traces } => Some((node, traces)),
                _ => None,
            });
        let mut by_cmid: HashMap<Cmid, Vec<(u64, Trace)>> = HashMap::new();
        for (node, traces) in peers.chain([(self.id(), local)]) {
            traces.into_iter().for_each(|trace| by_cmid.entry(trace.cmid).or_default().push((node, trace)));
        }
        // A trace whose first step has been evicted is older than the listed ones.
        let has_first_step = |trace: &MergedTrace| trace.legs.first().is_some_and(|leg| leg.step == Step::Received {});
        let mut merged: Vec<MergedTrace> = by_cmid.values().filter_map(|traces| merge(traces)).filter(has_first_step).collect();
        merged.sort_by_key(|trace| Reverse(trace.at_us));
        merged.truncate(TRACES_MAX.into());
        merged
    }

    /// Traces all messages of a room or user for `duration_s` seconds. Returns the number of nodes that started tracing, including this one.
    pub async fn start_tracing(&self, target: TraceTarget, duration_s: u32) -> usize {
        self.services.subscribers.tracer.start_tracing(target, duration_s);
        let responses = self.call_all(&PeerRequest::StartTracing { target, duration_s }).await;
        1 + responses.iter().filter(|(_, response)| *response == PeerResponse::TracingStarted).count()
    }

    /// Marks an upcoming request for tracing, as part of the caller's span.
    pub fn set_trace_parent(&self, user: UserId, header: &RequestHeader, parent: Parent) {
        self.services.subscribers.tracer.set_parent(user, header, parent);
    }
    /// Takes up to `max` traces that started before `before_us` (microseconds since the Unix epoch). Each is exported only once.
    pub fn take_traces(&self, before_us: u64, max: usize) -> Vec<Trace> {
        self.services.subscribers.tracer.take_for_export(before_us, max)
    }

    /// Sets the callback that reads this node's metrics. Only the first call has an effect.
    pub fn on_metrics(&self, read: impl Fn(&[String]) -> Vec<(String, f64)> + Send + Sync + 'static) {
        let _ = self.services.inbound.on_metrics.set(Box::new(read));
    }
    /// The metrics of all nodes that respond, this node first.
    pub async fn node_metrics(&self, names: &[&str]) -> Vec<NodeMetrics> {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let local = (self.services.env.ring.node().0, self.services.inbound.metrics_response(&names));
        let remote = self.call_all(&PeerRequest::Metrics { names }).await;
        let all = std::iter::once(local).chain(remote).filter_map(|(node, response)| match response {
            PeerResponse::Metrics { metrics, rooms } => Some(NodeMetrics { node, metrics, rooms }),
            _ => None,
        });
        all.collect()
    }

    /// Fails if the store has recently refused a post for lack of disk space.
    pub fn check_store_space(&self) -> Result<(), String> {
        let has_refused = self.services.rooms.full_disk.has_refused_recently();
        if has_refused { Err("the store's disk is nearly full, so new messages are refused".into()) } else { Ok(()) }
    }

    /// Sets what this node answers to another node's [`Self::peer_reports`].
    pub fn on_report(&self, read: impl Fn() -> String + Send + Sync + 'static) {
        let _ = self.services.inbound.on_report.set(Box::new(read));
    }
    /// The reports of the other nodes that respond.
    pub async fn peer_reports(&self) -> Vec<(u64, String)> {
        let reports = self.call_all(&PeerRequest::NodeReport {}).await.into_iter().filter_map(|(node, response)| match response {
            PeerResponse::NodeReport { json } => Some((node, json)),
            _ => None,
        });
        reports.collect()
    }

    async fn call_all(&self, request: &PeerRequest) -> Vec<(u64, PeerResponse)> {
        let peers = &self.services.env.peers;
        let calls = peers.reachable_nodes().into_iter().map(async |node| Some((node.0, peers.rpc(node, request).await?)));
        join_all(calls).await.into_iter().flatten().collect()
    }
}
