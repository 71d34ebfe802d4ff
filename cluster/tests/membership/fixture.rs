//! An in-process cluster with real membership code and files, on the link's simulated transport.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use cluster::fitness::Environment;
use cluster::link::{Lane, Limits, Listener, Mesh, SimNet};
use cluster::membership::{ClusterStatus, Config, Error, Identity, Membership, RaftStorage};
use cluster::{Command, NodeId, Outcome, Spec, Status};
use parking_lot::Mutex;
use tempfile::TempDir;

/// On the paused clock. A condition that takes longer is assumed never to hold.
const DEADLINE: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
pub const FOUNDER: Identity = Identity { node: NodeId(1), cluster: 7 };

pub struct TestCluster {
    pub net: SimNet,
    cuts: Mutex<Vec<(NodeId, NodeId)>>,
    dirs: BTreeMap<String, TempDir>,
    pub nodes: BTreeMap<String, Membership>,
    listeners: BTreeMap<String, Listener>,
    clock: Arc<PausedClock>,
}

/// A wall clock that follows the paused one. On a slow machine, the system's would make the nodes' reports seem far apart.
struct PausedClock {
    started: tokio::time::Instant,
    started_wall: SystemTime,
}

impl Environment for PausedClock {
    fn reaches_store(&self) -> bool {
        true
    }

    fn wall_ms(&self) -> u64 {
        (self.started_wall + self.started.elapsed()).duration_since(SystemTime::UNIX_EPOCH).unwrap().as_millis() as u64
    }
}

pub fn spec(name: &str) -> Spec {
    Spec { address: name.into(), zone: String::new(), weight: 100, ..Spec::default() }
}

/// Uses a memory file system where there is one. These tests are not about disks, and five nodes that sync to one are slow.
pub fn temp_dir() -> TempDir {
    rlimit::increase_nofile_limit(u64::MAX).unwrap();
    tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("failed to create a temporary directory")
}

/// Starts a node with the identity stored in `dir`, or as `newcomer` if there is none.
pub async fn start(net: &SimNet, dir: &Path, name: &str, newcomer: Identity, highest_grant: u64) -> Result<(Membership, Listener), Error> {
    let mut storage = RaftStorage::open(dir)?;
    if storage.identity().is_none() {
        storage.save_identity(newcomer).await?;
    }
    let local_node = storage.identity().expect("the identity was just saved").node;
    let transport = Arc::new(net.join(local_node, name));
    let mesh = Arc::new(Mesh::new(transport.clone(), local_node, Lane::Cluster, Limits::default(), Arc::new(())));
    let node = Membership::start(storage, Config { spec: spec(name), highest_grant, slots: 64 }, mesh).await?;
    let listener = Listener::listen(transport, local_node, Limits::default(), Arc::new(node.clone()));
    Ok((node, listener))
}

impl TestCluster {
    pub fn empty() -> Self {
        let clock = Arc::new(PausedClock { started: tokio::time::Instant::now(), started_wall: SystemTime::now() });
        Self {
            net: SimNet::default(),
            cuts: Mutex::default(),
            dirs: BTreeMap::new(),
            nodes: BTreeMap::new(),
            listeners: BTreeMap::new(),
            clock,
        }
    }

    /// Starts a cluster that n1 founds and the other nodes join one by one.
    pub async fn with_nodes(count: usize) -> Self {
        let mut cluster = Self::empty();
        cluster.start("n1", FOUNDER).await.expect("n1 should found the cluster");
        for n in 2..=count {
            cluster.join(&format!("n{n}")).await;
        }
        let voters = [0, 1, 1, 3, 3, 5, 5, 5][count];
        cluster.wait_until("the voter set is complete", |cluster| cluster.all_agree(|status| status.voters.len() == voters)).await;
        cluster
    }

    pub async fn join(&mut self, name: &str) -> NodeId {
        let newcomer = self.admit(name).await;
        let node = self.start(name, newcomer).await.expect("the node should start");
        node.wait_until_active().await.expect("the node should activate");
        node.node()
    }

    /// Registers a new node with the cluster without starting it.
    pub async fn admit(&self, name: &str) -> Identity {
        let seed = self.nodes.values().next().expect("a node should be running");
        match seed.propose(Command::Join { spec: spec(name) }).await.expect("the join should commit") {
            Outcome::Joined { node, cluster } => Identity { node, cluster },
            other => panic!("{name} was not admitted: {other:?}"),
        }
    }

