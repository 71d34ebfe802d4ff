//! `hubbub store scrub`: removes deleted data from the files of a stopped embedded store or store process.

use std::time::Instant;

use anyhow::ensure;
use hubbub_admin::client;
use hubbub_config::Config;

use super::output;
use crate::storage::{backend, location};

pub async fn scrub(config: &Config, json: bool) -> anyhow::Result<()> {
    let data_dir = &config.node.data_dir;
    let shown = client::display_path(data_dir);
    ensure!(location::store_dir(data_dir).exists(), "there is no embedded store in {shown}; set node.data_dir (HUBBUB_NODE_DATA_DIR)");
    ensure!(client::connect(data_dir).await?.is_none(), "a node is running on {shown}; stop it, or lower store.scrub_interval_s");
    let started = Instant::now();
    let store = backend::open_embedded(config, data_dir).await?;
    store.trim_projected().await?;
    tokio::task::spawn_blocking(move || store.scrub()).await??;
    let elapsed = started.elapsed();
    output::print(&match json {
        true => format!("{}\n", serde_json::json!({ "scrubbed_ms": elapsed.as_millis() as u64 })),
        false => format!("scrubbed the store in {:.1} s\n", elapsed.as_secs_f64()),
    });
    Ok(())
}
