//! Where a node's data is: the layout of the data directory, and the address of a shared store.

use std::fs::DirBuilder;
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use hubbub_config::{Backend, Config};

/// The file in [`cluster_dir`] that holds the slot count requested by `hubbub cluster init`.
pub(crate) const CHOSEN_SLOTS: &str = "slots";

pub(crate) fn store_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("store")
}

/// Returns `None` unless the backend is the embedded store.
pub(crate) fn embedded_store_dir(config: &Config) -> Option<PathBuf> {
    (config.store.backend == Backend::Embedded).then(|| store_dir(&config.node.data_dir))
}

/// Left by an unfinished restore of a release up to 0.5.0, which marked the store's own directory only after copying the files.
pub(crate) fn restore_marker(data_dir: &Path) -> PathBuf {
    data_dir.join("restore-unfinished")
}

/// Returns the directory of the node's cluster keys and Raft log.
pub(crate) fn cluster_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("cluster")
}

/// Returns the count requested by `hubbub cluster init`, and its file. Fails if the file exists but is invalid.
pub(crate) fn chosen_slots(data_dir: &Path) -> anyhow::Result<Option<(u16, PathBuf)>> {
    let file = cluster_dir(data_dir).join(CHOSEN_SLOTS);
    match std::fs::read_to_string(&file) {
        Ok(text) => {
            let slots = text.trim().parse();
            let slots = slots.with_context(|| format!("{} does not contain a slot count; remove it to use the default", file.display()))?;
            Ok(Some((slots, file)))
        }
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("cannot read {}", file.display())),
    }
}

/// Describes where the data is, for messages to the operator.
pub(crate) fn describe_location(config: &Config) -> String {
    match config.store.backend {
        Backend::Embedded => config.node.data_dir.display().to_string(),
        Backend::Remote => format!("the store process at {}", config.store.address),
        Backend::Cql => format!("the database at {} (keyspace {})", config.cql.contact_points.join(", "), config.cql.keyspace),
    }
}

/// Creates a directory with mode 0700, as the store does. An existing directory keeps its mode.
pub(crate) fn make_private(folder: &Path) -> anyhow::Result<()> {
    let created = DirBuilder::new().recursive(true).mode(0o700).create(folder);
    created.with_context(|| format!("cannot create the data directory {}", folder.display()))
}
