//! Scheduled messages and reminders.
//!
//! A user's row is the source of truth. A job only names a user and a time, and handles whatever the row has due by then, so jobs are
//! never cancelled and may repeat.

mod deliver;
mod hold;
mod reminders;
mod scheduled;
mod timer;

pub use reminders::Reminders;
pub use scheduled::Scheduled;
