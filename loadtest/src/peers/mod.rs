//! Hubbub beside others that carry messages to many: the same rooms, members and posts, driven by the same loop, in turns
//! in one run (ours, theirs, ours, theirs), so that what is printed is a ratio. Every delivery is counted and its number
//! checked on both sides; a run in which one is lost fails.
//!
//! What differs is what a server promises of a message it delivered; each row says it in words. Installs nothing: it is
//! told where the programs are.

mod adapter;
mod bun;
mod centrifugo;
mod connect;
mod cost;
mod crowd;
mod ejabberd;
mod hubbub;
mod nats;
mod nchan;
mod open_loop;
mod report;
mod results;
mod room;
mod schedule;
mod server;
mod socketio;
mod text;
mod timer;
mod usage;
mod websocket;
mod workload;

use std::path::{Path, PathBuf};

use adapter::Adapter;
use anyhow::{Context, Error, ensure};
use crowd::Crowd;
use report::Pair;
pub use report::{Report, Row, Sample};
pub use results::Results;
pub(crate) use room::Room as Posts;
pub(crate) use server::Server;
use workload::Layout;
pub use workload::Workload;

use crate::process;

pub const ROOMS: usize = 10;
pub const MEMBERS: usize = 100;

/// What to measure and which servers to compare.
#[derive(Clone, Debug, Default, clap::Args)]
#[group(id = "peers_options")]
pub struct Options {
    /// Server to compare with and the path of its binary, such as `bun=PATH`
    #[arg(long = "peer", value_name = "NAME=PATH", value_parser = pair)]
    peers: Vec<(String, String)>,
    /// An unavailable server and the reason, to list in the report
    #[arg(long = "missing", value_name = "NAME=REASON", value_parser = pair)]
    missing: Vec<(String, String)>,
    /// Posts in flight per room in the `large-rooms` workload
    #[arg(long, value_delimiter = ',', default_value = "1,4,16")]
    under_way: Vec<usize>,
    /// Number of rounds per server
    #[arg(long, default_value_t = 5)]
    turns: usize,
    /// Duration of each round
    #[arg(long, default_value_t = 2.0)]
    turn_seconds: f64,
    /// Exit with 99 if Hubbub's CPU per delivery in the `large-rooms` workload exceeds this multiple of a peer's
    #[arg(long)]
    ratio_max: Option<f64>,
}

fn pair(told: &str) -> Result<(String, String), String> {
    let (name, rest) = told.split_once('=').ok_or("expected NAME=…")?;
    Ok((name.to_owned(), rest.to_owned()))
}

/// One that we measure ourselves against.
struct Peer {
    name: &'static str,
    /// What it promises of a message that was delivered.
    keeps: &'static str,
    launch: fn(&Launch<'_>) -> Result<Side, Error>,
}

const PEERS: &[Peer] = &[
    Peer { name: "another-hubbub", keeps: "same as Hubbub (another build or configuration)", launch: hubbub::launch },
    Peer { name: "bun", keeps: "nothing", launch: bun::launch },
    Peer { name: "bun-our-bytes", keeps: "nothing; same payload size as Hubbub", launch: bun::launch_with_our_bytes },
    Peer { name: "centrifugo", keeps: "memory, the last 100 of a room; resume by offset", launch: centrifugo::launch },
    Peer { name: "socket.io", keeps: "nothing", launch: socketio::launch },
    Peer { name: "nats", keeps: "nothing", launch: nats::launch },
    Peer { name: "jetstream", keeps: "file, synced before the ack; resume by sequence", launch: nats::launch_jetstream },
    Peer { name: "nchan", keeps: "memory, the last 100 of a room", launch: nchan::launch },
    Peer { name: "ejabberd", keeps: "file, archived in SQLite and synced before it is delivered", launch: ejabberd::launch },
];

/// What a side is started from.
struct Launch<'a> {
    /// Where the program is.
    program: &'a Path,
    /// For its configuration, data and log.
    folder: &'a Path,
    /// The processors it may use; empty: all.
    cpus: &'a [usize],
    layout: Layout,
    /// Whether no member may have connected before, and nothing may be cached from the setup.
    cold: bool,
}

