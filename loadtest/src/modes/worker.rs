//! `hubbub-bench worker`: generates one share of a run's load. The coordinator starts local workers; remote ones are started manually.

use std::time::{Duration, Instant};

use anyhow::{Error, Result};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::node::parse_address;
use crate::report::judge;
use crate::run::{KEY_ENV, join};
use crate::scenario::Span;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, clap::Args)]
pub struct Options {
    /// Address printed by the coordinator
    #[arg(long, value_name = "ADDRESS")]
    coordinator: String,
    /// Key printed by the coordinator
    #[arg(long, env = KEY_ENV, hide_env_values = true, value_name = "KEY")]
    key: String,
    /// Wait up to this long for the coordinator to listen, such as 30m
    #[arg(long, value_name = "TIME")]
    wait: Option<Span>,
    /// Join again after each run, until the coordinator stays away for --wait; `capacity --find-users` needs this
    #[arg(long, requires = "wait")]
    repeat: bool,
}

pub async fn worker(options: &Options) -> Result<u8> {
    wait_for_coordinator(options).await;
    loop {
        let result = join(parse_address(&options.coordinator).map_err(Error::msg)?, &options.key).await;
        if !options.repeat {
            return result.map(|()| judge::GREEN);
        }
        if let Err(error) = &result {
            eprintln!("hubbub-bench: {error:#}");
        }
        sleep(RETRY_INTERVAL).await;
        if !wait_for_coordinator(options).await {
            return result.map(|()| judge::GREEN);
        }
    }
}

/// Returns whether the coordinator listened within `--wait`.
async fn wait_for_coordinator(options: &Options) -> bool {
    let Some(wait) = options.wait else { return false };
    eprintln!("waiting for the coordinator at {}", options.coordinator);
    let resolve = || parse_address(&options.coordinator).map_err(Error::msg);
    let started = Instant::now();
    let connect = async || anyhow::Ok(timeout(RETRY_INTERVAL, TcpStream::connect(resolve()?)).await??);
    while connect().await.is_err() {
        if started.elapsed() >= wait.duration() {
            return false;
        }
        sleep(RETRY_INTERVAL).await;
    }
    true
}
