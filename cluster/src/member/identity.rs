//! Which cluster a node belongs to. A cluster is known by the SHA-256 of its CA certificate.

use std::path::Path;

use super::files::KeyFiles;
use super::{Error, Member};

/// What a node's directory says about its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Affiliation {
    pub cluster: [u8; 32],
    /// `false` if the node has only the CA of a cluster that it is about to found.
    pub is_member: bool,
}

/// Returns `None` if the directory has no CA. A missing directory is not created.
pub fn affiliation(dir: &Path) -> Result<Option<Affiliation>, Error> {
    if !dir.exists() {
        return Ok(None);
    }
    let files = KeyFiles::open(dir)?;
    if !files.has_authority() {
        return Ok(None);
    }
    Ok(Some(Affiliation { cluster: files.authority()?.fingerprint()?, is_member: files.has_node_credentials() }))
}

/// Undoes [`super::init`].
pub fn discard_authority(dir: &Path) -> Result<(), Error> {
    KeyFiles::open(dir)?.remove_authority()
}

impl Member {
    pub fn cluster_id(&self) -> Result<[u8; 32], Error> {
        Ok(self.files.authority()?.fingerprint()?)
    }
}
