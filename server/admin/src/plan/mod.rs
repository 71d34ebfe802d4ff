//! `hubbub plan`: estimates the resources that a load needs, from local measurements. `core.rs` explains the method.
//!
//! ```text
//! sampler.rs   samples a running node's counters
//! history.rs   pure: stores the samples as intervals
//! run.rs       pure: converts a load test report to intervals
//! stored.rs    measures the store's content
//! fit.rs       pure: fits the cost of each kind of work, with its uncertainty
//! core.rs      pure: intervals to a cost model, and the model to a node count
//! estimate.rs  pure: the request, and the estimate as text
//! database.rs  pure: the statements that a load sends to a database
//! ```

pub(crate) mod core;
mod database;
pub(crate) mod estimate;
pub(crate) mod fit;
mod history;
mod run;
mod sampler;
mod stored;

pub use self::core::{Machine, Measurements, NodeLimits, StoreUsage};
pub use database::database_notes;
pub use estimate::{MEASURE_COMMAND, PlanRequest, check, plan};
pub use run::read;
pub use sampler::UsageSampler;
pub use stored::messages;
