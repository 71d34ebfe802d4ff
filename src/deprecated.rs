//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use std::io::Write;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use actors::worker_queue::WorkerQueue;
use axum::http::HeaderMap;
use cluster::Member;
use cluster::member::Token;
use metrics_exporter_prometheus::PrometheusHandle;
use schema::{ConnectionId, InviteId, LoginId, UserId};
use schema::level::FeatureLevel;
use schema::rest::{MadeInvite, MakeInvite};
use store::{Ephemeral, Records};
use tokio::task::futures::TaskLocalFuture;
use crate::admin::{AdminCommand, AdminResponse};
use crate::admin::client::{AdminClient, Error};
use crate::admin::cluster::MembershipHistory;
use crate::admin::cluster::history::MembershipEvent;
use crate::admin::plan::{Measurements, UsageSampler};
use crate::admin::plan::core::{CostModel, Coverage, Load, NodeLimits, Resources};
use crate::app::cluster::Invites;
use crate::app::memory::{Core, Level, Measures, Memory};
use crate::auth::{Auth, Config, Identity};
use crate::edge::{Addresses, IoWorkers, Listener, Prepared, Users, WorkerEventSink, WorkerMode};
use crate::edge::addresses::{AddressPermit, SocketKind};
use crate::edge::heartbeat::Tick;
use crate::edge::outbox::{Chunk, Outbox};
use crate::edge::parser::Parser;
use crate::edge::tls::Session;
use crate::telemetry::logs::{LogContext, RequestId};

pub mod root {
    #[deprecated(note = "use the modules of `admin`")] pub use crate::admin::{import, observe, plan};
    #[deprecated(note = "use `app` and its modules")] pub use crate::app::{self as wiring, cluster, data, memory, store_process};
    #[deprecated(note = "use `config::limits`")] pub use crate::config::limits;
    #[deprecated(note = "use the modules of `telemetry`")] pub use crate::telemetry::{health, logs};
}

pub mod admin {
    #[deprecated(note = "use `AdminResponse`")] pub use crate::admin::AdminResponse as Answer;
    #[deprecated(note = "use `AdminCommand`")] pub use crate::admin::AdminCommand as Order;
    #[deprecated(note = "use `handler`")] pub use crate::admin::handler as desk;
    #[deprecated(note = "use `command`")] pub use crate::admin::command as order;
    #[deprecated(note = "use `AdminHandler`")] pub type Desk = crate::admin::AdminHandler;
    #[deprecated(note = "use `ExecuteCommand`")] pub use crate::admin::ExecuteCommand as Carry;
}

pub mod admin_api_keys {
    #[deprecated(note = "use `ApiKeyAdminCommand`")] pub use crate::admin::api_keys::ApiKeyAdminCommand as ApiKeyOrder;
}

pub mod admin_client {
    use std::path::Path;
    use crate::admin::client::AdminClient;
    #[deprecated(note = "use `connect`")]
    pub async fn find(data_dir: &Path) -> std::io::Result<Option<AdminClient>> { crate::admin::client::connect(data_dir).await }
    #[deprecated(note = "use `display_path`")] pub fn shown(folder: &Path) -> String { crate::admin::client::display_path(folder) }
    #[deprecated(note = "use `AdminClient`")] pub type Running = crate::admin::client::AdminClient;
}

pub mod admin_cluster {
    use std::sync::Arc;
    use std::time::SystemTime;
    use cluster::Member;
    use crate::admin::cluster::MembershipHistory;
    #[deprecated(note = "use `format_time`")] pub fn at(time: SystemTime) -> String { crate::admin::cluster::format_time(time) }
    #[deprecated(note = "use `record_history`")]
    pub async fn tell(member: Arc<Member>, history: Arc<MembershipHistory>) { crate::admin::cluster::record_history(member, history).await }
    #[deprecated(note = "use `command`")] pub use crate::admin::cluster::command as order;
    #[deprecated(note = "use `ClusterHandle`")] pub type Group = crate::admin::cluster::ClusterHandle;
    #[deprecated(note = "use `MembershipHistory`")] pub type News = crate::admin::cluster::MembershipHistory;
    #[deprecated(note = "use `StandaloneReason`")] pub type Alone = crate::admin::cluster::StandaloneReason;
}

