//! What this crate keeps only for earlier releases and the programs written against them.

#[rustfmt::skip]
pub mod aliases;
mod judge;
pub mod report;
pub mod spelling;
