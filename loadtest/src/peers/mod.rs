//! Compares Hubbub with other fan-out servers. Both sides get the same rooms, members and posts from the same event loop, in alternating
//! rounds of one run, so the result is a ratio. Every delivery is counted and its number checked; a lost one fails the run.
//!
//! Each row states the server's persistence guarantee. This module installs nothing: the caller supplies the paths of the programs.

mod bun;
pub(crate) mod centrifugo;
mod closed_loop;
mod connect;
mod cost;
pub mod counts;
mod ejabberd;
pub(crate) mod floor;
mod hubbub;
mod nats;
mod nchan;
mod open_loop;
pub mod overload;
mod results;
mod schedule;
pub(crate) mod server;
mod socketio;
pub(crate) mod usage;
mod workload;

use std::path::{Path, PathBuf};

use anyhow::{Context, Error, ensure};
use closed_loop::ClosedLoopRow;
pub use results::Results;
pub(crate) use server::Server;
use tempfile::TempDir;
use workload::Layout;
pub use workload::Workload;

use crate::counting::adapter::Adapter;
use crate::counting::{Arrival, Clients, Counts, now_us};
use crate::process::{self, ConfigOverride, parse_override};

const ROOMS: usize = 10;
const MEMBERS: usize = 100;
const IN_FLIGHT_MAX: usize = 64;

/// What to measure and which servers to compare.
#[derive(Clone, Debug, Default, clap::Args)]
#[group(id = "peers_options")]
pub struct Options {
    /// Server to compare with and the path of its binary, such as `bun=PATH`
    #[arg(long = "peer", value_name = "NAME=PATH", value_parser = parse_pair)]
    peers: Vec<(String, String)>,
    /// Override a config key of `another-hubbub` only; the value uses TOML syntax
    #[arg(long, value_name = "SECTION.KEY=VALUE", value_parser = parse_override)]
    peer_set: Vec<ConfigOverride>,
    /// Set an environment variable for `another-hubbub` only
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_pair)]
    peer_env: Vec<(String, String)>,
    /// An unavailable server and the reason, to list in the report
    #[arg(long = "missing", value_name = "NAME=REASON", value_parser = parse_pair)]
    missing: Vec<(String, String)>,
    /// Nodes on each side, sharing one core; more than one need the peer `centrifugo-redis` or `another-hubbub` [default: 1]
    #[arg(long, value_name = "N")]
    nodes: Option<usize>,
    /// Multiply the rates of the open-loop workloads by this factor [default: 1]
    #[arg(long, value_name = "FACTOR")]
    load: Option<f64>,
    /// Posts in flight per room in the `large-rooms` workload
    #[arg(long = "in-flight", value_name = "N", value_delimiter = ',', default_value = "1,4,16")]
    in_flight: Vec<usize>,
    /// Number of rounds per server
    #[arg(long = "rounds", value_name = "N", default_value_t = 5)]
    rounds: usize,
    /// Duration of each round
    #[arg(long = "round-seconds", value_name = "SECONDS", default_value_t = 2.0)]
    round_seconds: f64,
    /// Exit with 99 if Hubbub's CPU per delivery in the `large-rooms` workload exceeds this multiple of a peer's
    #[arg(long)]
    ratio_max: Option<f64>,
}

fn parse_pair(text: &str) -> Result<(String, String), String> {
    let (name, rest) = text.split_once('=').ok_or("expected NAME=…")?;
    Ok((name.to_owned(), rest.to_owned()))
}

