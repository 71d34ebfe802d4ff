//! What this crate keeps only for earlier releases and the programs written against them.

mod level;
