//! Authentication errors and their `ErrorCode`s.
//!
//! No error reveals to an unauthenticated client whether a username exists, except at sign-up, where that is unavoidable.

use schema::ErrorCode;
use schema::error::{Reason, RequestError};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Also returned for an unknown username.
    #[error("incorrect username or password")]
    WrongPassword,
    /// The token was not issued by this installation, or has expired.
    #[error("invalid token; sign in again")]
    Unauthenticated,
    #[error("this device was signed out; sign in again")]
    LoginRevoked,
    #[error("that name is taken")]
    NameTaken,
    /// A name, password or profile failed validation; the message names the rule.
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Forbidden(&'static str),
    /// The message is the reason's fixed text.
    #[error("{}", .0.message())]
    Denied(Reason),
    #[error("user, device or invitation not found")]
    NotFound,
    /// An unknown username in an operator command. Clients get `WrongPassword` instead.
    #[error("there is no user \"{0}\"; run `hubbub user list` to see all users")]
    NoUser(String),
    #[error("too many attempts; retry in {} s", retry_after_ms.div_ceil(1000))]
    RateLimited { retry_after_ms: u32 },
    /// The node's limit on queued password checks or outstanding tickets is reached.
    #[error("too many sign-ins in progress; retry shortly")]
    Busy,
    /// A concurrent request changed the same row. This request had no effect and can be retried.
    #[error("conflict with a concurrent update; retry")]
    Retry,
    #[error(transparent)]
    Store(#[from] store::Error),
    /// A cryptographic operation failed; the log has the reason.
    #[error("internal error: {0}")]
    Internal(&'static str),
    /// Any other refusal, with its explanation.
    #[error("{0}")]
    Refused(RequestError),
}

impl Error {
    pub(super) fn of(code: ErrorCode) -> Self {
        Self::Refused(code.into())
    }

    pub fn refused(code: ErrorCode, message: String) -> Self {
        Self::Refused(RequestError::new(code, message))
    }

    pub fn code(&self) -> ErrorCode {
        match self {
            Self::WrongPassword => ErrorCode::WrongPassword,
            Self::Unauthenticated => ErrorCode::Unauthenticated,
            Self::LoginRevoked => ErrorCode::LoginRevoked,
            Self::NameTaken => ErrorCode::NameTaken,
            Self::Invalid(_) => ErrorCode::BadRequest,
            Self::Forbidden(_) => ErrorCode::Forbidden,
            Self::NotFound | Self::NoUser(_) => ErrorCode::NotFound,
            Self::RateLimited { .. } => ErrorCode::RateLimited,
            Self::Busy => ErrorCode::Busy,
            Self::Denied(reason) => reason.code(),
            Self::Refused(error) => error.code,
            Self::Retry => ErrorCode::Unavailable,
            Self::Store(store::Error::Unknown(_)) => ErrorCode::Unavailable,
            Self::Store(store::Error::ReadOnly(_)) => ErrorCode::ReadOnly,
            Self::Store(_) | Self::Internal(_) => ErrorCode::Internal,
        }
    }

    pub fn reason(&self) -> Option<Reason> {
        match self {
            Self::Denied(reason) => Some(*reason),
            Self::Refused(error) => error.reason,
            _ => None,
        }
    }

    pub fn retry_after_ms(&self) -> Option<u32> {
        match self {
            Self::RateLimited { retry_after_ms } => Some(*retry_after_ms),
            Self::Busy | Self::Retry => Some(1000),
            _ => None,
        }
    }
}
