//! Conversation files, which have one JSON line per message.

pub mod export;
pub mod line;

pub use crate::compat::aliases::admin_import::*;
pub use crate::compat::batch_import::{Batch, Error, Importer, Progress};
pub use line::Line;
