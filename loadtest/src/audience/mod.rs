//! The audience benchmark: many viewers of one room and one publisher. Every viewer must get every message once and in order.
//!
//! The scenario engine generates and verifies the load. This module adds the server's costs and the comparison with Centrifugo.

mod centrifugo;
mod counts;
mod hubbub;
mod info;
mod load;
mod report;

use std::future::ready;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use clap::Parser;
use tokio::time::{Instant, sleep};

pub use counts::Count;
pub use report::{Measurement, Participation, Report};

use centrifugo::Centrifugo;
use hubbub::Room;
use info::State;
use load::Load;
use report::Usage;

use crate::cluster::Database;
use crate::modes::node::{self, Connection};
use crate::modes::session::Session;
use crate::process;
use crate::run::{self, Protocol, RunClock, RunEvent, START_DELAY_US, StopSignal};
use crate::scenario::Scenario;
use crate::view::View;

/// Open files that a node needs besides its viewers' connections.
const FILES_RESERVED: u32 = 1_000;

#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Options {
    pub server: PathBuf,
    /// The core to pin all server processes to. The caller pins the generator.
    pub server_core: Option<usize>,
    /// More than one node form a cluster.
    pub nodes: usize,
    /// Further configuration for the nodes, as `(section, key, value)`.
    pub keys: Vec<(String, String, String)>,
    pub viewers: u32,
    /// Whether the audience consists of members who send `show` and receipts, instead of anonymous viewers.
    pub members: bool,
    /// Whether the viewers sign in and like one message each, next to a private chat.
    pub likes: bool,
    /// With `likes`, the number of viewers who also try to post once.
    pub posters: u32,
    /// Messages per second.
    pub rate: f64,
    pub warm_up: Duration,
    pub duration: Duration,
    /// The idle time before each measurement of memory, in which a server returns what it has freed.
    pub settle: Duration,
    /// Whether the room's owner is killed halfway through.
    pub kill_owner: bool,
    /// How long a viewer stays offline after losing its connection, besides up to a second of jitter.
    pub reconnect_delay: Duration,
    /// The binary of Centrifugo, which gets the same load afterwards.
    pub centrifugo: Option<PathBuf>,
    /// A file that tells other programs how to join the run.
    pub info: Option<PathBuf>,
    /// Whether publishing waits for a line on standard input, and the nodes run until it is closed.
    pub wait: bool,
    /// A running server to use instead of starting one.
    pub(crate) running: Option<Connection>,
}

impl Options {
    /// One unpinned node with anonymous viewers, without warm-up or idle time.
    pub fn new(server: PathBuf, viewers: u32, rate: f64, duration: Duration) -> Self {
        Self {
            server,
            server_core: None,
            nodes: 1,
            keys: Vec::new(),
            viewers,
            members: false,
            likes: false,
            posters: 0,
            rate,
            warm_up: Duration::ZERO,
            duration,
            settle: Duration::ZERO,
            kill_owner: false,
            reconnect_delay: Duration::ZERO,
            centrifugo: None,
            info: None,
            wait: false,
            running: None,
        }
    }

    fn messages_in(&self, duration: Duration) -> u64 {
        (self.rate * duration.as_secs_f64()).round() as u64
    }

    /// The accounts besides the publisher's: one for each viewer who signs in, and two for the private chat.
    fn accounts(&self) -> u32 {
        if self.likes { self.viewers + 2 } else { self.viewers * u32::from(self.members) }
    }

    fn scenario(&self) -> Result<Scenario> {
        let phases: Vec<_> = [self.warm_up, self.duration].into_iter().filter(|phase| !phase.is_zero()).collect();
        load::scenario(1, self.rate, self.viewers, &phases)
    }

    /// Starts or checks the nodes. Started ones keep their default queue sizes and heartbeats.
    async fn open_session(&self, stop: &StopSignal) -> Result<Session> {
        let mut node = node::Options { database: Database::default(), ..node::Options::try_parse_from(["audience"])? };
        if let Some(running) = &self.running {
            node.connection = running.clone();
        } else {
            node.start = true;
            node.server = self.server.clone();
            node.set = self.keys.clone();
            node.nodes = self.nodes as u32;
            node.is_cluster = self.nodes > 1;
            node.pins_clients = true;
            node.cpus = self.server_core.map(|core| vec![core]);
        }
        let mut session = Session::prepare(self.scenario()?, "audience", &node, stop, |_| {}).await?;
        session.deployment.extend_to(self.accounts() + 1, 2);
        Ok(session)
    }

    fn validate(&self) -> Result<()> {
        ensure!(self.viewers > 0 && self.nodes > 0, "the run needs at least one viewer and one node");
        ensure!(self.rate.is_finite() && self.messages_in(self.duration) > 0, "the run has no messages; raise the rate or the duration");
        ensure!(!self.kill_owner || self.nodes >= 3, "a cluster needs at least three nodes to survive a kill; use --nodes 3");
        ensure!(
            self.centrifugo.is_none() || (self.nodes == 1 && !self.members),
            "the comparison with Centrifugo needs one node and anonymous viewers"
        );
        ensure!(
            !self.likes || (!self.members && self.centrifugo.is_none() && self.info.is_none()),
            "--likes cannot be combined with --members, --peer or --info"
        );
        ensure!(self.posters <= self.viewers, "--posters cannot exceed --viewers");
        let files = u32::try_from(process::raise_open_files()).unwrap_or(u32::MAX);
        let per_process = files.saturating_sub(FILES_RESERVED.max(files / 100)).max(files / 2);
        let nodes_min = self.viewers.div_ceil(per_process) as usize + usize::from(self.kill_owner);
        ensure!(
            self.running.is_some() || self.nodes >= nodes_min,
            "the open file limit allows {per_process} viewers per node; raise `ulimit -n` or use --nodes {nodes_min}"
        );
        Ok(())
    }
}

