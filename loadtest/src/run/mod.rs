//! Carries out a scenario against a node and reports what was found. The coordinator is here; a worker does the talking.
//!
//! Pure within it: `text`, `prose`, `wire`, `ledger`, `books`, `offences`, `collect`, `user/core`, `user/hear`, `user/way`.

mod account;
mod audit;
mod books;
mod clock;
mod collect;
mod faults;
mod fleet;
mod job;
mod joined;
mod ledger;
mod nodes;
mod offences;
mod places;
mod prepare;
mod prose;
mod reported;
mod slices;
mod stages;
mod stop;
pub mod text;
mod ticker;
mod user;
mod wire;
mod worker;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail, ensure};

pub use fleet::{Guests, Hiring, KEY, WorkerKind, join};
pub use nodes::Watched;
pub use stop::Stop;

pub(crate) use clock::unix_us;
pub(crate) use prepare::Prepared;
pub(crate) use stages::Connected;

use crate::client::Trust;
use crate::group::Group;
use crate::measure::Tally;
use crate::report::{self, Moment, RunReport};
use crate::scenario::{Needs, Scenario};
use clock::RunClock;
use collect::Collected;
use faults::Faults;
use fleet::Fleet;
use job::{Order, Outcome, Said};
use nodes::Watch;
use prepare::prepare;

/// How a scenario is to be carried out.
#[derive(Clone)]
pub struct Options {
    /// For the report.
    pub mode: String,
    /// Nodes; several share nothing, unless they are a group, and people and rooms are dealt out among them. A fault of the
    /// node is then the first one's.
    pub addresses: Vec<SocketAddr>,
    /// Whom to believe when the nodes are spoken to by TLS; none: without it.
    pub trust: Option<Trust>,
    /// Their processes, as far as they are known.
    pub nodes: Vec<Watched>,
    /// What the nodes are together, if this program started them so: then people go to any of them.
    pub group: Option<Arc<Group>>,
    /// What the nodes' configuration differs in from its defaults, if this program started it.
    pub config: Vec<String>,
    pub hiring: Hiring,
    /// Where histories go; none: nothing is written.
    pub history: Option<PathBuf>,
    /// How long to wait for everything to have arrived when the phases are over.
    pub converge: Duration,
    /// Connections that each worker makes at a time: before the run, and in it.
    pub connecting_max: u32,
    pub reconnecting_max: u32,
    /// End with the first phase in which a threshold is missed.
    pub until_missed: bool,
    /// Connect only when nothing on the nodes is awake any more.
    pub until_asleep: bool,
    /// Ends it by hand.
    pub stop: Stop,
}

impl Options {
    pub fn new(mode: &str, address: SocketAddr) -> Self {
        Self {
            mode: mode.to_owned(),
            addresses: vec![address],
            trust: None,
            nodes: Watched::found(address).into_iter().collect(),
            group: None,
            config: Vec::new(),
            hiring: Hiring { workers: 1, kind: WorkerKind::Process, guests: None },
            history: None,
            converge: Duration::from_secs(30),
            connecting_max: 64,
            reconnecting_max: u32::MAX >> 8,
            until_missed: false,
            until_asleep: false,
            stop: Stop::default(),
        }
    }
}

/// What is going on, for who watches. Nothing depends on it.
#[derive(Clone, Debug)]
pub enum News {
    Preparing {
        what: &'static str,
        done: u32,
        all: u32,
    },
    /// Something has to be done by hand.
    Wanted(String),
    /// The first phase begins, and all of them last so long.
    Begun {
        lasts_s: f64,
    },
    Second(Box<(Moment, Tally)>),
    Fault(report::Fault),
    Converging,
    Auditing,
}

pub type Tell<'a> = &'a (dyn Fn(News) + Sync);

/// Prepares people and rooms, runs all phases, waits until all has arrived, audits, and judges.
pub async fn run(scenario: &Scenario, options: &Options, tell: Tell<'_>) -> Result<RunReport> {
    let started_us = unix_us();
    let scenario = &dealt(scenario, options)?;
    let mut prepared = options.stop.or(prepare(scenario, options, tell)).await?;
    options.stop.or(prepared.sign_in_again(options, tell)).await?;
    Connected::new(scenario, options, prepared, started_us, tell).await?.load().await?.verify().await
}

/// The scenario over as many nodes as there are. Errors: it does not fit, or wants what cannot be done to them.
fn dealt(scenario: &Scenario, options: &Options) -> Result<Scenario> {
    ensure!(!options.addresses.is_empty(), "a run needs a node");
    for fault in &scenario.fault {
        let (has, how) = match &options.group {
            Some(group) if group.has_net() => (Needs::Net, ""),
            Some(_) => (Needs::Group, "--net"),
            None if options.nodes.first().is_some_and(Watched::is_breakable) => (Needs::Node, "--group"),
            None => (Needs::Nothing, ""),
        };
        let (name, needs) = (fault.kind.text(), fault.kind.needs());
        ensure!(needs == Needs::Nothing || has != Needs::Nothing, "the fault `{name}` requires a node started by the harness: use --start");
        ensure!(needs <= has, "the fault `{name}` requires a {}: use {how}", needs.text());
    }
    ensure!(!scenario.tls || options.trust.is_some(), "the scenario requires TLS; use an https:// node URL");
    if options.hiring.guests.is_some() && options.history.is_some() {
        bail!("--history does not support remote workers; omit it or use only --workers");
    }
    let mut scenario = scenario.clone();
    scenario.people.nodes = Some(options.addresses.len() as u32).filter(|nodes| *nodes > 1 && options.group.is_none());
    Scenario::read(&scenario.to_toml()).map_err(|mistakes| anyhow::anyhow!("{}", mistakes[0].what))
}