pub mod admin_cluster_command {
    use crate::admin::Refused;
    use crate::admin::cluster::ClusterHandle;
    use crate::admin::cluster::command::{ClusterAdminCommand, ClusterResponse};
    #[deprecated(note = "use `ClusterResponse`")] pub use crate::admin::cluster::command::ClusterResponse as Answer;
    #[deprecated(note = "use `ClusterAdminCommand`")] pub use crate::admin::cluster::command::ClusterAdminCommand as Order;
    #[deprecated(note = "use `execute`")]
    pub async fn carry_out(argument_0: &ClusterHandle, command: ClusterAdminCommand) -> Result<ClusterResponse, Refused> {
        crate::admin::cluster::command::execute(argument_0, command).await
    }
}

pub mod admin_command {
    use schema::peer::trace::TraceQuery;
    #[deprecated(note = "use `ENSURE_USERS_MAX`")] pub const PEOPLE_MAX: usize = crate::admin::command::ENSURE_USERS_MAX;
    #[deprecated(note = "use `AdminResponse`")] pub use crate::admin::command::AdminResponse as Answer;
    #[deprecated(note = "use `TraceSubject`")] pub use crate::admin::command::TraceSubject as Following;
    #[deprecated(note = "use `AdminCommand`")] pub use crate::admin::command::AdminCommand as Order;
    #[deprecated(note = "use `parse_trace_query`")]
    pub fn which(text: &str) -> Result<TraceQuery, &'static str> { crate::admin::command::parse_trace_query(text) }
    #[deprecated(note = "use `UserSpec`")] pub type NewPerson = crate::admin::command::UserSpec;
    #[deprecated(note = "use `EnsuredUser`")] pub type PersonEntry = crate::admin::command::EnsuredUser;
}

pub mod admin_handler {
    use std::path::PathBuf;
    use crate::admin::{AdminResponse, Refused};
    use crate::admin::handler::Backup;
    #[deprecated(note = "use `run_backup`")]
    pub async fn backed_up(backup: &Backup, to: PathBuf) -> Result<AdminResponse, Refused> {
        crate::admin::handler::run_backup(backup, to).await
    }
    #[deprecated(note = "use `AdminHandler`")] pub type Desk = crate::admin::handler::AdminHandler;
    #[deprecated(note = "use `ExecuteCommand`")] pub use crate::admin::handler::ExecuteCommand as Carry;
}

pub mod admin_import {
    #[deprecated(note = "use `export`")] pub use crate::admin::import::export as said;
}

pub mod admin_import_export {
    use std::collections::BTreeSet;
    use schema::UserId;
    use schema::rest::Page;
    #[deprecated(note = "use `referenced_users`")]
    pub fn people(page: &Page) -> BTreeSet<UserId> { crate::admin::import::export::referenced_users(page) }
}

pub mod admin_import_line {
    #[deprecated(note = "use `RawLine`")] pub type Written = crate::admin::import::line::RawLine;
}

pub mod admin_observe {
    #[deprecated(note = "use `ObserverCell`")] pub type Late = crate::admin::observe::ObserverCell;
}

pub mod admin_observe_board {
    #[deprecated(note = "use `Sample`")] pub type Look = crate::admin::observe::board::Sample;
}

pub mod admin_plan {
    #[deprecated(note = "use `MEASURE_COMMAND`")] pub const MEASURE: &str = crate::admin::plan::MEASURE_COMMAND;
    #[deprecated(note = "use `PlanRequest`")] pub type Asked = crate::admin::plan::PlanRequest;
    #[deprecated(note = "use `NodeLimits`")] pub type Bounds = crate::admin::plan::NodeLimits;
    #[deprecated(note = "use `Measurements`")] pub type Measured = crate::admin::plan::Measurements;
    #[deprecated(note = "use `StoreUsage`")] pub type Stored = crate::admin::plan::StoreUsage;
    #[deprecated(note = "use `UsageSampler`")] pub type Watch = crate::admin::plan::UsageSampler;
}

