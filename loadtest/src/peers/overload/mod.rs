//! The overload scenario. It finds the capacity of each server on one core, offers multiples of it, and then drops the load again.
//!
//! The run fails unless every member of each room receives exactly the acknowledged posts, in order.

mod collections;
mod generator;
mod phases;
mod report;
mod search;
mod servers;
mod step;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

pub use self::report::Report;
use self::report::{Run, Search, Shape};
use self::search::RATE_MAX;
pub use self::servers::Side;
use self::servers::Target;
use self::step::{Kind, Step};
use super::{Layout, parse_pair, require_files};
use crate::measure::Samples;
use crate::process::{ConfigOverride, parse_override};

/// The deliveries per second of the first probe.
const FIRST_DELIVERY_RATE: f64 = 20_000.0;
const PROBE_SECONDS: f64 = 1.5;
const PROBE_RESOLUTION: f64 = 1.2;
/// The text of a post has four digits for its room.
const ROOMS_MAX: usize = 9_999;

#[derive(Clone, Debug, clap::Args)]
#[group(id = "overload_options")]
pub struct Options {
    /// Server binary; it runs in a temporary directory
    #[arg(long, env = "HUBBUB_BIN", default_value = "hubbub")]
    pub server: PathBuf,
    /// Also measure another Hubbub binary, such as an earlier release
    #[arg(long, value_name = "PATH")]
    pub baseline: Option<PathBuf>,
    /// Also measure Centrifugo, given as `centrifugo=PATH`; several nodes need `redis-server`
    #[arg(long, value_name = "NAME=PATH", value_parser = parse_pair)]
    pub peer: Option<(String, String)>,
    /// Servers to measure [default: all that have a binary]
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub sides: Vec<Side>,
    /// Cluster sizes to measure; the nodes and their store share one core
    #[arg(long, value_name = "N", value_delimiter = ',', default_value = "1,3")]
    pub nodes: Vec<usize>,
    /// Connection counts to measure
    #[arg(long, value_name = "N", value_delimiter = ',', default_value = "4000")]
    pub connections: Vec<usize>,
    /// Room sizes to measure
    #[arg(long, value_name = "N", value_delimiter = ',', default_value = "2")]
    pub room_sizes: Vec<usize>,
    /// Searches for each capacity; the result is their median
    #[arg(long, value_name = "N", default_value_t = 3)]
    pub runs: usize,
    /// How long a rate must hold; with --peer, steps also cover two of its garbage collections
    #[arg(long, value_name = "SECONDS", default_value_t = 30.0)]
    pub step_seconds: f64,
    /// A search ends when a rate that held and one that failed are this close
    #[arg(long, value_name = "PERCENT", default_value_t = 7.0)]
    pub resolution: f64,
    /// Start the search at this rate, without short probes
    #[arg(long, value_name = "POSTS_PER_SECOND")]
    pub start_rate: Option<f64>,
    /// Only offer each of these rates for one step, such as for profiling
    #[arg(long, value_name = "POSTS_PER_SECOND", value_delimiter = ',', conflicts_with_all = ["start_rate", "capacity"])]
    pub rates: Vec<f64>,
    /// Use this capacity instead of searching for it
    #[arg(long, value_name = "POSTS_PER_SECOND", conflicts_with_all = ["start_rate", "capacity_only"])]
    pub capacity: Option<f64>,
    /// Do not offer multiples of the capacity
    #[arg(long)]
    pub capacity_only: bool,
    /// How long each multiple of the capacity is offered
    #[arg(long, value_name = "SECONDS", default_value_t = 6.0)]
    pub seconds: f64,
    /// Override a config key of --server; the value uses TOML syntax
    #[arg(long, value_name = "SECTION.KEY=VALUE", value_parser = parse_override)]
    pub set: Vec<ConfigOverride>,
}

impl Options {
    fn validate(&self) -> Result<()> {
        ensure!(self.seconds > 0.0 && self.seconds <= 60.0, "--seconds must be above 0 and at most 60");
        ensure!((1.0..=300.0).contains(&self.step_seconds), "--step-seconds must be between 1 and 300");
        ensure!((1.0..=100.0).contains(&self.resolution), "--resolution must be between 1 and 100");
        let mut rates = self.rates.iter().chain(&self.capacity).chain(&self.start_rate);
        ensure!(rates.all(|rate| (10.0..=RATE_MAX).contains(rate)), "a rate must be between 10 and {RATE_MAX} posts per second");
        ensure!(self.runs > 0, "--runs must be at least 1");
        ensure!(!self.nodes.contains(&0), "--nodes must be at least 1");
        ensure!(self.room_sizes.iter().all(|size| *size >= 2), "--room-sizes must be at least 2");
        ensure!(self.peer.as_ref().is_none_or(|(name, _)| name == "centrifugo"), "the only supported peer is centrifugo");
        for shape in self.shapes() {
            ensure!((1..=ROOMS_MAX).contains(&(shape.connections / shape.room_size)), "{shape}: there must be 1 to {ROOMS_MAX} rooms");
            require_files(shape.connections)?;
        }
        self.sides.iter().try_for_each(|side| self.program(*side).map(drop))
    }

