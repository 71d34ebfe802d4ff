//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;
use bytes::BytesMut;
use schema::{RoomId, ServerEvent, UserId};
use schema::client::RoomCommand;
use crate::canary::Log;
use crate::check::{Index, Rule, Tolerances, Verdict};
use crate::check::index::Observation;
use crate::client::{Api, Client, Core, Error, PageRequest, Received, RoomLog, Socket, Stream, Target, Tls, Trust};
use crate::client::core::Effects;
use crate::client::frame::Incoming;
use crate::cluster::{Database, LocalCluster, Net};
use crate::cluster::net::Host;
use crate::history::Recorder;
use crate::measure::{ActionKind, Latencies, Tally};
use crate::peers::{Options, Report, Row};
use crate::plan::{Plan, Population, Random};
use crate::process::Process;
use crate::regression::{CheckResult, RegressionCheck};
use crate::report::{Action, Beat, Latency, Phase, RunReport};
use crate::report::judge::Metric;
use crate::run::{MonitoredNode, RunEvent, StopSignal, WorkerOptions};
use crate::run::text::Marker;
use crate::scenario::{Fault, FaultKind, FaultRequirement, Scenario, Span};
use crate::scenario::access_log::AccessLogStats;
use crate::users::{OnProgress, TestUser};
use crate::view::View;

pub mod root {
    #[deprecated(note = "use `cluster`")] pub use crate::cluster as group;
    #[deprecated(note = "use `regression`")] pub use crate::regression as guard;
    #[deprecated(note = "use `users`")] pub use crate::users as people;
}

pub mod audit {
    #[deprecated(note = "use `AuditTarget`")] pub type Audited = crate::audit::AuditTarget;
}

pub mod check {
    #[deprecated(note = "use `Tolerances`")] pub type Bounds = crate::check::Tolerances;
}

pub mod client {
    #[deprecated(note = "use `Received`")] pub use crate::client::Received as Heard;
    #[deprecated(note = "use `PageRequest`")] pub type PageAsk = crate::client::PageRequest;
}

pub mod client_frame {
    #[deprecated(note = "use `ProtocolError`")] pub use crate::client::frame::ProtocolError as Breach;
}

pub mod client_request {
    use schema::{EventBody, UserId};
    use schema::client::RoomCommand;
    #[deprecated(note = "use `matches_event`")]
    pub fn became(act: &RoomCommand, sender: UserId, body: &EventBody) -> bool { crate::client::request::matches_event(act, sender, body) }
}

pub mod cluster {
    #[deprecated(note = "use `LocalCluster`")] pub type Group = crate::cluster::LocalCluster;
    #[deprecated(note = "use `ClusterSpec`")] pub type Plan = crate::cluster::ClusterSpec;
}

pub mod cluster_net {
    use crate::cluster::net::Error;
    #[deprecated(note = "use `check_prerequisites`")] pub fn lack() -> Result<(), Error> { crate::cluster::net::check_prerequisites() }
}

pub mod history {
    #[deprecated(note = "use `RequestKey`")] pub type Claim = crate::history::RequestKey;
    #[deprecated(note = "use `ObservedEvent`")] pub type Seen = crate::history::ObservedEvent;
}

pub mod load {
    #[deprecated(note = "use `benchmark_names`")] pub fn parts() -> Vec<&'static str> { crate::load::benchmark_names() }
    #[deprecated(note = "use `progress_callback`")]
    pub fn told(what: &str, count: usize) -> impl Fn(u32) { crate::load::progress_callback(what, count) }
    #[deprecated(note = "use `Measurement`")] pub type Figure = crate::load::Measurement;
}

pub mod load_raw {
    use crate::load::raw::FrameSummary;
    #[deprecated(note = "use `FrameSummary`")] pub use crate::load::raw::FrameSummary as Glimpse;
    #[deprecated(note = "use `summarize`")] pub fn glimpse(body: &[u8]) -> FrameSummary { crate::load::raw::summarize(body) }
}

pub mod measure {
    #[deprecated(note = "use `ActionKind`")] pub use crate::measure::ActionKind as Deed;
    #[deprecated(note = "use `ActionStats`")] pub type Timed = crate::measure::ActionStats;
}

pub mod plan {
    #[deprecated(note = "use `Activity`")] pub use crate::plan::Activity as Doing;
    #[deprecated(note = "use `Population`")] pub type Crowd = crate::plan::Population;
    #[deprecated(note = "use `PlannedAction`")] pub type Intended = crate::plan::PlannedAction;
}

