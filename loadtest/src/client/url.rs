//! Pure. The URL under which clients reach a node or a load balancer.

use std::fmt;
use std::str::FromStr;

use hyper::Uri;
use serde::{Deserialize, Serialize};

const EXPECTED: &str = "expected a URL such as https://chat.example.com, or an address such as 127.0.0.1:8080";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeUrl {
    pub is_tls: bool,
    /// A name or an IP address, without brackets.
    pub host: String,
    pub port: u16,
    /// The prefix of every route. It is empty, or starts with a slash and does not end with one.
    pub path: String,
}

impl NodeUrl {
    /// Returns the value of the `Host` header, which omits the scheme's default port, as browsers do.
    pub(crate) fn authority(&self) -> String {
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.clone() };
        if self.port == default_port(self.is_tls) { host } else { format!("{host}:{}", self.port) }
    }
}

fn default_port(is_tls: bool) -> u16 {
    if is_tls { 443 } else { 80 }
}

impl FromStr for NodeUrl {
    type Err = String;

    /// Accepts an HTTP or WebSocket URL. Without a scheme the port is required, so that a bare name never gets an API key without TLS.
    fn from_str(text: &str) -> Result<Self, String> {
        let has_scheme = text.contains("://");
        let with_scheme = if has_scheme { text.to_owned() } else { format!("http://{text}") };
        let uri = Uri::from_str(&with_scheme).map_err(|_| EXPECTED)?;
        let is_tls = match uri.scheme_str().unwrap_or_default().to_ascii_lowercase().as_str() {
            "http" | "ws" => false,
            "https" | "wss" => true,
            _ => return Err(EXPECTED.to_owned()),
        };
        let authority = uri.authority().ok_or(EXPECTED)?;
        if authority.as_str().contains('@') || uri.query().is_some() {
            return Err("the URL must not have a user name, a password or a query".to_owned());
        }
        let port = match authority.port_u16() {
            Some(port) => port,
            None if has_scheme && authority.as_str() == authority.host() => default_port(is_tls),
            None => return Err(EXPECTED.to_owned()),
        };
        let host = authority.host().trim_matches(['[', ']']).to_ascii_lowercase();
        let path = uri.path().trim_end_matches('/').trim_end_matches("/v1/ws").to_owned();
        Ok(Self { is_tls, host, port, path })
    }
}

impl fmt::Display for NodeUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}{}", if self.is_tls { "https" } else { "http" }, self.authority(), self.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_a_client_url_is_accepted() {
        let forms = [
            ("127.0.0.1:8080", "http://127.0.0.1:8080", 8080),
            ("localhost:8080/chat", "http://localhost:8080/chat", 8080),
            ("http://Chat.test", "http://chat.test", 80),
            ("https://chat.test:443/a/b/", "https://chat.test/a/b", 443),
            ("wss://chat.test/chat/v1/ws", "https://chat.test/chat", 443),
            ("ws://[::1]:81", "http://[::1]:81", 81),
            ("https://[::1]", "https://[::1]", 443),
        ];
        for (text, normalised, port) in forms {
            let url: NodeUrl = text.parse().unwrap();
            assert_eq!((url.to_string().as_str(), url.port), (normalised, port));
        }
    }

    #[test]
    fn other_texts_are_rejected() {
        for text in ["", "chat.test", "ftp://chat.test", "http://chat.test:99999", "http://a:b@chat.test", "http://chat.test/?a", "a b:1"] {
            assert!(text.parse::<NodeUrl>().is_err(), "{text}");
        }
    }
}
