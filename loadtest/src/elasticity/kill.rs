//! Kills one of three nodes under steady traffic, and measures how long its clients take to catch up on the others.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::NODES;
use super::results::Results;
use super::trial::Trial;
use crate::measure::ActionKind;

const RETURN_TIMEOUT: Duration = Duration::from_secs(300);

pub async fn measure(trial: &Trial<'_>, results: &mut Results) -> Result<()> {
    let users = trial.options.clients_per_node * NODES as u32;
    let script = async {
        trial.wait_seconds(trial.options.seconds()).await?;
        let victim = trial.cluster.nodes().pop().context("the cluster has no nodes")?;
        let clients = trial.connections().await?.pop().unwrap_or_default();
        eprintln!("killing a node with {clients} clients");
        trial.tally.lock().take();
        let killed_at = Instant::now();
        victim.process().await?.kill()?;
        loop {
            let connected = trial.wait_seconds(1).await?.connections;
            let resumed = trial.tally.lock().of(ActionKind::Resume).done;
            if connected == u64::from(users) && resumed >= clients {
                return anyhow::Ok((clients, killed_at.elapsed()));
            }
            ensure!(killed_at.elapsed() < RETURN_TIMEOUT, "only {resumed} of {clients} clients resumed in {} s", RETURN_TIMEOUT.as_secs());
        }
    };
    let (clients, confirmed_after) = trial.run(&trial.options.steady_traffic(users)?, None, script).await?;
    let tally = trial.tally.lock().take();
    let resume = &tally.of(ActionKind::Resume).from_intended;
    let detail = format!(
        "{clients} of {users} clients, from the loss: p50 {:.2} s, p99 {:.2}; all reported {:.1} s after the kill; {} failed attempts",
        resume.at(0.5) as f64 / 1e6,
        resume.at(0.99) as f64 / 1e6,
        confirmed_after.as_secs_f64(),
        tally.failed_connects
    );
    results.add("kill: until the last client caught up", resume.max() as f64 / 1e6, "s", detail);
    let posts = tally.of(ActionKind::Post);
    let detail = format!("of {} posts; {} temporary refusals were retried", posts.started, posts.deferred);
    results.add_with_limit("kill: requests refused for good", posts.refused as f64, "requests", &detail, 0.0);
    Ok(())
}