/// One server that runs, and how to talk to it.
struct Side {
    server: Server,
    adapter: Box<dyn Adapter>,
}

impl Options {
    /// Runs the given workloads against every peer; `server` is the node's binary.
    pub fn run_workloads(&self, server: &Path, processors: usize, workloads: &[Workload]) -> Result<Results, Error> {
        self.validate()?;
        let report = if workloads.contains(&Workload::LargeRooms) { self.run(server, processors)? } else { self.empty_report(processors) };
        let mut results = Results { report, open_loop: Vec::new(), connect: Vec::new() };
        for (peer, program) in self.selected()? {
            for workload in workloads.iter().copied().filter(|workload| *workload != Workload::LargeRooms) {
                let label = format!("{}, {workload}", peer.name);
                eprintln!("{label}: starting");
                // Both servers are new for each comparison, so neither carries state from an earlier one.
                let folder = tempfile::tempdir()?;
                let (layout, cold) = (workload.layout(self.turns), workload == Workload::Connect);
                let launch = Launch { program: server, folder: &folder.path().join("hubbub"), cpus: server_cpus(processors), layout, cold };
                let theirs = Launch { program, folder: &folder.path().join(peer.name), ..launch };
                let theirs = match require_files(layout).and_then(|()| Table::start(peer.launch, &theirs)) {
                    Ok(theirs) => theirs,
                    Err(error) => {
                        results.report.missing.push((peer.name.to_owned(), format!("{workload}: {error:#}")));
                        continue;
                    }
                };
                let tables = &mut [Table::start(hubbub::launch, &launch).context("hubbub")?, theirs];
                match workload.posts_per_second() {
                    Some(rate) => results.open_loop.push(open_loop::compare(self, peer, workload, rate, tables).context(label)?),
                    None => results.connect.push(connect::compare(peer, layout, tables).context(label)?),
                }
            }
        }
        Ok(results)
    }

    /// Runs the `large-rooms` workload against every peer; `server` is the node's binary.
    pub fn run(&self, server: &Path, processors: usize) -> Result<Report, Error> {
        self.validate()?;
        let layout = Workload::LargeRooms.layout(self.turns);
        require_files(layout)?;
        let folder = tempfile::tempdir()?;
        let launch = Launch { program: server, folder: &folder.path().join("hubbub"), cpus: server_cpus(processors), layout, cold: false };
        let mut ours = Table::start(hubbub::launch, &launch).context("hubbub")?;
        let mut report = self.empty_report(processors);
        for (peer, program) in self.selected()? {
            let name = peer.name;
            eprintln!("{name}: starting");
            // One that does not start is told in the table, and the others are measured; one that loses something ends the run.
            match Table::start(peer.launch, &Launch { program, folder: &folder.path().join(name), ..launch }) {
                Ok(theirs) => report.rows.extend(self.against(&mut ours, peer, theirs).with_context(|| format!("against {name}"))?),
                Err(error) => report.missing.push((name.to_owned(), format!("{error:#}"))),
            }
        }
        Ok(report)
    }

    fn validate(&self) -> Result<(), Error> {
        ensure!(!self.under_way.is_empty() && self.turns > 0 && self.turn_seconds > 0.0, "there is nothing to measure");
        ensure!(
            self.under_way.iter().all(|n| (1..=room::UNDER_WAY_MAX).contains(n)),
            "posts in flight must be between 1 and {}",
            room::UNDER_WAY_MAX
        );
        Ok(())
    }

    fn selected(&self) -> Result<Vec<(&'static Peer, &Path)>, Error> {
        let find = |name: &str| PEERS.iter().find(|peer| peer.name == name).with_context(|| format!("unsupported peer {name}"));
        self.peers.iter().map(|(name, program)| Ok((find(name)?, Path::new(program)))).collect()
    }

    fn empty_report(&self, processors: usize) -> Report {
        Report { missing: self.missing.clone(), ..Report::new(processors) }
    }

