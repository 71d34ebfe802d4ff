//! Tests of a whole node without sockets: real actors on an in-memory store, with the test acting as the I/O worker.

mod batching;
mod catch_up;
mod compact;
mod counting_store;
mod emoji;
mod erasure;
mod exactly_once;
mod full_disk;
mod handover;
mod initial_sync;
mod limits;
mod ownership;
mod page_cache;
mod periodic_store;
mod power_cut;
mod presence;
mod reactions;
mod receipts;
mod restart;
mod rooms;
mod session_cache;
mod store_timeouts;
mod subscribers;
mod unsaved;
mod upkeep;
mod viewers;
