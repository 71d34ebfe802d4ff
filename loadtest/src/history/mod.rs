//! Records what clients do and observe in a run, and reads it back for the checker.
//!
//! A history is a JSON-lines file or a directory of them. Every line is `[microseconds, {entry}]`. A `client` entry starts the section of
//! one device; `plan`, `fault` and `final` come from the harness itself. All times come from one clock for the whole run.

mod entry;
mod read;
mod recorder;

pub use entry::{Entry, Line, ObservedEvent, RequestKey};
pub use read::{Device, Error, Run};
pub use recorder::{Clock, Recorder};
