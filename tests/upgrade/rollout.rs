//! The operator's steps in an upgrade.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use loadtest::cluster::{ClusterSpec, Database, LocalCluster};
use loadtest::process;
use loadtest::run::MonitoredNode;
use loadtest::scenario::FaultKind;
use schema::level::{Capability, FeatureLevel, OUTDATED_NODE};

const CURRENT: &str = env!("CARGO_BIN_EXE_hubbub");
const FEATURE_LEVEL: &str = "hubbub_cluster_feature_level";
const MESSAGES: &str = "hubbub_actors_messages_total";
/// Every node must commit this many messages after each step, so that every mix of versions carries load.
const MESSAGES_PER_STEP: f64 = 20.0;
const TIMEOUT: Duration = Duration::from_secs(120);

pub struct Rollout {
    pub cluster: Arc<LocalCluster>,
    /// Whether the release is the previous one.
    pub is_rolling: bool,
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
        let version = cluster.nodes()[0].version().context("the release has no version")?.to_owned();
        let is_rolling = Capability::PREVIOUS.is_in(&released_level.advertise(version.trim_start_matches("hubbub ")));
        Ok(Self { cluster: Arc::new(cluster), is_rolling, released, installed, released_level, uses_cql })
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
            let highest = f64::from(self.released_level.0) * nodes.len() as f64;
            ensure!(self.cluster.metric(FEATURE_LEVEL).await? <= highest, "the feature level rose before the step: {step}");
            self.install(binary)?;
            nodes[node].inject_fault(stop, Duration::ZERO).await.context(step)?;
            self.wait_for_load(step).await?;
        }
        self.wait_for_current_level().await
    }

    /// First tries each step beside the running nodes. It must be refused, and leave the release working.
    pub async fn upgrade_with_all_nodes_stopped(&self) -> Result<()> {
        let nodes = self.cluster.nodes();
        self.wait_for_load("all nodes run the release").await?;
        // A keyspace that has every table needs no migration, so only the node refuses.
        if !self.uses_cql || self.released_level < FeatureLevel::SCALABLE_FEATURES {
            expect_refusal(self.upgrade_store().await)?;
            self.install(&self.released)?;
            self.start_store().await?;
            self.wait_for_load("the new store was refused").await?;
        } else {
            self.upgrade_store().await?;
            self.install(Path::new(CURRENT))?;
            expect_refusal(nodes[0].inject_fault(FaultKind::Restart, Duration::ZERO).await)?;
            self.install(&self.released)?;
            nodes[0].restart().await?;
            self.wait_for_load("the new node was refused").await?;
        }
        for node in &nodes {
            node.process().await?.kill()?;
        }
        self.upgrade_store().await?;
        // A majority is enough, and the store then refuses the last member's old binary.
        tokio::try_join!(nodes[0].restart(), nodes[1].restart())?;
        self.install(&self.released)?;
        ensure!(nodes[2].restart().await.is_err(), "the release started beside upgraded nodes");
        self.install(Path::new(CURRENT))?;
        nodes[2].restart().await?;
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

    async fn upgrade_store(&self) -> Result<()> {
        self.install(Path::new(CURRENT))?;
        self.start_store().await
    }

    /// Migrates the keyspace, or restarts the store process, with the installed binary.
    async fn start_store(&self) -> Result<()> {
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

fn expect_refusal(step: Result<()>) -> Result<()> {
    let error = step.err().context("the step succeeded beside an outdated node")?;
    ensure!(format!("{error:#}").contains(OUTDATED_NODE), "{error:#}");
    Ok(())
}

async fn wait_for_metric(node: &MonitoredNode, name: &str, minimum: f64) -> Result<()> {
    let started = Instant::now();
    while !node.process().await?.metric(name).await.is_ok_and(|value| value >= minimum) {
        ensure!(started.elapsed() < TIMEOUT, "{name} did not reach {minimum}");
        tokio::time::sleep(Duration::from_millis(500)).await; // poll
    }
    Ok(())
}
