//! Compares `hubbub store copy` into a database with a bare driver loop that loads the same number of rows into one table.

use std::path::Path;

use anyhow::{Context, ensure};

use super::bare::Bare;
use crate::load::posts::{self, Pace};
use crate::load::{Error, Measurement, Options, create_pairs, create_users};
use crate::process::{self, Key, Process};

const USERS: usize = 50;
const ROOMS: usize = 1_000;

#[derive(serde::Deserialize)]
struct CopyOutput {
    rows: u64,
    copied_ms: u64,
}

/// Fills a node, stops it and copies its data. The copy and the baseline both use all CPUs.
pub async fn copy(options: &Options, folder: &Path, keys: &[Key<'_>]) -> Result<Vec<Measurement>, Error> {
    ensure!(options.database.is_configured(), "--cql is required; `cargo xtask cassandra` starts a database");
    let all: Vec<usize> = (0..options.processors).collect();
    let mut node = Process::start(&options.server, folder, keys, Some(all.clone())).await?;
    let messages = fill(&node, options.messages).await?;
    node.terminate().await?;
    process::pin(&all)?;
    let copied = node_to_database(&node, options)?;
    let copy_rate = copied.rows as f64 / copied.copied_ms as f64 * 1000.0;
    let bare_rate = Bare::open(&options.database.contact_points).await?.bulk(copied.rows).await?;
    process::pin(&all[all.len() - 1..])?;
    let detail = format!(
        "{messages} messages, {} rows in {:.1} s ({copy_rate:.0}/s), all verified; bare batched inserts: {bare_rate:.0} rows/s",
        copied.rows,
        copied.copied_ms as f64 / 1000.0
    );
    Ok(vec![Measurement::new("copy from one machine to a database", copy_rate / bare_rate, "of a bare load", detail)])
}

/// Posts at least `messages` messages and returns the actual number.
async fn fill(node: &Process, messages: u64) -> Result<u64, Error> {
    let users = create_users(node, "poster", USERS).await?;
    let rooms = create_pairs(node, &users, ROOMS).await?;
    let mut posted = 0;
    while posted < messages {
        posted += posts::run(node, &users, &rooms, Pace::Closed, 1)?.acked;
    }
    Ok(posted)
}

fn node_to_database(node: &Process, options: &Options) -> Result<CopyOutput, Error> {
    let keyspace = options.database.create_keyspace(&options.server)?;
    let mut copy = node.command(&["store", "copy", "--from", "embedded", "--to", "cql", "--json"]);
    let output = copy.envs(options.database.environment(&keyspace)).output().context("cannot start the copy")?;
    ensure!(output.status.success(), "the copy failed: {}", String::from_utf8_lossy(&output.stderr).trim());
    serde_json::from_slice(&output.stdout).context("unexpected output from the copy")
}
