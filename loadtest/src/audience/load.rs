//! Expresses the benchmark as scenarios, and runs them one phase at a time, so that the server can be measured in between.

use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use tokio::time::sleep;

use super::Options;
use crate::measure::Tally;
use crate::report::Verdict;
use crate::run::{self, Connected, Prepared, RunEventSink, START_DELAY_US, StopSignal};
use crate::scenario::Scenario;

/// Waiting fails after this long without progress, in addition to the viewers' reconnect delay.
const STALL_TIMEOUT: Duration = Duration::from_secs(45);

/// One room, in which each of `users` posts `rate` messages a second.
pub fn scenario(users: u32, rate: f64, viewers: u32, phases: &[Duration]) -> Result<Scenario> {
    let mut text = format!(
        "name = 'audience'\npopulation.users = {users}\nrooms = [{{ count = 1, members = {users}, viewers = {viewers} }}]\n\
         persona.publisher = {{ per_minute = {:?}, think = 'constant', actions.post = 1 }}\n",
        rate * 60.0
    );
    text.extend(phases.iter().map(|phase| format!("[[phase]]\nname = 'load'\nduration = '{}ms'\n", phase.as_millis())));
    Scenario::read(&text).map_err(|errors| anyhow!("{}", errors[0].message))
}

#[derive(Clone)]
pub struct Load {
    pub scenario: Scenario,
    options: run::Options,
    pub prepared: Prepared,
}

impl Load {
    pub fn new(scenario: Scenario, run: &run::Options, mut prepared: Prepared, options: &Options) -> Self {
        prepared.audience.reconnect_delay = options.reconnect_delay;
        prepared.audience.order_only = options.info.is_some();
        let converge = STALL_TIMEOUT + options.reconnect_delay;
        // The benchmark watches the nodes and the stop signal itself.
        let options = run::Options { nodes: Vec::new(), stop: StopSignal::default(), converge, connecting_max: u32::MAX, ..run.clone() };
        Self { scenario, options, prepared }
    }

    pub(crate) fn without_users(mut self) -> Self {
        self.scenario.population.users = 0;
        self.scenario.rooms.clear();
        self.prepared.accounts.clear();
        self.prepared.rooms.clear();
        self
    }

    /// The run clock starts at the Unix time `started_us`.
    pub async fn connect<'a>(&'a self, started_us: u64, on_event: RunEventSink<'a>) -> Result<Connected<'a>> {
        Connected::new(&self.scenario, &self.options, self.prepared.clone(), started_us, on_event).await
    }

    /// Runs a phase and verifies its deliveries. `beside` starts with it, and returns a seq that every viewer must reach. Returns the
    /// totals and the workers' CPU use in percent.
    pub async fn run_phase<'a>(
        &self,
        connected: Connected<'a>,
        phase: usize,
        beside: impl Future<Output = Result<u64>>,
    ) -> Result<(Tally, f64, Connected<'a>)> {
        let beside = async {
            sleep(Duration::from_micros(START_DELAY_US)).await;
            beside.await
        };
        let (loaded, head) = tokio::try_join!(connected.load_phases(phase..phase + 1), beside)?;
        let (report, tally, connected) = loaded.checkpoint_at(vec![head]).await?;
        let mut integrity = report.integrity;
        // The publisher may get the audience's last events after the heads were taken. A receiver that is behind is reported separately.
        integrity.due = integrity.due.max(integrity.delivered);
        if self.prepared.audience.order_only {
            // A deleted message differs from its earlier deliveries.
            integrity.wrong = 0;
        }
        let problem = integrity.violations.first().map(|violation| violation.description.as_str()).or(integrity.unfinished.as_deref());
        ensure!(integrity.verdict(true) == Verdict::Green, "{}", problem.unwrap_or("a request was not answered"));
        ensure!(integrity.refused == 0, "{} posts were refused", integrity.refused);
        Ok((tally, report.generator.cpu_percent * f64::from(report.generator.workers), connected))
    }
}
