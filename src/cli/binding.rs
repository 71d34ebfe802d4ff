//! The commands that change which store, cluster and data centre belong together.

use anyhow::{Context, bail, ensure};
use clap::Subcommand;
use hubbub_admin::client;
use hubbub_config::{Backend, Config};
use indicatif::ProgressBar;
use serde_json::{Value, json};
use store::cql::Relocation;
use store::identity::StoreIdentity;

use super::output;
use crate::storage::binding::{self, claim, cluster_name, embedded, folder};
use crate::storage::{backend, data, location};

#[derive(Subcommand)]
pub enum BindingCommand {
    /// Detach a shared store from its stopped or lost cluster; the next node to start founds a new cluster, and the others join it
    Release {
        /// Go on although a node of that cluster runs, as when the store is a clone of the one that it serves
        #[arg(long)]
        force: bool,
    },
    /// Detach this stopped node from its store and cluster, so that it can start on another store; no data is deleted
    Forget,
    /// Make the stopped nodes use another data centre of the database, after checking that it has the data
    MoveDataCenter {
        /// A data centre with replicas of the keyspace
        name: String,
        /// Skip the comparison, as when the current data centre is lost; nodes then start only after `hubbub store resume`
        #[arg(long)]
        force: bool,
    },
}

pub async fn run(command: BindingCommand, config: &Config, json: bool) -> anyhow::Result<()> {
    let (value, text) = match command {
        BindingCommand::Release { force } => release(config, force).await?,
        BindingCommand::Forget => forget(config)?,
        BindingCommand::MoveDataCenter { name, force } => move_data_center(config, &name, force).await?,
    };
    output::print(&if json { format!("{value}\n") } else { format!("{text}\n") });
    Ok(())
}

async fn release(config: &Config, force: bool) -> anyhow::Result<(Value, String)> {
    ensure!(config.store.backend != Backend::Embedded, "only a shared store has a cluster; run the command with a node's configuration");
    let location = location::describe_location(config);
    let records = backend::open_records(config).await?;
    let found = binding::read_identity(records.clone(), config).await?;
    let (identity, expect) = found.with_context(|| format!("{location} holds no data; check the store settings"))?;
    binding::ensure_complete(Some(&identity), &location)?;
    if !force {
        claim::ensure_stopped(&identity).await?;
    }
    let released = identity.successor();
    ensure!(released.write(&*records, expect).await?, "a node has just used the store; stop all nodes, and run the command again");
    let value = json!({ "store": released.id, "previous_cluster": identity.cluster().map(cluster_name) });
    Ok((value, format!("{location} is unclaimed; start the nodes, which form a new cluster")))
}

fn forget(config: &Config) -> anyhow::Result<(Value, String)> {
    let data_dir = &config.node.data_dir;
    ensure!(data_dir.is_dir(), "{} does not exist; set node.data_dir (HUBBUB_NODE_DATA_DIR)", client::display_path(data_dir));
    let _lock = data::lock_data_dir(data_dir).context("stop the node first")?;
    let directory = location::cluster_dir(data_dir);
    let had_offline_write = folder::forget_offline_write(data_dir)?;
    let has_embedded_store = embedded::forget(data_dir)?;
    let Some(own) = folder::affiliation(&directory)? else {
        let outcome =
            if had_offline_write || has_embedded_store { "it joins the configured store when it starts" } else { "nothing was changed" };
        return Ok((json!({ "previous_cluster": null }), format!("this node belongs to no store; {outcome}")));
    };
    folder::leave(&directory, own.cluster)?;
    let name = cluster_name(own.cluster);
    Ok((json!({ "previous_cluster": name }), format!("this node has left cluster {name}; it joins the configured store when it starts")))
}

async fn move_data_center(config: &Config, name: &str, force: bool) -> anyhow::Result<(Value, String)> {
    ensure!(config.store.backend == Backend::Cql, "only a database has data centres; run the command with a node's configuration");
    let mut relocation = Relocation::prepare(&config.cql.settings(config.store.call_ms), name).await?;
    let previous = relocation.current().to_owned();
    let value = json!({ "data_center": name, "previous": previous });
    if previous == name && !relocation.is_interrupted() {
        return Ok((value, format!("the store already belongs to data centre \"{name}\"; nothing was changed")));
    }
    if let Some((identity, _)) = StoreIdentity::read(relocation.records()).await? {
        claim::ensure_stopped(&identity).await?;
    }
    if !force {
        let bar = ProgressBar::new(relocation.steps() as u64);
        let difference = relocation.find_difference(|| bar.inc(1)).await;
        bar.finish_and_clear();
        let failed = || format!("cannot compare with data centre \"{previous}\"; retry, or pass --force if it is lost");
        if let Some(part) = difference.with_context(failed)? {
            bail!("{part} differs between data centres \"{previous}\" and \"{name}\"; repair the keyspace, and run the command again");
        }
    }
    let bar = ProgressBar::new(relocation.slots().into());
    let is_whole = relocation.commit(|| bar.inc(1)).await;
    bar.finish_and_clear();
    let is_whole = is_whole.context("the move is unfinished; run the same command again")?;
    let next = if is_whole { "start the nodes" } else { "run `hubbub store resume`" };
    Ok((value, format!("the store now belongs to data centre \"{name}\"; update cql.data_center if it is set, and {next}")))
}