    fn against(&self, ours: &mut Table, peer: &Peer, mut theirs: Table) -> Result<Vec<Row>, Error> {
        let mut rows = Vec::new();
        for under_way in &self.under_way {
            eprintln!("{}: {under_way} in flight per room", peer.name);
            // Both have run hot once before anything counts: a compiler that works while it runs has had its chance.
            for table in [&mut *ours, &mut theirs] {
                table.turn(*under_way, self.turn_seconds)?;
            }
            let mut pairs = Vec::new();
            for _ in 0..self.turns {
                let (ours, theirs) = (ours.turn(*under_way, self.turn_seconds)?, theirs.turn(*under_way, self.turn_seconds)?);
                pairs.push(Pair { ours, theirs });
            }
            rows.push(Row::new(peer.name, theirs.side.server.version(), peer.keeps, *under_way, pairs));
        }
        Ok(rows)
    }

    /// Against the same peers: so many posts under way, so many turns, so long each.
    pub fn briefly(&self, under_way: usize, turns: usize, turn_seconds: f64) -> Self {
        Self { under_way: vec![under_way], turns, turn_seconds, ..self.clone() }
    }

    /// The first row that is over the bound that was asked for.
    pub fn over<'a>(&self, report: &'a Report) -> Option<&'a Row> {
        report.rows.iter().find(|row| self.ratio_max.is_some_and(|max| row.ratio > max))
    }
}

/// The cores that the servers are pinned to; empty: all.
fn server_cpus(processors: usize) -> &'static [usize] {
    if processors > 1 { &[0] } else { &[] }
}

/// The generator holds the connections to both servers at once.
fn require_files(layout: Layout) -> Result<(), Error> {
    let (required, limit) = (2 * layout.connections() as u64 + 200, process::raise_open_files());
    ensure!(limit >= required, "{required} open files are required but the limit is {limit}; raise `ulimit -n`");
    Ok(())
}

/// A server and the generator's connections to it.
struct Table {
    side: Side,
    crowd: Crowd,
}

impl Table {
    /// Starts the server and, unless the start is cold, connects every member.
    fn start(start: fn(&Launch<'_>) -> Result<Side, Error>, launch: &Launch<'_>) -> Result<Self, Error> {
        std::fs::create_dir_all(launch.folder)?;
        let mut table = Self { side: start(launch)?, crowd: Crowd::new(launch.layout)? };
        if !launch.cold {
            table.join(launch.layout.connections())?;
        }
        Ok(table)
    }

    fn join(&mut self, count: usize) -> Result<(), Error> {
        self.crowd.join(self.side.adapter.as_mut(), count).with_context(|| self.side.server.last_words())
    }

    fn turn(&mut self, under_way: usize, seconds: f64) -> Result<Sample, Error> {
        let taken = self.crowd.turn(self.side.adapter.as_mut(), &self.side.server, under_way, seconds);
        taken.with_context(|| self.side.server.last_words())
    }
}

/// What a program says of itself: its first line, and of that the last word.
fn said(command: &mut std::process::Command) -> Result<String, Error> {
    let program = command.get_program().to_string_lossy().into_owned();
    let output = command.output().with_context(|| format!("cannot start {program}"))?;
    let out = if output.stdout.is_empty() { output.stderr } else { output.stdout };
    let line = String::from_utf8_lossy(&out).lines().next().unwrap_or_default().to_owned();
    Ok(line.split_whitespace().next_back().unwrap_or_default().to_owned())
}

/// The first file of this name under a folder.
fn below(folder: &Path, name: &str) -> Option<PathBuf> {
    let entries: Vec<_> = std::fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path()).collect();
    let here = entries.iter().find(|path| path.file_name().is_some_and(|found| found == name)).cloned();
    here.or_else(|| entries.iter().filter(|path| path.is_dir() && !path.is_symlink()).find_map(|path| below(path, name)))
}

/// Where Debian's packages keep their libraries, in a folder that they were unpacked into.
fn libraries(folder: &Path) -> std::ffi::OsString {
    let folders = [format!("usr/lib/{}-linux-gnu", std::env::consts::ARCH), "usr/lib".to_owned()];
    std::env::join_paths(folders.map(|inner| folder.join(inner))).unwrap_or_default()
}
