//! The secret that a node and its store process share. Each side proves that it has the secret without sending it, by an HMAC-SHA-256 (RFC
//! 2104) over two nonces. Each side uses its own label, so a proof cannot be reflected. Proofs are compared in constant time.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use aws_lc_rs::{hmac, rand};
use bytes::Bytes;
use parking_lot::Mutex;

use crate::Error;

/// A shorter secret could be brute-forced from a recorded handshake.
pub const SECRET_BYTES_MIN: usize = 32;
const SECRET_BYTES_MAX: u64 = 4096;
pub(crate) const NONCE_BYTES: usize = 32;

#[derive(Clone)]
pub struct Secret {
    key: hmac::Key,
    file: Option<Arc<SecretFile>>,
}

/// The file that a secret came from. Each handshake reads it again, so that a new secret needs no restart.
struct SecretFile {
    path: PathBuf,
    last_read: Mutex<LastRead>,
}

struct LastRead {
    /// From the last read that succeeded.
    key: hmac::Key,
    failed: bool,
}

impl SecretFile {
    /// A file that is missing or half written leaves its last usable secret in force.
    fn reload(&self) -> hmac::Key {
        let mut last = self.last_read.lock();
        match Secret::read(&self.path) {
            Ok(secret) => *last = LastRead { key: secret.key, failed: false },
            Err(error) if !last.failed => {
                last.failed = true;
                tracing::warn!(%error, "keeping the previous store secret");
            }
            Err(_) => {}
        }
        last.key.clone()
    }
}

/// The side that presents a proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Node,
    Store,
}

impl Secret {
    /// Errors: too short.
    pub fn new(bytes: &[u8]) -> Result<Self, Error> {
        if bytes.len() < SECRET_BYTES_MIN {
            let reason = format!("the secret has {} bytes; use at least {SECRET_BYTES_MIN} random bytes", bytes.len());
            return Err(Error::Unusable(reason));
        }
        Ok(Self { key: hmac::Key::new(hmac::HMAC_SHA256, bytes), file: None })
    }

    /// Reads the secret from a file, ignoring trailing line endings. Each new connection uses what the file holds at that time.
    pub fn read(file: &Path) -> Result<Self, Error> {
        let failed = |reason: String| Error::Unusable(format!("cannot use the secret file {}: {reason}", file.display()));
        let metadata = std::fs::metadata(file).map_err(|error| failed(error.to_string()))?;
        let length = metadata.len();
        if length > SECRET_BYTES_MAX {
            return Err(failed(format!("{length} bytes exceeds the limit of {SECRET_BYTES_MAX}")));
        }
        let bytes = hubbub_credentials::read_binary(file).map_err(|error| failed(error.cause.to_string()))?;
        let key = Self::new(&bytes).map_err(|error| failed(error.to_string()))?.key;
        let last_read = Mutex::new(LastRead { key: key.clone(), failed: false });
        // A second read of a pipe would block.
        let file = metadata.is_file().then(|| Arc::new(SecretFile { path: file.to_owned(), last_read }));
        Ok(Self { key, file })
    }

    /// The secret for one handshake.
    pub(super) async fn current(&self) -> io::Result<Self> {
        let Some(file) = self.file.clone() else { return Ok(self.clone()) };
        let key = tokio::task::spawn_blocking(move || file.reload()).await?;
        Ok(Self { key, file: None })
    }

    pub(crate) fn prove(&self, side: Side, nonces: &Nonces) -> Bytes {
        Bytes::copy_from_slice(hmac::sign(&self.key, &nonces.transcript(side)).as_ref())
    }
    pub(crate) fn is_proof(&self, side: Side, nonces: &Nonces, proof: &[u8]) -> bool {
        hmac::verify(&self.key, &nonces.transcript(side), proof).is_ok()
    }
}

/// The nonces of one handshake. Both are needed to prevent the replay of a proof from another handshake.
pub(crate) struct Nonces {
    pub node: Bytes,
    pub store: Bytes,
}

impl Nonces {
    fn transcript(&self, side: Side) -> Vec<u8> {
        let name: &[u8] = match side {
            Side::Node => b"hubbub node",
            Side::Store => b"hubbub store",
        };
        // Length prefixes keep the encoding unambiguous.
        [name, &[self.node.len() as u8], &self.node, &[self.store.len() as u8], &self.store].concat()
    }
}

pub fn nonce() -> io::Result<Bytes> {
    let mut bytes = [0; NONCE_BYTES];
    rand::fill(&mut bytes).map_err(|_| io::Error::other("the system random number generator failed"))?;
    Ok(Bytes::copy_from_slice(&bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nonces(node: u8, store: u8) -> Nonces {
        Nonces { node: Bytes::from(vec![node; NONCE_BYTES]), store: Bytes::from(vec![store; NONCE_BYTES]) }
    }

    #[test]
    fn a_proof_is_bound_to_side_nonces_and_secret() {
        let (secret, other_secret) = (Secret::new(&[1; 32]).unwrap(), Secret::new(&[2; 32]).unwrap());
        let proof = secret.prove(Side::Node, &nonces(1, 2));
        assert!(secret.is_proof(Side::Node, &nonces(1, 2), &proof));
        assert!(!secret.is_proof(Side::Store, &nonces(1, 2), &proof));
        assert!(!secret.is_proof(Side::Node, &nonces(1, 3), &proof));
        assert!(!secret.is_proof(Side::Node, &nonces(3, 2), &proof));
        assert!(!other_secret.is_proof(Side::Node, &nonces(1, 2), &proof));
        assert!(!secret.is_proof(Side::Node, &nonces(1, 2), &[]));
    }

    #[test]
    fn short_secret_is_rejected_and_trailing_newline_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("secret");
        std::fs::write(&file, format!("{}\n", "s".repeat(31))).unwrap();
        assert!(Secret::read(&file).err().unwrap().to_string().contains("the secret has 31 bytes"));
        std::fs::write(&file, format!("{}\n", "s".repeat(32))).unwrap();
        let proof = Secret::read(&file).unwrap().prove(Side::Node, &nonces(1, 2));
        assert!(Secret::new(&[b's'; 32]).unwrap().is_proof(Side::Node, &nonces(1, 2), &proof));
        assert!(Secret::read(&folder.path().join("none")).is_err());
    }
}