pub mod admin_transfer {
    #[deprecated(note = "use `TransferCommand`")] pub use crate::admin::transfer::TransferCommand as TransferOrder;
}

pub mod app {
    use crate::admin::AdminHandler;
    use crate::app::data::Opened;
    use crate::config::Config;
    #[deprecated(note = "use `offline_handler`")]
    pub async fn desk(config: &Config) -> anyhow::Result<AdminHandler> { crate::app::offline_handler(config).await }
    #[deprecated(note = "use `offline_handler_with`")]
    pub async fn desk_over(config: &Config, opened: Opened) -> anyhow::Result<AdminHandler> {
        crate::app::offline_handler_with(config, opened).await
    }
    #[deprecated(note = "use `upgraded_offline_handler`")]
    pub async fn upgraded_desk(config: &Config) -> anyhow::Result<AdminHandler> { crate::app::upgraded_offline_handler(config).await }
}

pub mod app_cluster {
    use std::sync::Arc;
    use std::time::SystemTime;
    use cluster::Member;
    use crate::admin::cluster::MembershipHistory;
    use crate::telemetry::health::Health;
    #[deprecated(note = "use `EMBEDDED_STORE_ERROR`")] pub const OWN_STORE: &str = crate::app::cluster::EMBEDDED_STORE_ERROR;
    #[deprecated(note = "use `format_time`")] pub fn at(time: SystemTime) -> String { crate::app::cluster::format_time(time) }
    #[deprecated(note = "use `record_history`")]
    pub async fn tell(member: Arc<Member>, history: Arc<MembershipHistory>) { crate::app::cluster::record_history(member, history).await }
    #[deprecated(note = "use `add_health_checks`")]
    pub fn watch(member: &Arc<Member>, health: &Health) { crate::app::cluster::add_health_checks(member, health) }
    #[deprecated(note = "use `command`")] pub use crate::app::cluster::command as order;
    #[deprecated(note = "use `placement`")] pub use crate::app::cluster::placement as place;
    #[deprecated(note = "use `ClusterHandle`")] pub type Group = crate::app::cluster::ClusterHandle;
    #[deprecated(note = "use `MembershipHistory`")] pub type News = crate::app::cluster::MembershipHistory;
    #[deprecated(note = "use `StandaloneReason`")] pub type Alone = crate::app::cluster::StandaloneReason;
}

pub mod app_cluster_placement {
    use std::sync::Arc;
    use actors::{ClusterContext, Node};
    use actors::peer::Peers;
    use cluster::{Member, Table};
    use crate::admin::cluster::StandaloneReason;
    #[deprecated(note = "use `cluster_context`")]
    pub fn among(member: &Member, peers: Arc<Peers>, standalone: StandaloneReason) -> ClusterContext {
        crate::app::cluster::placement::cluster_context(member, peers, standalone)
    }
    #[deprecated(note = "use `watch_tables`")]
    pub fn follow(member: Arc<Member>, node: Node, before: Arc<Table>) {
        crate::app::cluster::placement::watch_tables(member, node, before)
    }
    #[deprecated(note = "use `drain_slots`")]
    pub async fn give_away(member: &Member) -> bool { crate::app::cluster::placement::drain_slots(member).await }
    #[deprecated(note = "use `is_drained`")] pub fn is_given(member: &Member) -> bool { crate::app::cluster::placement::is_drained(member) }
}