/// A server that Hubbub is compared with.
struct Peer {
    name: &'static str,
    /// The server's persistence guarantee for a delivered message.
    persistence: &'static str,
    launch: fn(&Setup<'_>) -> Result<RunningServer, Error>,
}

const ANOTHER_HUBBUB: &str = "another-hubbub";
const CENTRIFUGO_REDIS: &str = "centrifugo-redis";

const PEERS: &[Peer] = &[
    Peer { name: ANOTHER_HUBBUB, persistence: "same as Hubbub (another build or configuration)", launch: hubbub::launch },
    Peer { name: "bun", persistence: "nothing", launch: bun::launch },
    Peer { name: "bun-our-bytes", persistence: "nothing; same payload size as Hubbub", launch: bun::launch_with_hubbub_payload },
    Peer { name: "centrifugo", persistence: "memory, the last 100 of a room; resume by offset", launch: centrifugo::launch },
    Peer {
        name: CENTRIFUGO_REDIS,
        persistence: "Redis, the last 100 of a room, synced before it is delivered; resume by offset",
        launch: centrifugo::launch_with_redis,
    },
    Peer { name: "floor", persistence: "file, synced before it is delivered; never read", launch: floor::launch },
    Peer { name: "socket.io", persistence: "nothing", launch: socketio::launch },
    Peer { name: "nats", persistence: "nothing", launch: nats::launch },
    Peer { name: "jetstream", persistence: "file, synced before the ack; resume by sequence", launch: nats::launch_jetstream },
    Peer { name: "nchan", persistence: "memory, the last 100 of a room", launch: nchan::launch },
    Peer { name: "ejabberd", persistence: "file, archived in SQLite and synced before it is delivered", launch: ejabberd::launch },
];

/// The parameters for starting a server.
struct Setup<'a> {
    program: &'a Path,
    /// The directory for the server's configuration, data and log.
    folder: &'a Path,
    /// The cores that the server may use; empty means all.
    cpus: &'a [usize],
    layout: Layout,
    /// Only Hubbub and Centrifugo on Redis support more than one.
    nodes: usize,
    /// Whether no member may have connected before, and nothing may be cached from the setup.
    cold: bool,
    /// Only Hubbub uses these two.
    overrides: &'a [ConfigOverride],
    environment: &'a [(String, String)],
}

impl<'a> Setup<'a> {
    fn new(program: &'a Path, folder: &'a Path, processors: usize, layout: Layout, cold: bool) -> Self {
        Self { program, folder, cpus: server_cpus(processors), layout, nodes: 1, cold, overrides: &[], environment: &[] }
    }
}

struct RunningServer {
    server: Server,
    adapter: Adapter,
}

impl Options {
    /// Runs the given workloads against every peer; `server` is the node's binary.
    pub(crate) fn run_workloads(&self, server: &Path, processors: usize, workloads: &[Workload]) -> Result<Results, Error> {
        self.validate()?;
        let mut results = Results { nodes: self.nodes(), load: self.load(), missing: self.missing.clone(), ..Results::new(processors) };
        for workload in workloads {
            self.run_workload(server, processors, *workload, &mut results)?;
        }
        Ok(results)
    }

    /// Every peer is new. One node serves all comparisons with other products; a comparison of first connections or with
    /// another Hubbub gets a new node, so that both sides have the same history.
    fn run_workload(&self, server: &Path, processors: usize, workload: Workload, results: &mut Results) -> Result<(), Error> {
        let layout = workload.layout(self.rounds);
        let cold = workload == Workload::Connect;
        let mut previous: Option<(Testbed, TempDir)> = None;
        for (peer, program) in self.selected()? {
            let label = format!("{}, {workload}", peer.name);
            eprintln!("{label}: starting");
            let reusable = previous.take().filter(|_| !cold && peer.name != ANOTHER_HUBBUB);
            let peer_folder = tempfile::tempdir()?;
            let peer_setup = Setup::new(program, peer_folder.path(), processors, layout, cold);
            let peer_setup = Setup { nodes: self.nodes(), overrides: &self.peer_set, environment: &self.peer_env, ..peer_setup };
            // A peer that fails to start is listed as missing and the others are still measured. A lost delivery fails the run.
            let peer_testbed = match require_files(2 * layout.connections()).and_then(|()| Testbed::start(peer.launch, &peer_setup)) {
                Ok(testbed) => testbed,
                Err(error) => {
                    results.missing.push((peer.name.to_owned(), format!("{workload}: {error:#}")));
                    continue;
                }
            };
            let (hubbub, folder) = match reusable {
                Some(reusable) => reusable,
                None => {
                    let folder = tempfile::tempdir()?;
                    let setup = Setup { nodes: self.nodes(), ..Setup::new(server, folder.path(), processors, layout, cold) };
                    (Testbed::start(hubbub::launch, &setup).context("hubbub")?, folder)
                }
            };
            let mut testbeds = [hubbub, peer_testbed];
            match self.posts_per_second(workload) {
                Some(rate) => results.open_loop.push(open_loop::compare(self, peer, workload, rate, &mut testbeds).context(label)?),
                None if cold => results.connect.push(connect::compare(peer, layout, self.load(), &mut testbeds).context(label)?),
                None => {
                    for in_flight in &self.in_flight {
                        results.closed_loop.push(closed_loop::compare(self, peer, *in_flight, &mut testbeds).context(label.clone())?);
                    }
                }
            }
            let [hubbub, _] = testbeds;
            previous = Some((hubbub, folder));
        }
        Ok(())
    }

