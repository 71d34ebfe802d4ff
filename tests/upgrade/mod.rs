//! Upgrades a three-node cluster from the previous release under load. Run it with `cargo xtask compat`, which builds that release and
//! passes it in `HUBBUB_RELEASED_BIN`.

mod rollout;

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use loadtest::cluster::Database;
use loadtest::report::Verdict;
use loadtest::run::{self, Options, RunEvent, WorkerKind, WorkerOptions};
use loadtest::scenario::Scenario;
use rollout::Rollout;
use tokio::sync::Notify;

#[derive(Clone, Copy)]
enum Procedure {
    Rolling,
    Stopped,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_the_store_process_node_by_node() {
    check_upgrade(Database::default(), Procedure::Rolling).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_the_store_process_with_all_nodes_stopped() {
    check_upgrade(Database::default(), Procedure::Stopped).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_cassandra_node_by_node() {
    check_upgrade(cassandra(), Procedure::Rolling).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn on_cassandra_with_all_nodes_stopped() {
    check_upgrade(cassandra(), Procedure::Stopped).await;
}

fn cassandra() -> Database {
    let contact_points = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL is set").split(',').map(str::to_owned).collect();
    Database { contact_points, ..Database::default() }
}

async fn check_upgrade(database: Database, procedure: Procedure) {
    let directory = tempfile::tempdir().unwrap();
    let rollout = Rollout::start(directory.path(), database).await.unwrap();
    let result = async {
        upgrade_under_load(&rollout, procedure, &directory.path().join("history")).await?;
        rollout.check_downgrade().await
    };
    if let Err(error) = result.await {
        panic!("{error:#}\nlogs and history are in {}\n{}", directory.keep().display(), rollout.cluster.log_tail().await);
    }
}

async fn upgrade_under_load(rollout: &Rollout, procedure: Procedure, history: &Path) -> Result<()> {
    let addresses = rollout.cluster.addresses().await?;
    let options = Options {
        addresses: addresses.clone(),
        // The harness would mistake the restart of a monitored node for a crash.
        nodes: Vec::new(),
        local_cluster: Some(rollout.cluster.clone()),
        workers: WorkerOptions { workers: 1, kind: WorkerKind::Thread, remote: None },
        history: Some(history.to_owned()),
        converge: Duration::from_secs(60),
        ..Options::new("upgrade", addresses[0])
    };
    let scenario = Scenario::read(include_str!("load.toml")).unwrap();
    let load_started = Notify::new();
    let on_progress = |progress| {
        if matches!(progress, RunEvent::Started { .. }) {
            load_started.notify_one();
        }
    };
    let upgrade = async {
        load_started.notified().await;
        match procedure {
            Procedure::Rolling => rollout.upgrade_node_by_node().await?,
            Procedure::Stopped => rollout.upgrade_with_all_nodes_stopped().await?,
        }
        options.stop.request();
        Ok(())
    };
    let (report, ()) = tokio::try_join!(run::run(&scenario, &options, &on_progress), upgrade)?;

    let counts = &report.integrity;
    ensure!(report.verdict == Verdict::Green && counts.acked == counts.submitted && counts.unknown == 0, "{counts:#?}");
    let verdict = loadtest::check::check(&loadtest::history::Run::read(history)?, loadtest::check::Tolerances::for_cluster());
    ensure!(verdict.is_clean(), "{verdict}");
    println!("{} requests acknowledged, {} deliveries; {verdict}", counts.acked, counts.delivered);
    Ok(())
}
