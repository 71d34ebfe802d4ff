//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use axum::http::HeaderMap;
use tokio::task::futures::TaskLocalFuture;
use crate::logs::{LogContext, RequestId};

pub mod telemetry_logs {
    #[deprecated(note = "use `LogContext`")] pub use crate::logs::LogContext as Served;
    #[deprecated(note = "use `flush`")] pub async fn end() { crate::logs::flush().await }
    #[deprecated(note = "use `set_node_id`")] pub fn of_node(number: u64) { crate::logs::set_node_id(number) }
}

pub mod telemetry_metrics {
    use metrics_exporter_prometheus::PrometheusHandle;
    #[deprecated(note = "use `current_values`")]
    pub fn figures(handle: &PrometheusHandle, names: &[String]) -> Vec<(String, f64)> {
        crate::metrics::current_values(handle, names)
    }
    #[deprecated(note = "use `refresh`")] pub fn look() { crate::metrics::refresh() }
    #[deprecated(note = "use `measure_runtime_lag`")]
    pub async fn time_the_runtime() { crate::metrics::measure_runtime_lag().await }
}

pub mod telemetry_traces_journey {
    use actors::trace::MergedTrace;
    use schema::peer::trace::Step;
    #[deprecated(note = "use `NOT_TRACED`")] pub const NOT_FOLLOWED: &str = crate::traces::journey::NOT_TRACED;
    #[deprecated(note = "use `message_ref`")]
    pub fn place(trace: &MergedTrace) -> String { crate::traces::journey::message_ref(trace) }
    #[deprecated(note = "use `describe_step`")]
    pub fn said(step: &Step) -> String { crate::traces::journey::describe_step(step) }
    #[deprecated(note = "use `summary`")] pub fn sum(trace: &MergedTrace) -> String { crate::traces::journey::summary(trace) }
}

impl LogContext {
    #[deprecated(note = "use `scope`")] pub fn by<F: Future>(self, work: F) -> TaskLocalFuture<Self, F> { self.scope::<F>(work) }
}

impl RequestId {
    #[deprecated(note = "use `add_to_response`")] pub fn answer(&self, headers: &mut HeaderMap) { self.add_to_response(headers) }
}
