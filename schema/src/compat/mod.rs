//! What this crate keeps only for earlier releases and the programs written against them.

#[rustfmt::skip]
pub mod aliases;
pub mod authorize;
mod levels;
mod reason;
mod silent;
