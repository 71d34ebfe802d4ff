//! What the directory and the room last agreed on.

use std::collections::BTreeMap;

use schema::{FileId, InstallationId, RoomId};
use serde::{Deserialize, Serialize};

use super::directory::Directory;
use super::scan::Stamp;

const FILE: &str = "state.json";

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct State {
    pub room: Option<RoomId>,
    pub installation: InstallationId,
    pub files: BTreeMap<String, Synced>,
    /// Uploads that are not yet a version, by the hash of their content.
    pub uploads: BTreeMap<String, FileId>,
}

#[derive(Serialize, Deserialize)]
pub struct Synced {
    pub file: FileId,
    pub number: u64,
    pub hash: String,
    /// A local file with this stamp has this hash.
    pub stamp: Option<Stamp>,
}

impl State {
    pub fn load(directory: &Directory) -> anyhow::Result<Self> {
        Ok(directory.read_json::<Self>(FILE)?.unwrap_or_default())
    }

    pub fn save(&self, directory: &Directory) -> anyhow::Result<()> {
        directory.write_json(FILE, self)
    }
}
