//! Pure. The WebSocket opening handshake (RFC 6455, 4.1) and a device's first message, for async, blocking and event-loop clients alike.

use schema::client::{Hello, Resume};
use schema::wire::Format;
use schema::{ClientEvent, DeviceId};

use super::{Error, Target};

const HEADER_BYTES_MAX: usize = 16 * 1024;

/// A server's WebSocket endpoint.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Upgrade<'a> {
    /// A Hubbub node, at the current protocol level.
    Node(Format),
    /// Another server's path, without a subprotocol.
    Path(&'a str),
}

impl Upgrade<'_> {
    pub fn request(self, target: &Target) -> String {
        let host = target.host();
        let (query, subprotocol) = match self {
            Self::Node(format) => {
                (format!("?level={}", schema::limits::LEVEL), format!("Sec-WebSocket-Protocol: {}\r\n", format.subprotocol()))
            }
            Self::Path(_) => Default::default(),
        };
        format!(
            "GET {}{query} HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
             Sec-WebSocket-Key: {}\r\n{subprotocol}\r\n",
            target.path(self.path()),
            fastwebsockets::handshake::generate_key(),
        )
    }

    /// Returns the length of the response that `bytes` start with, or `None` if it is incomplete. Fails if the server did not upgrade.
    pub(crate) fn check_response(self, bytes: &[u8]) -> Result<Option<usize>, Error> {
        let Some(end) = bytes.windows(4).position(|four| four == b"\r\n\r\n") else {
            return if bytes.len() > HEADER_BYTES_MAX { Err(Error::Http("response headers exceed 16 KiB".to_owned())) } else { Ok(None) };
        };
        let head = String::from_utf8_lossy(&bytes[..end]);
        let status = head.split_whitespace().nth(1).and_then(|status| status.parse().ok()).unwrap_or(0);
        if status != 101 {
            return Err(Error::Status { path: self.path().to_owned(), status });
        }
        let mut headers = head.lines().filter_map(|line| line.split_once(':'));
        if let Self::Node(format) = self
            && !headers.any(|(name, value)| name.eq_ignore_ascii_case("sec-websocket-protocol") && value.trim() == format.subprotocol())
        {
            return Err(Error::Http(format!("the node does not support {}", format.subprotocol())));
        }
        Ok(Some(end + 4))
    }

    fn path(&self) -> &str {
        match self {
            Self::Node(_) => "/v1/ws",
            Self::Path(path) => path,
        }
    }
}

pub(crate) fn hello(token: String, device: DeviceId, resume: Vec<Resume>) -> ClientEvent {
    ClientEvent::Hello(Hello { token: Some(token), ticket: None, device, resume })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_must_be_complete_and_confirm_the_upgrade() {
        let node = Upgrade::Node(Format::Json);
        let accepted = b"HTTP/1.1 101 OK\r\nSec-WebSocket-Protocol: hubbub.v1.json\r\n\r\n\x81\x00";
        assert_eq!(node.check_response(accepted).unwrap(), Some(accepted.len() - 2));
        assert_eq!(node.check_response(&accepted[..accepted.len() - 3]).unwrap(), None);
        assert_eq!(Upgrade::Path("/").check_response(b"HTTP/1.1 101 OK\r\n\r\n").unwrap(), Some(19));
        assert!(matches!(node.check_response(b"HTTP/1.1 101 OK\r\n\r\n"), Err(Error::Http(_))));
        assert!(matches!(node.check_response(b"HTTP/1.1 503 Busy\r\n\r\n"), Err(Error::Status { status: 503, .. })));
        assert!(node.check_response(&[b'x'; HEADER_BYTES_MAX + 1]).is_err());
    }
}
