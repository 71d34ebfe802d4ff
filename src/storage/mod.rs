//! Opens a node's data and checks that the node may use it.
//!
//! Imports point down this list: `feature_level` and `file_transfer`, `data`, `binding`, `backend`, `location`.

pub(crate) mod backend;
pub(crate) mod binding;
pub mod data;
pub(crate) mod feature_level;
pub(crate) mod file_transfer;
pub(crate) mod location;