pub mod app_data {
    use std::path::PathBuf;
    use std::sync::Arc;
    use std::time::Duration;
    use store::{Embedded, Journal};
    use crate::app::data::Opened;
    use crate::config::Config;
    #[deprecated(note = "use `highest_grant`")]
    pub async fn granted(journal: &dyn Journal, slots: u16) -> anyhow::Result<u64> { crate::app::data::highest_grant(journal, slots).await }
    #[deprecated(note = "use `from_embedded`")]
    pub async fn over(store: Arc<Embedded>, config: &Config) -> anyhow::Result<Opened> {
        crate::app::data::from_embedded(store, config).await
    }
    #[deprecated(note = "use `embedded_store_dir`")]
    pub fn own_store(config: &Config) -> Option<PathBuf> { crate::app::data::embedded_store_dir(config) }
    #[deprecated(note = "use `describe_location`")] pub fn place(config: &Config) -> String { crate::app::data::describe_location(config) }
    #[deprecated(note = "use `projection_pacing`")]
    pub fn project_calmly(config: &Config) -> Duration { crate::app::data::projection_pacing(config) }
    #[deprecated(note = "use `projection_intervals`")]
    pub fn project_every(config: &Config) -> (Duration, Duration) { crate::app::data::projection_intervals(config) }
}

pub mod app_memory {
    #[deprecated(note = "use `Thresholds`")] pub type Bounds = crate::app::memory::Thresholds;
}

pub mod auth {
    #[deprecated(note = "use `is_deceptive_char`")] pub fn is_treacherous(c: char) -> bool { crate::auth::is_deceptive_char(c) }
}

pub mod edge {
    #[deprecated(note = "use `WorkerEvent`")] pub use crate::edge::WorkerEvent as Up;
    #[deprecated(note = "use `WorkerMode`")] pub use crate::edge::WorkerMode as Voice;
    #[deprecated(note = "use `Listener`")] pub type Door = crate::edge::Listener;
    #[deprecated(note = "use `IoWorkers`")] pub type Lots = crate::edge::IoWorkers;
    #[deprecated(note = "use `WorkerEventSink`")] pub type UpFn = crate::edge::WorkerEventSink;
}

pub mod edge_decode {
    use schema::ClientEvent;
    use crate::edge::decode::EventPolicy;
    #[deprecated(note = "use `event_policy`")]
    pub fn manner(event: &ClientEvent) -> EventPolicy { crate::edge::decode::event_policy(event) }
    #[deprecated(note = "use `EventPolicy`")] pub type Manner = crate::edge::decode::EventPolicy;
}

pub mod edge_heartbeat {
    #[deprecated(note = "use `Timer`")] pub type Mark = crate::edge::heartbeat::Timer;
}

pub mod edge_outbox {
    #[deprecated(note = "use `OutboxLimits`")] pub type Bounds = crate::edge::outbox::OutboxLimits;
}

pub mod edge_parser {
    #[deprecated(note = "use `ParserLimits`")] pub type Bounds = crate::edge::parser::ParserLimits;
}

pub mod telemetry_logs {
    #[deprecated(note = "use `LogContext`")] pub use crate::telemetry::logs::LogContext as Served;
    #[deprecated(note = "use `flush`")] pub async fn end() { crate::telemetry::logs::flush().await }
    #[deprecated(note = "use `set_node_id`")] pub fn of_node(number: u64) { crate::telemetry::logs::set_node_id(number) }
}

pub mod telemetry_metrics {
    use metrics_exporter_prometheus::PrometheusHandle;
    #[deprecated(note = "use `current_values`")]
    pub fn figures(handle: &PrometheusHandle, names: &[String]) -> Vec<(String, f64)> {
        crate::telemetry::metrics::current_values(handle, names)
    }
    #[deprecated(note = "use `refresh`")] pub fn look() { crate::telemetry::metrics::refresh() }
    #[deprecated(note = "use `measure_runtime_lag`")]
    pub async fn time_the_runtime() { crate::telemetry::metrics::measure_runtime_lag().await }
}

pub mod telemetry_traces_journey {
    use actors::trace::MergedTrace;
    use schema::peer::trace::Step;
    #[deprecated(note = "use `NOT_TRACED`")] pub const NOT_FOLLOWED: &str = crate::telemetry::traces::journey::NOT_TRACED;
    #[deprecated(note = "use `message_ref`")]
    pub fn place(trace: &MergedTrace) -> String { crate::telemetry::traces::journey::message_ref(trace) }
    #[deprecated(note = "use `describe_step`")]
    pub fn said(step: &Step) -> String { crate::telemetry::traces::journey::describe_step(step) }
    #[deprecated(note = "use `summary`")] pub fn sum(trace: &MergedTrace) -> String { crate::telemetry::traces::journey::summary(trace) }
}

