//! The listener's rejections, as `application/problem+json` (RFC 9457). Temporary ones carry a randomised retry delay.

use std::io::{Read, Write};

use axum::body::Body;
use hubbub_telemetry::logs::RequestId;
use hyper::header::{CONNECTION, CONTENT_TYPE, HeaderValue, RETRY_AFTER};
use hyper::{Response, StatusCode};
use schema::ErrorCode;
use schema::rest::Problem;
use tokio::net::TcpStream;

fn retry_after_s() -> u32 {
    rand::random_range(1..=5)
}

fn problem_json(code: ErrorCode, detail: Option<&str>, request: Option<&RequestId>) -> bytes::Bytes {
    schema::wire::to_json(&Problem {
        r#type: format!("urn:hubbub:error:{}", code.text()),
        title: code.sentence().to_owned(),
        status: code.http_status(),
        code: code.text().to_owned(),
        number: code.number(),
        detail: detail.unwrap_or(code.sentence()).to_owned(),
        temporary: code.is_temporary(),
        reason: None,
        request: request.map(ToString::to_string),
    })
}

/// `detail` describes the problem with this particular request.
pub fn problem(code: ErrorCode, detail: Option<&str>, request: &RequestId) -> Response<Body> {
    let mut response = Response::new(Body::from(problem_json(code, detail, Some(request))));
    *response.status_mut() = StatusCode::from_u16(code.http_status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
    headers.insert(CONNECTION, HeaderValue::from_static("close"));
    if code.is_temporary() {
        headers.insert(RETRY_AFTER, HeaderValue::from(retry_after_s()));
    }
    response
}

/// Sends 503 on a connection that has not been read, with a single non-blocking write.
pub(crate) fn reject_unread(socket: TcpStream) {
    let body = problem_json(ErrorCode::TooManyConnections, None, None);
    let head = format!(
        "HTTP/1.1 503 Service Unavailable\r\nretry-after: {}\r\ncontent-type: application/problem+json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n",
        retry_after_s(),
        body.len()
    );
    let Ok(mut socket) = socket.into_std() else { return };
    // Closing with unread input sends a reset, after which some clients discard the response.
    drop(socket.read(&mut [0; 4096]));
    // A new socket's buffer has room for this. If the write fails, the socket closes without a response.
    drop(socket.write(&[head.as_bytes(), &body].concat()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_type_matches_the_rest_api() {
        let problem: serde_json::Value = serde_json::from_slice(&problem_json(ErrorCode::Forbidden, None, None)).unwrap();
        assert_eq!(problem["type"], "urn:hubbub:error:forbidden");
    }
}
