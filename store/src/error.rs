//! Store errors, as variants that a caller can act on.

use schema::ErrorCode;
use schema::error::RequestError;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The call may or may not have taken effect. The caller must assume neither, and should retry the identical call.
    #[error("outcome unknown: {0}")]
    Unknown(String),
    /// The store temporarily rejects writes, for example on a nearly full disk. Reads still work. Nothing was written.
    #[error("read-only: {0}")]
    ReadOnly(String),
    /// The data that was read differs from what was written.
    #[error("{0}")]
    Corrupt(String),
    /// The store cannot be opened or used in its current state. The message is one sentence that says what to do.
    #[error("{0}")]
    Unusable(String),
    /// An untrimmed part of the journal is missing.
    #[error("slot {slot}: block {block} is neither in the journal nor trimmed")]
    MissingBlock { slot: u16, block: u64 },
}

/// What a client is told about a store error. An unexpected error is logged here, because the client does not get its details.
pub fn code_of(error: Error) -> ErrorCode {
    match error {
        Error::ReadOnly(_) => ErrorCode::ReadOnly,
        Error::Unknown(_) => ErrorCode::Unavailable,
        other => {
            tracing::error!(error = %other, "store operation failed");
            ErrorCode::Internal
        }
    }
}

impl From<Error> for RequestError {
    fn from(error: Error) -> Self {
        code_of(error).into()
    }
}