    fn nodes(&self) -> usize {
        self.nodes.unwrap_or(1)
    }

    fn load(&self) -> f64 {
        self.load.unwrap_or(1.0)
    }

    fn posts_per_second(&self, workload: Workload) -> Option<f64> {
        workload.posts_per_second().map(|rate| (rate * self.load()).round())
    }

    fn validate(&self) -> Result<(), Error> {
        ensure!(!self.in_flight.is_empty() && self.rounds > 0 && self.round_seconds > 0.0, "there is nothing to measure");
        ensure!(self.in_flight.iter().all(|n| (1..=IN_FLIGHT_MAX).contains(n)), "posts in flight must be between 1 and {IN_FLIGHT_MAX}");
        let has_own_peer = self.peers.iter().any(|(name, _)| name == "another-hubbub");
        ensure!(
            has_own_peer || (self.peer_set.is_empty() && self.peer_env.is_empty()),
            "--peer-set and --peer-env need --peer another-hubbub"
        );
        ensure!((0.01..=100.0).contains(&self.load()), "--load must be between 0.01 and 100");
        ensure!(self.nodes() > 0, "--nodes must be at least 1");
        if self.nodes() > 1 {
            for (name, _) in &self.peers {
                let has_cluster = name == CENTRIFUGO_REDIS || name == ANOTHER_HUBBUB;
                ensure!(has_cluster, "{name} cannot be measured as a cluster; with --nodes, use {CENTRIFUGO_REDIS} or {ANOTHER_HUBBUB}");
            }
            ensure!(self.peer_env.is_empty(), "--peer-env supports only one node; use --peer-set");
        }
        Ok(())
    }

    fn selected(&self) -> Result<Vec<(&'static Peer, &Path)>, Error> {
        let find = |name: &str| PEERS.iter().find(|peer| peer.name == name).with_context(|| format!("unsupported peer {name}"));
        self.peers.iter().map(|(name, program)| Ok((find(name)?, Path::new(program)))).collect()
    }

    /// Returns options for the same peers with the given posts in flight, number of rounds and round duration.
    pub(crate) fn with_rounds(&self, in_flight: usize, rounds: usize, round_seconds: f64) -> Self {
        Self { in_flight: vec![in_flight], rounds, round_seconds, ..self.clone() }
    }

    /// Returns the first row whose ratio exceeds `--ratio-max`.
    pub(crate) fn first_row_over_limit<'a>(&self, results: &'a Results) -> Option<&'a ClosedLoopRow> {
        results.closed_loop.iter().find(|row| self.ratio_max.is_some_and(|max| row.cpu.ratio > max))
    }
}

/// The cores that the servers are pinned to; empty: all.
fn server_cpus(processors: usize) -> &'static [usize] {
    if processors > 1 { &[0] } else { &[] }
}

/// Checks that the generator may hold this many connections.
fn require_files(connections: usize) -> Result<(), Error> {
    let required = connections as u64 + 200;
    let limit = process::raise_open_files();
    ensure!(limit >= required, "{required} open files are required but the limit is {limit}; raise `ulimit -n`");
    Ok(())
}

