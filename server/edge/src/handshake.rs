//! Pure. Validates the opening handshake (RFC 6455, 4.2) and builds its response.
//!
//! `accept` applies the per-address limits and moves the socket to an I/O worker.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper::header::{
    AUTHORIZATION, CONNECTION, HOST, HeaderMap, HeaderName, HeaderValue, ORIGIN, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY,
    SEC_WEBSOCKET_PROTOCOL, SEC_WEBSOCKET_VERSION, UPGRADE,
};
use hyper::http::request::Parts;
use hyper::{Method, Version};
use schema::wire::Format;

use super::origin::Origins;
use super::recent::RECENT_LEVEL;

/// The reason for rejecting an upgrade request. The message is meant for the client's developer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    #[error("this endpoint requires a WebSocket upgrade: use GET over HTTP/1.1 (RFC 6455)")]
    NotWebSocket,
    #[error("unsupported WebSocket version; use version 13")]
    Version,
    #[error("Sec-WebSocket-Key must appear once and contain 16 bytes in base64")]
    Key,
    #[error("unsupported subprotocol; use hubbub.v1.json or hubbub.v1.msgpack")]
    Subprotocol,
    #[error("origin is not allowed; add it to `edge.origins`")]
    Origin,
    #[error("query parameter `level` must be a protocol level number; omit it or use ?level=2")]
    Level,
}

/// A valid upgrade request.
#[derive(Debug, PartialEq, Eq)]
pub struct Handshake {
    pub format: Format,
    /// The client's protocol level.
    pub level: u8,
    /// How many of its most recently active rooms the client wants in `ready`, if not all.
    pub(crate) recent: Option<u32>,
    accept: String,
    /// Echoed only if the client requested one.
    subprotocol: Option<&'static str>,
}

impl Handshake {
    pub fn read(request: &Parts, origins: &Origins) -> Result<Self, Refused> {
        let headers = &request.headers;
        let is_upgrade = has_token(headers, &UPGRADE, "websocket") && has_token(headers, &CONNECTION, "upgrade");
        if request.method != Method::GET || request.version != Version::HTTP_11 || !is_upgrade {
            return Err(Refused::NotWebSocket);
        }
        if single_header(headers, &SEC_WEBSOCKET_VERSION) != Some("13") {
            return Err(Refused::Version);
        }
        let host = single_header(headers, &HOST);
        if !origins.allow(headers.get_all(ORIGIN).iter().map(HeaderValue::as_bytes), host) {
            return Err(Refused::Origin);
        }
        let key = single_header(headers, &SEC_WEBSOCKET_KEY).ok_or(Refused::Key)?;
        if STANDARD.decode(key).ok().is_none_or(|key| key.len() != 16) {
            return Err(Refused::Key);
        }
        let mut offers = tokens(headers, &SEC_WEBSOCKET_PROTOCOL).peekable();
        let format = match offers.peek() {
            None => None,
            Some(_) => Some(offers.find_map(Format::from_subprotocol).ok_or(Refused::Subprotocol)?),
        };
        let (level, recent) = read_query(request.uri.query()).ok_or(Refused::Level)?;
        Ok(Self { format: format.unwrap_or_default(), level, recent, accept: accept(key), subprotocol: format.map(Format::subprotocol) })
    }

    /// The headers of the 101.
    pub fn headers(&self) -> Vec<(HeaderName, HeaderValue)> {
        let mut headers = vec![(CONNECTION, HeaderValue::from_static("upgrade")), (UPGRADE, HeaderValue::from_static("websocket"))];
        headers.extend(HeaderValue::from_str(&self.accept).map(|accept| (SEC_WEBSOCKET_ACCEPT, accept)));
        headers.extend(self.subprotocol.map(|name| (SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(name))));
        headers
    }
}

