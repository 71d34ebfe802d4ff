//! The node facade: the operations on rooms and sessions that the edge and the HTTP API call.

mod access;
mod client_events;
mod fallback;
mod health;
mod inbox;
mod load;
mod markers;
mod observe;
mod queries;
mod reactions;
mod repair;
mod revalidation;
mod services;
mod submit;
mod supervisor;
mod viewers;

use std::sync::Arc;
use std::time::Duration;

use cluster::{NodeId, Ring, Table};
use ractor::Actor;
use schema::error::RequestError;
use schema::future::boxed;
use schema::peer::PeerMessage;
use schema::{ConnectionId, LoginId, RoomId, SlotId, UserId};
use store::{Journal, Records};
use tokio::sync::oneshot;

use crate::config::Config;
use crate::delivery::worker_queue::{Drain, WorkerCommand, WorkerQueue};
use crate::env::NodeEnv;
use crate::error::Error;
use crate::journal::SlotMessage;
use crate::node::services::Services;
use crate::node::supervisor::Supervisor;
use crate::projector::Projector;
use crate::routing::Peers;
use crate::session::SessionMessage;

pub use crate::connect::ConnectRequest;
pub use inbox::RoomSelection;
pub use inbox::{InboxEntry, InboxPosition, InboxQuery, UnreadFilter};
pub use load::Load;
pub use observe::NodeMetrics;
pub use repair::{RepairRequest, RepairStatus};
pub use submit::NEW_ROOM;
pub use submit::Submission;

/// A node's view of slot ownership and its link to the other nodes.
pub struct ClusterContext {
    pub ring: Arc<Ring>,
    /// Receives this node's peer messages, and may already have buffered some.
    pub peers: Arc<Peers>,
}

/// Cheap to clone.
#[derive(Clone)]
pub struct Node {
    pub(crate) services: Arc<Services>,
    projector: Arc<Projector>,
}

impl Node {
    /// Starts a standalone node that owns all slots, and returns once all of them are served.
    pub async fn start(
        config: Config,
        journal: Arc<dyn Journal>,
        records: Arc<dyn Records>,
        worker_queues: Vec<WorkerQueue>,
    ) -> Result<Self, Error> {
        let ring = Arc::new(Ring::new(NodeId(1), Table::single_node(NodeId(1), journal.grant(), config.slots)));
        Self::start_in_cluster(ClusterContext { ring, peers: Arc::default() }, config, journal, records, worker_queues).await
    }

    /// Starts a cluster node, and returns once the slots that the ring assigns to it are served.
    pub async fn start_in_cluster(
        cluster: ClusterContext,
        config: Config,
        journal: Arc<dyn Journal>,
        records: Arc<dyn Records>,
        worker_queues: Vec<WorkerQueue>,
    ) -> Result<Self, Error> {
        let node = Self::spawn_in_cluster(cluster, config, journal, records, worker_queues).await?;
        node.wait_until_serving().await?;
        Ok(node)
    }

    /// Like [`Self::start_in_cluster`], without waiting, so that the caller can apply tables that move slots away before they are served.
    pub async fn spawn_in_cluster(
        ClusterContext { ring, peers }: ClusterContext,
        config: Config,
        journal: Arc<dyn Journal>,
        records: Arc<dyn Records>,
        worker_queues: Vec<WorkerQueue>,
    ) -> Result<Self, Error> {
        let env = Arc::new(NodeEnv::new(config, ring, peers, records));
        let services = Arc::new(Services::new(env, journal.clone(), worker_queues));
        let spawned = Actor::spawn(None, Supervisor, services.clone()).await;
        spawned.map_err(|error| Error::Slot { slot: 0, reason: error.to_string() })?;
        let router = services.env.router.clone();
        let projected = Box::new(move |slot: SlotId, block| drop(router.slot(slot).cast(SlotMessage::Projected(block))));
        let projector = Arc::new(Projector {
            env: services.env.clone(),
            tails: services.tails.clone(),
            reader: services.reader.clone(),
            confirmations: services.confirmations.clone(),
            journal,
            wakeup: services.slot_context.projector_wakeup.clone(),
            projected,
        });
        tokio::spawn(projector.clone().run());
        let tails = services.tails.clone();
        tokio::spawn(async move { tails.commits.run().await });
        tokio::spawn(services.relay.clone().run(Arc::downgrade(&services.delivery)));
        tokio::spawn(crate::delivery::presence::outbox::run(Arc::downgrade(&services.delivery)));
        tokio::spawn(crate::connect::disconnect::run(Arc::downgrade(&services.connector), services.env.config.offline_after));
        services.delivery.start_saving_receipts();
        services.sessions.start_saving_markers();
        let node = Self { services, projector };
        node.serve_repairs();
        node.services.inbound.start();
        Ok(node)
    }

    /// Waits until each slot that this node owns now is served or has moved away. Errors: a slot cannot be served.
    pub async fn wait_until_serving(&self) -> Result<(), Error> {
        let ring = &self.services.env.ring;
        let table = self.services.env.ring.table();
        for slot in (0..ring.slots()).map(SlotId).filter(|slot| table.slots[usize::from(slot.0)].owner == ring.node()) {
            let (sender, receiver) = oneshot::channel();
            let _ = self.services.env.router.slot(slot).cast(SlotMessage::WaitUntilServing(sender));
            // A dropped sender means that the slot moved away before it was served.
            let serving = receiver.await.unwrap_or(Ok(()));
            serving.map_err(|reason| Error::Slot { slot: slot.0, reason })?;
        }
        Ok(())
    }