pub mod process {
    use std::path::Path;
    use std::process::Command;
    use crate::process::Key;
    #[deprecated(note = "use `set_process_group`")] pub fn apart(command: &mut Command) { crate::process::set_process_group(command) }
    #[deprecated(note = "use `benchmark_keys`")] pub fn counted_keys() -> Vec<Key<'static>> { crate::process::benchmark_keys() }
    #[deprecated(note = "use `last_lines`")] pub fn end_of(log: &str) -> String { crate::process::last_lines(log) }
    #[deprecated(note = "use `shield_from_interrupts`")] pub fn keep_interrupts() { crate::process::shield_from_interrupts() }
    #[deprecated(note = "use `prefixed_command`")]
    pub fn within(prefix: &[String], binary: &Path) -> Command { crate::process::prefixed_command(prefix, binary) }
    #[deprecated(note = "use `LaunchOptions`")] pub type Place = crate::process::LaunchOptions;
}

pub mod regression {
    use crate::regression::RegressionCheck;
    #[deprecated(note = "use `CHECKS`")] pub const GUARDS: [RegressionCheck; 4] = crate::regression::CHECKS;
    #[deprecated(note = "use `CheckResult`")] pub type Found = crate::regression::CheckResult;
    #[deprecated(note = "use `RegressionCheck`")] pub type Guard = crate::regression::RegressionCheck;
}

pub mod report {
    #[deprecated(note = "use `headline`")] pub use crate::report::headline as figures;
}

pub mod report_headline {
    use crate::report::{Figure, RunReport};
    #[deprecated(note = "use `user_memory`")]
    pub fn crowd(report: &RunReport) -> Vec<Figure> { crate::report::headline::user_memory(report) }
}

pub mod report_judge {
    use crate::report::Phase;
    use crate::scenario::Threshold;
    #[deprecated(note = "use `CERTIFICATION_RULE`")] pub const RULE: &str = crate::report::judge::CERTIFICATION_RULE;
    #[deprecated(note = "use `Statistic`")] pub use crate::report::judge::Statistic as At;
    #[deprecated(note = "use `Metric`")] pub use crate::report::judge::Metric as Figure;
    #[deprecated(note = "use `last_passed_step`")]
    pub fn steps(phases: &[Phase], limits: &[Threshold]) -> (Option<usize>, String) {
        crate::report::judge::last_passed_step(phases, limits)
    }
    #[deprecated(note = "use `failure_reason`")]
    pub fn why_not(phase: &Phase, limits: &[Threshold]) -> Option<String> { crate::report::judge::failure_reason(phase, limits) }
}

pub mod report_summary {
    use crate::report::RunReport;
    #[deprecated(note = "use `throughput_summary`")]
    pub fn took(report: &RunReport) -> Option<String> { crate::report::summary::throughput_summary(report) }
}

pub mod run {
    #[deprecated(note = "use `KEY_ENV`")] pub const KEY: &str = crate::run::KEY_ENV;
    #[deprecated(note = "use `RunEvent`")] pub use crate::run::RunEvent as News;
    #[deprecated(note = "use `RemoteWorkers`")] pub type Guests = crate::run::RemoteWorkers;
    #[deprecated(note = "use `WorkerOptions`")] pub type Hiring = crate::run::WorkerOptions;
    #[deprecated(note = "use `StopSignal`")] pub type Stop = crate::run::StopSignal;
    #[deprecated(note = "use `MonitoredNode`")] pub type Watched = crate::run::MonitoredNode;
    #[deprecated(note = "use `RunEventSink`")] pub type Tell<'a> = crate::run::RunEventSink<'a>;
}

pub mod run_text {
    #[deprecated(note = "use `MARKER_BYTES_MAX`")] pub const MARK_BYTES_MAX: usize = crate::run::text::MARKER_BYTES_MAX;
    #[deprecated(note = "use `Marker`")] pub type Mark = crate::run::text::Marker;
}

pub mod scenario {
    use crate::measure::ActionKind;
    #[deprecated(note = "use `PERSONA_ACTIONS`")] pub const DOINGS: &[ActionKind] = crate::scenario::PERSONA_ACTIONS;
    #[deprecated(note = "use `FaultRequirement`")] pub use crate::scenario::FaultRequirement as Needs;
    #[deprecated(note = "use `ScenarioError`")] pub type Mistake = crate::scenario::ScenarioError;
}

pub mod scenario_access_log {
    #[deprecated(note = "use `AccessLogStats`")] pub type Habit = crate::scenario::access_log::AccessLogStats;
}