    /// Starts a node's process, reusing its directory if it has one.
    pub async fn start(&mut self, name: &str, newcomer: Identity) -> Result<Membership, Error> {
        let dir = self.dirs.entry(name.into()).or_insert_with(temp_dir).path().to_owned();
        let (node, listener) = start(&self.net, &dir, name, newcomer, 0).await?;
        node.set_environment(self.clock.clone());
        self.nodes.insert(name.into(), node.clone());
        self.listeners.insert(name.into(), listener);
        Ok(node)
    }

    /// Restarts a node with its stored identity.
    pub async fn restart(&mut self, name: &str) -> Membership {
        self.start(name, Identity { node: NodeId(0), cluster: 0 }).await.expect("the node should start")
    }

    /// Stops a node without notifying the others.
    pub async fn kill(&mut self, name: &str) {
        self.listeners.remove(name);
        self.nodes.remove(name).expect("the node should be running").stop().await;
    }

    pub fn clock(&self) -> Arc<dyn Environment> {
        self.clock.clone()
    }

    pub fn raft_file(&self, name: &str) -> std::path::PathBuf {
        self.dirs[name].path().join("raft.redb")
    }

    pub fn wipe(&mut self, name: &str) {
        self.dirs.remove(name);
    }

    pub fn partition(&self, side: &[&str]) {
        let (inside, outside): (Vec<_>, Vec<_>) = self.nodes.keys().partition(|name| side.contains(&name.as_str()));
        for (one, other) in inside.iter().flat_map(|one| outside.iter().map(move |other| (one, other))) {
            self.partition_pair(one, other);
        }
    }

    pub fn partition_pair(&self, one: &str, other: &str) {
        let (one, other) = (self.nodes[one].node(), self.nodes[other].node());
        for (from, to) in [(one, other), (other, one)] {
            self.net.cut(from, to);
            self.cuts.lock().push((from, to));
        }
    }

    pub fn heal(&self) {
        self.cuts.lock().drain(..).for_each(|(from, to)| self.net.heal(from, to));
    }

    pub async fn advance(&self, ms: u64) {
        tokio::time::sleep(Duration::from_millis(ms)).await; // poll: there is no event to wait for
    }

    pub fn status(&self, name: &str) -> ClusterStatus {
        self.nodes[name].status()
    }

    pub fn leader(&self) -> Option<String> {
        let is_leader = |node: &Membership| node.status().leader == Some(node.node());
        let best = self.nodes.iter().filter(|(_, node)| is_leader(node)).max_by_key(|(_, node)| node.status().term);
        best.map(|(name, _)| name.clone())
    }

    /// Whether all running nodes have the same state, know a leader and satisfy `predicate`.
    pub fn all_agree(&self, predicate: impl Fn(&ClusterStatus) -> bool) -> bool {
        let all: Vec<_> = self.nodes.values().map(Membership::status).collect();
        all.iter().all(|status| predicate(status) && status.state == all[0].state && status.leader.is_some())
    }

    pub fn has_status(&self, status: &ClusterStatus, name: &str, expected: Status) -> bool {
        status.state.nodes.values().any(|node| node.spec.address == name && node.status == expected)
    }

    pub async fn wait_until(&self, what: &str, predicate: impl Fn(&Self) -> bool) {
        let deadline = tokio::time::Instant::now() + DEADLINE;
        while !predicate(self) {
            let seen: Vec<_> = self.nodes.values().map(Membership::status).collect();
            assert!(tokio::time::Instant::now() < deadline, "timed out waiting until: {what}\n{seen:#?}");
            tokio::time::sleep(POLL_INTERVAL).await; // poll
        }
    }

    /// Completes moves on behalf of their owners until the plan is empty and all nodes agree.
    pub async fn settle(&self) {
        let deadline = tokio::time::Instant::now() + DEADLINE;
        loop {
            assert!(tokio::time::Instant::now() < deadline, "the slots did not settle");
            let Some(leader) = self.leader().map(|name| self.nodes[&name].clone()) else {
                tokio::time::sleep(POLL_INTERVAL).await; // poll
                continue;
            };
            let state = leader.state();
            let moving: Vec<_> = cluster::plan::in_flight(&state).collect();
            for step in &moving {
                // This is rejected if the move was cancelled in the meantime.
                let _ = leader.end_move(step.slot, step.to).await;
            }
            let remaining_plan = cluster::plan::plan(&state, 64);
            if moving.is_empty() && remaining_plan == Default::default() && self.all_agree(|_| true) {
                return;
            }
            tokio::time::sleep(POLL_INTERVAL).await; // poll
        }
    }
}
