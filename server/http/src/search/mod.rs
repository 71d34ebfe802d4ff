//! Handlers for search, threads and saved messages.

pub mod documents;
pub mod index;
mod names;
pub mod query;
pub mod saved;
pub mod threads;

use schema::ErrorCode;

use super::Problem;

/// An empty cursor means the first page.
fn parse_cursor<T>(cursor: &str, parse: impl FnOnce(&str) -> Option<T>) -> Result<Option<T>, Problem> {
    if cursor.is_empty() {
        return Ok(None);
    }
    parse(cursor).map(Some).ok_or_else(|| Problem::new(ErrorCode::BadRequest, "invalid `cursor`; use the one from the previous page"))
}

fn numeric_cursor(cursor: &str) -> Result<Option<u64>, Problem> {
    parse_cursor(cursor, |text| text.parse().ok())
}
