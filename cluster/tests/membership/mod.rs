//! Tests of a cluster in one process, with real code and files, a network that can be partitioned, and a clock that skips ahead whenever
//! all tasks wait.

mod detector;
mod failure;
mod fixture;
mod growth;
mod lost_contact;
mod member;
mod single_node;
