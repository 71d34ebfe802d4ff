//! Why a node or a slot failed to start.

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Store(#[from] store::Error),
    #[error("failed to take over slot {slot}: {reason}")]
    Slot { slot: u16, reason: String },
}
