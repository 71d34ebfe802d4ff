//! Checks this build against fixtures that `record.py` recorded from each release. See `README.md`.

mod data;
pub mod fixture;
mod layers;
mod peer_errors;
mod repair;
mod shared_store;
mod stored_kinds;
