//! openraft's network interface, implemented over the cluster lane.

#![allow(clippy::result_large_err, reason = "openraft defines the error types")]

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use openraft::error::{InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetwork, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest, InstallSnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{AnyError, BasicNode, LogId, Vote};
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::fitness::Fitness;
use super::frame::{Notice, Request, RequestBody, Response};
use super::quiet::Quiet;
use super::quorum::Quorum;
use crate::detector::Detector;
use crate::link::{CallError, Mesh};
use crate::raft::{TypeConfig, decode, encode};
use crate::ring::NodeId;

type Failure<E> = RPCError<u64, BasicNode, RaftError<u64, E>>;

/// The delay before an unreachable node is retried.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// How long an append request stays pending across openraft's retries. A late response is credited to the last retry, so a quorum can
/// appear up to this much more recent than it is.
const APPEND_TIMEOUT: Duration = Duration::from_millis(1_000);
/// How long a quiet learner's acknowledgement stands for repeats of the same empty append. openraft repeats it every 90 ms.
const QUIET_APPEND_INTERVAL: Duration = Duration::from_millis(400);

#[derive(Clone)]
pub struct Network {
    pub cluster: u128,
    pub mesh: Arc<Mesh>,
    pub quorum: Arc<Quorum>,
    pub detector: Arc<Mutex<Detector>>,
    pub fitness: Arc<Fitness>,
    pub quiet: Arc<Quiet>,
    pub is_resigning: Arc<AtomicBool>,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Client;

    async fn new_client(&mut self, id: u64, _node: &BasicNode) -> Client {
        Client { network: self.clone(), to: NodeId(id), pending: None, acknowledged: None, matched: None }
    }
}

/// The Raft client for one node. The mesh resolves its address.
pub struct Client {
    network: Network,
    to: NodeId,
    /// An append that openraft has timed out on. If openraft resends the same entries, the original response is used. Otherwise a cluster
    /// whose disk or network latency exceeds the heartbeat interval could never commit.
    pending: Option<PendingAppend>,
    /// The last append, if it succeeded.
    acknowledged: Option<SentAppend>,
    /// The last entry that the node is known to have stored.
    matched: Option<LogId<u64>>,
}

struct SentAppend {
    key: AppendKey,
    commit: Option<LogId<u64>>,
    /// The recipient may be quiet.
    is_quiet: bool,
    at: Instant,
}

impl SentAppend {
    /// Whether `next` would tell a quiet learner nothing new, and is not due yet. A learner's responses do not count towards a quorum.
    fn makes_redundant(&self, next: &Self) -> bool {
        let is_repeat = next.key.last.is_none() && self.key == next.key && self.commit == next.commit;
        is_repeat && self.is_quiet && next.is_quiet && next.at - self.at < QUIET_APPEND_INTERVAL
    }
}

struct PendingAppend {
    sent: SentAppend,
    response: JoinHandle<Result<Bytes, CallError>>,
}

/// Identifies an append request by its leader and its log range.
#[derive(PartialEq, Eq)]
struct AppendKey {
    vote: Vote<u64>,
    after: Option<LogId<u64>>,
    last: Option<LogId<u64>>,
}

impl AppendKey {
    fn of(request: &AppendEntriesRequest<TypeConfig>) -> Self {
        Self { vote: request.vote, after: request.prev_log_id, last: request.entries.last().map(|entry| entry.log_id) }
    }
}

impl Client {
    fn is_quiet(&self) -> bool {
        self.network.quiet.learners.lock().contains(&self.to)
    }

    /// The request is queued before the future is polled.
    fn send(&self, body: RequestBody, timeout: Duration) -> impl Future<Output = Result<Bytes, CallError>> + Send + use<> {
        // Only a leader appends. It shares its quorum age, failure timeout and findings with its followers.
        let Network { cluster, mesh, quorum, detector, fitness, .. } = &self.network;
        let is_leader = matches!(body, RequestBody::Append(_));
        let quorum_ago_ms = is_leader.then(|| quorum.age_ms());
        let silence_ms = is_leader.then(|| detector.lock().timeout_ms());
        let notice = is_leader.then(|| Notice { is_quiet: self.is_quiet(), ..fitness.notice_for(self.to) });
        let request = Request { cluster: *cluster, to: self.to, body, quorum_ago_ms, silence_ms, notice };
        mesh.request(self.to, encode(&request).into(), timeout)
    }

    async fn call<E: std::error::Error + 'static>(&self, body: RequestBody, option: &RPCOption) -> Result<Response, Failure<E>> {
        decode_response(self.send(body, option.hard_ttl())).await
    }

    async fn append(&mut self, request: AppendEntriesRequest<TypeConfig>) -> Result<Response, Failure<openraft::error::Infallible>> {
        if self.network.is_resigning.load(Ordering::Relaxed) {
            return Err(Unreachable::new(&CallError::Unreachable).into());
        }
        let sent =
            SentAppend { key: AppendKey::of(&request), commit: request.leader_commit, is_quiet: self.is_quiet(), at: Instant::now() };
        if self.acknowledged.as_ref().is_some_and(|last| last.makes_redundant(&sent)) {
            return Ok(Response::Append(Ok(AppendEntriesResponse::Success)));
        }
        self.acknowledged = None;
        if self.pending.as_ref().is_none_or(|pending| pending.sent.key != sent.key) {
            self.pending = Some(PendingAppend { sent, response: tokio::spawn(self.send(RequestBody::Append(request), APPEND_TIMEOUT)) });
        }
        let pending = self.pending.as_mut().expect("a pending append was just set");
        let response = (&mut pending.response).await.unwrap_or(Err(CallError::Unreachable));
        let answered = self.pending.take().map(|pending| pending.sent);
        let response = decode_response(std::future::ready(response)).await;
        if matches!(response, Ok(Response::Append(Ok(AppendEntriesResponse::Success)))) {
            self.acknowledged = answered;
        }
        response
    }

    fn remote_error<E: std::error::Error + 'static>(&self, error: RaftError<u64, E>) -> Failure<E> {
        RPCError::RemoteError(RemoteError::new(self.to.0, error))
    }
}

