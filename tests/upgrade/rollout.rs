//! The operator's steps in a rolling upgrade.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use loadtest::cluster::{ClusterSpec, Database, LocalCluster};
use loadtest::process;
use loadtest::run::MonitoredNode;
use loadtest::scenario::{Fault, FaultKind};
use schema::level::FeatureLevel;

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
    released_level: FeatureLevel,
    uses_cql: bool,
}

impl Rollout {
    /// Starts the store and three nodes on the released binary.
    pub async fn start(directory: &Path, database: Database) -> Result<Self> {
        let released = PathBuf::from(std::env::var_os("HUBBUB_RELEASED_BIN").context("run this test with `cargo xtask compat`")?);
        let released_level = FeatureLevel(std::env::var("HUBBUB_RELEASED_LEVEL")?.parse()?);
        let installed = directory.join("hubbub");
        std::os::unix::fs::symlink(&released, &installed)?;
        let keys = process::unbounded_keys().into_iter().map(|(section, key, value)| (section.into(), key.into(), value)).collect();
        let uses_cql = database.is_configured();
        let cluster =
            LocalCluster::start(&installed, directory, ClusterSpec { nodes: 3, keys, database, ..ClusterSpec::default() }).await?;
        Ok(Self { cluster: Arc::new(cluster), released, installed, released_level, uses_cql })
    }

    pub async fn upgrade(&self) -> Result<()> {
        let (nodes, current) = (self.cluster.nodes(), Path::new(CURRENT));
        self.wait_for_load("all nodes run the release").await?;
        self.upgrade_store().await?;
        for (node, binary, stop, step) in [
            (0, current, FaultKind::Restart, "node 1 upgraded"),
            (1, self.released.as_path(), FaultKind::Restart, "node 2 restarted on the release"),
            (1, current, FaultKind::Restart, "node 2 upgraded"),
            (2, self.released.as_path(), FaultKind::Kill, "node 3 killed and restarted on the release"),
            (2, current, FaultKind::Restart, "node 3 upgraded"),
        ] {
            let highest = f64::from(self.released_level.0) * nodes.len() as f64;
            ensure!(self.cluster.metric(FEATURE_LEVEL).await? <= highest, "the feature level rose before the step: {step}");
            self.install(binary)?;
            nodes[node].inject_fault(stop, Duration::ZERO).await.context(step)?;
            self.wait_for_load(step).await?;
        }
        for node in &nodes {
            wait_for_metric(node, FEATURE_LEVEL, FeatureLevel::CURRENT.0.into()).await?;
        }
        self.wait_for_load("all nodes have the current feature level").await
    }

    /// A release of a lower feature level must exit without serving; one of the same level must serve. Both must leave the data usable.
    pub async fn check_downgrade(&self) -> Result<()> {
        let mut node = self.cluster.nodes()[2].process().await?;
        node.terminate().await?;
        self.install(&self.released)?;
        match (node.restart().await, self.released_level < FeatureLevel::CURRENT) {
            (Err(process::Error::Ended { log, .. }), true) => {
                println!("the release is refused: {}", log.lines().last().unwrap_or_default())
            }
            (other, true) => bail!("the released binary did not exit in the upgraded cluster: {other:?}"),
            (started, false) => {
                started.context("the node did not roll back")?;
                println!("ok: node 3 rolled back");
                node.terminate().await?;
            }
        }
        self.install(Path::new(CURRENT))?;
        node.restart().await?;
        drop(node);
        self.cluster.wait_until_settled().await
    }

    async fn upgrade_store(&self) -> Result<()> {
        self.install(Path::new(CURRENT))?;
        if self.uses_cql {
            let migrate = self.cluster.nodes()[0].process().await?.command(&["schema", "migrate"]);
            let output = tokio::process::Command::from(migrate).output().await?;
            ensure!(output.status.success(), "schema migrate: {}", String::from_utf8_lossy(&output.stderr));
        } else {
            let (at, away, node) = Default::default();
            self.cluster.inject(&Fault { kind: FaultKind::StoreKill, times: 1, every: None, share: 1.0, at, away, node }, 0).await?;
        }
        self.wait_for_load("store upgraded").await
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
