//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use std::path::PathBuf;
use metrics_exporter_prometheus::PrometheusHandle;
use crate::{AdminCommand, AdminResponse};
use crate::client::{AdminClient, Error};
use crate::cluster::MembershipHistory;
use crate::cluster::history::MembershipEvent;
use crate::plan::{Measurements, UsageSampler};
use crate::plan::core::{CostModel, Coverage, Load, NodeLimits, Resources};

pub mod admin {
    #[deprecated(note = "use `AdminResponse`")] pub use crate::AdminResponse as Answer;
    #[deprecated(note = "use `AdminCommand`")] pub use crate::AdminCommand as Order;
    #[deprecated(note = "use `handler`")] pub use crate::handler as desk;
    #[deprecated(note = "use `command`")] pub use crate::command as order;
    #[deprecated(note = "use `AdminHandler`")] pub type Desk = crate::AdminHandler;
    #[deprecated(note = "use `ExecuteCommand`")] pub use crate::ExecuteCommand as Carry;
}

pub mod admin_api_keys {
    #[deprecated(note = "use `ApiKeyAdminCommand`")] pub use crate::api_keys::ApiKeyAdminCommand as ApiKeyOrder;
}

pub mod admin_client {
    use std::path::Path;
    use crate::client::AdminClient;
    #[deprecated(note = "use `connect`")]
    pub async fn find(data_dir: &Path) -> std::io::Result<Option<AdminClient>> { crate::client::connect(data_dir).await }
    #[deprecated(note = "use `display_path`")] pub fn shown(folder: &Path) -> String { crate::client::display_path(folder) }
    #[deprecated(note = "use `AdminClient`")] pub type Running = crate::client::AdminClient;
}

pub mod admin_cluster {
    use std::sync::Arc;
    use std::time::SystemTime;
    use cluster::Member;
    use crate::cluster::MembershipHistory;
    #[deprecated(note = "use `format_time`")] pub fn at(time: SystemTime) -> String { crate::cluster::format_time(time) }
    #[deprecated(note = "use `record_history`")]
    pub async fn tell(member: Arc<Member>, history: Arc<MembershipHistory>) { crate::cluster::record_history(member, history).await }
    #[deprecated(note = "use `command`")] pub use crate::cluster::command as order;
    #[deprecated(note = "use `ClusterHandle`")] pub type Group = crate::cluster::ClusterHandle;
    #[deprecated(note = "use `MembershipHistory`")] pub type News = crate::cluster::MembershipHistory;
    #[deprecated(note = "use `StandaloneReason`")] pub type Alone = crate::cluster::StandaloneReason;
}

pub mod admin_cluster_command {
    use crate::Refused;
    use crate::cluster::ClusterHandle;
    use crate::cluster::command::{ClusterAdminCommand, ClusterResponse};
    #[deprecated(note = "use `ClusterResponse`")] pub use crate::cluster::command::ClusterResponse as Answer;
    #[deprecated(note = "use `ClusterAdminCommand`")] pub use crate::cluster::command::ClusterAdminCommand as Order;
    #[deprecated(note = "use `execute`")]
    pub async fn carry_out(argument_0: &ClusterHandle, command: ClusterAdminCommand) -> Result<ClusterResponse, Refused> {
        crate::cluster::command::execute(argument_0, command).await
    }
}

pub mod admin_command {
    use schema::peer::trace::TraceQuery;
    #[deprecated(note = "use `ENSURE_USERS_MAX`")] pub const PEOPLE_MAX: usize = crate::command::ENSURE_USERS_MAX;
    #[deprecated(note = "use `AdminResponse`")] pub use crate::command::AdminResponse as Answer;
    #[deprecated(note = "use `TraceSubject`")] pub use crate::command::TraceSubject as Following;
    #[deprecated(note = "use `AdminCommand`")] pub use crate::command::AdminCommand as Order;
    #[deprecated(note = "use `parse_trace_query`")]
    pub fn which(text: &str) -> Result<TraceQuery, &'static str> { crate::command::parse_trace_query(text) }
    #[deprecated(note = "use `UserSpec`")] pub type NewPerson = crate::command::UserSpec;
    #[deprecated(note = "use `EnsuredUser`")] pub type PersonEntry = crate::command::EnsuredUser;
}

pub mod admin_handler {
    use std::path::PathBuf;
    use crate::{AdminResponse, Refused};
    use crate::handler::Backup;
    #[deprecated(note = "use `run_backup`")]
    pub async fn backed_up(backup: &Backup, to: PathBuf) -> Result<AdminResponse, Refused> {
        crate::handler::run_backup(backup, to).await
    }
    #[deprecated(note = "use `AdminHandler`")] pub type Desk = crate::handler::AdminHandler;
    #[deprecated(note = "use `ExecuteCommand`")] pub use crate::handler::ExecuteCommand as Carry;
}

pub mod admin_import {
    #[deprecated(note = "use `export`")] pub use crate::import::export as said;
}

pub mod admin_import_export {
    use std::collections::BTreeSet;
    use schema::UserId;
    use schema::rest::Page;
    #[deprecated(note = "use `referenced_users`")]
    pub fn people(page: &Page) -> BTreeSet<UserId> { crate::import::export::referenced_users(page) }
}

pub mod admin_import_line {
    #[deprecated(note = "use `RawLine`")] pub type Written = crate::import::line::RawLine;
}

pub mod admin_observe {
    #[deprecated(note = "use `ObserverCell`")] pub type Late = crate::observe::ObserverCell;
}

pub mod admin_observe_board {
    #[deprecated(note = "use `Sample`")] pub type Look = crate::observe::board::Sample;
}

pub mod admin_plan {
    #[deprecated(note = "use `MEASURE_COMMAND`")] pub const MEASURE: &str = crate::plan::MEASURE_COMMAND;
    #[deprecated(note = "use `PlanRequest`")] pub type Asked = crate::plan::PlanRequest;
    #[deprecated(note = "use `NodeLimits`")] pub type Bounds = crate::plan::NodeLimits;
    #[deprecated(note = "use `Measurements`")] pub type Measured = crate::plan::Measurements;
    #[deprecated(note = "use `StoreUsage`")] pub type Stored = crate::plan::StoreUsage;
    #[deprecated(note = "use `UsageSampler`")] pub type Watch = crate::plan::UsageSampler;
}

pub mod admin_transfer {
    #[deprecated(note = "use `TransferCommand`")] pub use crate::transfer::TransferCommand as TransferOrder;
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

impl crate::plan::estimate::Comparison {
    #[deprecated(note = "use `relative_error`")] pub fn off(self) -> f64 { self.relative_error() }
}

impl CostModel {
    #[deprecated(note = "use `required_resources`")]
    pub fn needs(&self, load: Load, limits: NodeLimits) -> Option<Resources> { self.required_resources(load, limits) }
}

impl Load {
    #[deprecated(note = "use `per_node`")] pub fn of_one(self, nodes: f64) -> Self { self.per_node(nodes) }
}

impl crate::plan::fit::Range {
    #[deprecated(note = "use `relative_margin`")] pub fn off(self) -> f64 { self.relative_margin() }
}

impl crate::plan::estimate::Validation {
    #[deprecated(note = "use `is_accurate`")] pub fn is_near(&self) -> bool { self.is_accurate() }
}