/// A server with one room.
trait Broadcaster {
    /// Runs during a phase. Returns a seq that every viewer must reach, if the scenario's users do not know it.
    async fn accompany(&mut self, duration: Duration, is_measured: bool, clock: RunClock) -> Result<u64>;
    async fn usage(&self) -> Result<Usage>;
    async fn announce(&mut self, _state: State) -> Result<()> {
        Ok(())
    }
}

/// Errors: a server could not start, or a viewer lacks a message, got one twice or got them out of order, or a total is wrong.
pub async fn run(options: &Options) -> Result<Report> {
    options.validate()?;
    let (hubbub, participation) = run_on_hubbub(options).await?;
    let mut peer = None;
    if let Some(program) = &options.centrifugo {
        eprintln!("centrifugo: starting");
        let (mut server, load) = Centrifugo::start(program, options)?;
        let name = server.name();
        peer = Some(measure(name, &mut server, &load, None, options).await.with_context(|| server.log_tail())?.0);
    }
    Ok(Report::new(options, hubbub, peer, participation))
}

async fn run_on_hubbub(options: &Options) -> Result<(Measurement, Option<Participation>)> {
    eprintln!("hubbub: starting");
    let stop = StopSignal::default();
    if options.running.is_some() {
        // Signals now request a stop, so that the run's data is still removed.
        View::plain(&stop, None).await?;
    }
    let mut session = options.open_session(&stop).await?;
    let run = async {
        session.begin().await?;
        let (mut room, load, chat) = Room::create(&session, options).await?;
        measure("hubbub".to_owned(), &mut room, &load, chat.as_ref(), options).await
    };
    let result = tokio::select! {
        result = Box::pin(run) => result,
        () = stop.requested() => Err(anyhow!("interrupted")),
    };
    session.close(result).await
}

async fn measure(
    name: String,
    server: &mut impl Broadcaster,
    load: &Load,
    chat: Option<&Load>,
    options: &Options,
) -> Result<(Measurement, Option<Participation>)> {
    sleep(options.settle).await;
    let empty = server.usage().await?;
    eprintln!("{name}: connecting {} viewers", options.viewers);
    let started_us = run::unix_us();
    let clock = RunClock::since(started_us);
    let peak_bytes = AtomicU64::new(0);
    let on_event = |event: RunEvent| {
        if let RunEvent::Second(second) = event {
            peak_bytes.fetch_max(second.1.viewer_bytes, Ordering::Relaxed);
        }
    };
    let mut audience = load.connect(started_us, &on_event).await?;
    server.announce(State::Ready).await?;
    server.announce(State::Running).await?;
    let last_phase = load.scenario.phase.len() - 1;
    if last_phase > 0 {
        (_, _, audience) = load.run_phase(audience, 0, server.accompany(options.warm_up, false, clock)).await?;
    }
    sleep(options.settle).await;

    eprintln!("{name}: publishing {} messages", options.messages_in(options.duration));
    let before = server.usage().await?;
    peak_bytes.store(0, Ordering::Relaxed);
    let broadcast = async {
        let start = Instant::now() + Duration::from_micros(START_DELAY_US);
        let (tally, cpu_percent, _audience) = load.run_phase(audience, last_phase, server.accompany(options.duration, true, clock)).await?;
        let elapsed = start.elapsed();
        anyhow::Ok((Measurement::new(name, options, elapsed, [empty, before, server.usage().await?], &tally, cpu_percent), tally))
    };
    let private = async {
        let Some(chat) = chat else { return Ok(None) };
        let ran = chat.run_phase(chat.connect(started_us, &|_| {}).await?, 0, ready(Ok(0))).await;
        anyhow::Ok(Some(ran.context("the private chat failed")?.0))
    };
    let ((measurement, tally), private) = tokio::try_join!(Box::pin(broadcast), Box::pin(private))?;
    let participation = private.map(|private| Participation::new(&measurement, &tally, peak_bytes.load(Ordering::Relaxed), &private));
    if options.likes {
        verify_late_viewer(load).await.context("a late viewer failed")?;
    }
    server.announce(State::Done).await?;
    Ok((measurement, participation))
}

/// An anonymous viewer who arrives after the likes must get their total.
async fn verify_late_viewer(load: &Load) -> Result<()> {
    let mut late = load.clone().without_users();
    late.scenario.phase = load::scenario(1, 0.0, 0, &[Duration::from_millis(1)])?.phase;
    let room = &mut late.prepared.audience.rooms[0];
    room.viewers = 1;
    if let Protocol::Viewers { participants: Some(participants), .. } = &mut room.protocol {
        participants.logins.clear();
        participants.posters = 0;
    }
    late.run_phase(late.connect(run::unix_us(), &|_| {}).await?, 0, ready(Ok(0))).await.map(drop)
}