pub mod users {
    use schema::RoomId;
    use crate::client::Target;
    use crate::process::Process;
    use crate::users::{OnProgress, TestUser};
    #[deprecated(note = "use `provision`")]
    pub async fn enrol(node: &Process, prefix: &str, count: u32, on_progress: OnProgress<'_>) -> anyhow::Result<Vec<TestUser>> {
        crate::users::provision(node, prefix, count, on_progress).await
    }
    #[deprecated(note = "use `create_rooms`")]
    pub async fn make_rooms(
        target: Target,
        sources: Option<u32>,
        users: &[TestUser],
        rooms: &[Vec<usize>],
        on_progress: OnProgress<'_>,
    ) -> anyhow::Result<Vec<(RoomId, u64)>> {
        crate::users::create_rooms(target, sources, users, rooms, on_progress).await
    }
    #[deprecated(note = "use `TestUser`")] pub type Person = crate::users::TestUser;
    #[deprecated(note = "use `OnProgress`")] pub type Tell<'a> = crate::users::OnProgress<'a>;
}

impl Log {
    #[deprecated(note = "use `wait_for_line`")]
    pub fn hear(&self, needle: &str, after: usize, child: &mut Child) -> Result<String, String> { self.wait_for_line(needle, after, child) }
    #[deprecated(note = "use `capture`")] pub fn take(&self, command: &mut Command) -> std::io::Result<()> { self.capture(command) }
}

impl<'a> Index<'a> {
    #[deprecated(note = "use `observations`")] pub fn sightings(&self) -> impl Iterator<Item = Observation<'a>> { self.observations() }
}

impl Rule {
    #[deprecated(note = "use `guarantee`")] pub fn promise(self) -> &'static str { self.guarantee() }
}

impl Tolerances {
    #[deprecated(note = "use `for_cluster`")] pub fn of_a_group() -> Self { Self::for_cluster() }
}

impl Verdict {
    #[deprecated(note = "use `violates`")] pub fn broke(&self, rule: Rule) -> bool { self.violates(rule) }
}

impl Api {
    #[deprecated(note = "use `anonymous`")] pub fn nobody(target: Target) -> Self { Self::anonymous(target) }
}

impl Client {
    #[deprecated(note = "use `request`")]
    pub async fn ask(&self, room: RoomId, act: RoomCommand) -> Result<Option<u64>, Error> { self.request(room, act).await }
    #[deprecated(note = "use `drop_connection`")] pub async fn cut(&self) -> Result<(), Error> { self.drop_connection().await }
    #[deprecated(note = "use `inspect`")]
    pub async fn look<T: Send + 'static>(&self, inspect: impl FnOnce(&Core) -> T + Send + 'static) -> Result<T, Error> {
        self.inspect::<T>(inspect).await
    }
    #[deprecated(note = "use `create_group`")]
    pub async fn make_group(&self, name: &str, members: Vec<UserId>) -> Result<RoomId, Error> { self.create_group(name, members).await }
    #[deprecated(note = "use `wait_until`")]
    pub async fn until(&self, condition: impl Fn(&Core) -> bool + Send + 'static) -> Result<(), Error> { self.wait_until(condition).await }
}

impl Core {
    #[deprecated(note = "use `request_page`")]
    pub fn ask(&mut self, now_us: u64, request: PageRequest, fx: &mut Effects) -> u32 { self.request_page(now_us, request, fx) }
    #[deprecated(note = "use `last_seq`")] pub fn have(&self, room: RoomId) -> u64 { self.last_seq(room) }
    #[deprecated(note = "use `handle_event`")]
    pub fn heard(&mut self, now_us: u64, frame: ServerEvent, fx: &mut Effects) { self.handle_event(now_us, frame, fx) }
    #[deprecated(note = "use `on_disconnect`")] pub fn lost(&mut self, fx: &mut Effects) { self.on_disconnect(fx) }
    #[deprecated(note = "use `send_due`")] pub fn pump(&mut self, now_us: u64, fx: &mut Effects) { self.send_due(now_us, fx) }
}

impl RoomLog {
    #[deprecated(note = "use `last_seq`")] pub fn have(&self) -> u64 { self.last_seq() }
    #[deprecated(note = "use `is_caught_up`")] pub fn is_whole(&self) -> bool { self.is_caught_up() }
    #[deprecated(note = "use `on_disconnect`")] pub fn lost(&mut self) { self.on_disconnect() }
    #[deprecated(note = "use `raise_head`")] pub fn told_of(&mut self, head: u64) { self.raise_head(head) }
}

