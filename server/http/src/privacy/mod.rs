//! Handlers for data export, erasure and retention.

pub mod erasure;
pub mod export;
pub mod retention;
