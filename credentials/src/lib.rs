//! The one reader of certificate, key and secret files, and the verifier of servers' certificates.

mod file;
mod verifier;

pub use file::{Error, decode_text, parse_certificates, read_binary, read_certificates, read_pem, read_private_key, read_text};
pub use verifier::{Verifier, advice};
