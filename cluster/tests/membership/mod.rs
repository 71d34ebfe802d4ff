//! Tests of an in-process cluster with real files, a network that can be partitioned, and a clock that skips ahead when all tasks wait.

mod detector;
mod failover;
mod failure;
mod fitness;
mod fixture;
mod growth;
mod judge;
mod lost_contact;
mod member;
mod quiet;
mod random_faults;
mod releases;
mod replacement;
mod rollback;
mod scaling;
mod sick_network;
mod single_node;
mod standing;
mod work;