impl Socket {
    #[deprecated(note = "use `try_receive`")] pub fn heard(&mut self) -> Result<Option<Received>, Error> { self.try_receive() }
    #[deprecated(note = "use `receive`")] pub async fn turn(&mut self) -> Result<Option<Received>, Error> { self.receive().await }
    #[deprecated(note = "use `unsent_bytes`")] pub fn waiting_bytes(&self) -> usize { self.unsent_bytes() }
}

impl Stream {
    #[deprecated(note = "use `has_pending_writes`")] pub fn is_behind(&self) -> bool { self.has_pending_writes() }
}

impl Trust {
    #[deprecated(note = "use `insecure`")] pub fn anybody(name: &str) -> Self { Self::insecure(name) }
    #[deprecated(note = "use `build`")] pub fn ready(&self) -> Result<&'static Tls, String> { self.build() }
}

impl Incoming {
    #[deprecated(note = "use `with_buffer`")] pub fn after(buffer: BytesMut) -> Self { Self::with_buffer(buffer) }
}

impl Database {
    #[deprecated(note = "use `is_configured`")] pub fn is_named(&self) -> bool { self.is_configured() }
    #[deprecated(note = "use `create_keyspace`")]
    pub fn make_keyspace(&self, binary: &Path) -> anyhow::Result<String> { self.create_keyspace(binary) }
}

impl LocalCluster {
    #[deprecated(note = "use `inject`")]
    pub async fn carry_out(&self, fault: &Fault, fault_index: usize) -> anyhow::Result<()> { self.inject(fault, fault_index).await }
    #[deprecated(note = "use `add_node`")] pub async fn grow(&self) -> anyhow::Result<()> { self.add_node().await }
    #[deprecated(note = "use `log_tail`")] pub async fn last_words(&self) -> String { self.log_tail().await }
    #[deprecated(note = "use `wait_until_settled`")] pub async fn settle(&self) -> anyhow::Result<()> { self.wait_until_settled().await }
    #[deprecated(note = "use `remove_last_node`")] pub async fn shrink(&self) -> anyhow::Result<()> { self.remove_last_node().await }
}

impl Net {
    #[deprecated(note = "use `exec_prefix`")] pub fn at(&self, host: Host) -> Vec<String> { self.exec_prefix(host) }
    #[deprecated(note = "use `set_loss`")]
    pub fn lose(&self, from: Host, to: Host, percent: u32) -> Result<(), crate::cluster::net::Error> { self.set_loss(from, to, percent) }
    #[deprecated(note = "use `create`")] pub fn make(hosts: usize) -> Result<Self, crate::cluster::net::Error> { Self::create(hosts) }
    #[deprecated(note = "use `partition`")]
    pub fn part(&self, one: Host, other: Host) -> Result<(), crate::cluster::net::Error> { self.partition(one, other) }
}

impl Recorder {
    #[deprecated(note = "use `is_enabled`")] pub fn is_on(&self) -> bool { self.is_enabled() }
    #[deprecated(note = "use `disabled`")] pub fn nowhere() -> Self { Self::disabled() }
}

impl Latencies {
    #[deprecated(note = "use `from_hdr`")] pub fn from_told(hdr: &str) -> Option<Self> { Self::from_hdr(hdr) }
    #[deprecated(note = "use `summary`")] pub fn told(&self) -> Option<Latency> { self.summary() }
}

impl Tally {
    #[deprecated(note = "use `samples`")] pub fn beats(&self) -> impl Iterator<Item = (String, Beat)> { self.samples() }
    #[deprecated(note = "use `record_start`")] pub fn begun(&mut self, kind: ActionKind) { self.record_start(kind) }
    #[deprecated(note = "use `record_done`")]
    pub fn done(&mut self, kind: ActionKind, from_intended_us: u64, from_actual_us: u64) {
        self.record_done(kind, from_intended_us, from_actual_us)
    }
    #[deprecated(note = "use `into_late`")] pub fn late(self) -> Self { self.into_late() }
}

impl Options {
    #[deprecated(note = "use `with_rounds`")]
    pub fn briefly(&self, in_flight: usize, rounds: usize, round_seconds: f64) -> Self {
        self.with_rounds(in_flight, rounds, round_seconds)
    }
    #[deprecated(note = "use `first_row_over_limit`")]
    pub fn over<'a>(&self, report: &'a Report) -> Option<&'a Row> { self.first_row_over_limit(report) }
}

