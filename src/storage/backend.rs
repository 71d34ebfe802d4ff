//! Opens a store backend and its keyring, without checking that the store belongs to this node. `data` adds those checks.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use hubbub_config::{Backend, Config};
use store::encryption::{Keys, keyring};
use store::remote::Secret;
use store::{Cql, Embedded, Records, Remote, RemoteConfig};

use super::location::{make_private, restore_marker, store_dir};

/// Opens the keyring with the configured master key. It must precede any other write to the store.
pub async fn unlock(records: &dyn Records, config: &Config) -> anyhow::Result<Option<Arc<Keys>>> {
    Ok(keyring::open(records, config.encryption.master_key()?.as_ref()).await?.map(Arc::new))
}

pub(crate) async fn open_embedded(config: &Config, data_dir: &Path) -> anyhow::Result<Arc<Embedded>> {
    if restore_marker(data_dir).exists() {
        bail!("the restore into {} did not finish; restore again, or empty the directory", data_dir.display());
    }
    let folder = store_dir(data_dir);
    let settings = embedded_settings(config);
    make_private(&folder)?;
    // Only a repair needs the key here. A node reports an invalid one when it unlocks the data.
    let master = config.encryption.master_key().ok().flatten();
    Ok(Arc::new(tokio::task::spawn_blocking(move || Embedded::open_with_key(folder, settings, master.as_ref())).await??))
}

pub(crate) fn embedded_settings(config: &Config) -> store::EmbeddedConfig {
    config.store.settings(config.limits.memory_limit_bytes())
}

pub(crate) async fn open_remote(settings: &hubbub_config::Store) -> anyhow::Result<Remote> {
    let secret = Secret::read(&settings.secret_file)?;
    let authority = Some(settings.tls_ca.clone()).filter(|file| !file.as_os_str().is_empty());
    let timeout = Duration::from_millis(settings.call_ms.into());
    Ok(Remote::open(RemoteConfig { authority, timeout, ..RemoteConfig::new(settings.address.clone(), secret) }).await?)
}

/// Opens the records without initialising them, so the store may be empty.
pub(crate) async fn open_records(config: &Config) -> anyhow::Result<Arc<dyn Records>> {
    Ok(match config.store.backend {
        Backend::Embedded => open_embedded(config, &config.node.data_dir).await?,
        Backend::Remote => Arc::new(open_remote(&config.store).await?),
        Backend::Cql => Arc::new(Cql::open(&config.cql.settings(config.store.call_ms)).await?),
    })
}
