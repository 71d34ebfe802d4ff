//! What this crate keeps only for earlier releases and the programs written against them.

pub mod batch_import;
mod email;
pub mod imported_messages;
pub mod job_migration;
mod level;
mod livekit;
mod push;
mod reads;
pub mod short_forms;
mod webhooks;
