//! Isolates a trial copy of a backup from the live installation, even if it runs with that installation's configuration.

use std::path::{Path, PathBuf};

use super::{Backend, Config, Files};

/// A data directory with this file is a trial copy.
pub fn marker(data_dir: &Path) -> PathBuf {
    data_dir.join("trial-copy")
}

/// Fails for a trial copy, whose isolation would not follow its data to other nodes.
pub fn refuse_sharing(data_dir: &Path) -> anyhow::Result<()> {
    anyhow::ensure!(!marker(data_dir).exists(), "{} is a trial copy, which runs only as a single node", data_dir.display());
    Ok(())
}

impl Config {
    pub fn is_trial(&self) -> bool {
        marker(&self.node.data_dir).exists()
    }

    /// The configuration that applies in `node.data_dir`.
    pub fn effective(&self) -> Self {
        if self.is_trial() { self.isolated() } else { self.clone() }
    }

    /// Keeps all data in the data directory, and turns off every outside service except the identity providers, which users need to
    /// sign in. A section that is not named here gets its defaults.
    pub fn isolated(&self) -> Self {
        let Self { node, listen, auth, jwt, oidc, api_keys, edge, store, encryption, rooms, limits, canary, log, .. } = self.clone();
        let mut config =
            Self { node, listen, auth, jwt, oidc, api_keys, edge, store, encryption, rooms, limits, canary, log, ..Self::default() };
        let Files { file_bytes_max, user_bytes_max, reserve_bytes, ffmpeg, vips, backup, .. } = self.files.clone();
        config.files = Files { file_bytes_max, user_bytes_max, reserve_bytes, ffmpeg, vips, backup, ..config.files };
        (config.privacy.edit_history, config.privacy.open_presence) = (self.privacy.edit_history, self.privacy.open_presence);
        config.trace.lock_times = self.trace.lock_times;
        config.backup = self.backup_service();
        config.store.backend = Backend::Embedded;
        (config.outbound.allow_public, config.previews.enabled) = (false, false);
        config.outbound.ca_file.clone_from(&self.outbound.ca_file);
        // Clients would otherwise connect to the live nodes.
        config.edge.nodes.clear();
        config.log.sentry_dsn.clear();
        config
    }
}
