//! The request or connection that a log line belongs to. It is task-local and is read only when a line is written, so code that does not
//! log pays nothing and lines have it at every level.

use std::fmt;

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method};
use schema::ConnectionId;
use tokio::task::futures::TaskLocalFuture;
use uuid::Uuid;

const HEADER: HeaderName = HeaderName::from_static("x-request-id");
const BYTES_MAX: usize = 128;

tokio::task_local! {
    static CONTEXT: LogContext;
}

/// An HTTP request's ID, which appears in both its response and the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestId(String);

impl RequestId {
    /// Uses the ID from a proxy or client if it is well-formed, and otherwise generates one.
    pub fn of(headers: &HeaderMap) -> Self {
        let is_id = |id: &&str| {
            let is_punctuation = |byte: u8| b"-_.:/+=".contains(&byte);
            (1..=BYTES_MAX).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || is_punctuation(byte))
        };
        let given = headers.get(HEADER).and_then(|id| id.to_str().ok()).filter(is_id);
        Self(given.map_or_else(|| Uuid::now_v7().to_string(), ToOwned::to_owned))
    }

    /// Adds the ID to a response's headers.
    pub fn add_to_response(&self, headers: &mut HeaderMap) {
        headers.extend(HeaderValue::from_str(&self.0).map(|id| (HEADER, id)));
    }
}

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[derive(Clone, Debug)]
pub enum LogContext {
    Request {
        id: RequestId,
        method: Method,
        /// The route pattern, without the client's parameter values.
        route: String,
    },
    Connection(ConnectionId),
}

impl LogContext {
    /// Runs `work` with this context attached to everything that its task logs.
    pub fn scope<F: Future>(self, work: F) -> TaskLocalFuture<Self, F> {
        CONTEXT.scope(self, work)
    }

    fn fields(&self) -> Vec<(&'static str, String)> {
        match self {
            Self::Request { id, method, route } => {
                vec![("request", id.to_string()), ("method", method.to_string()), ("route", route.clone())]
            }
            Self::Connection(id) => vec![("connection", id.to_string())],
        }
    }
}

/// Returns the current task's context fields, which are empty outside a context.
pub(super) fn fields() -> Vec<(&'static str, String)> {
    CONTEXT.try_with(LogContext::fields).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(given: &str) -> String {
        let value = HeaderValue::from_str(given).unwrap();
        RequestId::of(&[(HEADER, value)].into_iter().collect()).to_string()
    }

    #[test]
    fn valid_request_id_is_kept_and_invalid_one_is_replaced() {
        for given in ["7", "0c4f2b", "01928374-0000-7000-8000-000000000001", "7F000001:8C42_7F000001:0050_5F2B:0009", &"a".repeat(128)] {
            assert_eq!(id(given), given);
        }
        for given in ["", "a b", "a\"b", "{}", "a,b", &"a".repeat(129)] {
            assert!(Uuid::try_parse(&id(given)).is_ok(), "{given}");
        }
        assert!(Uuid::try_parse(&RequestId::of(&HeaderMap::new()).to_string()).is_ok());
    }
}
