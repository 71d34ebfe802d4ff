//! Pure. The join token: an address to connect to, the CA to trust there, and a single-use secret.

use std::fmt;
use std::str::FromStr;

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use sha2::{Digest, Sha256};

const PREFIX: &str = "hubbub-join";

#[derive(Clone, PartialEq, Eq)]
pub struct Token {
    /// The `host:port` of a cluster node.
    pub address: String,
    /// The SHA-256 of the cluster's CA certificate.
    pub authority: [u8; 32],
    pub secret: [u8; 32],
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid join token: expected one line starting with `hubbub-join`; create one with `hubbub cluster token`")]
pub struct InvalidToken;

impl Token {
    /// The form in which the cluster state stores a secret.
    pub fn hash_secret(secret: &[u8; 32]) -> [u8; 32] {
        Sha256::digest(secret).into()
    }
}

impl fmt::Display for Token {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{PREFIX} {} {} {}", self.address, HEXLOWER.encode(&self.authority), HEXLOWER.encode(&self.secret))
    }
}

/// Omits the secret, because tokens may be logged.
impl fmt::Debug for Token {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Token({})", self.address)
    }
}

impl FromStr for Token {
    type Err = InvalidToken;

    fn from_str(text: &str) -> Result<Self, InvalidToken> {
        let parts: Vec<_> = text.split_whitespace().collect();
        let [PREFIX, address, authority, secret] = parts[..] else { return Err(InvalidToken) };
        let authority = unhex(authority).ok_or(InvalidToken)?;
        let secret = unhex(secret).ok_or(InvalidToken)?;
        Ok(Self { address: address.to_owned(), authority, secret })
    }
}

fn unhex(text: &str) -> Option<[u8; 32]> {
    HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_round_trips_and_malformed_text_is_rejected() {
        let token = Token { address: "node-1.example:7000".into(), authority: [0x0a; 32], secret: [0xf0; 32] };
        let text = token.to_string();
        assert_eq!(format!("\n {text} \n").parse(), Ok(token.clone()));
        for text in
            ["", "hubbub-join", &text[1..], &text[..text.len() - 1], &format!("{text}0"), &format!("{text} x"), &text.replace('f', "é")]
        {
            assert_eq!(text.parse::<Token>(), Err(InvalidToken), "{text}");
        }
        assert!(!format!("{token:?}").contains("f0f0"), "the debug output must not contain the secret");
    }
}