/// As many as were asked for, and so many that each one's connections fit into what it may open.
fn workers(scenario: &Scenario, hiring: Hiring) -> u32 {
    let files = u32::try_from(crate::process::raise_open_files()).unwrap_or(u32::MAX);
    let least = scenario.people.users.div_ceil(files.saturating_sub(FILES_SPARE).max(1));
    let guests = hiring.all() - hiring.workers;
    hiring.workers.max(least.saturating_sub(guests)).clamp(1, scenario.people.accounts().saturating_sub(guests).max(1))
}

async fn connected(fleet: &mut Fleet, users: u32, tell: Tell<'_>) -> Result<()> {
    let mut done = vec![0; fleet.workers() as usize];
    let mut connected = 0;
    while connected < fleet.workers() {
        match fleet.hear().await? {
            (worker, Said::Connecting { done: some }) => done[worker as usize] = some,
            (_, Said::Connected) => connected += 1,
            (_, said) => bail!("unexpected message from a worker: {said:?}"),
        }
        tell(News::Preparing { what: "connecting", done: done.iter().sum(), all: users });
    }
    Ok(())
}

/// What the phases brought.
struct Found {
    collected: Collected,
    faults: Vec<report::Fault>,
    watch: Watch,
    stopped_s: Option<f64>,
    /// Why nobody can be asked any more.
    ended: Option<anyhow::Error>,
}

/// Open files of a worker that are no connections of users.
const FILES_SPARE: u32 = 500;
/// Between the order to begin and the first intended action.
const RUN_UP_US: u64 = 500_000;

async fn carry_out(
    scenario: &Scenario,
    options: &Options,
    fleet: &mut Fleet,
    mut watch: Watch,
    clock: RunClock,
    tell: Tell<'_>,
) -> Result<Found> {
    let at_us = clock.now_us() + RUN_UP_US;
    fleet.order(&Order::Go { at_us }).await?;
    tell(News::Begun { lasts_s: scenario.lasts_us() as f64 / 1e6 });
    let mut faults = Faults::of(scenario, options, clock, at_us);
    let (mut collected, mut quiet, mut stopped_s, mut ended) = (Collected::new(scenario, fleet.workers()), 0, None, None);
    let is_left_alone = scenario.fault.iter().all(|fault| fault.kind.needs() == Needs::Nothing);
    watch.begin(clock.now_us());
    while quiet < fleet.workers() {
        tokio::select! {
            said = fleet.hear() => match said? {
                (_, Said::Second(second)) => {
                    let moment = collected.second(&second, || watch.look(clock.now_us()));
                    if let Some((moment, tally)) = moment {
                        if options.until_missed && is_missed(scenario, &collected, moment.at_s) {
                            collected.stop(moment.at_s);
                            fleet.order(&Order::Stop).await?;
                        }
                        let at_s = moment.at_s;
                        tell(News::Second(Box::new((moment, tally))));
                        if is_left_alone && options.nodes.iter().any(Watched::has_ended) {
                            collected.stop(at_s);
                            ended = Some(anyhow::anyhow!("the node exited unexpectedly {at_s:.0} s into the run"));
                            break;
                        }
                    }
                }
                (_, Said::Quiet { .. }) => quiet += 1,
                (_, said) => bail!("unexpected message from a worker: {said:?}"),
            },
            () = options.stop.wanted(), if stopped_s.is_none() && quiet == 0 => {
                let now_s = clock.now_us().saturating_sub(at_us) as f64 / 1e6;
                stopped_s = Some(now_s);
                collected.stop(now_s);
                fleet.order(&Order::Stop).await?;
            }
            step = faults.next(), if stopped_s.is_none() => match step? {
                faults::Step::Cut { share, away_us } => fleet.order(&Order::Cut { share, away_us }).await?,
                faults::Step::Told(fault) => tell(News::Fault(fault)),
            },
        }
    }
    watch.look(clock.now_us());
    Ok(Found { collected, faults: faults.finish().await?, watch, stopped_s, ended })
}

/// A phase ended, and it was one too many.
fn is_missed(scenario: &Scenario, collected: &Collected, at_s: f64) -> bool {
    collected.ended(at_s).is_some_and(|place| report::judge::why_not(&collected.phases()[place], &scenario.threshold).is_some())
}

/// Asks for the heads when nobody posts any more, and lets the workers wait for them and audit.
async fn converge(rooms: usize, fleet: &mut Fleet, found: &mut Found) -> Result<Vec<Outcome>> {
    fleet.order(&Order::Heads).await?;
    let (mut heads, mut told) = (vec![0; rooms], 0);
    while told < fleet.workers() {
        match fleet.hear().await? {
            (_, Said::Heads(some)) => {
                told += 1;
                some.into_iter().for_each(|(room, head)| heads[room as usize] = head);
            }
            (_, said) => bail!("unexpected message from a worker: {said:?}"),
        }
    }
    fleet.order(&Order::Converge { heads }).await?;
    let mut outcomes = Vec::new();
    while outcomes.len() < fleet.workers() as usize {
        match fleet.hear().await? {
            (_, Said::Second(second)) => drop(found.collected.second(&second, Vec::new)),
            (_, Said::Done(outcome)) => outcomes.push(*outcome),
            (_, said) => bail!("unexpected message from a worker: {said:?}"),
        }
    }
    Ok(outcomes)
}

/// Whether a history folder can be used: a run's history must not be mixed with another's.
pub fn check_history_folder(folder: &std::path::Path) -> Result<()> {
    let is_used = std::fs::read_dir(folder).is_ok_and(|mut entries| entries.next().is_some());
    ensure!(!is_used, "{} is not empty; use a new directory for the history", folder.display());
    Ok(())
}
