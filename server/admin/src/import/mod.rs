//! Conversation files, which have one JSON line per message.

pub mod export;
pub mod line;
