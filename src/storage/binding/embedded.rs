//! Keeps a change to a shared store from hiding the installation in the node's embedded store.

use std::fs::File;
use std::path::Path;

use anyhow::{Context, ensure};
use hubbub_config::Config;
use schema::record::{Key, Table};
use store::Records;
use store::identity::StoreIdentity;

use super::{describe_store, folder};
use crate::storage::location::cluster_dir;
use crate::storage::{backend, location};

/// In the data directory, from `store forget` until the embedded store is next served or changed.
const FORGOTTEN: &str = "embedded-store-forgotten";

/// Fails if the embedded store has accounts, unless `shared` is a copy of it or the node has already left it.
pub(crate) async fn ensure_not_hidden(shared: Option<&StoreIdentity>, config: &Config) -> anyhow::Result<()> {
    let data_dir = &config.node.data_dir;
    if !location::store_dir(data_dir).exists() || data_dir.join(FORGOTTEN).exists() || is_shared_member(data_dir)? {
        return Ok(());
    }
    let embedded = backend::open_embedded(config, data_dir).await?;
    let own = StoreIdentity::read(&*embedded).await?;
    let users = embedded.partitions(Key::new(Table::Users, &[], &[]), 1).await?;
    let is_copy = own.zip(shared).is_some_and(|((own, _), shared)| own.origin == shared.origin);
    ensure!(
        is_copy || users.is_empty(),
        "the embedded store in {} has accounts, but {}; move them to an empty store with `hubbub store copy`, correct the store \
         settings, or run `hubbub store forget` here to start without them",
        data_dir.display(),
        describe_store(shared, config)
    );
    Ok(())
}

/// A member that recorded no store last ran an earlier release, and [`super::check_store`] refuses it any unrelated store.
fn is_shared_member(data_dir: &Path) -> anyhow::Result<bool> {
    let folder = cluster_dir(data_dir);
    let is_member = folder::affiliation(&folder)?.is_some_and(|own| own.is_member);
    Ok(is_member && folder::known_store(&folder)?.is_none_or(|known| known.is_shared))
}

/// Lets the node start on an unrelated shared store. Returns whether there is an embedded store.
pub fn forget(data_dir: &Path) -> anyhow::Result<bool> {
    let exists = location::store_dir(data_dir).exists();
    if exists {
        let file = data_dir.join(FORGOTTEN);
        File::create(&file).with_context(|| format!("cannot create {}", file.display()))?;
    }
    Ok(exists)
}

/// Undoes [`forget`].
pub fn remember(data_dir: &Path) -> anyhow::Result<()> {
    folder::remove(&data_dir.join(FORGOTTEN)).map(drop)
}
