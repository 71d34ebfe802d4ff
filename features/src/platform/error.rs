//! The error that a feature returns to an API caller.

use schema::ErrorCode;
use schema::refusal::{Reason, RequestError};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{detail}")]
pub struct Error {
    pub code: ErrorCode,
    /// One sentence that the caller may see.
    pub detail: String,
}

impl Error {
    pub fn new(code: ErrorCode, detail: impl Into<String>) -> Self {
        Self { code, detail: detail.into() }
    }

    /// For text from outside the server, which must not be taken for the fixed text of a [`Reason`].
    pub(crate) fn without_reason(self) -> Self {
        match Reason::of(self.code, &self.detail) {
            None | Some(Reason::HookRejected) => self,
            Some(_) => Self::new(self.code, format!("rejected: {}", self.detail)),
        }
    }
}

impl From<ErrorCode> for Error {
    fn from(code: ErrorCode) -> Self {
        Self::new(code, code.sentence())
    }
}

impl From<Reason> for Error {
    fn from(reason: Reason) -> Self {
        Self::new(reason.code(), reason.message())
    }
}

impl From<RequestError> for Error {
    fn from(error: RequestError) -> Self {
        Self::new(error.code, error.message)
    }
}

impl From<Error> for RequestError {
    fn from(Error { code, detail }: Error) -> Self {
        Self { reason: Reason::of(code, &detail), ..Self::new(code, detail) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outside_text_is_changed_only_if_it_would_pose_as_a_reason() {
        let convert = |text| RequestError::from(Error::new(ErrorCode::Forbidden, text).without_reason());
        assert_eq!(convert("you are banned: spam"), RequestError::new(ErrorCode::Forbidden, "rejected: you are banned: spam"));
        assert_eq!(convert("no phone numbers"), RequestError::new(ErrorCode::Forbidden, "no phone numbers"));
    }
}
