//! A run's report: its data, verdict, comparison and rendering.

pub mod compare;
mod conclusion;
pub(crate) mod culprit;
pub(crate) mod diagnosis;
pub(crate) mod file;
pub(crate) mod headline;
pub mod html;
pub mod judge;
pub(crate) mod junit;
pub(crate) mod metric;
mod run;
pub mod screen;
pub(crate) mod search;
mod sections;
pub(crate) mod slow_time;
pub mod summary;
pub(crate) mod table;
mod usage;

pub use run::*;
pub use usage::Usage;
