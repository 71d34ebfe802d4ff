//! The operator's steps in an upgrade.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use loadtest::cluster::{ClusterSpec, Database, LocalCluster};
use loadtest::process;
use loadtest::run::MonitoredNode;
use loadtest::scenario::FaultKind;
use schema::level::{Capability, FeatureLevel};

const CURRENT: &str = env!("CARGO_BIN_EXE_hubbub");
const FEATURE_LEVEL: &str = "hubbub_cluster_feature_level";
const MESSAGES: &str = "hubbub_actors_messages_total";
/// Every node must commit this many messages after each step, so that every mix of versions carries load.
const MESSAGES_PER_STEP: f64 = 20.0;
const TIMEOUT: Duration = Duration::from_secs(120);

pub struct Rollout {
    pub cluster: Arc<LocalCluster>,
    released: PathBuf,
    /// The symbolic link that every process starts from. Repointing it is like installing a package.
    installed: PathBuf,
    uses_cql: bool,
}

impl Rollout {
    /// Starts the store and three nodes on the released binary.
    pub async fn start(directory: &Path, database: Database) -> Result<Self> {
        let released = PathBuf::from(std::env::var_os("HUBBUB_RELEASED_BIN").context("run this test with `cargo xtask compat`")?);
        let installed = directory.join("hubbub");
        std::os::unix::fs::symlink(&released, &installed)?;
        let keys = process::unbounded_keys().into_iter().map(|(section, key, value)| (section.into(), key.into(), value)).collect();
        let uses_cql = database.is_configured();
        let cluster =
            LocalCluster::start(&installed, directory, ClusterSpec { nodes: 3, keys, database, ..ClusterSpec::default() }).await?;
        Ok(Self { cluster: Arc::new(cluster), released, installed, uses_cql })
    }

    pub async fn upgrade_node_by_node(&self) -> Result<()> {
        let (nodes, current) = (self.cluster.nodes(), Path::new(CURRENT));
        self.wait_for_load("all nodes run the release").await?;
        self.upgrade_store().await?;
        self.wait_for_load("store upgraded").await?;
        for (node, binary, stop, step) in [
            (0, current, FaultKind::Restart, "node 1 upgraded"),
            (0, self.released.as_path(), FaultKind::Restart, "node 1 rolled back"),
            (0, current, FaultKind::Restart, "node 1 upgraded again"),
            (1, self.released.as_path(), FaultKind::Restart, "node 2 restarted on the release"),
            (1, current, FaultKind::Restart, "node 2 upgraded"),
            (2, self.released.as_path(), FaultKind::Kill, "node 3 killed and restarted on the release"),
            (2, current, FaultKind::Restart, "node 3 upgraded"),
        ] {
            let highest = f64::from(Capability::PREVIOUS.level().0) * nodes.len() as f64;
            ensure!(self.cluster.metric(FEATURE_LEVEL).await? <= highest, "the feature level rose before the step: {step}");
            self.install(binary)?;
            nodes[node].inject_fault(stop, Duration::ZERO).await.context(step)?;
            self.wait_for_load(step).await?;
        }
        self.wait_for_current_level().await
    }

    /// The nodes are killed, so the new build also recovers the release's journals.
    pub async fn upgrade_with_all_nodes_stopped(&self) -> Result<()> {
        let nodes = self.cluster.nodes();
        self.wait_for_load("all nodes run the release").await?;
        for node in &nodes {
            node.process().await?.kill()?;
        }
        self.upgrade_store().await?;
        // They start together, because none is ready without a quorum.
        tokio::try_join!(nodes[0].restart(), nodes[1].restart(), nodes[2].restart())?;
        self.wait_for_current_level().await
    }

    async fn wait_for_current_level(&self) -> Result<()> {
        for node in &self.cluster.nodes() {
            wait_for_metric(node, FEATURE_LEVEL, FeatureLevel::CURRENT.0.into()).await?;
        }
        self.wait_for_load("all nodes have the current feature level").await
    }

    /// The release must exit without serving, and leave the data usable.
    pub async fn check_downgrade(&self) -> Result<()> {
        let mut node = self.cluster.nodes()[2].process().await?;
        node.terminate().await?;
        self.install(&self.released)?;
        match node.restart().await {
            Err(process::Error::Ended { log, .. }) => println!("the release is refused: {}", log.lines().last().unwrap_or_default()),
            other => bail!("the released binary did not exit in the upgraded cluster: {other:?}"),
        }
        self.install(Path::new(CURRENT))?;
        node.restart().await?;
        drop(node);
        self.cluster.wait_until_settled().await
    }

    /// Installs this build, and migrates the keyspace or restarts the store process.
    async fn upgrade_store(&self) -> Result<()> {
        self.install(Path::new(CURRENT))?;
        if !self.uses_cql {
            return self.cluster.restart_store().await;
        }
        let migrate = self.cluster.nodes()[0].process().await?.command(&["schema", "migrate"]);
        let output = tokio::process::Command::from(migrate).output().await?;
        ensure!(output.status.success(), "schema migrate: {}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    fn install(&self, binary: &Path) -> Result<()> {
        std::fs::remove_file(&self.installed)?;
        Ok(std::os::unix::fs::symlink(binary, &self.installed)?)
    }

    async fn wait_for_load(&self, step: &'static str) -> Result<()> {
        self.cluster.wait_until_settled().await.context(step)?;
        let waits = self.cluster.nodes().into_iter().map(async |node| {
            let before = node.process().await?.metric(MESSAGES).await?;
            wait_for_metric(&node, MESSAGES, before + MESSAGES_PER_STEP).await
        });
        futures_util::future::try_join_all(waits).await.context(step)?;
        println!("ok: {step}");
        Ok(())
    }
}

async fn wait_for_metric(node: &MonitoredNode, name: &str, minimum: f64) -> Result<()> {
    let started = Instant::now();
    while !node.process().await?.metric(name).await.is_ok_and(|value| value >= minimum) {
        ensure!(started.elapsed() < TIMEOUT, "{name} did not reach {minimum}");
        tokio::time::sleep(Duration::from_millis(500)).await; // poll
    }
    Ok(())
}