    /// Sets the time between a slot's appends, from an idle store to a busy one, if each append is expensive. The default is none.
    pub fn set_append_gap_ms(&self, gap_ms: std::ops::RangeInclusive<u32>) {
        self.services.tails.commits.append_gap.set_range(gap_ms);
    }

    /// Sends a new connection its initial sync. On error, the caller must send the refusal and close the connection.
    pub async fn attach(&self, request: ConnectRequest) -> Result<(), RequestError> {
        crate::connect::initial_sync::sync_connection(&self.services.connector, request).await
    }

    /// Reports that a connection has closed.
    pub fn detach(&self, user: UserId, connection: ConnectionId) {
        crate::connect::disconnect::detach(&self.services.connector, user, connection);
    }

    /// Reports that an I/O worker has `count` fewer connections in the room than it was sent joins for.
    pub fn unsubscribe(&self, room: RoomId, worker: u16, count: u32) {
        self.services.subscribers.unsubscribe(room, worker, count);
    }

    /// Acts on the ring's new table: takes over the slots that this node gained and releases those that it lost.
    pub fn apply_table(&self, previous: &Table) {
        crate::remote::apply_table(&self.services.inbound, previous);
    }

    /// Like [`Self::apply_table`], but lets waiting requests go first. It must run to its end before the next call.
    pub async fn apply_table_yielding(&self, previous: &Table) {
        crate::remote::apply_table_yielding(&self.services.inbound, previous).await;
    }

    /// Sets the callback for logins that another node revoked. It runs before the login's sockets close. Only the first call has an effect.
    pub fn on_revoked(&self, callback: impl Fn(LoginId) + Send + Sync + 'static) {
        let _ = self.services.inbound.on_revoked.set(Box::new(callback));
    }

    /// Closes the sockets of a revoked login, on all nodes.
    pub fn close_login(&self, user: UserId, login: LoginId) {
        self.services.delivery.close_login(user, login);
        for node in self.services.env.peers.reachable_nodes() {
            self.services.env.peers.send(node, &PeerMessage::Revoked { user, login });
        }
    }

    /// The login with which one of the user's open connections signed in.
    pub fn login_of(&self, user: UserId, connection: ConnectionId) -> Option<LoginId> {
        let attachments = self.services.delivery.presence.attachments(user);
        attachments.into_iter().find(|attachment| attachment.connection == connection).map(|attachment| attachment.login)
    }

    /// Sends a best-effort notice, across nodes. Connections receive it as a signal from the system user.
    pub fn send_notice(&self, to: schema::peer::Audience, kind: String, data: String) {
        self.services.delivery.send_notice(to, kind, data);
    }

    /// Sends a best-effort notice to the subscribers of `kind` on the nodes that own these slots.
    pub fn send_notice_to_owners(&self, slots: &[schema::SlotId], kind: &str, data: &str) {
        self.services.delivery.send_notice_to_owners(slots, kind, data);
    }

    /// Subscribes to the notices of this `kind` that are sent to all nodes. It is not the counterpart of [`Self::unsubscribe`].
    pub fn subscribe(&self, kind: &'static str) -> tokio::sync::broadcast::Receiver<String> {
        self.services.delivery.topics.subscribe(kind)
    }

    /// Tells all connections to disconnect.
    pub fn drain_connections(&self, drain: Drain) {
        self.services.subscribers.worker_queues().iter().for_each(|queue| queue.push(WorkerCommand::Drain(drain)));
    }

    /// Saves the slot's sessions and projects its tail, so that the next owner has less to read.
    pub async fn prepare_handover(&self, slot: SlotId) -> Result<(), Error> {
        self.save_sessions(Some(slot)).await;
        Ok(self.projector.flush_slot(slot).await?)
    }

    /// Saves the sessions of a slot, or all. Returns whether the store accepted all unsaved state.
    async fn save_sessions(&self, slot: Option<SlotId>) -> bool {
        let mut receivers = Vec::new();
        self.services.sessions.directory.for_each_active(|user, actor| {
            if slot.is_none_or(|slot| self.services.env.router.session_slot(user) == slot) {
                let (sender, receiver) = oneshot::channel();
                let _ = actor.cast(SessionMessage::Save { answer: sender });
                receivers.push(receiver);
            }
        });
        let mut is_saved = true;
        for receiver in receivers {
            // A session that stopped meanwhile handed its unsaved state to a background task.
            is_saved &= receiver.await.unwrap_or(false);
        }
        is_saved &= self.services.sessions.clone().save_markers(slot).await;
        is_saved && self.services.sessions.background_saves.is_confirmed()
    }

    /// Projects every applied event and saves all sessions and receipts, giving up on those after `SAVE_TIMEOUT`. Errors: projection failed.
    pub async fn flush(&self) -> Result<(), Error> {
        boxed(async move {
            self.services.env.peers.send_all_batches();
            self.services.delivery.reclaim_read_receipts();
            let saved = async {
                while !(self.save_sessions(None).await & self.services.delivery.clone().save_receipts().await) {
                    tokio::time::sleep(SAVE_RETRY_DELAY).await;
                }
            };
            if tokio::time::timeout(SAVE_TIMEOUT, saved).await.is_err() {
                tracing::warn!("timed out saving recent read markers, receipts and drafts; the store is not accepting writes");
            }
            self.projector.flush().await?;
            // If this process stopped with unconfirmed changes, the other nodes would reread all room lists.
            if let Some(retry) = crate::remote::retry_confirmations(&self.services.inbound) {
                let _ = tokio::time::timeout(SAVE_TIMEOUT, retry).await;
            }
            Ok(())
        })
        .await
    }
}

const SAVE_TIMEOUT: Duration = Duration::from_secs(5);
const SAVE_RETRY_DELAY: Duration = Duration::from_millis(100);
