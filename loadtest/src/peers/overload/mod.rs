//! The overload scenario. It finds a server's capacity in rooms of two, offers multiples of it, and then drops the load again.
//!
//! Posts are offered on a schedule, whatever the server does. Clients retry and page as the SDKs do, and give up on a post that is still not
//! accepted after a second. The run fails unless both members of each room receive exactly the acknowledged posts, in order.

mod report;
mod servers;

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};

use self::report::SLICE_US;
pub use self::report::{Phase, Report, Run};
use self::servers::Target;
use super::{Layout, parse_pair, require_files, schedule};
use crate::counting::adapter::Adapter;
use crate::counting::{Arrival, Clients, Counts, Policy, Wait, now_us};
use crate::process::{ConfigOverride, parse_override};

const MULTIPLES: [f64; 5] = [0.5, 1.0, 2.0, 4.0, 0.5];
const FIRST_RATE: f64 = 1_000.0;
const RATE_STEP: f64 = 1.2;
const STEP_SECONDS: f64 = 1.0;
/// The text of a post has four digits for its room.
const ROOMS_MAX: usize = 9_999;

#[derive(Clone, Debug, clap::Args)]
#[group(id = "overload_options")]
pub struct Options {
    /// Server binary; it runs in a temporary directory
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub")]
    pub server: PathBuf,
    /// Cluster sizes to measure; more than one node use a store process, and all share one core
    #[arg(long, value_name = "N", value_delimiter = ',', default_value = "1,3")]
    pub nodes: Vec<usize>,
    /// Also measure Centrifugo, given as `centrifugo=PATH`
    #[arg(long, value_name = "NAME=PATH", value_parser = parse_pair)]
    pub peer: Option<(String, String)>,
    /// Rooms of two members
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    pub rooms: usize,
    /// Duration of each phase
    #[arg(long, value_name = "SECONDS", default_value_t = 6.0)]
    pub seconds: f64,
    /// Use this capacity instead of searching for it
    #[arg(long, value_name = "POSTS_PER_SECOND")]
    pub capacity: Option<f64>,
    /// Override a config key; the value uses TOML syntax
    #[arg(long, value_name = "SECTION.KEY=VALUE", value_parser = parse_override)]
    pub set: Vec<ConfigOverride>,
}

/// With more than one of `processors`, the servers are pinned to the first.
pub fn run(options: &Options, processors: usize) -> Result<Report> {
    ensure!((1..=ROOMS_MAX).contains(&options.rooms), "--rooms must be between 1 and {ROOMS_MAX}");
    ensure!(options.seconds > 0.0 && options.seconds <= 60.0, "--seconds must be above 0 and at most 60");
    ensure!(options.capacity.is_none_or(|rate| (1.0..=200_000.0).contains(&rate)), "--capacity must be between 1 and 200000");
    ensure!(!options.nodes.contains(&0), "--nodes must be at least 1");
    ensure!(options.peer.as_ref().is_none_or(|(name, _)| name == "centrifugo"), "the only supported peer is centrifugo");
    let layout = Layout { rooms: options.rooms, members: 2 };
    require_files(Layout { members: 1, ..layout })?;
    let mut runs = Vec::new();
    for nodes in &options.nodes {
        let folder = tempfile::tempdir()?;
        runs.push(measure(options, servers::hubbub(options, *nodes, folder.path(), processors, layout)?)?);
    }
    if let Some((_, program)) = &options.peer {
        let folder = tempfile::tempdir()?;
        runs.push(measure(options, servers::centrifugo(program.as_ref(), folder.path(), processors, layout)?)?);
    }
    Ok(Report { rooms: options.rooms, runs })
}

fn measure(options: &Options, (target, adapter): (Target, Adapter)) -> Result<Run> {
    let run_phases = || {
        let mut clients = Clients::new(adapter)?;
        clients.ledger.policy = Policy::Recover;
        clients.join(0..2 * options.rooms)?;
        let capacity = match options.capacity {
            Some(capacity) => capacity,
            None => find_capacity(&target.name, &mut clients)?,
        };
        let mut phases = Vec::new();
        let mut slices = Vec::new();
        for multiple in MULTIPLES {
            eprintln!("{}: offering {multiple} × {capacity:.0} posts/s", target.name);
            slices = offer(&mut clients, multiple * capacity, options.seconds)?;
            phases.push(Phase::new(multiple, options.seconds, &Counts::sum(&slices), target.resident_bytes()));
        }
        let recovery_s = report::recovery_s(&phases[0], &slices);
        let late = clients.finish()?;
        let behind = late.behind + phases.iter().map(|phase| phase.behind).sum::<u64>();
        let acknowledged = clients.ledger.rooms.iter().map(|room| room.acknowledged.count).sum();
        anyhow::Ok(Run { server: target.name.clone(), capacity, phases, recovery_s, behind, acknowledged })
    };
    run_phases().with_context(|| format!("{}; {}", target.name, target.log_tail()))
}

/// Offers posts for `seconds`, and returns what happened in each slice of that time. Posts may still be pending afterwards.
fn offer(clients: &mut Clients, rate: f64, seconds: f64) -> Result<Vec<Counts>> {
    let schedule = schedule::poisson(rate as u64, clients.ledger.rooms.len(), rate, (rate * seconds) as usize);
    let mut arrivals = schedule.into_iter().peekable();
    let duration_us = (seconds * 1e6) as u64;
    let start_us = now_us();
    let slice = |number: u64| {
        let end_us = duration_us.min(number * SLICE_US);
        // The slice ends on time even if the generator is behind, because the rates are its counts divided by that time.
        let is_due = |arrival: &Arrival| arrival.at.as_micros() < u128::from(end_us) && now_us() < start_us + end_us;
        let due = std::iter::from_fn(|| arrivals.next_if(is_due));
        clients.open_loop(start_us, due, Wait::Millisecond)?;
        clients.run_until(start_us + end_us, Wait::Millisecond)?;
        Ok(clients.take_counts())
    };
    (1..=duration_us.div_ceil(SLICE_US)).map(slice).collect()
}

/// The highest rate that the server sustained before it failed twice at the next one.
fn find_capacity(name: &str, clients: &mut Clients) -> Result<f64> {
    let mut rate = FIRST_RATE;
    let mut sustained = None;
    let mut failures = 0;
    while failures < 2 {
        let counts = Counts::sum(&offer(clients, rate, STEP_SECONDS)?);
        eprintln!("{name}: {rate:.0} posts/s: p99 {} ms, {} refused", counts.waits.at(0.99) / 1_000, counts.refused);
        if counts.is_sustained() {
            (sustained, failures) = (Some(rate), 0);
            rate *= RATE_STEP;
        } else {
            failures += 1;
            clients.finish()?;
        }
    }
    sustained.with_context(|| format!("the server cannot sustain {FIRST_RATE} posts/s; use a release build, or pass --capacity"))
}
