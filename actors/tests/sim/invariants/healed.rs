//! Once the faults stop, every request gets a final response, every subscriber gets every event, and every event is projected.

use super::{Check, violation};

pub const NAME: &str = "healed";

pub fn check(problems: &[String]) -> Check {
    if problems.is_empty() { Ok(()) } else { violation(NAME, problems.join("; ")) }
}
