//! The node's side of the binding: its `cluster` directory, and the record of offline writes beside it.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use anyhow::Context;
use cluster::member::identity::{self, Affiliation};
use store::identity::ClusterId;
use tempfile::NamedTempFile;

use super::cluster_name;
use super::rules::KnownStore;

const KNOWN_STORE: &str = "store.json";
/// It is in the data directory, because offline commands also write to a store that no node has served.
const OFFLINE_WRITE: &str = "offline-write.json";

/// The node's cluster. A removed node keeps its cluster until it has joined again.
pub fn affiliation(folder: &Path) -> anyhow::Result<Option<Affiliation>> {
    Ok(identity::affiliation(&identity_folder(folder)?)?)
}

fn identity_folder(folder: &Path) -> anyhow::Result<PathBuf> {
    let is_member = identity::affiliation(folder)?.is_some_and(|own| own.is_member);
    Ok(if is_member || !has_removed_identity(folder) { folder.to_owned() } else { removed(folder) })
}

pub fn known_store(folder: &Path) -> anyhow::Result<Option<KnownStore>> {
    match read(&folder.join(KNOWN_STORE))? {
        None => read(&removed(folder).join(KNOWN_STORE)),
        known => Ok(known),
    }
}

pub(crate) fn save_known_store(folder: &Path, known: &KnownStore) -> io::Result<()> {
    save(folder, KNOWN_STORE, known)
}

/// The embedded store as of the last offline command that changed it.
pub(crate) fn offline_write(data_dir: &Path) -> anyhow::Result<Option<KnownStore>> {
    read(&data_dir.join(OFFLINE_WRITE))
}

pub(crate) fn save_offline_write(data_dir: &Path, known: &KnownStore) -> io::Result<()> {
    save(data_dir, OFFLINE_WRITE, known)
}

/// Returns whether there was a record.
pub(crate) fn forget_offline_write(data_dir: &Path) -> anyhow::Result<bool> {
    remove(&data_dir.join(OFFLINE_WRITE))
}

/// Returns whether the file existed.
pub(super) fn remove(file: &Path) -> anyhow::Result<bool> {
    match fs::remove_file(file) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error).with_context(|| format!("cannot delete {}", file.display())),
    }
}

fn read(file: &Path) -> anyhow::Result<Option<KnownStore>> {
    match fs::read(file) {
        Ok(bytes) => schema::wire::from_json(&bytes).map(Some).with_context(|| format!("{} is damaged; delete it", file.display())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("cannot read {}", file.display())),
    }
}

fn save(directory: &Path, name: &str, known: &KnownStore) -> io::Result<()> {
    let mut file = NamedTempFile::new_in(directory)?;
    file.write_all(&serde_json::to_vec(known)?)?;
    file.as_file().sync_all()?;
    file.persist(directory.join(name))?;
    File::open(directory)?.sync_all()
}

fn removed(folder: &Path) -> PathBuf {
    folder.with_extension("removed")
}

fn has_removed_identity(folder: &Path) -> bool {
    removed(folder).exists()
}

/// Makes room for the new identity of a node that its cluster has removed.
pub(crate) fn set_removed_identity_aside(folder: &Path) -> anyhow::Result<()> {
    replace(folder, &removed(folder))
}

/// Where the node keeps its place in a cluster that it has left. That cluster still needs its vote if the node returns.
pub(crate) fn aside(folder: &Path, cluster: ClusterId) -> PathBuf {
    folder.with_extension(cluster_name(cluster))
}

pub fn leave(folder: &Path, cluster: ClusterId) -> anyhow::Result<()> {
    let current = identity_folder(folder)?;
    // An earlier identity would otherwise keep the node in that cluster.
    if current == folder && has_removed_identity(folder) {
        let removed = removed(folder);
        fs::remove_dir_all(&removed).with_context(|| format!("cannot delete {}", removed.display()))?;
    }
    replace(&current, &aside(folder, cluster))
}

/// Undoes [`leave`], if the node was a member of `cluster`. `folder` must belong to no cluster.
pub(crate) fn return_to(folder: &Path, cluster: ClusterId) -> anyhow::Result<()> {
    let aside = aside(folder, cluster);
    if aside.exists() { replace(&aside, folder) } else { Ok(()) }
}

fn replace(from: &Path, to: &Path) -> anyhow::Result<()> {
    let rename = || {
        if to.exists() {
            fs::remove_dir_all(to)?;
        }
        fs::rename(from, to)?;
        File::open(to.join(".."))?.sync_all()
    };
    rename().with_context(|| format!("cannot move {} to {}", from.display(), to.display()))
}
