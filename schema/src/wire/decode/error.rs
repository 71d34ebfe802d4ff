//! Pure. The decoder's error, which collects the path of its field on the way out.

use std::fmt;

use serde::de::{self, Expected, Unexpected};

use crate::wire::DEPTH_MAX;

/// Boxed, because every decoding function returns it.
#[derive(Debug)]
pub struct Error(Box<Details>);

#[derive(Debug)]
struct Details {
    /// Outermost first.
    path: Vec<Step>,
    message: String,
}

#[derive(Debug)]
enum Step {
    Field(&'static str),
    Index(usize),
}

impl Error {
    #[cold]
    #[inline(never)]
    pub fn new(message: &dyn fmt::Display) -> Self {
        Self(Box::new(Details { path: Vec::new(), message: message.to_string() }))
    }

    pub(crate) fn too_deep() -> Self {
        Self::new(&format_args!("nested deeper than {DEPTH_MAX} levels"))
    }

    pub fn in_field(mut self, field: &'static str) -> Self {
        self.0.path.insert(0, Step::Field(field));
        self
    }

    pub(crate) fn at_index(mut self, index: usize) -> Self {
        self.0.path.insert(0, Step::Index(index));
        self
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.0.path.is_empty() {
            f.write_str("field `")?;
            for (position, step) in self.0.path.iter().enumerate() {
                match step {
                    Step::Field(name) if position == 0 => f.write_str(name)?,
                    Step::Field(name) => write!(f, ".{name}")?,
                    Step::Index(index) => write!(f, "[{index}]")?,
                }
            }
            f.write_str("`: ")?;
        }
        f.write_str(&self.0.message)
    }
}

impl std::error::Error for Error {}

impl de::Error for Error {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::new(&message)
    }

    /// serde_json's wording says "null" where serde's says "unit value".
    #[cold]
    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::new(&serde_json::Error::invalid_type(found, expected))
    }
}
