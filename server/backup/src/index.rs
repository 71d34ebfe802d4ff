//! A backup's list of file objects with their checksums. The manifest holds the list's own checksum.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, ensure};
use features::files::{Defects, PartName, Storage};
use schema::InstallationId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::MANIFEST;

pub const NAME: &str = "files.json";

#[derive(Default, Serialize, Deserialize)]
pub struct Index {
    /// The backup was written with `files.backup = false`.
    pub is_omitted: bool,
    /// By name, below `files/`.
    pub objects: BTreeMap<String, Checksum>,
    /// The files that `--allow-missing` left incomplete.
    pub missing: Defects,
    /// The files that were deleted after the rows were read. A restore drops their records.
    pub deleted: BTreeSet<Uuid>,
    /// The writer could not decrypt the records, and copied what it found.
    pub is_unchecked: bool,
    /// Set if the installation descends from a restore, and so has an erasure ledger of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_installation: Option<InstallationId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checksum {
    pub bytes: u64,
    pub crc32: u32,
}

impl Checksum {
    pub fn of(content: &[u8]) -> Self {
        Self { bytes: content.len() as u64, crc32: crc32fast::hash(content) }
    }
}

impl Index {
    /// `None` for a backup of an earlier release, which has no index.
    pub async fn read(backup: &Storage, prefix: &str) -> anyhow::Result<Option<Self>> {
        let manifest = backup.get_object(&format!("{prefix}{MANIFEST}")).await.context("cannot read the manifest")?;
        let manifest = String::from_utf8_lossy(&manifest).into_owned();
        let Some(expected) = manifest.lines().find(|line| line.starts_with("files ")) else { return Ok(None) };
        let json = backup.get_object(&format!("{prefix}{NAME}")).await.with_context(|| format!("cannot read {NAME}"))?;
        ensure!(manifest_line(&json) == expected, "{NAME} is damaged; use another backup");
        let index: Self = serde_json::from_slice(&json).with_context(|| format!("{NAME} is not valid"))?;
        ensure!(index.objects.keys().all(|name| PartName::of_object(name).is_some()), "{NAME} names an object that is not part of a file");
        Ok(Some(index))
    }

    /// The number of complete files.
    pub fn files(&self) -> u64 {
        let files = self.objects.keys().filter_map(|name| Some(PartName::of_object(name)?.file));
        BTreeSet::from_iter(files.filter(|file| !self.missing.contains_key(file))).len() as u64
    }
}

pub(crate) fn manifest_line(json: &[u8]) -> String {
    format!("files {:08x}", crc32fast::hash(json))
}
