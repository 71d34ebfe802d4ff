//! Checks from outside that users' sessions are repaired after faults. A few users run beside the load, and change their memberships,
//! read markers, drafts and status. Once a fault has healed, every open connection must hear exactly its user's rooms, and all
//! connections and routes must agree and include every acknowledged change.
//!
//! `expected`, `view` and `judge` decide; the other modules do the I/O.

mod actions;
mod check;
mod device;
mod expected;
mod findings;
mod judge;
mod population;
mod routes;
mod view;

use std::cell::RefCell;
use std::time::Duration;

use anyhow::Result;
use futures_util::future::{join_all, try_join_all};
use tokio::sync::{RwLock, watch};
use tokio::time::Instant;

use crate::report::RunReport;
use crate::run::{self, RunEvent, RunEventSink};
use crate::scenario::Scenario;
use check::Check;
use findings::Findings;
use judge::Breach;
use population::{DEVICES, Population, USERS};

/// The time after a fault's end in which the server promises to have repaired every connection.
const REPAIR_TIME: Duration = Duration::from_secs(10);
/// The time for a probe to be stored, and again for it to arrive. The promise assumes spare CPU time, but the nodes share this machine
/// with the load, and a node may learn of another node's write up to 4 s late.
const ALLOWANCE: Duration = Duration::from_secs(5);

/// How far the run has got with its faults.
#[derive(Clone, Default)]
struct Progress {
    started_at: Option<Instant>,
    faults_started: usize,
    /// The latest fault, and when the cluster had recovered from it.
    healed: Option<(String, Instant)>,
    is_load_over: bool,
}

pub struct Checker<'a> {
    options: &'a run::Options,
    population: Population,
    /// When each fault is due, in order.
    fault_times: Vec<Duration>,
    progress: watch::Sender<Progress>,
    gate: RwLock<()>,
    findings: RefCell<Findings>,
}

impl<'a> Checker<'a> {
    /// Creates the users and their rooms. The scenario must have only node faults, and the harness must have started the nodes.
    pub async fn prepare(scenario: &Scenario, options: &'a run::Options) -> Result<Self> {
        let population = Population::create(options, scenario.seed).await?;
        let mut fault_times = Vec::new();
        for fault in &scenario.fault {
            let every = fault.every.unwrap_or_default().duration();
            fault_times.extend((0..fault.times).map(|n| fault.at.duration() + every * n));
        }
        fault_times.sort_unstable();
        let progress = watch::Sender::new(Progress::default());
        Ok(Self { options, population, fault_times, progress, gate: RwLock::new(()), findings: RefCell::default() })
    }

    /// Returns the function that must be given the run's events.
    pub fn observer(&self) -> impl Fn(&RunEvent) + Sync + use<> {
        let progress = self.progress.clone();
        move |event| match event {
            RunEvent::Started { .. } => progress.send_modify(|progress| progress.started_at = Some(Instant::now())),
            RunEvent::Fault(fault) => progress.send_modify(|progress| {
                progress.faults_started += usize::from(fault.until_s.is_none());
                progress.healed = fault.until_s.map(|at_s| (format!("after the {} that ended at {at_s:.0} s", fault.name), Instant::now()));
            }),
            _ => {}
        }
    }

    /// Runs the users beside `load`, which returns once its last fault has healed. Returns after the final check.
    pub async fn run<T>(&self, load: impl Future<Output = Result<T>>, on_event: RunEventSink<'_>) -> Result<T> {
        let population = &self.population;
        let devices = join_all((0..USERS * DEVICES).map(|n| device::run(population, n / DEVICES, n % DEVICES)));
        let actions = async {
            // An action fails only if the server refuses a valid request. Its effect is then unknown, so the checks end.
            let failed = try_join_all((0..USERS).map(|user| actions::run(population, user, &self.gate))).await;
            failed.err().iter().for_each(|error| self.add_failure("during the run", error));
        };
        let checks = async {
            tokio::select! {
                _ = devices => {}
                () = actions => {}
                () = self.check_after_faults(on_event) => {}
            }
            anyhow::Ok(())
        };
        let load = async {
            let loaded = load.await;
            self.progress.send_modify(|progress| progress.is_load_over = true);
            loaded
        };
        let (loaded, ()) = tokio::try_join!(load, checks)?;
        Ok(loaded)
    }

    /// Adds the breaches to a judged report, and fails it if there are any.
    pub fn add_to(self, report: &mut RunReport) {
        let mut findings = self.findings.into_inner();
        findings.changes = self.population.changes.get();
        findings.add_to(report);
    }

    async fn check_after_faults(&self, on_event: RunEventSink<'_>) {
        let mut updates = self.progress.subscribe();
        let mut checked_faults = 0;
        loop {
            let is_due =
                |progress: &Progress| progress.is_load_over || (progress.faults_started > checked_faults && self.is_quiet(progress));
            let Ok(progress) = updates.wait_for(is_due).await.map(|progress| progress.clone()) else { return };
            let before = self.findings.borrow().count();
            let announce = |context: &str, note: &str| {
                let found = self.findings.borrow().count() - before;
                on_event(RunEvent::Instruction(format!("consistency check {context}: {found} new violations{note}")));
            };
            let Some((context, healed_at)) = progress.healed.filter(|_| !progress.is_load_over) else {
                self.check("at the end", Instant::now()).await;
                return announce("at the end", "");
            };
            checked_faults = progress.faults_started;
            let next_fault = updates.wait_for(|progress| progress.faults_started > checked_faults);
            tokio::select! {
                () = self.check(&context, healed_at) => announce(&context, ""),
                _ = next_fault => announce(&context, ", cut short by the next fault"),
            }
        }
    }

    /// Whether the latest fault has healed, and the next one leaves time to find a breach.
    fn is_quiet(&self, progress: &Progress) -> bool {
        let next_at = progress.started_at.zip(self.fault_times.get(progress.faults_started)).map(|(begun_at, due)| begun_at + *due);
        progress.healed.as_ref().is_some_and(|(_, healed_at)| next_at.is_none_or(|next_at| *healed_at + REPAIR_TIME + ALLOWANCE < next_at))
    }

    async fn check(&self, context: &str, healed_at: Instant) {
        // A fault may have replaced a node.
        if let Some(cluster) = &self.options.local_cluster
            && let Ok(addresses) = cluster.addresses().await
        {
            self.population.nodes.replace(addresses);
        }
        let check = Check { population: &self.population, findings: &self.findings, context };
        if let Err(error) = check.run(&self.gate, healed_at).await {
            self.add_failure(context, &error);
        }
    }

    fn add_failure(&self, context: &str, error: &anyhow::Error) {
        self.findings.borrow_mut().add(context, "check-*", Breach::unavailable("any node", format!("that {error:#}")));
    }
}