impl Plan {
    #[deprecated(note = "use `population`")] pub fn crowd(&self) -> &Population { self.population() }
}

impl Random {
    #[deprecated(note = "use `next_u64`")] pub fn number(&mut self) -> u64 { self.next_u64() }
}

impl Process {
    #[deprecated(note = "use `resume`")] pub fn go_on(&self) -> Result<(), crate::process::Error> { self.resume() }
    #[deprecated(note = "use `log_tail`")] pub fn last_words(&self) -> String { self.log_tail() }
    #[deprecated(note = "use `restart`")]
    pub async fn start_again(&mut self) -> Result<Duration, crate::process::Error> { self.restart().await }
}

impl RegressionCheck {
    #[deprecated(note = "use `run`")] pub fn look(&self, options: &crate::regression::Options) -> CheckResult { self.run(options) }
}

impl Phase {
    #[deprecated(note = "use `duration_s`")] pub fn lasts_s(&self) -> f64 { self.duration_s() }
}

impl RunReport {
    #[deprecated(note = "use `duration_s`")] pub fn lasts_s(&self) -> f64 { self.duration_s() }
}

impl Metric {
    #[deprecated(note = "use `value`")] pub fn found(&self, actions: &[Action]) -> Option<f64> { self.value(actions) }
    #[deprecated(note = "use `parse`")] pub fn read(text: &str) -> Result<Self, String> { Self::parse(text) }
}

impl MonitoredNode {
    #[deprecated(note = "use `wait_until_idle`")] pub async fn asleep(&self) -> anyhow::Result<()> { self.wait_until_idle().await }
    #[deprecated(note = "use `inject_fault`")]
    pub async fn break_it(&self, kind: FaultKind, duration: Duration) -> anyhow::Result<()> { self.inject_fault(kind, duration).await }
    #[deprecated(note = "use `create_users`")]
    pub async fn enrol(&self, prefix: &str, count: u32, on_progress: OnProgress<'_>) -> anyhow::Result<Vec<TestUser>> {
        self.create_users(prefix, count, on_progress).await
    }
    #[deprecated(note = "use `find_local`")] pub fn found(address: SocketAddr) -> Option<Self> { Self::find_local(address) }
    #[deprecated(note = "use `has_exited`")] pub fn has_ended(&self) -> bool { self.has_exited() }
    #[deprecated(note = "use `is_managed`")] pub fn is_breakable(&self) -> bool { self.is_managed() }
    #[deprecated(note = "use `log_tail`")] pub async fn last_words(&self) -> String { self.log_tail().await }
    #[deprecated(note = "use `restart`")] pub async fn start_again(&self) -> anyhow::Result<()> { self.restart().await }
}

impl StopSignal {
    #[deprecated(note = "use `aborted`")] pub async fn insisted(&self) { self.aborted().await }
    #[deprecated(note = "use `is_requested`")] pub fn is_wanted(&self) -> bool { self.is_requested() }
    #[deprecated(note = "use `request`")] pub fn now(&self) { self.request() }
    #[deprecated(note = "use `cancel_on_request`")]
    pub async fn or<T>(&self, preparing: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
        self.cancel_on_request::<T>(preparing).await
    }
    #[deprecated(note = "use `requested`")] pub async fn wanted(&self) { self.requested().await }
}

impl WorkerOptions {
    #[deprecated(note = "use `total`")] pub fn all(&self) -> u32 { self.total() }
}

impl Marker {
    #[deprecated(note = "use `parse`")] pub fn of(text: &str) -> Option<Self> { Self::parse(text) }
}

impl FaultKind {
    #[deprecated(note = "use `requirement`")] pub fn needs(self) -> FaultRequirement { self.requirement() }
}

impl Scenario {
    #[deprecated(note = "use `duration_us`")] pub fn lasts_us(&self) -> u64 { self.duration_us() }
}

impl Span {
    #[deprecated(note = "use `from_us`")] pub const fn of_us(us: u64) -> Self { Self::from_us(us) }
}

impl AccessLogStats {
    #[deprecated(note = "use `user_count`")] pub fn people(&self) -> usize { self.user_count() }
    #[deprecated(note = "use `add_line`")] pub fn take(&mut self, line: &str) { self.add_line(line) }
}

impl TestUser {
    #[deprecated(note = "use `fresh_api`")]
    pub async fn reader(&self, target: Target) -> Result<Api, Error> { self.fresh_api(target).await }
}

impl View {
    #[deprecated(note = "use `on_event`")] pub fn tell(&self, event: RunEvent) { self.on_event(event) }
}
