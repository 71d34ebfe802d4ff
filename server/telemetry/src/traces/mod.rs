//! Message traces: W3C Trace Context headers, text rendering and OTLP export.

mod export;
pub mod journey;
mod otlp;
pub mod traceparent;

pub use export::export_counters;
pub use export::{Collector, export};
pub use otlp::root;
