//! Starts membership from a directory, as the founder of a cluster, a newly joined node or a restarting node.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use openraft::{BasicNode, Raft, SnapshotPolicy};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::election::ElectionBackoff;
use super::fitness::Fitness;
use super::network::Network;
use super::quiet::Quiet;
use super::quorum::Quorum;
use super::{Error, Membership};
use crate::detector::Detector;
use crate::link::Mesh;
use crate::raft::{self, Disk, Identity, LogStore, StateMachine, Stored, TypeConfig, Writer};
use crate::ring::NodeId;
use crate::state::{Command, Outcome, Spec};

/// The first node has no join entry. Log index 1 is never a join entry, so the ID cannot collide.
pub const FOUNDER: NodeId = NodeId(1);
const RAFT_FILE: &str = "raft.redb";

/// A node's opened Raft file and its contents.
pub struct RaftStorage {
    stored: Stored,
    writer: Writer,
    writer_task: JoinHandle<()>,
}

#[derive(Clone, Debug)]
pub struct Config {
    pub spec: Spec,
    /// The highest grant that this node's store has seen. All later grants are higher.
    pub highest_grant: u64,
    /// The slot count, used only if this node founds the cluster.
    pub slots: u16,
}

impl RaftStorage {
    /// Opens this node's private directory, creating it if needed. Must be called in the runtime that membership will run in.
    pub fn open(dir: &Path) -> Result<Self, Error> {
        let file = dir.join(RAFT_FILE);
        let open_error = |error: std::io::Error| raft::Error::Open { path: file.display().to_string(), reason: error.to_string() };
        std::fs::create_dir_all(dir).map_err(open_error)?;
        let (disk, stored) = Disk::open(&file)?;
        let (writer, writer_task) = Writer::spawn(disk);
        Ok(Self { stored, writer, writer_task })
    }

    /// Returns `None` if the node has not founded or joined a cluster yet.
    pub fn identity(&self) -> Option<Identity> {
        self.stored.identity
    }

    /// Releases the file, so that another process can open it.
    pub async fn close(self) {
        drop(self.writer);
        let _ = self.writer_task.await;
    }

    /// The identity is durable when this returns.
    pub async fn save_identity(&mut self, identity: Identity) -> Result<(), Error> {
        self.writer.save_identity(identity).await.map_err(|error| raft::Error::Write(error.to_string()))?;
        self.stored.identity = Some(identity);
        Ok(())
    }
}

impl Membership {
    /// Must be called in the runtime that membership will run in. Use [`Self::wait_until_active`] to learn when the cluster has registered
    /// this process.
    ///
    /// Panics: if `storage` has no identity.
    pub async fn start(storage: RaftStorage, config: Config, mesh: Arc<Mesh>) -> Result<Self, Error> {
        let RaftStorage { mut stored, writer, writer_task } = storage;
        let identity = stored.identity.expect("the identity must be saved before membership starts");
        stored.forget_leadership(identity.node);
        let log = LogStore::new(&mut stored, writer.clone());
        log.verify()?;
        let machine = StateMachine::new(&mut stored, writer)?;
        let state = machine.watch();
        let drains = machine.drains();
        let quorum = Arc::new(Quorum::new());
        let detector = Arc::new(Mutex::new(Detector::new(identity.node, 0)));
        let fitness = Arc::new(Fitness::new());
        let quiet = Arc::new(Quiet::default());
        let is_resigning = Arc::new(AtomicBool::new(false));
        let network = Network {
            cluster: identity.cluster,
            mesh: mesh.clone(),
            quorum: quorum.clone(),
            detector: detector.clone(),
            fitness: fitness.clone(),
            quiet: quiet.clone(),
            is_resigning: is_resigning.clone(),
        };
        let raft = Raft::<TypeConfig>::new(identity.node.0, Arc::new(raft_config()), network, log, machine);
        let is_dormant = watch::Sender::new(false);
        let is_quiet = watch::Sender::new(false);
        let pause_signals = [is_dormant.subscribe(), is_quiet.subscribe()];
        let raft = raft::with_pausable_ticker(pause_signals, raft).await.map_err(|error| Error::Stopped(error.to_string()))?;
        let inner = super::Inner {
            identity,
            spec: Mutex::new(config.spec),
            grant_floor: config.highest_grant,
            raft,
            state,
            mesh,
            runtime: Handle::current(),
            detector,
            heartbeat_target: Mutex::default(),
            quorum,
            fitness,
            quiet,
            is_resigning,
            is_abstaining: false.into(),
            is_retiring: false.into(),
            leaving: Mutex::default(),
            outages: Mutex::default(),
            drains,
            undrained_at: 0.into(),
            is_starting: watch::Sender::new(false),
            leader_commit: 0.into(),
            no_quorum: watch::Sender::new(None),
            leader: watch::Sender::new(None),
            election_backoff: Mutex::new(ElectionBackoff::new(0)),
            started: Instant::now(),
            is_dormant,
            is_quiet,
            incarnation: 0.into(),
            tasks: Mutex::default(),
            writer_task: Mutex::new(Some(writer_task)),
        };
        let membership = Self { inner: Arc::new(inner) };
        membership.found_cluster(config.slots).await?;
        membership.spawn_tasks();
        Ok(membership)
    }

