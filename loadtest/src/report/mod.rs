//! A run's report: its data, verdict, comparison and rendering.

pub mod compare;
mod conclusion;
pub(crate) mod diagnosis;
pub(crate) mod file;
pub(crate) mod headline;
pub mod html;
pub mod judge;
pub mod limit;
mod run;
pub mod screen;
pub(crate) mod search;
mod sections;
pub(crate) mod slow_time;
pub mod summary;
pub(crate) mod table;

pub use run::*;
