//! The crate's errors, and the mapping from store errors to client error codes.

use schema::ErrorCode;
use schema::refusal::Reason;
use schema::server::Refusal;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Store(#[from] store::Error),
    #[error("failed to take over slot {slot}: {reason}")]
    Slot { slot: u16, reason: String },
}

/// Why a request was rejected: an error code and one sentence that names the offending field, if any.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refused {
    pub code: ErrorCode,
    pub reason: &'static str,
}

impl Refused {
    pub fn bad(reason: &'static str) -> Self {
        Self { code: ErrorCode::BadRequest, reason }
    }
    pub fn refusal(self, id: u32) -> Refusal {
        Refusal { message: self.reason.to_owned(), ..Refusal::new(id, self.code) }
    }
}

impl From<ErrorCode> for Refused {
    fn from(code: ErrorCode) -> Self {
        Self { code, reason: code.sentence() }
    }
}

impl From<Reason> for Refused {
    fn from(reason: Reason) -> Self {
        Self { code: reason.code(), reason: reason.message() }
    }
}

pub fn code_of(error: store::Error) -> ErrorCode {
    match error {
        store::Error::ReadOnly(_) => ErrorCode::ReadOnly,
        store::Error::Unknown(_) => ErrorCode::Unavailable,
        other => {
            tracing::error!(error = %other, "store operation failed");
            ErrorCode::Internal
        }
    }
}
