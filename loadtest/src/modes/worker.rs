//! `hubbub-bench worker`: generates one share of a run's load. The coordinator starts local workers; remote ones are started manually.

use std::net::SocketAddr;

use anyhow::Result;

use super::node::parse_address;
use crate::report::judge;
use crate::run::{KEY_ENV, join};

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Address printed by the coordinator
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    coordinator: SocketAddr,
    /// Key printed by the coordinator
    #[arg(long, env = KEY_ENV, hide_env_values = true, value_name = "KEY")]
    key: String,
}

pub async fn worker(options: &Options) -> Result<u8> {
    join(options.coordinator, &options.key).await?;
    Ok(judge::GREEN)
}