impl AdminClient {
    #[deprecated(note = "use `call`")]
    pub async fn ask(self, command: &AdminCommand) -> Result<AdminResponse, Error> { self.call(command).await }
}

impl MembershipHistory {
    #[deprecated(note = "use `events`")] pub fn all(&self) -> Vec<MembershipEvent> { self.events() }
}

impl Measurements {
    #[deprecated(note = "use `merge`")] pub fn and(self, other: Self) -> Self { self.merge(other) }
    #[deprecated(note = "use `coverage`")] pub fn extent(&self) -> Coverage { self.coverage() }
    #[deprecated(note = "use `cost_model`")] pub fn prices(&self) -> Option<CostModel> { self.cost_model() }
}

impl UsageSampler {
    #[deprecated(note = "use `new`")]
    pub fn begin(metrics: PrometheusHandle, memory_bytes: u64, store: Option<PathBuf>) -> Self { Self::new(metrics, memory_bytes, store) }
    #[deprecated(note = "use `measurements`")] pub fn measured(&self) -> Measurements { self.measurements() }
}

impl Invites {
    #[deprecated(note = "use `start_member`")]
    pub async fn begin<F>(
        &self,
        folder: &Path,
        own_address: Option<&str>,
        start: impl Fn(Option<Token>) -> F,
    ) -> anyhow::Result<Member> where F: Future<Output = Result<Member, cluster::member::Error>> {
        self.start_member::<F>(folder, own_address, start).await
    }
    #[deprecated(note = "use `publish_tokens`")] pub async fn keep(self, member: Arc<Member>) { self.publish_tokens(member).await }
}

impl Core {
    #[deprecated(note = "use `update`")] pub fn look(&mut self, used_bytes: u64) -> Measures { self.update(used_bytes) }
}

impl Level {
    #[deprecated(note = "use `accepts_sockets`")] pub fn takes_sockets(self) -> bool { self.accepts_sockets() }
}

impl Memory {
    #[deprecated(note = "use `sample`")] pub fn look(&self) -> Measures { self.sample() }
}

