//! The stages of a run after preparation: connect, apply the load, verify. A benchmark can take measurements between them.

use anyhow::{Context, Result};

use super::clock::RunClock;
use super::fleet::{Fleet, Hiring};
use super::nodes::{self, Watch, Watched};
use super::prepare::Prepared;
use super::reported::{protocol, reported, write_faults};
use super::{Found, News, Options, Tell, carry_out, connected, converge, workers};
use crate::check::{self, Bounds};
use crate::history::Run;
use crate::report::RunReport;
use crate::scenario::Scenario;

struct Setup<'a> {
    scenario: &'a Scenario,
    options: &'a Options,
    prepared: Prepared,
    /// Unix time at which the run's clock started.
    started_us: u64,
    clock: RunClock,
    tell: Tell<'a>,
}

/// A run whose users are all connected.
pub struct Connected<'a> {
    setup: Setup<'a>,
    fleet: Fleet,
    watch: Watch,
}

/// A run whose phases are over. Its users are still connected.
pub struct Loaded<'a> {
    setup: Setup<'a>,
    fleet: Fleet,
    found: Found,
}

impl<'a> Connected<'a> {
    pub async fn new(scenario: &'a Scenario, options: &'a Options, prepared: Prepared, started_us: u64, tell: Tell<'a>) -> Result<Self> {
        let clock = RunClock::since(started_us);
        let hiring = Hiring { workers: workers(scenario, options.hiring), ..options.hiring };
        let job = |worker| prepared.job(scenario, options, worker, hiring.all(), started_us);
        if options.until_asleep {
            options.stop.or(nodes::all_asleep(&options.nodes, tell)).await?;
        }
        let watch = Watch::over(&options.nodes);
        let mut fleet = Fleet::start(hiring, job, |wanted| tell(News::Wanted(wanted))).await?;
        options.stop.or(connected(&mut fleet, scenario.people.users, tell)).await?;
        Ok(Self { setup: Setup { scenario, options, prepared, started_us, clock, tell }, fleet, watch })
    }

    /// Runs all phases and waits for the responses.
    pub async fn load(self) -> Result<Loaded<'a>> {
        let Self { setup, mut fleet, watch } = self;
        let found = carry_out(setup.scenario, setup.options, &mut fleet, watch, setup.clock, setup.tell).await?;
        Ok(Loaded { setup, fleet, found })
    }
}

impl Loaded<'_> {
    /// Waits for all deliveries, audits every room and judges the run.
    pub async fn verify(self) -> Result<RunReport> {
        let Self { setup: Setup { scenario, options, prepared, started_us, clock, tell }, mut fleet, mut found } = self;
        tell(News::Converging);
        let outcomes = match found.ended.take() {
            Some(ended) => Err(ended),
            None => converge(prepared.rooms.len(), &mut fleet, &mut found).await,
        };
        drop(fleet);
        // Partial results are still reported, which matters most when a node crashed.
        let (outcomes, unfinished) = outcomes.map_or_else(|why| (Vec::new(), Some(format!("{why:#}"))), |outcomes| (outcomes, None));
        let mut report = reported(scenario, options, found, outcomes, prepared.rooms.len(), started_us);
        report.integrity.unfinished = unfinished;
        report.server.version = match options.nodes.first().and_then(Watched::version) {
            Some(version) => Some(version.to_owned()),
            None => protocol(prepared.places.open()?.node(options.addresses[0])).await,
        };
        if let Some(folder) = options.history.as_ref().filter(|_| report.integrity.unfinished.is_none()) {
            tell(News::Auditing);
            write_faults(folder, scenario, &report).context("cannot write the complete history")?;
            let bounds = if options.group.is_some() { Bounds::of_a_group() } else { Bounds::default() };
            let verdict = check::check(&Run::read(folder)?, bounds);
            report.integrity.history = Some(folder.display().to_string());
            report.integrity.checker = Some(verdict.to_string());
        }
        report.elapsed_s = clock.now_us() as f64 / 1e6;
        report.judge(&scenario.threshold);
        Ok(report)
    }
}