/// Returns `level`, which defaults to 1, and `recent`. They are in the query instead of `hello`, because older nodes ignore the query.
pub(crate) fn read_query(query: Option<&str>) -> Option<(u8, Option<u32>)> {
    let level: u8 = parameter(query, "level=").map_or(Some(1), |value| value.parse().ok())?;
    let recent = parameter(query, "recent=").filter(|_| level >= RECENT_LEVEL).and_then(|count| count.parse().ok());
    Some((level, recent))
}

/// Returns the bearer token (RFC 6750, 2.1). It is never read from the query, where it would end up in logs.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some(token.trim())
}

pub(crate) fn parameter<'a>(query: Option<&'a str>, prefix: &str) -> Option<&'a str> {
    query?.split('&').find_map(|field| field.strip_prefix(prefix))
}

/// RFC 6455, 4.2.2, step 5.4.
fn accept(key: &str) -> String {
    let joined = format!("{key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
    STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, joined.as_bytes()))
}

fn single_header<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    let mut values = headers.get_all(name).iter();
    let first = values.next()?.to_str().ok()?;
    values.next().is_none().then_some(first.trim())
}

fn tokens<'a>(headers: &'a HeaderMap, name: &HeaderName) -> impl Iterator<Item = &'a str> {
    let values = headers.get_all(name).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).map(str::trim).filter(|token| !token.is_empty())
}

fn has_token(headers: &HeaderMap, name: &HeaderName, token: &str) -> bool {
    tokens(headers, name).any(|found| found.eq_ignore_ascii_case(token))
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = "host: a\nupgrade: websocket\nconnection: keep-alive, Upgrade\nsec-websocket-version: 13\n\
                        sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==";

    fn read(headers: &str) -> Result<Handshake, Refused> {
        read_at("/v1/ws", headers)
    }
    fn read_at(path: &str, headers: &str) -> Result<Handshake, Refused> {
        let mut request = hyper::Request::get(path);
        for line in headers.lines() {
            let (name, value) = line.split_once(": ").unwrap();
            request = request.header(name, value);
        }
        Handshake::read(&request.body(()).unwrap().into_parts().0, &Origins::default())
    }

    #[test]
    fn rfc_example_gets_the_expected_accept_key() {
        let handshake = read(GOOD).unwrap();
        assert_eq!(handshake.accept, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
        assert_eq!((handshake.format, handshake.subprotocol), (Format::Json, None));
    }

    #[test]
    fn first_supported_subprotocol_is_selected() {
        let handshake = read(&format!("{GOOD}\nsec-websocket-protocol: chat, hubbub.v1.msgpack\nsec-websocket-protocol: hubbub.v1.json"));
        assert_eq!(handshake.unwrap().format, Format::MessagePack);
        assert_eq!(read(&format!("{GOOD}\nsec-websocket-protocol: hubbub.v2.json")), Err(Refused::Subprotocol));
    }

    #[test]
    fn protocol_level_defaults_to_one() {
        let level = |path| read_at(path, GOOD).map(|handshake| handshake.level);
        assert_eq!((level("/v1/ws"), level("/v1/ws?other=7")), (Ok(1), Ok(1)));
        assert_eq!((level("/v1/ws?other=7&level=2"), level("/v1/ws?level=200")), (Ok(2), Ok(200)));
        assert_eq!((level("/v1/ws?level="), level("/v1/ws?level=two")), (Err(Refused::Level), Err(Refused::Level)));
    }

    #[test]
    fn invalid_handshakes_are_refused_with_the_specific_reason() {
        assert_eq!(read("host: a"), Err(Refused::NotWebSocket));
        assert_eq!(read(&GOOD.replace("13", "12")), Err(Refused::Version));
        assert_eq!(read(&GOOD.replace("dGhl", "")), Err(Refused::Key));
        assert_eq!(read(&format!("{GOOD}\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==")), Err(Refused::Key));
        assert_eq!(read(&format!("{GOOD}\norigin: http://b")), Err(Refused::Origin));
        assert!(read(&format!("{GOOD}\norigin: http://a")).is_ok());
    }
}