async fn decode_response<E: std::error::Error + 'static>(
    response: impl Future<Output = Result<Bytes, CallError>>,
) -> Result<Response, Failure<E>> {
    match response.await {
        Ok(response) => decode(&response).map_err(|error| NetworkError::new(&error).into()),
        // `Unreachable` makes openraft back off, which is harmless without a connection.
        Err(error @ CallError::Unreachable) => Err(Unreachable::new(&error).into()),
        Err(error) => Err(NetworkError::new(&error).into()),
    }
}

/// The error for a response from another node or cluster, or of the wrong kind.
fn wrong_node<E: std::error::Error + 'static>() -> Failure<E> {
    RPCError::Unreachable(Unreachable::from(AnyError::error("a different node responded at that address")))
}

impl RaftNetwork<TypeConfig> for Client {
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<u64>, Failure<openraft::error::Infallible>> {
        let previous = request.prev_log_id;
        let last = request.entries.last().map(|entry| entry.log_id).or(previous);
        let Response::Append(result) = self.append(request).await? else { return Err(wrong_node()) };
        match &result {
            Ok(AppendEntriesResponse::Success) => self.matched = self.matched.max(last),
            Ok(AppendEntriesResponse::Conflict) if previous <= self.matched => {
                self.matched = None;
                tracing::warn!(node = self.to.0, "a node has lost Raft entries, probably in a disk rollback; sending them again");
            }
            _ => {}
        }
        result.map_err(|error| self.remote_error(error))
    }

    async fn install_snapshot(
        &mut self,
        request: InstallSnapshotRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<InstallSnapshotResponse<u64>, Failure<InstallSnapshotError>> {
        match self.call(RequestBody::Snapshot(request), &option).await? {
            Response::Snapshot(result) => result.map_err(|error| self.remote_error(error)),
            _ => Err(wrong_node()),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<u64>,
        option: RPCOption,
    ) -> Result<VoteResponse<u64>, Failure<openraft::error::Infallible>> {
        match self.call(RequestBody::Vote(request), &option).await? {
            Response::Vote(result) => result.map_err(|error| self.remote_error(error)),
            _ => Err(wrong_node()),
        }
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(RETRY_DELAY))
    }
}
