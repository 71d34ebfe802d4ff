//! Converts the core's errors into API errors.

use super::{Rejected, code_of};
use crate::Error;

impl From<store::Error> for Error {
    fn from(error: store::Error) -> Self {
        code_of(error).into()
    }
}

impl From<Rejected> for Error {
    fn from(Rejected(refusal): Rejected) -> Self {
        Self::new(refusal.code, refusal.message)
    }
}