    fn program(&self, side: Side) -> Result<&Path> {
        match side {
            Side::NoIndex | Side::Default => Ok(self.server.as_path()),
            Side::Baseline => self.baseline.as_deref().context("the side `baseline` needs --baseline PATH"),
            Side::Centrifugo => {
                self.peer.as_ref().map(|(_, path)| Path::new(path)).context("the side `centrifugo` needs --peer centrifugo=PATH")
            }
        }
    }

    /// Centrifugo comes first, because its steps decide how long the others' are.
    fn selected_sides(&self) -> Vec<Side> {
        let is_selected = |side: &Side| if self.sides.is_empty() { self.program(*side).is_ok() } else { self.sides.contains(side) };
        let mut sides: Vec<Side> = Side::value_variants().iter().copied().filter(is_selected).collect();
        sides.sort_by_key(|side| *side != Side::Centrifugo);
        sides
    }

    fn shapes(&self) -> Vec<Shape> {
        let mut shapes = Vec::new();
        for &nodes in &self.nodes {
            for &connections in &self.connections {
                shapes.extend(self.room_sizes.iter().map(|&room_size| Shape { nodes, connections, room_size }));
            }
        }
        shapes
    }
}

/// With more than one of `processors`, the servers are pinned to the first.
pub fn run(options: &Options, processors: usize) -> Result<Report> {
    options.validate()?;
    let mut runs = Vec::new();
    for shape in options.shapes() {
        eprintln!("{shape}");
        let layout = Layout { rooms: shape.connections / shape.room_size, members: shape.room_size };
        // A longer step meets more of the machine's own slowdowns, so a side with shorter steps would have an advantage.
        let mut options = options.clone();
        for side in options.selected_sides() {
            let mut target = Target::start(&options, side, shape.nodes, layout, processors)?;
            let run = measure(&options, side, shape, &mut target);
            let run = run.with_context(|| format!("{}, {shape}; {}", target.name, target.server.log_tail()))?;
            options.step_seconds = run.step_at_capacity().map_or(options.step_seconds, |step| step.seconds);
            runs.push(run);
        }
    }
    Ok(Report { runs })
}

fn measure(options: &Options, side: Side, shape: Shape, target: &mut Target) -> Result<Run> {
    target.generator.warm_up()?;
    target.wait_until_idle()?;
    let mut fixed_steps = Vec::new();
    for rate in &options.rates {
        eprintln!("{}: offering {rate:.0} posts/s", target.name);
        fixed_steps.push(Step::run(target, Kind::Fixed, *rate, options.step_seconds)?);
    }
    let searches = if options.rates.is_empty() && options.capacity.is_none() { find_capacity(options, target)? } else { Vec::new() };
    let capacities: Samples = searches.iter().map(|search| search.capacity).collect();
    let capacity = if capacities.is_empty() { options.capacity } else { Some(capacities.median().round()) };
    let overload = match capacity {
        Some(capacity) if capacity > 0.0 && !options.capacity_only => Some(phases::run(target, capacity, options.seconds)?),
        _ => None,
    };
    Ok(Run {
        side,
        server: target.name.clone(),
        shape,
        capacity,
        is_generator_limited: searches.iter().any(Search::is_generator_limited),
        searches,
        fixed_steps,
        overload,
        behind: target.generator.behind,
        acknowledged: target.generator.acknowledged(),
    })
}

/// Each search starts at the result of the previous one.
fn find_capacity(options: &Options, target: &mut Target) -> Result<Vec<Search>> {
    let mut start = match options.start_rate {
        Some(rate) => rate,
        None => probe(target)?,
    };
    let mut searches = Vec::new();
    for number in 1..=options.runs {
        let mut steps = Vec::new();
        let capacity = search::highest(start, 1.0 + options.resolution / 100.0, |rate| {
            let seconds = target.collection_rate.step_seconds(rate, options.step_seconds);
            steps.push(Step::run(target, Kind::Confirmation, rate, seconds)?);
            Ok(steps.last().is_some_and(Step::has_held))
        })?;
        start = capacity.unwrap_or(start);
        let capacity = capacity.unwrap_or(0.0);
        eprintln!("{}: run {number} of {}: {capacity:.0} posts/s", target.name, options.runs);
        searches.push(Search { capacity, steps });
    }
    Ok(searches)
}

/// Estimates the capacity with short steps.
fn probe(target: &mut Target) -> Result<f64> {
    let start = (FIRST_DELIVERY_RATE / target.layout.members as f64).max(100.0);
    let estimate = search::highest(start, PROBE_RESOLUTION, |rate| Ok(Step::run(target, Kind::Probe, rate, PROBE_SECONDS)?.has_held()))?;
    estimate.context("the server sustains no rate; use a release build on an idle machine, or pass --capacity")
}
