//! Checks this build against fixtures that `record.py` recorded from each release. See `README.md`.

mod data;
pub mod fixture;
mod interface;
mod layers;
mod openapi;
mod repair;
mod sentences;
mod shared_store;
mod stored_kinds;
