//! Checks of request fields. Each error names the field.

use std::ops::RangeInclusive;

use schema::ErrorCode;
use schema::error::RequestError;

pub fn require(holds: bool, detail: impl Into<String>) -> Result<(), RequestError> {
    if holds { Ok(()) } else { Err(RequestError::new(ErrorCode::BadRequest, detail)) }
}

/// Requires one line of text with a bounded number of characters.
pub fn line(field: &str, text: &str, length: RangeInclusive<usize>) -> Result<(), RequestError> {
    let min = length.start();
    let max = length.end();
    require(length.contains(&text.chars().count()), format!("field `{field}`: must have {min} to {max} characters"))?;
    require(!text.contains(char::is_control), format!("field `{field}`: must not contain control characters"))
}

/// Requires room for one more item.
pub fn capacity(items: &str, count: usize, max: usize) -> Result<(), RequestError> {
    require(count < max, format!("a server can have at most {max} {items}; remove one first"))
}
