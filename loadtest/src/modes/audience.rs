//! `hubbub-bench audience`: one open room with many viewers, or the regression checks of its cost.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use clap::{ValueEnum, value_parser};

use super::benchmark::{BenchmarkCommand, interruptible, pin_generator};
use super::node::Connection;
use super::output;
use crate::audience::{self, Count};
use crate::process::{self, ConfigOverride, parse_override};
use crate::report::judge;

/// The members' access tokens expire after ten minutes.
const SECONDS_MAX: u64 = 300;

/// The options that need nodes which the harness has started.
const NEED_OWN_NODES: [&str; 8] = ["nodes", "kill_owner", "peer", "set", "origin", "info", "wait", "check"];

#[derive(Clone, Debug, clap::Args)]
#[command(mut_group("Connection", |group| group.requires("api_key_file").conflicts_with_all(NEED_OWN_NODES)))]
#[command(mut_arg("node", |arg| arg.hide_default_value(true).help("Use these running nodes or load balancers instead of starting nodes")))]
pub struct Options {
    #[command(flatten)]
    running: Option<Connection>,
    /// Server binary; it runs in a temporary directory
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub", value_name = "FILE")]
    server: PathBuf,
    /// Number of viewers
    #[arg(long, default_value_t = 1_000, value_name = "N", value_parser = value_parser!(u32).range(1..=10_000_000))]
    viewers: u32,
    /// Messages per second
    #[arg(long, default_value_t = 50.0, value_name = "N")]
    rate: f64,
    /// Measured duration
    #[arg(long, default_value_t = 10, value_parser = value_parser!(u64).range(1..=SECONDS_MAX))]
    seconds: u64,
    /// Duration of the unmeasured load before that
    #[arg(long, default_value_t = 2, value_name = "SECONDS", value_parser = value_parser!(u64).range(..=60))]
    warm_up: u64,
    /// Idle time before memory is measured, without viewers and with them
    #[arg(long, default_value_t = 3, value_name = "SECONDS", value_parser = value_parser!(u64).range(..=60))]
    settle: u64,
    /// Number of nodes; more than one form a cluster, and the viewers are spread over it
    #[arg(long, default_value_t = 1, value_name = "N")]
    nodes: usize,
    /// Kill the node that owns the room halfway through; its viewers resume on the other nodes
    #[arg(long)]
    kill_owner: bool,
    /// Time that a disconnected viewer stays offline; after more than 500 missed events it must fetch them in pages
    #[arg(long, default_value_t = 0, value_name = "SECONDS", value_parser = value_parser!(u64).range(..=SECONDS_MAX))]
    reconnect_delay: u64,
    /// Use members who send `show` and receipts instead of anonymous viewers
    #[arg(long)]
    members: bool,
    /// Sign the viewers in and have each like one message during the run; a private chat on the same node is timed too
    #[arg(long)]
    likes: bool,
    /// Number of viewers who also try to post once, within a budget of 20 messages and 10,000 bytes a second
    #[arg(long, default_value_t = 0, value_name = "N", requires = "likes")]
    posters: u32,
    /// Run the same load on Centrifugo afterwards and report ratios
    #[arg(long, value_name = "centrifugo=PATH", value_parser = parse_peer)]
    peer: Option<PathBuf>,
    /// Why Centrifugo is unavailable; `cargo xtask bench --audience` passes it
    #[arg(long, hide = true)]
    missing: Option<String>,
    /// Override a config key of the nodes; the value uses TOML syntax
    #[arg(long, value_name = "SECTION.KEY=VALUE", value_parser = parse_override)]
    set: Vec<ConfigOverride>,
    /// Allow browsers to connect from this origin
    #[arg(long, value_name = "URL")]
    origin: Vec<String>,
    /// Write the node URLs, the room, an API key and the state of the run to this JSON file, so that other programs can join
    #[arg(long, value_name = "FILE")]
    info: Option<PathBuf>,
    /// Start publishing after a line on standard input, and keep the nodes running until it is closed
    #[arg(long)]
    wait: bool,
    /// Do not pin the servers to one core and the generator to another
    #[arg(long)]
    no_pin: bool,
    /// Run the regression checks instead, all or those named, and exit with 99 if one fails
    #[arg(long, value_name = "COUNT", value_enum, value_delimiter = ',', num_args = 0..)]
    #[arg(conflicts_with_all = ["viewers", "rate", "seconds", "nodes", "kill_owner", "members", "likes", "info", "wait", "json"])]
    check: Option<Vec<Count>>,
}

fn parse_peer(text: &str) -> Result<PathBuf, &'static str> {
    text.strip_prefix("centrifugo=").map(PathBuf::from).ok_or("expected centrifugo=PATH")
}

pub fn audience(command: &BenchmarkCommand<Options>) -> Result<u8> {
    let benchmark = benchmark_options(&command.options)?;
    if let Some(counts) = command.options.check.as_deref() {
        let counts = if counts.is_empty() { Count::value_variants() } else { counts };
        return interruptible(async { Ok(check(counts, &benchmark).await) });
    }
    let code = command.run("audience", |options| {
        let run = audience::run(&benchmark);
        // With a running server, the benchmark handles signals itself, so that it can clean up.
        let report = if options.running.is_some() { process::runtime()?.block_on(run) } else { interruptible(run) };
        Ok((report?, Vec::new()))
    })?;
    if let Some(reason) = &command.options.missing {
        output::print(&format!("Not compared: {reason}\n"));
    }
    Ok(code)
}

fn benchmark_options(options: &Options) -> Result<audience::Options> {
    let mut keys = options.set.clone();
    if !options.origin.is_empty() {
        keys.push(("edge".to_owned(), "origins".to_owned(), serde_json::to_string(&options.origin)?));
    }
    Ok(audience::Options {
        server_core: if options.no_pin || options.running.is_some() { None } else { pin_generator()? },
        nodes: options.running.as_ref().map_or(options.nodes, |running| running.node.len()),
        running: options.running.clone(),
        keys,
        members: options.members,
        likes: options.likes,
        posters: options.posters,
        warm_up: Duration::from_secs(options.warm_up),
        settle: Duration::from_secs(options.settle),
        kill_owner: options.kill_owner,
        reconnect_delay: Duration::from_secs(options.reconnect_delay),
        centrifugo: options.peer.clone(),
        info: options.info.clone(),
        wait: options.wait,
        ..audience::Options::new(options.server.clone(), options.viewers, options.rate, Duration::from_secs(options.seconds))
    })
}

async fn check(counts: &[Count], benchmark: &audience::Options) -> u8 {
    let mut failed = 0;
    for count in counts {
        let result = count.check(benchmark).await;
        output::print(&format!("{} {result}\n", format!("{count:?}").to_lowercase()));
        failed += usize::from(!result.passed);
    }
    // The summary has the format of a test runner's.
    output::print(&format!("\n{} passed, {failed} failed\n", counts.len() - failed));
    if failed == 0 { judge::GREEN } else { judge::THRESHOLD_MISSED }
}
