//! A node's keys and certificates, readable only by their owner (0600). They include the CA key, so that any node can admit another.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use super::Error;
use crate::link::{Authority, Credentials};

const AUTHORITY: &str = "authority.pem";
const AUTHORITY_KEY: &str = "authority.key";
const NODE: &str = "node.pem";
const NODE_KEY: &str = "node.key";
const REMOVED: &str = "removed";

#[derive(Clone, Debug)]
pub struct KeyFiles {
    dir: PathBuf,
}

impl KeyFiles {
    /// Creates the directory if it is missing.
    pub fn open(dir: &Path) -> Result<Self, Error> {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(dir);
        created.map_err(|error| Error::File { path: dir.to_owned(), error })?;
        Ok(Self { dir: dir.to_owned() })
    }

    pub fn has_authority(&self) -> bool {
        self.dir.join(AUTHORITY_KEY).exists()
    }
    pub fn authority(&self) -> Result<Authority, Error> {
        Ok(Authority::from_pem(&self.read(AUTHORITY)?, &self.read(AUTHORITY_KEY)?)?)
    }
    pub(crate) fn save_authority(&self, certificate: &str, key: &str) -> Result<(), Error> {
        self.write(AUTHORITY, certificate)?;
        // The key is written last, so its presence implies that the certificate exists.
        self.write(AUTHORITY_KEY, key)
    }
    pub(crate) fn remove_authority(&self) -> Result<(), Error> {
        let path = self.dir.join(AUTHORITY_KEY);
        fs::remove_file(&path).and_then(|()| File::open(&self.dir)?.sync_all()).map_err(|error| Error::File { path, error })
    }

    pub fn credentials(&self) -> Result<Credentials, Error> {
        Ok(Credentials::from_pem(&self.read(NODE)?, &self.read(NODE_KEY)?, &self.read(AUTHORITY)?)?)
    }
    pub(crate) fn save_node_credentials(&self, certificate: &str, key: &str) -> Result<(), Error> {
        self.write(NODE_KEY, key)?;
        self.write(NODE, certificate)
    }

    pub(crate) fn has_node_credentials(&self) -> bool {
        self.dir.join(NODE).exists()
    }

    /// Records that the cluster has permanently removed this node.
    pub(crate) fn mark_removed(&self) -> Result<(), Error> {
        self.write(REMOVED, "")
    }
    pub fn is_removed(&self) -> bool {
        self.dir.join(REMOVED).exists()
    }
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    fn read(&self, name: &str) -> Result<String, Error> {
        hubbub_credentials::read_text(&self.dir.join(name)).map_err(|error| Error::File { path: error.path, error: error.cause })
    }

    /// Replaces the file atomically and durably.
    fn write(&self, name: &str, text: &str) -> Result<(), Error> {
        let path = self.dir.join(name);
        let temp_path = self.dir.join(format!("{name}.new"));
        let write_atomically = || {
            match fs::remove_file(&temp_path) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
            let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&temp_path)?;
            file.write_all(text.as_bytes())?;
            file.sync_all()?;
            fs::rename(&temp_path, &path)?;
            File::open(&self.dir)?.sync_all()
        };
        write_atomically().map_err(|error| Error::File { path: path.clone(), error })
    }
}
