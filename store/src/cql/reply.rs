//! Pure. What a conditional statement answered, by the names of its columns (Cassandra and ScyllaDB send different ones), and what
//! the driver's errors mean to a caller.

use scylla::errors::{DbError, ExecutionError, RequestAttemptError};
use scylla::response::query_result::QueryResult;
use scylla::value::{CqlValue, Row};
use uuid::Uuid;

use crate::Error;

/// What stood in the way; a column that is absent or null is `None`. An absent partition has none.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Refusal(Vec<(String, Option<CqlValue>)>);

impl Refusal {
    /// Columns that hold numbers hold no negative ones.
    pub fn number(&self, name: &str) -> Option<u64> {
        match self.value(name)? {
            CqlValue::BigInt(number) => u64::try_from(*number).ok(),
            _ => None,
        }
    }
    pub fn uuid(&self, name: &str) -> Option<Uuid> {
        match self.value(name)? {
            CqlValue::Uuid(uuid) => Some(*uuid),
            _ => None,
        }
    }
    pub fn is_set(&self, name: &str) -> bool {
        matches!(self.value(name), Some(CqlValue::Boolean(true)))
    }
    fn value(&self, name: &str) -> Option<&CqlValue> {
        self.0.iter().find(|(column, _)| column == name)?.1.as_ref()
    }
}

/// `Ok(None)`: it was applied.
pub fn refusal(result: QueryResult) -> Result<Option<Refusal>, Error> {
    let result = result.into_rows_result().map_err(|error| unreadable(&error))?;
    let names: Vec<String> = result.column_specs().iter().map(|column| column.name().to_owned()).collect();
    let row = result.first_row::<Row>().map_err(|error| unreadable(&error))?;
    let columns: Vec<_> = names.into_iter().zip(row.columns).collect();
    match columns.first() {
        Some((_, Some(CqlValue::Boolean(true)))) => Ok(None),
        Some((_, Some(CqlValue::Boolean(false)))) => Ok(Some(Refusal(columns))),
        _ => Err(Error::Corrupt("the response to a conditional statement has no [applied] column".into())),
    }
}

pub fn unreadable(error: &dyn std::error::Error) -> Error {
    Error::Corrupt(format!("cannot decode the database response: {}", sentence(error)))
}

/// Of anything but a statement that can never work, nobody knows whether it happened.
pub fn meaning(error: ExecutionError) -> Error {
    let never = match &error {
        ExecutionError::BadQuery(_) => true,
        ExecutionError::LastAttemptError(RequestAttemptError::DbError(error, _)) => matches!(
            error,
            DbError::SyntaxError | DbError::Invalid | DbError::Unauthorized | DbError::AuthenticationError | DbError::ConfigError
        ),
        _ => false,
    };
    let sentence = sentence(&error);
    if never { Error::Unusable(format!("the database rejected a statement: {sentence}")) } else { Error::Unknown(sentence) }
}

/// Whether Cassandra aborted a read at `tombstone_failure_threshold`. Protocol version 4 gives the reason only as text.
pub fn is_tombstone_overflow(error: &Error) -> bool {
    matches!(error, Error::Unknown(reason) if reason.contains("READ_TOO_MANY_TOMBSTONES"))
}

/// The innermost reason, in the database's words where it gave one: what wraps it repeats it.
pub fn sentence(error: &dyn std::error::Error) -> String {
    let mut error = error;
    while let Some(source) = error.source() {
        error = source;
    }
    let text = error.to_string().replace('\n', " ");
    let said = text.split_once("Error message: ").map_or(text.as_str(), |(_, said)| said);
    said.trim_end_matches('.').to_owned()
}
