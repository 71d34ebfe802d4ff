//! Handles heartbeats and requests on the cluster lane. The link has already authenticated their senders.

use std::sync::atomic::Ordering;

use openraft::error::{ClientWriteError, RaftError};
use openraft::raft::AppendEntriesResponse;
use tokio::runtime::Handle;

use super::Membership;
use super::frame::{Heartbeat, Request, RequestBody, Response};
use crate::link::{Lane, LinkHandler, QuietLinks, ReceivedMessage, ReceivedRequest, SenderInfo};
use crate::raft::{decode, encode};
use crate::ring::NodeId;
use crate::state::{Command, Outcome, Refusal};

impl LinkHandler for Membership {
    /// Dials back at once, so that the leader reaches a starting node before that node stands for election.
    fn on_connected(&self, from: SenderInfo) {
        self.inner.detector.lock().on_connected(from.node);
        self.inner.mesh.redial_now(from.node);
    }
    fn on_disconnected(&self, from: SenderInfo) {
        self.inner.detector.lock().on_disconnected(from.node, self.now_ms());
    }
    fn quiet_links(&self) -> QuietLinks {
        self.inner.mesh.quiet_links().clone()
    }
    /// The membership runtime, which chat load does not affect.
    fn runtime(&self, _lane: Lane) -> Option<Handle> {
        Some(self.inner.runtime.clone())
    }

    /// Every message on this lane is a heartbeat.
    fn on_message(&self, message: ReceivedMessage) {
        if let Ok(heartbeat) = decode::<Heartbeat>(&message.body)
            && heartbeat.cluster == self.inner.identity.cluster
            && heartbeat.node == message.from.node
        {
            self.inner.detector.lock().on_heartbeat(heartbeat.node, heartbeat.incarnation, self.now_ms());
            self.inner.election_backoff.lock().on_heartbeat((heartbeat.node, heartbeat.incarnation), self.now_ms());
            self.inner.fitness.on_heartbeat(heartbeat.node, heartbeat.incarnation, heartbeat.report);
        }
    }

    /// Runs on the membership thread. Requests may be reordered there, which Raft tolerates.
    fn on_request(&self, received: ReceivedRequest) {
        let membership = self.clone();
        self.inner.runtime.spawn(async move {
            let response = match decode::<Request>(&received.body) {
                Ok(request) if membership.is_for_this_node(&request) => membership.handle_request(request).await,
                _ => Response::WrongRecipient,
            };
            received.respond(Ok(encode(&response).into()), membership.state().version);
        });
    }
}

impl Membership {
    fn is_for_this_node(&self, request: &Request) -> bool {
        request.cluster == self.inner.identity.cluster && request.to == self.node()
    }

    async fn handle_request(&self, Request { body, quorum_ago_ms, silence_ms, notice, .. }: Request) -> Response {
        let raft = &self.inner.raft;
        match body {
            RequestBody::Append(request) => {
                let now_ms = self.now_ms();
                let leader = NodeId(request.vote.leader_id.node_id);
                let notice = notice.unwrap_or_default();
                self.inner.election_backoff.lock().on_leader_contact(now_ms);
                self.inner.heartbeat_target.lock().on_leader_contact(leader, now_ms + notice.allowance_ms());
                self.on_quiet_permit(leader, notice.is_quiet);
                self.inner.leader_commit.fetch_max(request.leader_commit.map_or(0, |id| id.index), Ordering::Relaxed);
                if let Some(silence_ms) = silence_ms {
                    self.inner.detector.lock().adopt_timeout(silence_ms, now_ms);
                }
                // Before the entries, so that this node knows its fault when it sees that it is marked down.
                self.inner.fitness.on_append_started(notice);
                let response = raft.append_entries(request).await;
                self.inner.fitness.on_append_completed();
                // Ignore the quorum age from a deposed leader, whose append is rejected.
                if let (Ok(AppendEntriesResponse::Success | AppendEntriesResponse::PartialSuccess(_)), Some(ago_ms)) =
                    (&response, quorum_ago_ms)
                {
                    self.inner.quorum.record(ago_ms);
                }
                Response::Append(response)
            }
            RequestBody::Vote(request) => {
                let candidate_last_log_id = request.last_log_id;
                let response = raft.vote(request).await;
                if response.as_ref().is_ok_and(|response| !response.vote_granted && response.last_log_id > candidate_last_log_id) {
                    self.inner.election_backoff.lock().on_stale_candidate(self.now_ms());
                }
                Response::Vote(response)
            }
            RequestBody::Snapshot(request) => Response::Snapshot(raft.install_snapshot(request).await),
            RequestBody::Propose(command) => self.write_local(command).await,
            RequestBody::Witness(suspect) => self.witness(suspect).await,
        }
    }

    /// Appends the command to the Raft log if this node is the leader.
    pub(super) async fn write_local(&self, command: Command) -> Response {
        // Without a quorum, retried proposals would pile up in the log and never complete.
        if self.is_leader() && self.no_quorum_since().is_some() {
            return Response::NotLeader(None);
        }
        // The store normally rejects an outdated node with a clear error, but not before the feature level has risen.
        // The check cannot be in the state machine, because older releases must compute the same state. It responds `Stale`, because
        // they cannot decode a new `Refusal` variant.
        if let Command::Join { spec } | Command::Admit { spec, .. } | Command::Activate { spec, .. } = &command
            && self.is_leader()
            && (spec.feature_level() < self.state().feature_level() || self.is_outdated(&spec.release))
        {
            tracing::warn!(
                address = spec.address,
                release = spec.release,
                "refused a node whose release is too old; install this release on it"
            );
            return Response::Proposed(Outcome::Refused(Refusal::Stale));
        }
        if let Command::Remove { node } = &command
            && self.is_leader()
            && self.defer_removal(*node)
        {
            return Response::NotLeader(None);
        }
        match self.inner.raft.client_write(command).await {
            Ok(response) => Response::Proposed(response.data),
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(forward))) => Response::NotLeader(forward.leader_id.map(NodeId)),
            Err(error) => {
                tracing::warn!(%error, "failed to write a Raft entry");
                Response::NotLeader(None)
            }
        }
    }
}