    /// Does nothing except on the founder. It is idempotent, so an interrupted start resumes.
    async fn found_cluster(&self, slots: u16) -> Result<(), Error> {
        let raft = &self.inner.raft;
        let stopped = |error: &dyn std::fmt::Display| Error::Stopped(error.to_string());
        if self.node() != FOUNDER {
            return Ok(());
        }
        let spec = self.inner.spec.lock().clone();
        if !raft.is_initialized().await.map_err(|error| stopped(&error))? {
            let initial_members = std::collections::BTreeMap::from([(FOUNDER.0, BasicNode::new(&spec.address))]);
            raft.initialize(initial_members).await.map_err(|error| stopped(&error))?;
        }
        let is_only_voter = raft.with_raft_state(|state| state.membership_state.effective().voter_ids().eq([FOUNDER.0])).await;
        let is_only_voter = is_only_voter.map_err(|error| stopped(&error))?;
        if !is_only_voter {
            return Ok(());
        }
        // This is the only voter, so it need not wait for the election timeout.
        raft.trigger().elect().await.map_err(|error| stopped(&error))?;
        let command =
            Command::Bootstrap { cluster: self.inner.identity.cluster, node: FOUNDER, spec, slots, highest_grant: self.inner.grant_floor };
        match self.propose(command).await? {
            Outcome::Active { incarnation } => {
                self.inner.incarnation.store(incarnation, std::sync::atomic::Ordering::Release);
                Ok(())
            }
            Outcome::Refused(crate::state::Refusal::Founded) => Ok(()),
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(stopped(&format!("unexpected response: {other:?}"))),
        }
    }

    fn spawn_tasks(&self) {
        let tasks = [
            tokio::spawn(self.clone().track_cluster()),
            tokio::spawn(self.clone().send_heartbeats()),
            tokio::spawn(self.clone().maintain_activation()),
            tokio::spawn(self.clone().run_leader_loop()),
            tokio::spawn(self.clone().maintain_voters()),
            tokio::spawn(self.clone().monitor_quorum()),
            tokio::spawn(self.clone().gate_elections()),
            tokio::spawn(self.clone().regulate_pace()),
            tokio::spawn(self.clone().resign_when_unfit()),
        ];
        self.inner.tasks.lock().extend(tasks);
    }
}

/// A follower stands for election 260 to 320 ms after its last contact with the leader: the election timeout plus openraft's leader lease,
/// which equals `election_timeout_max`. openraft checks that every 90 ms, so a new leader is elected within 450 ms. openraft's defaults
/// take about twice as long.
fn raft_config() -> openraft::Config {
    let config = openraft::Config {
        cluster_name: "hubbub".into(),
        heartbeat_interval: 60,
        election_timeout_min: 100,
        election_timeout_max: 160,
        install_snapshot_timeout: 2_000,
        // Encoding can double a chunk's size, and the result must fit in a frame.
        snapshot_max_chunk_size: 256 << 10,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(1_000),
        max_in_snapshot_log_to_keep: 200,
        replication_lag_threshold: 2_000,
        ..openraft::Config::default()
    };
    config.validate().expect("the Raft settings are consistent")
}
