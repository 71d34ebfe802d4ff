//! Pure. Decodes the results of conditional statements, and maps driver errors to store errors. Columns are read by name, because Cassandra
//! and ScyllaDB return different ones.

use scylla::errors::{DbError, ExecutionError, RequestAttemptError};
use scylla::response::query_result::QueryResult;
use scylla::value::{CqlValue, Row};
use uuid::Uuid;

use crate::Error;

/// The current column values that a rejected conditional statement returned. A column is `None` if it or its partition is absent or null.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Refusal(Vec<(String, Option<CqlValue>)>);

impl Refusal {
    /// Numeric columns are never negative.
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

/// Returns `Ok(None)` if the statement was applied.
pub fn refusal(result: QueryResult) -> Result<Option<Refusal>, Error> {
    let result = result.into_rows_result().map_err(|error| decode_error(&error))?;
    let names: Vec<String> = result.column_specs().iter().map(|column| column.name().to_owned()).collect();
    let row = result.first_row::<Row>().map_err(|error| decode_error(&error))?;
    let columns: Vec<_> = names.into_iter().zip(row.columns).collect();
    match columns.first() {
        Some((_, Some(CqlValue::Boolean(true)))) => Ok(None),
        Some((_, Some(CqlValue::Boolean(false)))) => Ok(Some(Refusal(columns))),
        _ => Err(Error::Corrupt("the response to a conditional statement has no [applied] column".into())),
    }
}

pub(crate) fn decode_error(error: &dyn std::error::Error) -> Error {
    Error::Corrupt(format!("cannot decode the database response: {}", root_message(error)))
}

/// A statement that can never succeed is `Unusable`. Every other error is `Unknown`, because the statement may have been applied.
pub(crate) fn to_store_error(error: ExecutionError) -> Error {
    let is_permanent = match &error {
        ExecutionError::BadQuery(_) => true,
        // Cassandra also sends this code when it cannot read the permissions. Only its text tells the two apart.
        ExecutionError::LastAttemptError(RequestAttemptError::DbError(DbError::Unauthorized, reason)) => {
            !reason.contains("Unable to perform authorization")
        }
        ExecutionError::LastAttemptError(RequestAttemptError::DbError(error, _)) => {
            matches!(error, DbError::SyntaxError | DbError::Invalid | DbError::AuthenticationError | DbError::ConfigError)
        }
        _ => false,
    };
    let message = root_message(&error);
    if is_permanent { Error::Unusable(format!("the database rejected a statement: {message}")) } else { Error::Unknown(message) }
}

/// Whether Cassandra aborted a read at `tombstone_failure_threshold`. Protocol version 4 gives the reason only as text.
pub(crate) fn is_tombstone_overflow(error: &Error) -> bool {
    matches!(error, Error::Unknown(reason) if reason.contains("READ_TOO_MANY_TOMBSTONES"))
}

/// Returns the innermost error message, in the database's own words if it gave any. The wrapping errors only repeat it.
pub(crate) fn root_message(error: &dyn std::error::Error) -> String {
    let mut error = error;
    while let Some(source) = error.source() {
        error = source;
    }
    let text = error.to_string().replace('\n', " ");
    let message = text.split_once("Error message: ").map_or(text.as_str(), |(_, message)| message);
    message.trim_end_matches('.').to_owned()
}