/// A server and the generator's connections to it.
struct Testbed {
    server: Server,
    clients: Clients,
}

impl Testbed {
    fn new(running: RunningServer) -> Result<Self, Error> {
        Ok(Self { server: running.server, clients: Clients::new(running.adapter)? })
    }

    /// Starts the server and, unless the start is cold, connects every member.
    fn start(launch: fn(&Setup<'_>) -> Result<RunningServer, Error>, setup: &Setup<'_>) -> Result<Self, Error> {
        std::fs::create_dir_all(setup.folder)?;
        let mut testbed = Self::new(launch(setup)?)?;
        if !setup.cold {
            testbed.join(setup.layout.connections())?;
        }
        Ok(testbed)
    }

    /// Adds the end of the server's log to an error.
    fn drive<T>(&mut self, work: impl FnOnce(&mut Clients) -> Result<T, Error>) -> Result<T, Error> {
        work(&mut self.clients).with_context(|| self.server.log_tail())
    }

    /// Connects the next `count` members.
    fn join(&mut self, count: usize) -> Result<(), Error> {
        let first = self.clients.ledger.members.len();
        self.drive(|clients| clients.join(first..first + count))
    }

    /// Sends the scheduled posts and waits until every member has received them.
    fn play(&mut self, schedule: &[Arrival]) -> Result<Counts, Error> {
        self.drive(|clients| clients.open_loop(now_us(), schedule.iter().copied()).and_then(|()| clients.finish()))
    }
}

/// Runs `command` and returns the last word of its first output line.
fn version_from_output(command: &mut std::process::Command) -> Result<String, Error> {
    let program = command.get_program().to_string_lossy().into_owned();
    let output = command.output().with_context(|| format!("cannot start {program}"))?;
    let out = if output.stdout.is_empty() { output.stderr } else { output.stdout };
    let line = String::from_utf8_lossy(&out).lines().next().unwrap_or_default().to_owned();
    Ok(line.split_whitespace().next_back().unwrap_or_default().to_owned())
}

/// Searches `folder` recursively for the first file named `name`.
fn find_file(folder: &Path, name: &str) -> Option<PathBuf> {
    let entries: Vec<_> = std::fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path()).collect();
    let found_here = entries.iter().find(|path| path.file_name().is_some_and(|found| found == name)).cloned();
    found_here.or_else(|| entries.iter().filter(|path| path.is_dir() && !path.is_symlink()).find_map(|path| find_file(path, name)))
}

/// Returns the library search path for Debian packages that were unpacked into `folder`.
fn library_path(folder: &Path) -> std::ffi::OsString {
    let folders = [format!("usr/lib/{}-linux-gnu", std::env::consts::ARCH), "usr/lib".to_owned()];
    std::env::join_paths(folders.map(|inner| folder.join(inner))).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(peer: &str, nodes: usize, load: f64) -> Options {
        let peers = vec![(peer.to_owned(), String::new())];
        Options { peers, nodes: Some(nodes), load: Some(load), ..Options::default() }.with_rounds(1, 1, 1.0)
    }

    #[test]
    fn only_peers_with_a_cluster_accept_several_nodes() {
        assert!(PEERS.iter().all(|peer| options(peer.name, 1, 1.0).validate().is_ok()));
        let accepted: Vec<_> = PEERS.iter().map(|peer| peer.name).filter(|name| options(name, 3, 1.0).validate().is_ok()).collect();
        assert_eq!(accepted, [ANOTHER_HUBBUB, CENTRIFUGO_REDIS]);
        assert!(options(CENTRIFUGO_REDIS, 0, 1.0).validate().is_err());
    }

    #[test]
    fn the_load_scales_the_open_loop_rates() {
        let rates = [Workload::Direct, Workload::SmallRooms, Workload::LargeRooms].map(|it| options("bun", 1, 0.07).posts_per_second(it));
        assert_eq!(rates, [Some(140.0), Some(70.0), None]);
        assert!([0.0, -1.0, f64::NAN].into_iter().all(|load| options("bun", 1, load).validate().is_err()));
    }
}
