//! `hubbub-bench cleanup`: removes the accounts and rooms of a run that could not do so itself.

use anyhow::Result;

use super::node::Connection;
use crate::deployment::{Deployment, RunId};
use crate::report::judge;

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// The ID that the run printed when it started
    run: RunId,
    #[command(flatten)]
    connection: Connection,
    /// The nodes form one cluster
    #[arg(long)]
    cluster: bool,
}

pub(crate) async fn cleanup(Options { run, connection, cluster }: &Options) -> Result<u8> {
    let deployment = Deployment::of_earlier_run(*run, connection.api_key()?, *cluster)?;
    let targets = if deployment.is_cluster { connection.reachable_targets().await? } else { connection.targets().await? };
    deployment.clean_up(&targets).await?;
    Ok(judge::GREEN)
}