impl Auth {
    #[deprecated(note = "use `set_feature_level_source`")]
    pub fn follow_feature_level(&self, level: impl Fn() -> FeatureLevel + Send + Sync + 'static) { self.set_feature_level_source(level) }
    #[deprecated(note = "use `ensure_imported_user`")]
    pub async fn imported(&self, name: &str) -> Result<UserId, crate::auth::Error> { self.ensure_imported_user(name).await }
    #[deprecated(note = "use `create_invite`")]
    pub async fn make_invite(&self, by: Option<UserId>, request: MakeInvite) -> Result<MadeInvite, crate::auth::Error> {
        self.create_invite(by, request).await
    }
    #[deprecated(note = "use `open_with_ephemeral`")]
    pub async fn open_among(records: Arc<dyn Records>, ephemeral: Arc<dyn Ephemeral>, config: Config) -> Result<Self, crate::auth::Error> {
        Self::open_with_ephemeral(records, ephemeral, config).await
    }
    #[deprecated(note = "use `internal_token`")]
    pub fn own_token(&self, identity: Identity) -> Result<String, crate::auth::Error> { self.internal_token(identity) }
    #[deprecated(note = "use `apply_remote_revocation`")]
    pub fn revoked_elsewhere(&self, login: LoginId) { self.apply_remote_revocation(login) }
    #[deprecated(note = "use `revoke_invite`")]
    pub async fn take_back_invite(&self, id: InviteId) -> Result<(), crate::auth::Error> { self.revoke_invite(id).await }
    #[deprecated(note = "use `maintain`")] pub async fn tidy(&self) -> Result<(), crate::auth::Error> { self.maintain().await }
    #[deprecated(note = "use `run_maintenance`")] pub async fn upkeep(self) { self.run_maintenance().await }
}

impl Addresses {
    #[deprecated(note = "use `try_acquire`")]
    pub fn enter(self: &Arc<Self>, address: IpAddr, kind: SocketKind) -> Option<AddressPermit> { self.try_acquire(address, kind) }
    #[deprecated(note = "use `release`")] pub fn leave(&self, address: IpAddr, kind: SocketKind) { self.release(address, kind) }
}

impl IoWorkers {
    #[deprecated(note = "use `queues`")] pub fn outlets(&self) -> &[WorkerQueue] { self.queues() }
}

impl Listener {
    #[deprecated(note = "use `set_accept_sockets`")] pub fn take_sockets(&self, accept: bool) { self.set_accept_sockets(accept) }
}

impl Prepared {
    #[deprecated(note = "use `queues`")] pub fn outlets(&self) -> Vec<WorkerQueue> { self.queues() }
    #[deprecated(note = "use `start_with_mode`")]
    pub fn start_as(self, mode: WorkerMode, sink: WorkerEventSink) -> std::io::Result<IoWorkers> { self.start_with_mode(mode, sink) }
}

impl Users {
    #[deprecated(note = "use `add_connection`")]
    pub fn enter(&self, user: UserId, connection: ConnectionId, now_ms: u64) -> Option<ConnectionId> {
        self.add_connection(user, connection, now_ms)
    }
    #[deprecated(note = "use `remove_connection`")]
    pub fn leave(&self, user: UserId, connection: ConnectionId, now_ms: u64) { self.remove_connection(user, connection, now_ms) }
}

impl Outbox {
    #[deprecated(note = "use `prepare_close`")] pub fn cut(&mut self, keep_queued: bool) { self.prepare_close(keep_queued) }
    #[deprecated(note = "use `push_initial_sync`")]
    pub fn greet(&mut self, sync: Chunk, synced_head: impl Fn(u32) -> u64) { self.push_initial_sync(sync, synced_head) }
    #[deprecated(note = "use `leave_room`")] pub fn part(&mut self, room: u32) { self.leave_room(room) }
    #[deprecated(note = "use `push_partial`")]
    pub fn push_begun(&mut self, chunk: Chunk, written: usize) { self.push_partial(chunk, written) }
    #[deprecated(note = "use `advance`")] pub fn wrote(&mut self, bytes: usize, now: Tick) { self.advance(bytes, now) }
}

impl Parser {
    #[deprecated(note = "use `has_partial`")] pub fn has_tail(&self) -> bool { self.has_partial() }
}

impl Session {
    #[deprecated(note = "use `is_flushed`")] pub fn has_left(&self) -> bool { self.is_flushed() }
    #[deprecated(note = "use `send_close_notify`")]
    pub fn say_goodbye(&mut self, socket: impl Write) -> std::io::Result<bool> { self.send_close_notify(socket) }
}

impl LogContext {
    #[deprecated(note = "use `scope`")] pub fn by<F: Future>(self, work: F) -> TaskLocalFuture<Self, F> { self.scope::<F>(work) }
}

impl RequestId {
    #[deprecated(note = "use `add_to_response`")] pub fn answer(&self, headers: &mut HeaderMap) { self.add_to_response(headers) }
}

impl AddressPermit {
    #[deprecated(note = "use `forget`")] pub fn keep(self) { self.forget() }
}

impl crate::admin::plan::estimate::Comparison {
    #[deprecated(note = "use `relative_error`")] pub fn off(self) -> f64 { self.relative_error() }
}

impl CostModel {
    #[deprecated(note = "use `required_resources`")]
    pub fn needs(&self, load: Load, limits: NodeLimits) -> Option<Resources> { self.required_resources(load, limits) }
}

impl Load {
    #[deprecated(note = "use `per_node`")] pub fn of_one(self, nodes: f64) -> Self { self.per_node(nodes) }
}

impl crate::admin::plan::fit::Range {
    #[deprecated(note = "use `relative_margin`")] pub fn off(self) -> f64 { self.relative_margin() }
}

impl crate::admin::plan::estimate::Validation {
    #[deprecated(note = "use `is_accurate`")] pub fn is_near(&self) -> bool { self.is_accurate() }
}
